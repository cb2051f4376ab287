package fitz

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var errWaitInFlight = errors.New("the handler returned during its flow's wait")

// sendAwait sends AWAIT_STEP, and fails with job.suspended unless the run continues. Only the first request offers to
// stay, if stay is positive. call is nil for a wait without an entry. A broker without journals gets no shield.
func (j *job) sendAwait(
	ctx context.Context, request wire.QueueAwaitStepRequest, stay time.Duration, call *journaledCall,
) (reply wire.QueueAwaitStepReply, _ error) {
	e, op := j.session.engine, &sdk.QueueAwaitStepOperation
	request.Route, request.MessageID, request.Token = j.route, j.id, j.token
	send := func(ctx context.Context) error {
		request.HasShield = request.Shield && e.latestSession().has(wire.CapFlowJournal)
		if offered := stay; offered > 0 {
			stay = 0
			return j.askToStay(ctx, request, offered, &reply)
		}
		return e.exchange(ctx, op, j.route, &request, &reply, 0)
	}
	err := j.askToSuspend(op, request.Name, func() error {
		err := call.askWithEntry(e, &request.Call, &request.HasCall, func() error {
			return e.acrossSessions(ctx, op, j.route, send)
		})
		if err == nil && reply.State == wire.QueueAwaitStateSuspended {
			return j.suspend(op, fmt.Sprintf("the job waits for its step %q", request.Name))
		}
		return err
	})
	return reply, err
}

// askToSuspend calls ask, whose request for a step may end the reservation. It gives the delivery an outcome unless it
// is certain that the job still runs.
func (j *job) askToSuspend(op *sdk.Operation, name string, ask func() error) error {
	if err := j.beginCommit(); err != nil { // like a commit, it can be why a KEEP is rejected
		return in(op.Name, j.route, err)
	}
	defer j.endCommit(false)
	err := ask()
	switch code := CodeOf(err); {
	case err == nil || code == sdk.CodeJobSuspended:
	case code == sdk.CodeQueueInflightExpired || code == sdk.CodeQueueMessageNotFound:
		err = j.loseReservation(op, fmt.Sprintf("the wait for step %q", name), err)
	case isContext(err) && j.ctx.Err() == nil:
		j.consumer.failCancelledWait(j, name)
	case OutcomeOf(err) != sdk.OutcomeRejected:
		j.releaseInDoubt(err)
	}
	return err
}

// loseReservation ends a delivery whose token the broker has rejected before a call, and returns job.suspended.
func (j *job) loseReservation(op *sdk.Operation, call string, rejection error) error {
	err := j.suspend(op, fmt.Sprintf("the reservation had ended before %s: %s", call, CodeOf(rejection)))
	j.postRelease() // a cancelled job holds its group until then
	return err
}

// pendingWait is a flow's AWAIT_STEP or RESTART in flight.
type pendingWait struct {
	ctx  context.Context
	name string
}

// trackWait counts a wait as in flight until the returned function is called.
func (j *job) trackWait(ctx context.Context, name string) (end func()) {
	w := &pendingWait{ctx, name}
	j.inHandler(func(j *job) { j.waits = append(j.waits, w) })
	j.awaiting.Add(1)
	return func() {
		j.awaiting.Add(-1)
		j.inHandler(func(j *job) {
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
func (j *job) suspend(op *sdk.Operation, text string) error {
	err := in(op.Name, j.route, local(sdk.CodeJobSuspended, text, nil))
	j.consumer.mu.Lock()
	defer j.consumer.mu.Unlock()
	j.decided, j.imposed, j.suspended = true, false, true
	j.cancel(err)
	return err
}

// releaseInDoubt releases a job that may be suspended, so that nothing can complete it. If it is suspended, the broker
// ignores the release.
func (j *job) releaseInDoubt(cause error) {
	k := j.consumer
	k.mu.Lock()
	defer k.mu.Unlock()
	j.cancel(cause)
	k.settleCancelled(j)
	j.imposed = false
}

// postRelease releases the job in the background, and reports nothing.
func (j *job) postRelease() {
	j.session.postReleases([]*delivery{j.delivery}, func(d *delivery) wire.QueueSettlement {
		return d.settlement(wire.QueueOutcomeRelease, "")
	})
}

// askAcrossSessions is ask for a change that is safe to repeat. It resends the request after each lost session, until
// the request timeout.
func (c *engine) askAcrossSessions(
	ctx context.Context, op *sdk.Operation, route string, request sdk.Message, reply sdk.Reply,
) error {
	return c.acrossSessions(ctx, op, route, func(ctx context.Context) error {
		return c.exchange(ctx, op, route, request, reply, 0)
	})
}

// acrossSessions is askAcrossSessions with a function that sends the request once.
func (c *engine) acrossSessions(
	ctx context.Context, op *sdk.Operation, route string, exchange func(context.Context) error,
) error {
	ctx, done := c.begin(ctx, op, route)
	until := c.clock.Now() + c.options.limits.RequestTimeout
	err := exchange(ctx)
	for isSessionLoss(err) && c.clock.Now() < until {
		err = afterSending(exchange(ctx))
	}
	done(err)
	return err
}
