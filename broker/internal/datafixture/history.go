package main

import (
	"bytes"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const historyQueue, historyKey = "queue://acme/history/main", "order-17"

func (s site) dialHistory() *client {
	return s.dialWith(controlFamily,
		wire.CapLifecycle|wire.CapOneRequest|wire.CapJobControl|wire.CapJobSteering|wire.CapFlows|wire.CapJobHistory|
			wire.CapTransfer)
}

func (f *facts) addHistory(id uint64, body, step, value, failure string) {
	f.add("finished job %d body %q step %q value %q failure %q", id, body, step, value, failure)
}

// writeHistory stores a completed job of format 14 that keeps its body, two steps and a failure. One value is large.
// It returns the facts.
func writeHistory(s site) []string {
	c, out := s.dialHistory(), facts{number: controlFamily}
	defer c.close()
	c.call(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{
		Route: historyQueue, KeepHistory: true, HasKeepHistory: true, KeepFinished: bounds.QueueKeepMsMax, HasKeepFinished: true,
	}, nil)
	var sent wire.QueueEnqueueReply
	c.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{
		Route: historyQueue, Body: []byte("order"), Unique: historyKey, HasUnique: true,
	}, &sent)
	c.call(wire.TypeQueueSetStep, &wire.QueueSetStepRequest{
		Route: historyQueue, MessageID: sent.MessageID, Name: "charge", Value: []byte("ch_1"),
	}, nil)
	draft := c.upload(bytes.Repeat([]byte("draft"), 4000), false)
	c.call(wire.TypeQueueSetStep, &wire.QueueSetStepRequest{
		Route: historyQueue, MessageID: sent.MessageID, Name: "draft",
		ValueFile: wire.QueueValueFile{ID: draft.id, Size: uint64(len(draft.content))}, HasValueFile: true,
	}, nil)
	c.settle(historyQueue, wire.QueueOutcomeRetry, 0, "timeout")
	c.settle(historyQueue, wire.QueueOutcomeComplete, 0, "")
	out.addHistory(sent.MessageID, "order", "charge", "ch_1", "timeout")
	out.add("large value %s", show(draft.content))
	return out.lines
}
