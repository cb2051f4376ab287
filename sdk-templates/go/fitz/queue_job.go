package fitz

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// handlers is the part of a consumer that runs the handler and acts on its result.
//
// Each worker goroutine takes jobs from the buffer until none can start. Before it calls the handler, it makes sure that
// a spare worker is starting for the next job. So slow jobs run in parallel, and quick ones share a goroutine.
type handlers struct {
	running map[*job]struct{}
	slow    int  // of them, that have run for queue_keep_after
	spare   bool // a worker was started, and has not looked at the buffer yet
}

// job is a delivery in the hands of a consumer. It belongs to the consumer's lock.
type job struct {
	*delivery
	consumer *QueueConsumer
	since    time.Duration // when it was buffered, and then when its handler started
	ctx      context.Context
	cancel   context.CancelCauseFunc
	watched  watchedContext // what the handler gets; it needs no lock
	stayedAt time.Duration  // when its flow last stayed through a wait, which starts the time limit again

	// hooked is the handler's context if a hook has replaced that, for the log. It needs no lock.
	hooked atomic.Pointer[context.Context]

	fetchesBody bool // it has a large body that is not fetched yet, so its handler has not run

	slow     bool // it counts in handlers.slow
	closed   bool // the consumer was closed
	timedOut bool // the time limit was what cancelled the handler
	stalled  bool // a stall was
	overdue  bool // it counts in watchdog.overdue
	decided  bool // it has an outcome
	imposed  bool // that outcome was sent for a stuck handler, whose success still counts

	confirmed bool // its handler's nil completes it, even if it is cancelled during the upload of its result

	suspended bool           // AWAIT has ended its reservation, so the handler's result means nothing
	waits     []*pendingWait // in flight
	awaiting  atomic.Int32   // the number of waits; it needs no lock

	blockedBy *interruptedStep // for which it is snoozed when its handler returns

	flowScope
	jobRenewal
	deadline time.Duration // when the handler is cancelled, unless a KEEP succeeds
}

func (k *QueueConsumer) freeSlots() int { return k.options.Concurrency - len(k.running) }

// dispatch starts a spare worker if a job can start. Otherwise it wakes run, which so finds the outcomes and free slots
// of a whole batch at once. The lock is held.
func (k *QueueConsumer) dispatch() {
	switch {
	case k.spare: // it will call dispatch
	case len(k.buffer) > 0 && k.freeSlots() > 0:
		k.spare = true
		go k.work()
	default:
		notify(k.wake)
	}
}

// work runs jobs until none can start.
func (k *QueueConsumer) work() {
	now := k.engine.clock.Now()
	k.mu.Lock()
	k.spare = false
	j := k.startNext(now)
	k.mu.Unlock()
	for j != nil {
		j = k.handle(j)
	}
}

// startNext gives a slot to the oldest buffered job, and returns it. It returns nil if none can start. The lock is held.
func (k *QueueConsumer) startNext(now time.Duration) *job {
	defer k.dispatch()
	for len(k.buffer) > 0 && k.freeSlots() > 0 {
		j := k.buffer[0]
		k.buffer[0], k.buffer = nil, k.buffer[1:]
		if now >= j.deadline {
			k.settle(j.delivery, j.unstartedRelease())
			continue
		}
		if k.overdue > 0 && k.hogsSlots(j) {
			k.reportFailure(j, errStillRunning)
			k.settle(j.delivery, j.passedOver())
			continue
		}
		j.ctx, j.cancel = context.WithCancelCause(context.Background())
		j.since = now
		j.keepAt = min(now+sdk.DefaultQueueKeepAfter, j.reserved+j.reservation/sdk.DefaultRenewFraction)
		if k.keepsFirst(j) {
			j.keepAt, j.firstKeep, j.unstarted = now, make(chan struct{}), true
		}
		j.timed, j.timedAt = j.keepAt > now, now
		k.running[j] = struct{}{}
		j.fetchesBody = k.announce(j)
		due := j.keepAt
		if due <= now {
			due = min(k.reviewPace(j, now), k.reviewReservation(j, k.engine.live(), now))
		}
		k.arm(min(due, k.timeoutAt(j)), now)
		return j
	}
	return nil
}

// announce tells the observer that a job starts, and returns whether a large body is to be fetched. The lock is held.
func (k *QueueConsumer) announce(j *job) bool {
	var size uint64
	if j.files.body != nil {
		size = j.files.body.Size
	}
	wanted := k.observer == nil || k.observer.Started(&j.message, size)
	return wanted && j.files.body != nil
}

