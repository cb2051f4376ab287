package main

import (
	"slices"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// readJobs peeks at the job queues. At the first probe it also repeats the keyed requests and resumes the kept reservation.
func (c *client) readJobs(out *facts, probe time.Duration) {
	if !slices.Contains(jobProbes[:], probe) {
		return
	}
	for _, q := range c.queues() {
		if !isJobQueue(q.Route) {
			continue
		}
		var page wire.QueuePeekReply
		c.call(wire.TypeQueuePeek, &wire.QueuePeekRequest{Route: q.Route}, &page)
		for _, m := range page.Messages {
			out.addJob(q.Route, probe, m)
		}
		switch {
		case probe > 0:
		case q.Route == keptQueue:
			c.keep(page.Messages[0].ID, must(strconv.ParseUint(string(page.Messages[1].Body), 10, 64)))
			out.addResumed(page.Messages[0].ID)
		case q.Route == keyedQueue:
			for sequence := range uint64(2) {
				request, reply := keyedRequest(sequence, nil), wire.QueueEnqueueReply{}
				c.call(wire.TypeQueueEnqueue, &request, &reply)
				out.addKey(sequence, reply.MessageID)
			}
		}
	}
}
