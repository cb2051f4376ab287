package main

import "github.com/fitzwire/fitz/generated/go/wire"

// readJournals returns the facts of journals, which are none before format 15.
func readJournals(s site) []string {
	c, out := s.dialJournals(), facts{number: controlFamily}
	defer c.close()
	var page wire.QueuePeekReply
	c.call(wire.TypeQueuePeek, &wire.QueuePeekRequest{Route: journalsQueue}, &page)
	if len(page.Messages) == 0 {
		return nil
	}
	id := page.Messages[0].ID
	var listing wire.QueueStepsReply // any token lists the entries
	c.call(wire.TypeQueueSteps, &wire.QueueStepsRequest{Route: journalsQueue, MessageID: id, ScopeToken: 1, HasScopeToken: true}, &listing)
	for _, step := range listing.Steps {
		out.addEntries(id, step)
	}
	var info wire.QueueInfoReply
	c.call(wire.TypeQueueInfo, &wire.QueueInfoRequest{Route: journalsQueue}, &info)
	out.addDiverged(info.Diverged)
	return out.lines
}
