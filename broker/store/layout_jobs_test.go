package store_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// writeJobLayouts stores a key, a job that waits for a retry, and a kept reservation of a job that was lost.
func writeJobLayouts(t *testing.T, w *storetest.World, s *storetest.Session) {
	call := func(typ wire.MessageType, request domain.Message, reply storetest.Decoder) {
		t.Helper()
		if code := s.Call(typ, request, reply); code != 0 {
			t.Fatalf("%v: %v", typ, code)
		}
	}
	take := func(route string) wire.QueueDelivery {
		var reply wire.QueueTakeReply
		call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: route, Reservation: 1, Batch: 1, Settles: true}, &reply)
		return reply.Deliveries[0]
	}
	const retried, kept = "queue://r/a/retried", "queue://r/a/kept"
	call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: kept, Body: []byte("kept"), Key: "key", HasKey: true}, nil)
	call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{
		Route: retried, Body: []byte("retried"), Delay: 4, HasDelay: true, MaxAttempts: 9, HasMaxAttempts: true,
		Headers: []wire.QueueHeader{{Key: "name", Value: "value"}}, HasHeaders: true, ExpiresAfter: 7200, HasExpiresAfter: true,
	}, nil)
	w.Advance(4 * time.Second)
	take(retried)
	w.Advance(time.Second)
	m := take(retried)
	call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: retried, Settlements: []wire.QueueSettlement{{
		MessageID: m.MessageID, Token: m.Token, Outcome: wire.QueueOutcomeRetry, Delay: 600_000, HasDelay: true, Reason: "reason", HasReason: true,
	}}}, nil)

	take(kept)
	w.Advance(time.Second)
	m = take(kept)
	w.Limits.QueueResumeMs, w.Limits.QueueKeyMs = 900_000, 900_000 // both outlast the history
	call(wire.TypeQueueKeep, &wire.QueueKeepRequest{Route: kept, MessageID: m.MessageID, Token: m.Token, Reservation: 800}, nil)
	call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: kept, Key: "key", HasKey: true, Sequence: 1, HasSequence: true}, nil)
}
