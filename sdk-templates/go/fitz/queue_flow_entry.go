package fitz

import (
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// storesEntryIn reports whether the requests of a call carry its entry in a session. c may be nil.
func (c *journaledCall) storesEntryIn(s *session) bool {
	return c != nil && !c.added && s.has(wire.CapFlowJournal)
}

// askWithEntry calls ask after putting a call's entry into the fields of its request. It asks again without the entry
// if the session has changed to one whose broker keeps no journals. c may be nil.
func (c *journaledCall) askWithEntry(e *engine, entry *wire.QueueStepCall, hasEntry *bool, ask func() error) error {
	if !c.storesEntryIn(e.latestSession()) {
		return ask()
	}
	*entry, *hasEntry = c.entry, true
	if err := ask(); CodeOf(err) != sdk.CodeConnUnsupported {
		return err
	}
	*entry, *hasEntry = wire.QueueStepCall{}, false
	return ask()
}

// stepsRequest returns a STEPS for the call's step, without the fields that need the capability flow_journal.
func (c *flowCall) stepsRequest() wire.QueueStepsRequest {
	j := c.flow.job
	return wire.QueueStepsRequest{
		Route: j.route, MessageID: j.id, Name: c.step, HasName: true, ScopeToken: j.token, HasScopeToken: true,
	}
}

// journaledRequest is stepsRequest with the call's entry and the other fields of that capability.
func (c *flowCall) journaledRequest(stopping bool) wire.QueueStepsRequest {
	request := c.stepsRequest()
	request.Call, request.HasCall = c.entry, !c.added
	request.Shield, request.HasShield = c.shield, c.shield
	request.Stopping, request.HasStopping = stopping, stopping
	return request
}

// readBeforeFunction is read for a function that would begin next. It fails with errCancelDue if a graceful cancel
// forbids that, and ends the scope if another worker takes over.
func (c *flowCall) readBeforeFunction() (QueueStep, error) {
	return c.read(c.journaledRequest(c.flow.isStopping()))
}

// readAfterFunction is read for a send whose function has run, so that nothing is left to cancel or to hand over.
func (c *flowCall) readAfterFunction() (QueueStep, error) {
	step, err := c.read(c.journaledRequest(false))
	if err == errCancelDue { // only a step without a result or jobs gets that answer
		return QueueStep{State: QueueStepStateOpen}, nil
	}
	return step, err
}

// read stores the call's entry, and returns its step from the broker. One that does not exist is open. A broker without
// journals gets stepsRequest instead of request.
func (c *flowCall) read(request wire.QueueStepsRequest) (QueueStep, error) {
	f, j, op := c.flow, c.flow.job, &sdk.QueueStepsOperation
	f.beginWork()
	defer f.endWork()
	e := j.consumer.engine
	var reply wire.QueueStepsReply
	var err error
	c.session = e.latestSession()
	journaled := c.session.has(wire.CapFlowJournal)
	if journaled {
		err = e.ask(f.ctx, op, j.route, &request, &reply)
	}
	if !journaled || CodeOf(err) == sdk.CodeConnUnsupported {
		c.session, request = e.latestSession(), c.stepsRequest()
		err = e.ask(f.ctx, op, j.route, &request, &reply)
	}
	c.clock = reply.Clock
	switch code := CodeOf(err); {
	case code == sdk.CodeQueueJobCancelled:
		f.graceful.announce()
		return QueueStep{}, errCancelDue
	case code == sdk.CodeQueueInflightExpired:
		return QueueStep{}, f.fail(c.step, j.loseReservation(op, fmt.Sprintf("step %q", c.step), err))
	case err != nil:
		return QueueStep{}, f.fail(c.step, err)
	case reply.HandOver:
		return QueueStep{}, f.handOver(c.step)
	case len(reply.Steps) == 0:
		return QueueStep{State: QueueStepStateOpen}, nil
	}
	return f.withValue(reply.Steps[0])
}

// resendEntry stores the entry of a running function in each new session until ctx ends, because a failover can lose
// it. It ignores errors: the renewals notice a lost reservation, and the step's result carries the entry again.
func (c *flowCall) resendEntry(ctx context.Context) {
	j := c.flow.job
	e, request := j.consumer.engine, c.journaledRequest(false)
	for {
		s, err := e.ready(ctx, 0, never)
		if err != nil {
			return
		}
		if c.storesEntryIn(s) {
			_ = e.askVia(ctx, s, &sdk.QueueStepsOperation, j.route, &request, &wire.QueueStepsReply{})
		}
		select {
		case <-s.done:
		case <-ctx.Done():
			return
		}
	}
}
