package main

import "github.com/fitzwire/fitz/generated/go/wire"

// readLives returns the facts of restarts and graceful cancels, which are none before format 15.
func readLives(s site) []string {
	c, out := s.dialJournals(), facts{number: controlFamily}
	defer c.close()
	var page wire.QueuePeekReply
	c.call(wire.TypeQueuePeek, &wire.QueuePeekRequest{Route: livesQueue}, &page)
	for _, m := range page.Messages {
		out.addLife(c.life(m.ID))
		var listing wire.QueueStepsReply
		c.call(wire.TypeQueueSteps, &wire.QueueStepsRequest{Route: livesQueue, MessageID: m.ID}, &listing)
		for _, step := range listing.Steps {
			out.addLifeStep(m.ID, step)
		}
	}
	return out.lines
}
