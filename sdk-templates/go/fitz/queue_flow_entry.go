package fitz

import (
	"context"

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

// stepsRequest returns a STEPS for the call's step, without its entry.
func (c *flowCall) stepsRequest() wire.QueueStepsRequest {
	j := c.flow.job
	return wire.QueueStepsRequest{
		Route: j.route, MessageID: j.id, Name: c.step, HasName: true, ScopeToken: j.token, HasScopeToken: true,
	}
}

// read stores the call's entry, and returns its step from the broker. One that does not exist is open.
func (c *flowCall) read() (QueueStep, error) {
	f, j, op := c.flow, c.flow.job, &sdk.QueueStepsOperation
	f.beginWork()
	defer f.endWork()
	e, request := j.consumer.engine, c.stepsRequest()
	var reply wire.QueueStepsReply
	c.session = e.latestSession()
	err := c.askWithEntry(e, &request.Call, &request.HasCall, func() error {
		return e.ask(f.ctx, op, j.route, &request, &reply)
	})
	if CodeOf(err) == sdk.CodeQueueInflightExpired {
		err = j.loseReservation("step", c.step, err)
	}
	if err != nil {
		return QueueStep{}, f.fail(c.step, err)
	}
	if len(reply.Steps) == 0 {
		return QueueStep{State: QueueStepStateOpen}, nil
	}
	return f.withValue(reply.Steps[0])
}

// resendEntry stores the entry of a running function in each new session until ctx ends, because a failover can lose
// it. It ignores errors: the renewals notice a lost reservation, and the step's result carries the entry again.
func (c *flowCall) resendEntry(ctx context.Context) {
	j := c.flow.job
	e, request := j.consumer.engine, c.stepsRequest()
	request.Call, request.HasCall = c.entry, true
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
