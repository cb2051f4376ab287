package queue_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// journaler returns a session like that of a scope which keeps a journal.
func (w world) journaler() stepper {
	s := w.stepper()
	s.Wanted |= wire.CapFlowJournal
	return s
}

// startJournal returns a world in which the job "order" is running in such a scope.
func startJournal(t *testing.T, limits func(*bounds.Limits)) (world, stepper, delivery) {
	w := newWorld(t, limits)
	s := w.journaler()
	s.send(plain("order")...)
	d := s.take(1, "order")[0]
	s.hasJournal(d, "")
	return w, s, d
}

func following(step string) wire.QueueStepCall { return wire.QueueStepCall{Follows: step} }

func callRequest(d delivery, name string, call wire.QueueStepCall) *wire.QueueStepsRequest {
	return &wire.QueueStepsRequest{
		Route: jobs, MessageID: d.MessageID, Name: name, HasName: true, ScopeToken: d.Token, HasScopeToken: true,
		Call: call, HasCall: true,
	}
}

// tryCall sends the request that precedes a step's function.
func (s stepper) tryCall(d delivery, name string, call wire.QueueStepCall) wire.Code {
	return s.Call(wire.TypeQueueSteps, callRequest(d, name, call), &wire.QueueStepsReply{})
}

func (s stepper) call(d delivery, name, follows string) {
	s.w.t.Helper()
	equal(s.w.t, s.tryCall(d, name, following(follows)), 0)
}

// awaitAs sends a wait with its entry, and checks the state in the reply.
func (s stepper) awaitAs(d delivery, name, follows string, want wire.QueueAwaitState) {
	s.w.t.Helper()
	var reply wire.QueueAwaitStepReply
	r := &wire.QueueAwaitStepRequest{
		Route: jobs, MessageID: d.MessageID, Token: d.Token, Name: name, Call: following(follows), HasCall: true,
	}
	equal(s.w.t, s.Call(wire.TypeQueueAwaitStep, r, &reply), 0)
	equal(s.w.t, reply.State, want)
}

// journal lists all steps as the scope does.
func (s stepper) journal(d delivery) (steps []wire.QueueStep, pages int) {
	s.w.t.Helper()
	r := wire.QueueStepsRequest{Route: jobs, MessageID: d.MessageID, ScopeToken: d.Token, HasScopeToken: true}
	for page := (wire.QueueStepsReply{HasNext: true}); page.HasNext; pages++ {
		page = wire.QueueStepsReply{}
		equal(s.w.t, s.Call(wire.TypeQueueSteps, &r, &page), 0)
		steps = append(steps, page.Steps...)
		r.After, r.HasAfter = page.Next, true
	}
	return steps, pages
}

// hasJournal checks that listing. Each step has its state, and what its entries follow.
func (s stepper) hasJournal(d delivery, want string) {
	s.w.t.Helper()
	steps, _ := s.journal(d)
	var got []string
	for _, step := range steps {
		text := fmt.Sprintf("%s:%v", step.Name, step.State)
		if step.HasCall {
			text += fmt.Sprintf(" call(%s)", step.Call.Follows)
		}
		if step.HasWaitCall {
			text += fmt.Sprintf(" wait(%s)", step.WaitCall.Follows)
		}
		got = append(got, text)
	}
	equal(s.w.t, strings.Join(got, ", "), want)
}

// runSteps sends the requests of sequential steps, with or without their entries.
func (s stepper) runSteps(d delivery, count int, journal bool) {
	s.w.t.Helper()
	previous := ""
	for i := range count {
		name := fmt.Sprint("step-", i)
		read := callRequest(d, name, following(previous))
		read.HasCall, read.HasScopeToken = journal, journal
		equal(s.w.t, s.Call(wire.TypeQueueSteps, read, nil), 0)
		set := &wire.QueueSetStepRequest{Route: jobs, MessageID: d.MessageID, Name: name, Call: read.Call, HasCall: journal}
		equal(s.w.t, s.Call(wire.TypeQueueSetStep, set, nil), 0)
		previous = name
	}
}

// hasClosed checks which steps the scope's listing shows as closed.
func (s stepper) hasClosed(d delivery, want string) {
	s.w.t.Helper()
	steps, _ := s.journal(d)
	var got []string
	for _, step := range steps {
		if step.Closed {
			got = append(got, step.Name)
		}
	}
	equal(s.w.t, strings.Join(got, " "), want)
}

// storedPages returns the number of rows in all journals.
func (w world) storedPages() (count int) {
	equal(w.t, w.Store.Flush(), nil)
	equal(w.t, w.Store.Each(store.QueueJournals, func(store.Key, []byte) bool {
		count++
		return true
	}), nil)
	return count
}