// handle runs the handler, acts on its result however it ends, and returns the worker's next job.
func (k *QueueConsumer) handle(j *job) (next *job) {
	var err error
	var processed func(error)
	returned := false
	defer func() {
		exits := false
		if !returned {
			cause := recover()
			err, exits = &crash{cause, string(debug.Stack())}, cause == nil // nil after runtime.Goexit
		}
		if j.awaiting.Load() > 0 {
			k.failCancelledWaits(j)
		}
		success := j.settlement(wire.QueueOutcomeComplete, "")
		var uploadErr error
		if err == nil && isLarge(success.Result) {
			success, uploadErr = k.uploadOnReturn(j, success)
		}
		if processed != nil {
			processed(k.attemptError(j, cmp.Or(uploadErr, err)))
		}
		reason := ""
		if err != nil {
			reason = fmt.Sprint(err) // which survives a nil pointer
		}
		details := k.diagnose(err)
		now := k.engine.clock.Now()
		k.mu.Lock()
		defer k.mu.Unlock()
		k.finish(j, success, err, reason, details)
		k.noteStall(j, now) // the handler may have resumed before the timer
		if exits {
			k.dispatch()
		} else {
			next = k.startNext(now)
		}
	}()
	if j.firstKeep != nil { // before any hook, which could end the process without using the attempt
		err = k.awaitFirstKeep(j)
	}
	ctx := j.ctx
	if extract := k.engine.options.hooks.Extract; extract != nil && err == nil {
		ctx = extract(ctx, j.message.Headers)
	}
	if err == nil && j.fetchesBody { // in the job's slot, so that its reservation is renewed and nothing is fetched ahead
		err = k.fetchBody(inBackground(ctx), j)
	}
	if err == nil {
		j.watched.Context, processed = k.engine.beginProcess(ctx, ProcessInfo{
			Name: sdk.OpQueueProcess, Route: j.route, Headers: j.message.Headers, MessageID: j.id, Attempt: j.attempt,
		})
		if hooked := j.watched.Context; hooked != j.ctx {
			j.hooked.Store(new(hooked))
		}
		if j.unique != "" {
			j.watched.Context = context.WithValue(j.watched.Context, runningJobKey{}, j)
		}
		err = k.handler(&j.watched, &j.message)
		if f := j.flow.Load(); f != nil {
			err = f.endHandler(err)
		}
	}
	returned = true
	return nil
}

// attemptError returns what the hooks are told of an attempt: the handler's error, or the timeout if the handler has
// noticed that and returned nil, which does not complete the job. A suspension or hand-over is no error, and an
// interrupted step that has fixed the outcome replaces the handler's result.
func (k *QueueConsumer) attemptError(j *job, err error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if j.suspended || j.blockedBy != nil && j.blockedBy.handsOver {
		return nil
	}
	if j.blockedBy != nil {
		return j.blockedBy.cause
	}
	if err != nil || !k.isUnconfirmed(j) {
		return err
	}
	if handlerDecided := j.decided && !j.imposed; j.timedOut && !handlerDecided {
		return context.Cause(j.ctx)
	}
	return nil
}

// isUnconfirmed reports whether a handler's nil may only mean that it has noticed its cancellation. The lock is held.
func (k *QueueConsumer) isUnconfirmed(j *job) bool {
	return !j.confirmed && j.ctx.Err() != nil && j.watched.noticed.Load() && !k.options.CompleteOnReturn
}

// fetchBody loads the large body of a job. From then on, a failure is the handler's.
func (k *QueueConsumer) fetchBody(ctx context.Context, j *job) error {
	err := j.loadBody(ctx)
	k.mu.Lock()
	defer k.mu.Unlock()
	j.fetchesBody = err != nil
	return err
}

// finish frees the slot of a handler that has ended, and settles its message. success is the outcome if the handler's
// nil counts. The lock is held.
func (k *QueueConsumer) finish(j *job, success wire.QueueSettlement, err error, reason string, details diagnosis) {
	delete(k.running, j)
	if k.observer != nil {
		k.observer.Ended(&j.message)
	}
	if j.slow {
		k.slow--
	}
	if j.overdue {
		k.overdue--
	}
	_, crashed := err.(*crash)
	cancelled := j.ctx.Err() != nil
	if err != nil && (!cancelled || crashed) && !j.suspended && j.blockedBy == nil {
		k.reportFailure(j, err)
	}
	if crashed && j.hasDiverged() { // the flow has seen only that its code has not returned
		j.blockedBy.divergence.reason = reason
		k.reportFailure(j, err)
	}
	switch {
	case j.unstarted:
		k.decide(j, j.unstartedRelease())
	case j.blockedBy != nil:
		k.settleCancelled(j)
	case err == nil && j.awaiting.Load() > 0: // the job may be suspended, so it must not be completed
		j.cancel(errWaitInFlight)
		k.settleCancelled(j)
	case err == nil && (!j.decided || j.imposed):
		if k.isUnconfirmed(j) {
			k.settleUnconfirmed(j)
		} else {
			k.decide(j, success)
		}
	case err == nil:
	case cancelled:
		k.settleCancelled(j)
	case !j.decided:
		k.decide(j, details.addTo(j.failure(err, reason)))
	}
	j.imposed = false
	j.cancel(nil)
}

