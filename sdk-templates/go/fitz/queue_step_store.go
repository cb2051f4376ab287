package fitz

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// storeStep gives a step a value, and returns the step's first value. It outlasts an outage and a lack of room for a
// large value until the handler is cancelled, because the step's work is done.
func (c *flowCall) storeStep(ctx context.Context, value []byte) (QueueStepValue, error) {
	j := c.flow.job
	c.flow.beginWork()
	defer c.flow.endWork()
	request := wire.QueueSetStepRequest{Route: j.route, MessageID: j.id, Name: c.step, Value: value, Call: c.entry}
	var reply wire.QueueSetStepReply
	send := c.resendStep
	if isLarge(value) {
		send = c.resendLargeStep
	}
	if err := send(ctx, &request, &reply); err != nil {
		return QueueStepValue{}, err
	}
	stored := valueFields{&reply.Value, &reply.ValueFile, &reply.HasValueFile}
	stored.reuseUpload(request.ValueFile, value)
	if err := j.session.engine.fetchValue(ctx, j.route, stored); err != nil {
		return QueueStepValue{}, err
	}
	return _decodeQueueStepValue(reply), nil
}

// resendStep gives the value its place among the flow's results, and sends SET_STEP until it is answered or the
// handler is cancelled.
func (c *flowCall) resendStep(
	ctx context.Context, request *wire.QueueSetStepRequest, reply *wire.QueueSetStepReply,
) error {
	f, j := c.flow, c.flow.job
	f.gate.update(func() {
		f.order.placeNew(&c.journaledCall)
		c.turn.storing = true
	})
	defer f.gate.update(func() { c.turn.noteSent(nil) })
	e, op := j.session.engine, &sdk.QueueSetStepOperation
	for attempt := 0; ; attempt++ {
		err := e.acrossSessions(ctx, op, j.route, func(ctx context.Context) error {
			for {
				if err := c.sendInOrder(ctx, request, reply); !isUnsent(err) {
					return in(op.Name, j.route, err)
				}
			}
		})
		unanswered := isSessionLoss(err) || CodeOf(err) == sdk.CodeRequestTimeout
		if !unanswered || e.pause(j.ctx, e.delay(sdk.DefaultRetryBackoff, attempt)) != nil {
			return err
		}
	}
}

// sendInOrder sends SET_STEP once, after those of the flow's earlier results.
func (c *flowCall) sendInOrder(
	ctx context.Context, request *wire.QueueSetStepRequest, reply *wire.QueueSetStepReply,
) error {
	f, e, op := c.flow, c.flow.job.session.engine, &sdk.QueueSetStepOperation
	s, err := e.ready(ctx, len(request.Value), 0)
	if err != nil {
		return err
	}
	request.HasCall = c.storesEntryIn(s)
	request.Generation, request.HasGeneration = f.generation, f.generation > 0 && s.has(wire.CapFlowJournal)
	if err := s.require(op.NeedsOf(request)); err != nil {
		return err
	}
	d, err := newDraft(op, request.Route, request)
	if err != nil {
		return err
	}
	f.gate.update(func() { f.order.awaitEarlierStores(c.turn, s) })
	overdue, stop := after(e.clock, e.options.limits.RequestTimeout)
	defer stop()
	r := d.request(op.Type)
	if err := s.submit(ctx, r, overdue); err != nil {
		return err
	}
	f.gate.update(func() { c.turn.noteSent(s) })
	value, err := s.await(ctx, r, overdue)
	if err != nil {
		return err
	}
	return s.decode(op.Type, value, reply)
}

// resendLargeStep is resendStep for a large value, which it uploads again whenever the broker rejects its file.
func (c *flowCall) resendLargeStep(
	ctx context.Context, request *wire.QueueSetStepRequest, reply *wire.QueueSetStepReply,
) error {
	j, value := c.flow.job, request.Value
	for attempt := 0; ; attempt++ {
		file, err := j.uploadUntil(ctx, ctx, value, isUnstorable)
		if isUnstorable(err) {
			return in(sdk.OpQueueSetStep, j.route, err)
		}
		if err != nil {
			return j.interruptedUpload(err)
		}
		valueFields{&request.Value, &request.ValueFile, &request.HasValueFile}.setFile(file)
		if err = c.resendStep(ctx, request, reply); !rejectsFile(err) {
			return err
		}
		c.flow.gate.update(func() { c.flow.order.leave(&c.journaledCall) })
		if err := j.pauseBeforeUpload(ctx, attempt, err); err != nil {
			return j.interruptedUpload(err)
		}
	}
}

// interruptedUpload returns the error of a step whose upload was abandoned. If the handler's cancellation has caused
// that, the step counts as interrupted, whatever the last try has failed of.
func (j *job) interruptedUpload(last error) error {
	if err := j.ctx.Err(); err != nil {
		return err
	}
	return last
}
