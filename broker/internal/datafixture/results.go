package main

import (
	"fmt"

	"github.com/fitzwire/fitz/generated/go/wire"
)

const resultsQueue, resultsKey = "queue://acme/results/main", "next"

// recordsMax is the writer's queue_records_max. One result more than that evicts the first.
const recordsMax = 32

func (f *facts) addResults(evicted wire.Code, last string) {
	f.add("the oldest result gets the error %d, and the newest is %q", evicted, last)
}

// writeResults stores the default records of format 15, and the mark of those that were evicted. A waiting job with a
// unique key follows them, so that a reader finds their IDs. It returns the facts.
func writeResults(s site) []string {
	c, out := s.dialHistory(), facts{number: controlFamily}
	defer c.close()
	entries := append(make([]wire.QueueEntry, recordsMax+1), wire.QueueEntry{Unique: resultsKey, HasUnique: true})
	c.call(wire.TypeQueueEnqueueBatch, &wire.QueueEnqueueBatchRequest{Route: resultsQueue, Entries: entries}, nil)
	for i := range recordsMax + 1 {
		m := c.take(resultsQueue)
		c.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: resultsQueue, Settlements: []wire.QueueSettlement{{
			MessageID: m.MessageID, Token: m.Token, SentAt: m.SentAt, Result: fmt.Append(nil, "result ", i), HasResult: true,
		}}}, nil)
	}
	out.addResults(wire.CodeQueueResultDropped, fmt.Sprint("result ", recordsMax))
	return out.lines
}
