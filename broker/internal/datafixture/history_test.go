package main

import "github.com/fitzwire/fitz/generated/go/wire"

// readHistory returns the facts of a finished job's history, which are none before format 14.
func readHistory(s site) []string {
	c, out := s.dialHistory(), facts{number: controlFamily}
	defer c.close()
	var found wire.QueueGetUniqueReply
	c.call(wire.TypeQueueGetUnique, &wire.QueueGetUniqueRequest{
		Route: historyQueue, Unique: historyKey, Finished: true, HasFinished: true,
	}, &found)
	if !found.Record.HistoryKept {
		return nil
	}
	id := found.Record.ID
	var body wire.QueueReadBodyReply
	var page wire.QueueStepsReply
	var failed wire.QueueFailuresReply
	c.call(wire.TypeQueueReadBody, &wire.QueueReadBodyRequest{Route: historyQueue, MessageID: id, Finished: true, HasFinished: true}, &body)
	c.call(wire.TypeQueueSteps, &wire.QueueStepsRequest{Route: historyQueue, MessageID: id, Finished: true, HasFinished: true}, &page)
	c.call(wire.TypeQueueFailures, &wire.QueueFailuresRequest{Route: historyQueue, MessageID: id}, &failed)
	out.addHistory(id, string(body.Body), page.Steps[0].Name, string(page.Steps[0].Value), failed.Failures[0].Reason)
	draft := page.Steps[1].ValueFile
	out.add("large value %s", show(c.download(draft.ID, draft.Size).content))
	return out.lines
}
