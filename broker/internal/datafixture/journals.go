package main

import "github.com/fitzwire/fitz/generated/go/wire"

// journalsQueue has the flows with a journal (format 15).
const journalsQueue = "queue://acme/flows/journals"

func (s site) dialJournals() *client {
	return s.dialWith(controlFamily,
		wire.CapLifecycle|wire.CapOneRequest|wire.CapJobControl|wire.CapFlows|wire.CapFlowScope|wire.CapFlowJournal)
}

func (f *facts) addEntries(id uint64, s wire.QueueStep) {
	add := func(kind string, c wire.QueueStepCall) {
		f.add("the %s of step %s of id %d follows %s as a wait %t threaded %t late %d",
			kind, show(s.Name), id, show(c.Follows), c.FollowsWait, c.Threaded, c.Late)
	}
	if s.HasCall {
		add("call", s.Call)
	}
	if s.HasWaitCall {
		add("wait", s.WaitCall)
	}
}

func (f *facts) addDiverged(count uint64) { f.add("%d flows have diverged", count) }

// writeJournals stores a diverged job with a finished step, one that has only an entry, and a taken and an untaken
// signal. It returns the facts.
func writeJournals(s site) []string {
	c, out := s.dialJournals(), facts{number: controlFamily}
	defer c.close()
	id := c.enqueue(journalsQueue, nil, 0)
	m := c.take(journalsQueue)
	c.call(wire.TypeQueueSetStep, &wire.QueueSetStepRequest{Route: journalsQueue, MessageID: id, Name: awkwardStep, HasCall: true}, nil)
	out.addEntries(id, wire.QueueStep{Name: awkwardStep, HasCall: true})

	for range 2 {
		c.call(wire.TypeQueueSignal, &wire.QueueSignalRequest{Route: journalsQueue, MessageID: id, Name: "paid"}, nil)
	}
	wait := wire.QueueStepCall{Follows: awkwardStep, Late: 70_000}
	c.call(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
		Route: journalsQueue, MessageID: id, Token: m.Token, Name: "paid", Call: wait, HasCall: true,
	}, nil)
	out.addEntries(id, wire.QueueStep{Name: "paid", WaitCall: wait, HasWaitCall: true})

	call := wire.QueueStepCall{Follows: "paid", FollowsWait: true, Threaded: true}
	c.call(wire.TypeQueueSteps, &wire.QueueStepsRequest{
		Route: journalsQueue, MessageID: id, Name: "ship", HasName: true, ScopeToken: m.Token, HasScopeToken: true,
		Call: call, HasCall: true,
	}, nil)
	out.addEntries(id, wire.QueueStep{Name: "ship", Call: call, HasCall: true})

	c.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: journalsQueue, Settlements: []wire.QueueSettlement{{
		MessageID: id, Token: m.Token, SentAt: m.SentAt, Outcome: wire.QueueOutcomeSnooze,
		Divergence: wire.QueueDivergence{Missing: "ship"}, HasDivergence: true,
	}}}, nil)
	out.addDiverged(1)
	return out.lines
}
