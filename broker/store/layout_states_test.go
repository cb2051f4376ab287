package store_test

import (
	"testing"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// writeStateLayouts stores the marks of format 14: a superseded dead letter, one that keeps its time, a replaced job
// that has taken a place, a corrected flow with its correction, and a policy with a group's burst and limit.
func writeStateLayouts(t *testing.T, session *storetest.Session) {
	const route = "queue://r/a/states"
	s := flowScript{t, session}
	send := func(group string, delay uint64) uint64 {
		var reply wire.QueueEnqueueReply
		s.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{
			Route: route, Group: group, HasGroup: true, Unique: group, HasUnique: true, Replace: true, HasReplace: true,
			Delay: delay, HasDelay: delay > 0,
		}, &reply)
		return reply.MessageID
	}
	bury := func(id uint64) {
		s.call(wire.TypeQueueDeadLetter, &wire.QueueDeadLetterRequest{Route: route, MessageID: id}, nil)
	}
	take := func() wire.QueueDelivery {
		var taken wire.QueueTakeReply
		s.call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: route, Reservation: 800, Batch: 1, Settles: true}, &taken)
		return taken.Deliveries[0]
	}
	s.call(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{
		Route: route, HoldOnDead: true, HasHoldOnDead: true, GroupRate: 1000, HasGroupRate: true,
		GroupBurst: 7, HasGroupBurst: true, GroupMaxWaiting: 9, HasGroupMaxWaiting: true,
	}, nil)
	bury(send("later", 500))
	bury(send("paid", 0))
	send("paid", 0)
	m := take()
	s.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{
		Route: route, Settlements: []wire.QueueSettlement{{MessageID: m.MessageID, Token: m.Token, SentAt: m.SentAt}},
	}, nil)
	bury(send("corrected", 0))
	send("corrected", 0)
	take()
	send("corrected", 0)

	send("flow", 0)
	m = take()
	s.call(wire.TypeQueueSetStep, &wire.QueueSetStepRequest{Route: route, MessageID: m.MessageID, Name: "pay"}, nil)
	s.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: route, Settlements: []wire.QueueSettlement{{
		MessageID: m.MessageID, Token: m.Token, SentAt: m.SentAt, Outcome: wire.QueueOutcomeReject,
	}}}, nil)
	send("flow", 0)
}
