package store_test

import (
	"testing"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// writeResultLayouts stores the rows of format 15: the default records of a small and a large result, and the mark of two
// results that have made room for them.
func writeResultLayouts(t *testing.T, w *storetest.World, session *storetest.Session) {
	const route = "queue://r/a/results"
	s := flowScript{t, session}
	finish := func(x wire.QueueSettlement) {
		var taken wire.QueueTakeReply
		s.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: route, Body: []byte("job")}, nil)
		s.call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: route, Reservation: 800, Batch: 1, Settles: true}, &taken)
		m := taken.Deliveries[0]
		x.MessageID, x.Token, x.SentAt = m.MessageID, m.Token, m.SentAt
		s.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: route, Settlements: []wire.QueueSettlement{x}}, nil)
		w.Settle()
	}
	inline := func(result string) wire.QueueSettlement {
		return wire.QueueSettlement{Result: []byte(result), HasResult: true}
	}
	limit := w.Limits.QueuesPerFamilyMax
	s.call(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: route, MaxAttempts: 7, HasMaxAttempts: true}, nil)
	w.Limits.QueuesPerFamilyMax = 0 // so that no queue may have results
	finish(inline("first"))
	finish(inline("second"))
	w.Limits.QueuesPerFamilyMax = limit
	finish(inline("small"))
	file := storeFile(t, w.Store.FileStore(), session.Family(), 0xc1, make([]byte, 21_000))
	finish(wire.QueueSettlement{ResultFile: wire.QueueValueFile(file), HasResultFile: true})
}
