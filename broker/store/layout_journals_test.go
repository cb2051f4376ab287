package store_test

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// begin sends the request that precedes a step's function.
func (s flowScript) begin(route string, m wire.QueueDelivery, step string, call wire.QueueStepCall) {
	s.call(wire.TypeQueueSteps, &wire.QueueStepsRequest{
		Route: route, MessageID: m.MessageID, Name: step, HasName: true, ScopeToken: m.Token, HasScopeToken: true,
		Call: call, HasCall: true,
	}, nil)
}

// writeJournalLayouts stores more rows of format 15: a diverged job whose journal has two pages, with every kind of note.
func writeJournalLayouts(t *testing.T, session *storetest.Session) {
	const route = "queue://r/a/journals"
	session.Wanted |= wire.CapFlowJournal
	s := flowScript{t, session}
	s.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: route}, nil)
	m := s.take(route)
	s.begin(route, m, "first", wire.QueueStepCall{})
	s.begin(route, m, "second", wire.QueueStepCall{Follows: "first", Threaded: true})
	for range 2 {
		s.call(wire.TypeQueueSignal, &wire.QueueSignalRequest{Route: route, MessageID: m.MessageID, Name: "paid"}, nil)
	}
	s.call(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
		Route: route, MessageID: m.MessageID, Token: m.Token, Name: "paid",
		Call: wire.QueueStepCall{Follows: "second", Late: 300}, HasCall: true,
	}, nil)
	for _, letter := range []string{"a", "b", "c", "d", "e"} {
		s.begin(route, m, strings.Repeat(letter, 128), wire.QueueStepCall{Follows: strings.Repeat("f", 128), FollowsWait: true})
	}
	s.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: route, Settlements: []wire.QueueSettlement{{
		MessageID: m.MessageID, Token: m.Token, SentAt: m.SentAt, Outcome: wire.QueueOutcomeSnooze,
		Divergence: wire.QueueDivergence{Missing: "second", Called: "other"}, HasDivergence: true,
	}}}, nil)
}

// writeLifeLayouts stores the last rows of format 15: a job that has restarted with a reminder of a signal's key, and now
// cleans up after a graceful cancel, and the record of a job that has cleaned up.
func writeLifeLayouts(t *testing.T, session *storetest.Session) {
	const route = "queue://r/a/lives"
	s := flowScript{t, session}
	signal := func(id uint64, name string) {
		s.call(wire.TypeQueueSignal, &wire.QueueSignalRequest{
			Route: route, MessageID: id, Name: name, Key: "key", HasKey: true, Exact: true, HasExact: true,
		}, nil)
	}
	cancel := func(m wire.QueueDelivery) {
		s.call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: route, MessageID: m.MessageID, Graceful: true, HasGraceful: true}, nil)
		s.call(wire.TypeQueueFailStep, &wire.QueueFailStepRequest{
			Route: route, MessageID: m.MessageID, Token: m.Token, Name: "think", Cancelled: true, HasCancelled: true,
		}, nil)
	}
	s.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: route, Delay: 77, HasDelay: true}, nil)
	s.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: route, KeepFinished: 99_000, HasKeepFinished: true}, nil)
	m := s.take(route)
	cancel(m)
	s.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: route, Settlements: []wire.QueueSettlement{{
		MessageID: m.MessageID, Token: m.Token, SentAt: m.SentAt,
	}}}, nil)

	id := m.MessageID - 1
	s.call(wire.TypeQueueReschedule, &wire.QueueRescheduleRequest{Route: route, MessageID: id, AdvanceClock: true, HasAdvanceClock: true}, nil)
	signal(id, "before")
	s.call(wire.TypeQueueRestart, &wire.QueueRestartRequest{Route: route, MessageID: id, Token: s.take(route).Token, Body: []byte("next")}, nil)
	signal(id, "after")
	cancel(s.take(route))
}
