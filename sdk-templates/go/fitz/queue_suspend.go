package fitz

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var errWaitInFlight = errors.New("the handler returned before its Wait or Sleep")

// Wait returns the value of one of the job's steps, if that is done: QueueClient.SetStep has stored a value, or all
// jobs that were sent with AsParent have completed. ok is false if the step has timed out. The timeout counts from the
// first call that has one, is rounded up to milliseconds, and is at most a year. Zero means no timeout, and a negative
// one has passed.
//
// Calls of Step that other goroutines have begun finish first, for at most an hour (queue_wait_join_max). If one fails,
// so does Wait.
//
// If the step is not done, the job is suspended: Wait cancels the handler's context and fails with job.suspended, which
// the handler should return. That uses no attempt and is not logged, and the handler's result settles nothing. When the
// step is done, a handler runs again from the top, perhaps before this one has returned. So put every effect that
// precedes Wait in a Step. If one of the step's jobs dies or is cancelled, this job becomes a dead letter.
//
// Wait also fails with job.suspended if the reservation has ended, with handle.stale if the delivery already has an
// outcome, and with conn.unsupported if the broker lacks the capability flows. After an error whose outcome is unknown,
// the job is released. If the handler itself cancels ctx during the call, the attempt fails; use timeout instead.
// Step describes what follows a transient error.
//
// Deprecated: Use Flow with Flow.Wait, or with the function Wait for a value.
func (m *QueueMessage) Wait(ctx context.Context, name string, timeout time.Duration) (value []byte, ok bool, err error) {
	return m.awaitStep(ctx, name, timeout, timeout != 0)
}

// Sleep suspends the job as Wait does, until a duration has passed since the first call with this name. It returns nil
// in the runs after that. QueueClient.SetStep with the name ends the sleep early.
//
// Deprecated: Use Flow with Flow.Sleep.
func (m *QueueMessage) Sleep(ctx context.Context, name string, duration time.Duration) error {
	_, _, err := m.awaitStep(ctx, name, duration, true)
	return err
}

// deliveryForStep returns the message's delivery, unless the step's name is invalid or the step may not begin.
func (m *QueueMessage) deliveryForStep(op, name string) (*delivery, error) {
	d := m.delivery
	if d == nil {
		return nil, in(op, m.Route, errNotDelivered)
	}
	if err := d.rejectAfterScope(); err != nil {
		return nil, err
	}
	if name == "" || len(name) > bounds.QueueStepNameBytesMax {
		return nil, in(op, d.route, invalid(fmt.Errorf(
			"a step's name must have 1 to %d bytes (queue_step_name_bytes_max), not %d", bounds.QueueStepNameBytesMax, len(name))))
	}
	if err := d.admitStep(name); err != nil {
		return nil, in(op, d.route, err)
	}
	d.noteCall(name)
	return d, nil
}

// awaitStep is Wait and Sleep.
func (m *QueueMessage) awaitStep(
	ctx context.Context, name string, timeout time.Duration, timed bool,
) (value []byte, ok bool, _ error) {
	op := &sdk.QueueAwaitStepOperation
	d, err := m.deliveryForStep(op.Name, name)
	if err != nil {
		return nil, false, err
	}
	if err := ctx.Err(); err != nil {
		return nil, false, d.noteInterruption(name, err)
	}
	const longest = bounds.QueueRetryDelayMsMax * time.Millisecond
	if timeout > longest {
		return nil, false, in(op.Name, d.route, invalid(fmt.Errorf("a wait must be at most %v, not %v", longest, timeout)))
	}
	timeout = max(timeout, 0)
	defer d.trackWait(ctx, name)()
	overdue, err := d.gate().beginWait(ctx, d.session.engine)
	if err != nil {
		return nil, false, cmp.Or(d.noteInterruption(name, ctx.Err()), err)
	}
	defer d.gate().endWait()
	if overdue {
		d.warnOfOverdueStep("queue_wait_join_max")
	}
	if err := d.admitStep(name); err != nil { // a concurrent wait may have been interrupted meanwhile
		return nil, false, in(op.Name, d.route, err)
	}
	request := wire.QueueAwaitStepRequest{Name: name, Timeout: ceilMs(timeout), HasTimeout: timed}
	value, ok, err = d.sendAwait(ctx, request)
	if err == nil {
		d.noteResult(name)
	}
	return value, ok, d.noteInterruption(name, err)
}

// sendAwait returns the value of a step that is done, and whether it is.
func (d *delivery) sendAwait(ctx context.Context, request wire.QueueAwaitStepRequest) (value []byte, ok bool, _ error) {
	var reply wire.QueueAwaitStepReply
	err := d.askAwait(ctx, request, &reply)
	if err == nil {
		err = d.session.engine.fetchValue(ctx, d.route, valueFields{&reply.Value, &reply.ValueFile, &reply.HasValueFile})
	}
	if err != nil {
		return nil, false, err
	}
	return reply.Value, reply.State == wire.QueueAwaitStateDone, nil
}