// failure returns the outcome of a job that has failed.
func (j *job) failure(err error, reason string) wire.QueueSettlement {
	if j.failedToFetch(err) {
		return j.unfetched(err)
	}
	if j.failedOfResult(err, reason) {
		return j.settlement(wire.QueueOutcomeReject, reason)
	}
	if reason, dead := j.failedOfStep(err, reason); dead {
		return j.settlement(wire.QueueOutcomeReject, reason)
	}
	return j.settlement(wire.QueueOutcomeRetry, reason)
}

// failedToFetch reports whether an error ended a job before its body had arrived. A panic then comes from the program's hook.
func (j *job) failedToFetch(err error) bool {
	_, crashed := err.(*crash)
	return j.fetchesBody && !crashed
}

// settleCancelled settles the message of a cancelled handler that has failed or is stuck, or of one that an
// interrupted step has blocked, unless it has an outcome. The lock is held.
func (k *QueueConsumer) settleCancelled(j *job) {
	if j.decided {
		return
	}
	if j.hasDiverged() || j.blockedBy != nil && !j.timedOut { // without an attempt, a handler could time out forever
		k.snoozeBlocked(j)
		return
	}
	if j.timedOut {
		k.reportFailure(j, context.Cause(j.ctx))
	} else {
		k.reportInterruption(j)
	}
	j.imposed = true
	k.decide(j, j.interruption())
}

// settleUnconfirmed settles the message of a cancelled handler that returned nil, and may or may not have finished. The
// broker counts such retries, so one is sent even after the retry of an overdue handler. The lock is held.
func (k *QueueConsumer) settleUnconfirmed(j *job) {
	k.reportInterruption(j)
	settlement := j.interruption()
	retries := settlement.Outcome == wire.QueueOutcomeRetry
	if retries || !j.decided {
		k.decide(j, settlement).unconfirmed = retries
	}
}

// interruption returns the outcome of a cancelled job. Only a timeout or a stall uses an attempt.
func (j *job) interruption() wire.QueueSettlement {
	if j.timedOut || j.stalled {
		cause := context.Cause(j.ctx)
		return j.failure(cause, cause.Error())
	}
	if j.fetchesBody {
		return j.unstartedRelease()
	}
	return j.settlement(wire.QueueOutcomeRelease, "")
}

func (k *QueueConsumer) reportInterruption(j *job) {
	e := Event{Name: sdk.EventQueueHandlerInterrupted, Route: j.route, Err: context.Cause(j.ctx)}
	k.alert(e, "id", j.id, "attempt", j.attempt)
}

// decide gives a job its outcome, which ends its renewals. The lock is held.
func (k *QueueConsumer) decide(j *job, settlement wire.QueueSettlement) *outcome {
	j.decided = true
	return k.settle(j.delivery, settlement)
}

// timeoutAt returns when a handler reaches its time limit.
func (k *QueueConsumer) timeoutAt(j *job) time.Duration {
	if k.options.Timeout == 0 || j.unstarted {
		return never
	}
	return max(j.since, j.stayedAt) + min(k.options.Timeout, never/4)
}

// reviewTimeout enforces the time limit of a handler, and returns when to look again. The lock is held.
func (k *QueueConsumer) reviewTimeout(j *job, now time.Duration) time.Duration {
	due := k.timeoutAt(j)
	if now < due {
		return due
	}
	if j.ctx.Err() == nil {
		if j.awaited.missing != "" { // a slow machine must not use up the attempts of a correct flow
			_ = j.diverge(j.awaited) // the handler gets the timeout
		}
		j.timedOut = true
		j.cancel(fmt.Errorf("handler timed out after %v", k.options.Timeout))
	}
	if j.overdue {
		return never
	}
	if due += sdk.DefaultQueueTimeoutGrace; now < due {
		return due
	}
	j.overdue = true
	k.overdue++
	k.settleCancelled(j)
	return never
}

// reportFailure makes an event and a log record of a handler's failure, or of a failed fetch. The lock is held.
func (k *QueueConsumer) reportFailure(j *job, err error) {
	details := []any{"id", j.id, "attempt", j.attempt}
	if c, ok := err.(*crash); ok {
		details = append(details, "stack", c.stack)
	}
	if j.failedToFetch(err) {
		k.alert(Event{Name: sdk.EventQueueRequestFailed, Route: j.route, Err: err}, details...)
		return
	}
	ctx := context.Background()
	if hooked := j.hooked.Load(); hooked != nil {
		ctx = *hooked
	}
	k.engine.alertIn(ctx, Event{Name: sdk.EventQueueHandlerFailed, Route: j.route, Err: err}, details...)
}

// crash is the error of a handler that panicked or called runtime.Goexit.
type crash struct {
	cause any
	stack string
}

func (c *crash) Error() string {
	if c.cause == nil {
		return errCrashed.Error()
	}
	return fmt.Sprintf("%v: %v", errCrashed, c.cause)
}

// inHandler calls f with the consumer's lock, unless the delivery comes from Receive.
func (d *delivery) inHandler(f func(*job)) {
	if j := d.job; j != nil {
		j.consumer.mu.Lock()
		defer j.consumer.mu.Unlock()
		f(j)
	}
}
