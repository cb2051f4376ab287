package fitz

import (
	"context"
	"maps"
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// outcomes is the part of a consumer that gets outcomes to the broker, in batches and across sessions.
type outcomes struct {
	unanswered map[*outcome]struct{}
	ready      []*outcome // of them, to be sent
}

// outcome is how a reservation ends, on its way to the broker.
type outcome struct {
	route       string
	settlement  wire.QueueSettlement
	failures    int        // to deliver it
	resent      bool       // an earlier SETTLE may have applied it
	unconfirmed bool       // a retry whose work may have finished
	result      chan error // nil: nothing waits for it
	applied     func()     // called with the lock unless the broker finds the outcome stale; it may be nil
}

var errUnsettled error = local(sdk.CodeRequestTimeout, "the consumer ended before the broker confirmed an outcome", nil)

var errConsumerEnded error = local(sdk.CodeHandleStale, "the consumer has ended", nil)

// settle queues an outcome. The lock is held, and the caller wakes run.
func (k *QueueConsumer) settle(d *delivery, settlement wire.QueueSettlement) *outcome {
	o := &outcome{route: d.route, settlement: settlement}
	if k.ended { // the client was closed, or a TAKE was answered after its timeout
		return o
	}
	k.unanswered[o] = struct{}{}
	k.ready = append(k.ready, o)
	if k.serving.Err() != nil {
		k.limitOutcomes([]*outcome{o})
	}
	return o
}

// settleFor sends an outcome that a handler chose, and waits for the broker's answer.
func (k *QueueConsumer) settleFor(ctx context.Context, j *job, settlement wire.QueueSettlement) error {
	result := make(chan error, 1)
	completes := settlement.Outcome == wire.QueueOutcomeComplete
	k.mu.Lock()
	switch {
	case j.blockedBy != nil, j.decided && !(completes && j.imposed):
		k.mu.Unlock()
		return errSettled // also if ctx has ended
	case k.ended:
		result <- errConsumerEnded
	default:
		j.imposed = false
		k.decide(j, settlement).result = result
		if settlement.HasPause {
			k.releasePaused(j, settlement.PauseQueue)
		}
		notify(k.wake)
	}
	k.mu.Unlock()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
	}
	if !completes || j.ctx.Err() == nil {
		return ctx.Err()
	}
	// Completing is how a cancelled handler confirms its work, so that cancellation must not fail it.
	overdue, stop := after(k.engine.clock, k.engine.options.limits.RequestTimeout)
	defer stop()
	select {
	case err := <-result:
		return err
	case <-overdue:
		return local(sdk.CodeRequestTimeout, "no reply in time", nil)
	}
}

func (k *QueueConsumer) allUnanswered() []*outcome { return slices.Collect(maps.Keys(k.unanswered)) }

// limitOutcomes abandons outcomes that are still unanswered after the request timeout. The lock is held.
func (k *QueueConsumer) limitOutcomes(outcomes []*outcome) {
	k.later(k.engine.options.limits.RequestTimeout, func() { k.failOutcomes(outcomes, errUnsettled) })
}

// resolve ends an outcome. It returns false if that has ended before. The lock is held.
func (k *QueueConsumer) resolve(o *outcome, err error) bool {
	before := len(k.unanswered)
	delete(k.unanswered, o)
	if len(k.unanswered) == before {
		return false
	}
	if o.result != nil {
		o.result <- err
	}
	return true
}

// failOutcomes ends outcomes with an error, and reports it once for each queue. The lock is held.
func (k *QueueConsumer) failOutcomes(outcomes []*outcome, err error) {
	counts := map[string]uint64{}
	for _, o := range outcomes {
		if k.resolve(o, err) {
			counts[o.route]++
		}
	}
	for route, count := range counts {
		k.alert(Event{
			Name: sdk.EventQueueRequestFailed, Route: route, Count: count, Err: in(sdk.OpQueueSettle, route, err),
		})
	}
}

// nextBatches returns the outcomes to send in a session, which may be nil. The lock is held.
func (k *QueueConsumer) nextBatches(s *session) []batch {
	if s == nil || len(k.ready) == 0 {
		return nil
	}
	ready := slices.DeleteFunc(k.ready, func(o *outcome) bool {
		_, open := k.unanswered[o]
		return !open
	})
	k.ready = nil
	dropDiagnoses(ready, s)
	dropDivergences(ready, s)
	return batchOutcomes(ready, s.valueMax())
}

// dropDiagnoses removes the causes and traces that fit no request of a session.
func dropDiagnoses(outcomes []*outcome, s *session) {
	for _, o := range outcomes {
		if o.isDiagnosed() && o.requestSize()+o.size() > s.valueMax() {
			o.settlement = diagnosis{}.addTo(o.settlement)
		}
	}
}

func (o *outcome) isDiagnosed() bool { return o.settlement.HasCauses || o.settlement.HasTrace }