// askAwait sends AWAIT, and gives the delivery an outcome unless it is certain that the job still runs.
func (d *delivery) askAwait(ctx context.Context, request wire.QueueAwaitStepRequest, reply *wire.QueueAwaitStepReply) error {
	op, name := &sdk.QueueAwaitStepOperation, request.Name
	request.Route, request.MessageID, request.Token = d.route, d.id, d.token
	if err := d.beginCommit(); err != nil { // like a commit, it can be why a KEEP is rejected
		return in(op.Name, d.route, err)
	}
	defer d.endCommit(false)
	err := d.session.engine.askAcrossSessions(ctx, op, d.route, &request, reply)
	switch code := CodeOf(err); {
	case err == nil && reply.State == wire.QueueAwaitStateSuspended:
		err = d.suspend(fmt.Sprintf("the job waits for its step %q", name))
	case err == nil:
	case code == sdk.CodeQueueInflightExpired || code == sdk.CodeQueueMessageNotFound:
		err = d.suspend(fmt.Sprintf("the reservation had ended before the wait for step %q: %s", name, code))
		d.postRelease() // a cancelled job holds its group until then
	case isContext(err) && d.job != nil && d.job.ctx.Err() == nil:
		d.job.consumer.failCancelledWait(d.job, name)
	case OutcomeOf(err) != sdk.OutcomeRejected:
		d.releaseInDoubt(err)
	}
	return err
}

// pendingWait is a call of Wait or Sleep in a handler.
type pendingWait struct {
	ctx  context.Context
	name string
}

// trackWait counts a wait as in flight until the returned function is called.
func (d *delivery) trackWait(ctx context.Context, name string) (end func()) {
	w := &pendingWait{ctx, name}
	d.inHandler(func(j *job) { j.waits = append(j.waits, w) })
	d.awaiting.Add(1)
	return func() {
		d.awaiting.Add(-1)
		d.inHandler(func(j *job) {
			j.waits = slices.DeleteFunc(j.waits, func(other *pendingWait) bool { return other == w })
		})
	}
}

// failCancelledWaits is failCancelledWait for a handler that has returned before its waits noticed their cancellation.
func (k *QueueConsumer) failCancelledWaits(j *job) {
	k.mu.Lock()
	waits := slices.Clone(j.waits)
	k.mu.Unlock()
	for _, w := range waits {
		if w.ctx.Err() != nil && j.ctx.Err() == nil {
			k.failCancelledWait(j, w.name)
		}
	}
}

// failCancelledWait fails the attempt of a handler that has cancelled its own wait, and cancels the handler. A release
// would run the job again at once, and forever. If the job is suspended after all, the broker ignores the retry.
func (k *QueueConsumer) failCancelledWait(j *job, name string) {
	failure := fmt.Errorf("the handler cancelled its wait for step %q; use the wait's timeout instead", name)
	k.mu.Lock()
	defer k.mu.Unlock()
	j.cancel(failure)
	if !j.decided && j.blockedBy == nil {
		retry := k.decide(j, j.settlement(wire.QueueOutcomeRetry, failure.Error()))
		retry.applied = func() { k.reportFailure(j, failure) }
		notify(k.wake)
	}
}

// suspend notes that the broker has ended the reservation, cancels the handler, and returns job.suspended.
func (d *delivery) suspend(text string) error {
	err := in(sdk.OpQueueAwaitStep, d.route, local(sdk.CodeJobSuspended, text, nil))
	j := d.job
	if j == nil {
		d.settled.Store(true)
		return err
	}
	j.consumer.mu.Lock()
	defer j.consumer.mu.Unlock()
	j.decided, j.imposed, j.suspended = true, false, true
	j.cancel(err)
	return err
}

// releaseInDoubt releases a job that may be suspended, so that nothing can complete it. If it is suspended, the broker
// ignores the release.
func (d *delivery) releaseInDoubt(cause error) {
	j := d.job
	if j == nil {
		if !d.settled.Swap(true) {
			d.postRelease()
		}
		return
	}
	k := j.consumer
	k.mu.Lock()
	defer k.mu.Unlock()
	j.cancel(cause)
	k.settleCancelled(j)
	j.imposed = false
}

// postRelease releases the job in the background, and reports nothing.
func (d *delivery) postRelease() {
	d.session.postReleases([]*delivery{d}, func(d *delivery) wire.QueueSettlement {
		return d.settlement(wire.QueueOutcomeRelease, "")
	})
}

// askAcrossSessions is ask for a change that is safe to repeat. It resends the request after each lost session, until
// the request timeout.
func (c *engine) askAcrossSessions(
	ctx context.Context, op *sdk.Operation, route string, request sdk.Message, reply sdk.Reply,
) error {
	ctx, done := c.begin(ctx, op, route)
	until := c.clock.Now() + c.options.limits.RequestTimeout
	err := c.exchange(ctx, op, route, request, reply, 0)
	for isSessionLoss(err) && c.clock.Now() < until {
		err = afterSending(c.exchange(ctx, op, route, request, reply, 0))
	}
	done(err)
	return err
}
