package main

import (
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// readResults returns the facts of default records, which are none before format 15.
func readResults(s site) []string {
	c, out := s.dialHistory(), facts{number: controlFamily}
	defer c.close()
	var next wire.QueueGetUniqueReply
	c.call(wire.TypeQueueGetUnique, &wire.QueueGetUniqueRequest{Route: resultsQueue, Unique: resultsKey}, &next)
	if next.Record.State == wire.QueueJobStateUnknown {
		return nil
	}
	var last wire.QueueGetReply
	c.call(wire.TypeQueueGet, &wire.QueueGetRequest{Route: resultsQueue, MessageID: next.Record.ID - 1}, &last)
	first := wire.QueueGetRequest{Route: resultsQueue, MessageID: next.Record.ID - 1 - recordsMax}
	evicted, _ := wire.DecodeRefusal(c.exchange(rawclient.Record(wire.TypeQueueGet, must(first.AppendValue(nil)))))
	out.addResults(evicted.Code, string(last.Record.Result))
	return out.lines
}
