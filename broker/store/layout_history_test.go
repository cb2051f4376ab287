package store_test

import (
	"testing"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// writeHistoryLayouts stores the records of format 14 with a history: a cancelled flow with a unique key, a header, a
// failure and a step that got its value late, and that flow's child.
func writeHistoryLayouts(t *testing.T, w *storetest.World, session *storetest.Session) {
	const route = "queue://r/a/history"
	s := flowScript{t, session}
	take := func() wire.QueueDelivery {
		var taken wire.QueueTakeReply
		s.call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: route, Reservation: 800, Batch: 1, Settles: true}, &taken)
		return taken.Deliveries[0]
	}
	s.call(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: route, KeepHistory: true, HasKeepHistory: true}, nil)
	s.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{
		Route: route, Body: []byte("order"), Unique: "o17", HasUnique: true, MaxAttempts: 9, HasMaxAttempts: true,
		Headers: []wire.QueueHeader{{Key: "k", Value: "v"}}, HasHeaders: true,
	}, nil)
	m := take()
	s.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: route, Settlements: []wire.QueueSettlement{{
		MessageID: m.MessageID, Token: m.Token, SentAt: m.SentAt, Outcome: wire.QueueOutcomeRetry, HasDelay: true,
		Reason: "timeout", HasReason: true, Causes: "refused", HasCauses: true, Trace: "at pay", HasTrace: true,
	}}}, nil)
	m = take()
	s.call(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{Route: route, MessageID: m.MessageID, Token: m.Token, Name: "approval"}, nil)
	s.call(wire.TypeQueueSetStep, &wire.QueueSetStepRequest{Route: route, MessageID: m.MessageID, Name: "approval", Value: []byte("grace")}, nil)
	s.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{
		Route: route, Body: []byte("child"), Parent: wire.QueueParent{Route: route, ID: m.MessageID, Step: "pack"}, HasParent: true,
	}, nil)
	s.call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: route, MessageID: m.MessageID}, nil)
	w.Settle()
}

// writeValueLayouts stores the rows of format 14 with a large value: a step, and the outcome, record and kept step of a
// completed child.
func writeValueLayouts(t *testing.T, w *storetest.World, session *storetest.Session) {
	const route = "queue://r/a/values"
	s := flowScript{t, session}
	file := wire.QueueValueFile(storeFile(t, w.Store.FileStore(), session.Family(), 0xc0, make([]byte, 20_000)))
	draft := func() wire.QueueDelivery {
		var taken wire.QueueTakeReply
		s.call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: route, Reservation: 800, Batch: 1, Settles: true}, &taken)
		s.call(wire.TypeQueueSetStep, &wire.QueueSetStepRequest{
			Route: route, MessageID: taken.Deliveries[0].MessageID, Name: "draft", ValueFile: file, HasValueFile: true,
		}, nil)
		return taken.Deliveries[0]
	}
	s.call(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: route, KeepHistory: true, HasKeepHistory: true}, nil)
	s.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: route, Body: []byte("parent")}, nil)
	s.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{
		Route: route, Body: []byte("child"), Parent: wire.QueueParent{Route: route, ID: draft().MessageID, Step: "parts"}, HasParent: true,
	}, nil)
	m := draft()
	s.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: route, Settlements: []wire.QueueSettlement{{
		MessageID: m.MessageID, Token: m.Token, SentAt: m.SentAt, ResultFile: file, HasResultFile: true,
	}}}, nil)
	w.Settle()
}
