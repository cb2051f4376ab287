package main

import "github.com/fitzwire/fitz/generated/go/wire"

// readStates returns the facts of places and marks, which are none before format 14.
func readStates(s site) []string {
	c, out := s.dialStates(), facts{number: controlFamily}
	defer c.close()
	var info wire.QueueInfoReply
	c.call(wire.TypeQueueInfo, &wire.QueueInfoRequest{Route: statesQueue}, &info)
	if !info.HoldOnDead {
		return nil
	}
	out.addGroupLimits(info.GroupBurst, info.GroupMaxWaiting)
	var page wire.QueuePeekReply
	c.call(wire.TypeQueuePeek, &wire.QueuePeekRequest{Route: statesQueue}, &page)
	for _, m := range page.Messages {
		var job wire.QueueGetReply
		c.call(wire.TypeQueueGet, &wire.QueueGetRequest{Route: statesQueue, MessageID: m.ID}, &job)
		var heldBy []uint64
		for _, w := range job.Record.Waits {
			if w.HasHeldBy {
				heldBy = append(heldBy, w.HeldBy)
			}
		}
		out.addJobState(m.ID, job.Record.Superseded, heldBy...)
	}
	return out.lines
}
