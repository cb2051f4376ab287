package fitz

import (
	"context"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// longestStay returns how long the run offers to stay in its worker through a wait, which saves the replay of its steps
// . It is 0 if the run has replayed nothing, or has a deadline that a stay could not start again.
func (f *Flow) longestStay() time.Duration {
	j, k := f.job, f.job.consumer
	_, limited := f.ctx.Deadline()
	if limited || len(f.listed) == 0 || k.serving.Err() != nil || !k.engine.latestSession().has(wire.CapFlowJournal) {
		return 0
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.buffer) > 0 { // the broker cannot see that these jobs want the slot
		return 0
	}
	const longest = 24 * time.Hour // so that any request timeout fits the field
	left := min(k.engine.options.limits.RequestTimeout, k.timeoutAt(j)-k.engine.clock.Now(), longest)
	return max(left/2, 0).Truncate(time.Millisecond)
}

// askToStay sends AWAIT_STEP once, with an offer to stay. If the worker begins to drain meanwhile, the request is sent
// again without that offer, which ends the stay. Only the second reply counts, because that request releases a job
// whose stay has just succeeded.
func (j *job) askToStay(
	ctx context.Context, request wire.QueueAwaitStepRequest, stay time.Duration, reply *wire.QueueAwaitStepReply,
) error {
	e, op := j.session.engine, &sdk.QueueAwaitStepOperation
	stays := &j.consumer.set.stays
	defer stays.Add(-1)
	if stays.Add(1) > int64(e.options.limits.InFlight) {
		return e.exchange(ctx, op, j.route, &request, reply, 0)
	}
	serving, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(j.consumer.serving, cancel)()
	offer := request
	offer.Stay, offer.HasStay = ceilMs(stay), true
	err := e.exchange(serving, op, j.route, &offer, reply, stay)
	if isContext(err) && ctx.Err() == nil || CodeOf(err) == sdk.CodeConnUnsupported {
		return e.exchange(ctx, op, j.route, &request, reply, 0)
	}
	return err
}

// noteStay follows a wait through which the run has stayed. That is a new delivery, whose times begin now.
func (f *Flow) noteStay() {
	now := f.order.now()
	f.gate.update(func() { f.journal.openedAt = now })
	f.job.inHandler(func(j *job) { j.stayedAt, j.attempt = now, 1 })
}
