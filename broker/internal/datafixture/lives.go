package main

import "github.com/fitzwire/fitz/generated/go/wire"

// livesQueue has the flows that have restarted or have a graceful cancel (format 15).
const livesQueue = "queue://acme/flows/lives"

func (f *facts) addLife(r wire.QueueJobRecord) {
	f.add("life %d restarts %d cancel requested %t awaits %s", r.ID, r.Restarts, r.CancelRequested, show(r.AwaitedStep))
}

func (f *facts) addLifeStep(id uint64, s wire.QueueStep) {
	f.add("step %s of life %d value %s cancelled %t", show(s.Name), id, show(s.Value), s.Cancelled)
}

// writeLives stores two jobs with a graceful cancel, and returns the facts. The first has restarted with an untaken
// signal, and its cancel is pending because its wait is shielded. The second waits in its clean-up.
func writeLives(s site) []string {
	c, out := s.dialJournals(), facts{number: controlFamily}
	defer c.close()
	suspend := func(name string, shield bool) {
		m := c.take(livesQueue)
		c.call(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
			Route: livesQueue, MessageID: m.MessageID, Token: m.Token, Name: name, HasCall: true, Shield: shield, HasShield: shield,
		}, nil)
	}
	cancel := func(id uint64) {
		c.call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: livesQueue, MessageID: id, Graceful: true, HasGraceful: true}, nil)
	}

	id := c.enqueue(livesQueue, nil, 0)
	token := c.take(livesQueue).Token
	c.call(wire.TypeQueueSignal, &wire.QueueSignalRequest{Route: livesQueue, MessageID: id, Name: "stop", Value: []byte("now")}, nil)
	c.call(wire.TypeQueueRestart, &wire.QueueRestartRequest{Route: livesQueue, MessageID: id, Token: token}, nil)
	suspend("refund", true)
	cancel(id)
	out.addLife(wire.QueueJobRecord{ID: id, Restarts: 1, CancelRequested: true, AwaitedStep: "refund"})
	out.addLifeStep(id, wire.QueueStep{Name: "stop", Value: []byte("now")})
	out.addLifeStep(id, wire.QueueStep{Name: "refund"})

	id = c.enqueue(livesQueue, nil, 0)
	suspend("approval", false)
	cancel(id)
	await("the cancel to wake its job", func() bool { return c.life(id).State == wire.QueueJobStateReady })
	suspend("grace", false)
	out.addLife(wire.QueueJobRecord{ID: id, CancelRequested: true, AwaitedStep: "grace"})
	out.addLifeStep(id, wire.QueueStep{Name: "approval", Cancelled: true})
	out.addLifeStep(id, wire.QueueStep{Name: "grace"})
	return out.lines
}

func (c *client) life(id uint64) wire.QueueJobRecord {
	var job wire.QueueGetReply
	c.call(wire.TypeQueueGet, &wire.QueueGetRequest{Route: livesQueue, MessageID: id}, &job)
	return job.Record
}
