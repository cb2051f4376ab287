package store_test

import (
	"testing"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	parentQueue = "queue://r/a/parents"
	childQueue  = "queue://r/a/children"
)

// flowScript sends requests that must succeed.
type flowScript struct {
	*testing.T
	session *storetest.Session
}

func (s flowScript) call(typ wire.MessageType, request domain.Message, reply storetest.Decoder) {
	s.Helper()
	if code := s.session.Call(typ, request, reply); code != 0 {
		s.Fatalf("%v: %v", typ, code)
	}
}

func (s flowScript) take(route string) wire.QueueDelivery {
	var taken wire.QueueTakeReply
	s.call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: route, Reservation: 800, Batch: 1, Settles: true}, &taken)
	return taken.Deliveries[0]
}

func (s flowScript) startParent() wire.QueueDelivery {
	s.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: parentQueue}, nil)
	return s.take(parentQueue)
}

// runChildren makes the step "children" with a completed job and a dead one, and awaits it.
func (s flowScript) runChildren(parent wire.QueueDelivery, allowFailure bool) {
	s.call(wire.TypeQueueEnqueueBatch, &wire.QueueEnqueueBatchRequest{
		Route: childQueue, Entries: make([]wire.QueueEntry, 2), AllowFailure: allowFailure, HasAllowFailure: allowFailure,
		Parent: wire.QueueParent{Route: parentQueue, ID: parent.MessageID, Step: "children"}, HasParent: true,
	}, nil)
	for _, x := range []wire.QueueSettlement{{Result: []byte("result"), HasResult: true}, {Outcome: wire.QueueOutcomeReject}} {
		m := s.take(childQueue)
		x.MessageID, x.Token, x.SentAt = m.MessageID, m.Token, m.SentAt
		s.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: childQueue, Settlements: []wire.QueueSettlement{x}}, nil)
	}
	s.await(parent, "children", 60_000)
}

func (s flowScript) await(m wire.QueueDelivery, step string, timeoutMs uint64) {
	s.call(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
		Route: parentQueue, MessageID: m.MessageID, Token: m.Token, Name: step, Timeout: timeoutMs, HasTimeout: true,
	}, nil)
}

// writeSleeper stores a job with a value, a closed step of children and a timeout, which then sleeps.
// Its children have the next two ids.
func (s flowScript) writeSleeper() (id uint64) {
	m := s.startParent()
	s.call(wire.TypeQueueSetStep,
		&wire.QueueSetStepRequest{Route: parentQueue, MessageID: m.MessageID, Name: "checkpoint", Value: []byte("value")}, nil)
	s.runChildren(m, true)
	s.await(m, "late", 0)
	s.await(m, "sleep", 70_000)
	return m.MessageID
}

// writeGraph stores a job with a group that is after two delayed ones.
func (s flowScript) writeGraph() (id uint64) {
	var request wire.CommitApplyRequest
	for _, send := range []wire.CommitPartSend{
		{Route: childQueue, Delay: 500, HasDelay: true}, {Route: parentQueue, Delay: 600, HasDelay: true},
		{Route: parentQueue, Group: "group", HasGroup: true, After: []uint32{0, 1}, HasAfter: true, AllowFailure: true, HasAllowFailure: true},
	} {
		request.Parts = append(request.Parts, wire.CommitPart{Kind: wire.CommitPartKindSend, Send: send})
	}
	var reply wire.CommitApplyReply
	s.call(wire.TypeCommitApply, &request, &reply)
	return reply.Verdict.Committed.Results[2]
}

// writeFlowLayouts stores the rows of format 13, which include a job that has died of its step.
func writeFlowLayouts(t *testing.T, session *storetest.Session) {
	s := flowScript{t, session}
	s.writeSleeper()
	s.writeGraph()
	s.runChildren(s.startParent(), false)
}

// writeScopeLayouts stores the steps of format 14: failures, signals, and a wait for one of several steps.
func writeScopeLayouts(t *testing.T, session *storetest.Session) {
	s := flowScript{t, session}
	m := s.startParent()
	for _, key := range []string{"", "key"} {
		s.call(wire.TypeQueueSignal, &wire.QueueSignalRequest{
			Route: parentQueue, MessageID: m.MessageID, Name: "paid", Value: []byte("value"), Key: key, HasKey: key != "",
		}, nil)
	}
	for _, r := range []wire.QueueFailStepRequest{
		{Name: "early", Failure: wire.QueueStepFailure{Abandoned: true, RanFor: 77}},
		{
			Name: "ship", Follows: "paid", HasFollows: true,
			Failure: wire.QueueStepFailure{ErrorType: "Type", Reason: "reason", TimedOut: true, StillRunning: true, RanFor: 88},
		},
	} {
		r.Route, r.MessageID, r.Token = parentQueue, m.MessageID, m.Token
		s.call(wire.TypeQueueFailStep, &r, nil)
	}
	s.call(wire.TypeQueueSteps, &wire.QueueStepsRequest{ // marks the later steps as the scope's
		Route: parentQueue, MessageID: m.MessageID, ScopeToken: m.Token, HasScopeToken: true,
	}, nil)
	s.call(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
		Route: parentQueue, MessageID: m.MessageID, Token: m.Token, Name: "first", Any: []string{"yes", "no"}, HasAny: true,
	}, nil)
}