// send writes one SETTLE, and leaves its reply to another goroutine.
func (k *QueueConsumer) send(s *session, b batch) {
	c, op, route := k.engine, &sdk.QueueSettleOperation, b[0].route
	_, done := c.begin(k.life, op, route)
	overdue, stop := after(c.clock, c.options.limits.RequestTimeout)
	r := &request{typ: op.Type}
	var err error
	if r.value, err = encode(op, route, b.request()); err == nil {
		err = s.submit(k.life, r, overdue)
	}
	written := err == nil
	k.requests.Go(func() {
		var value []byte
		var reply wire.QueueSettleReply
		if written {
			value, err = s.await(k.life, r, overdue)
		}
		if err == nil {
			err = s.decode(r.typ, value, &reply)
		}
		stop()
		done(in(op.Name, route, err))
		switch {
		case err == nil:
			k.confirm(b, reply.Stale)
		case k.life.Err() != nil: // run has abandoned the outcomes
		case passes(err) || s.hasEnded() && !meaningOf(err).fromBroker:
			k.resend(s, b, written && OutcomeOf(err) != sdk.OutcomeRejected)
		default:
			k.mu.Lock()
			defer k.mu.Unlock()
			k.failOutcomes(b, err)
		}
		notify(k.wake)
	})
}

// confirm ends the outcomes of an answered SETTLE.
func (k *QueueConsumer) confirm(b batch, stale []uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, o := range b {
		watched := o.result != nil || o.applied != nil
		if watched && !o.resent && slices.Contains(stale, o.settlement.MessageID) {
			k.resolve(o, errNotHeld)
		} else if k.resolve(o, nil) && o.applied != nil {
			o.applied()
		}
	}
}

// resend queues the outcomes of a failed SETTLE again, after a backoff or as soon as its session has ended.
func (k *QueueConsumer) resend(s *session, b batch, mayHaveApplied bool) {
	passed, stop := after(k.engine.clock, k.engine.delay(sdk.DefaultRetryBackoff, b[0].failures))
	defer stop()
	select {
	case <-passed:
	case <-s.done:
	case <-k.life.Done():
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, o := range b {
		o.failures++
		o.resent = o.resent || mayHaveApplied
	}
	k.ready = append(k.ready, b...)
}

// batch is the outcomes of one SETTLE: at least one, all in one queue.
type batch []*outcome

// request returns the batch's SETTLE.
func (b batch) request() *wire.QueueSettleRequest {
	m := &wire.QueueSettleRequest{Route: b[0].route, Settlements: make([]wire.QueueSettlement, len(b))}
	for i, o := range b {
		m.Settlements[i] = o.settlement
		if o.unconfirmed {
			m.Unconfirmed, m.HasUnconfirmed = append(m.Unconfirmed, o.settlement.Token), true
		}
	}
	return m
}

// requestSize returns the size of the outcome's SETTLE without any outcome.
func (o *outcome) requestSize() int { return wire.QueueSettleRequestMinSize + len(o.route) }

// size returns at least what the outcome adds to its SETTLE.
func (o *outcome) size() int {
	const delayAndReasonLength = 8 + 4
	size := wire.QueueSettlementMinSize + delayAndReasonLength + len(o.settlement.Reason)
	if o.unconfirmed {
		size += 1 + 4 + 8 // its token, and the flag and count of that list
	}
	if o.settlement.HasUnstarted || o.settlement.HasUndecodable {
		const element, carrier = 4 + 8, 3 + 4 // its index, flags and mark; the trailing flags and the count
		size += element + carrier
	}
	if o.settlement.HasResult {
		const element, carrier = 4 + 1 + 4, 2 + 4 // index, flag and length; the trailing flags and the count
		size += element + carrier + len(o.settlement.Result)
	}
	if o.settlement.HasPause {
		const element, carrier = 4 + 9 + 2, 4 + 4 // its index and two fields; the trailing flags and the count
		size += element + carrier
	}
	if o.isDiagnosed() || o.hasLargeResult() {
		const element = 4 + 2*(1+4) + (1 + wire.QueueValueFileMaxSize) + 2 // its index, causes, trace, file and mark
		const carrier = 8 + 4                                              // the trailing flags and the count
		size += element + carrier + len(o.settlement.Causes) + len(o.settlement.Trace)
	}
	if d := o.settlement.Divergence; o.settlement.HasDivergence {
		const element, carrier = 4 + 1 + wire.QueueDivergenceMinSize, 16 + 4 // as above, for its two names
		size += element + carrier + len(d.Missing) + len(d.Called)
	}
	return size
}

// batchOutcomes groups outcomes by queue into requests of at most valueMax bytes, and keeps their order in each queue.
func batchOutcomes(outcomes []*outcome, valueMax int) (batches []batch) {
	var sizes []int
	filling := map[string]int{} // index of each queue's last batch
	for _, o := range outcomes {
		size := o.size()
		i, found := filling[o.route]
		if !found || len(batches[i]) == bounds.QueueBatchMax || sizes[i]+size > valueMax {
			i = len(batches)
			filling[o.route] = i
			batches, sizes = append(batches, nil), append(sizes, o.requestSize())
		}
		batches[i] = append(batches[i], o)
		sizes[i] += size
	}
	return batches
}
