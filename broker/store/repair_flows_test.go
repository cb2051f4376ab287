package store_test

import (
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// ST-16: the check finds what a flow has lost, and the salvage names it and makes a dead letter of its job.
func TestJobThatLosesPartOfItsFlowIsADeadLetter(t *testing.T) {
	step := func(name string) func(uint64) []byte {
		return func(id uint64) []byte { return append(store.QueueSteps.At(1, "r/a/parents", id), name...) }
	}
	result := func(id uint64) []byte { return store.QueueOutcomes.At(1, "r/a/children", id+1) }
	for _, c := range []struct {
		loss    string
		write   func(flowScript) uint64
		key     func(id uint64) []byte
		retried wire.QueueJobState
	}{
		{`the step "sleep" of`, flowScript.writeSleeper, step("sleep"), wire.QueueJobStateReady},
		{"earlier steps of", flowScript.writeSleeper, step("checkpoint"), wire.QueueJobStateBlocked},
		{`the result of "queue://r/a/children"`, flowScript.writeSleeper, result, wire.QueueJobStateDead},
		{`the step "after" of`, flowScript.writeGraph, step("after"), wire.QueueJobStateDead},
	} {
		t.Run(c.loss, func(t *testing.T) {
			w := storetest.New(t, storetest.Options{})
			id := c.write(flowScript{t, w.Session()})
			record := func() wire.QueueJobRecord {
				w.Advance(time.Second)
				w.Check()
				var reply wire.QueueGetReply
				flowScript{t, w.Session()}.call(wire.TypeQueueGet, &wire.QueueGetRequest{Route: parentQueue, MessageID: id}, &reply)
				return reply.Record
			}
			w.Store.Submit(store.Change{Batch: store.Batch{{Verb: store.Delete, Key: c.key(id)}}})
			w.Store.Flush()
			if _, err := storetest.Queue(w).Check(); err == nil {
				t.Error("the check passes")
			}
			if lost := w.Repair(nil); len(lost) != 1 || !strings.Contains(lost[0], c.loss) {
				t.Errorf("the list is %q", lost)
			}
			if r := record(); r.State != wire.QueueJobStateDead || !strings.Contains(r.LastError, "lost in a salvage") {
				t.Errorf("the job is %+v", r)
			}
			must(storetest.Queue(w).Admin().DeadRetry(t.Context(), &admindispatch.DeadRetry{
				Family: 1, Route: parseQueue(parentQueue), Ids: admindispatch.IDs{All: true},
			}))
			if r := record(); r.State != c.retried {
				t.Errorf("after a retry the job is %+v, want %v", r, c.retried)
			}
		})
	}
}

// ST-16: an operator can still see what the job has done, and its children are not cancelled.
func TestJobThatLosesItsQueueKeepsItsSteps(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	id := flowScript{t, w.Session()}.writeSleeper()
	w.Repair(store.Batch{{Verb: store.Delete, Key: store.QueueMessages.At(1, "r/a/parents", id)}})
	w.Advance(time.Second)
	var page wire.QueueStepsReply
	flowScript{t, w.Session()}.call(wire.TypeQueueSteps, &wire.QueueStepsRequest{Route: "queue://lost/and/found", MessageID: id}, &page)
	if summary := must(storetest.Queue(w).Check()); len(page.Steps) != 4 || summary != "queue: 2 messages, 4 steps, 1 outcomes" {
		t.Errorf("%s; the job has %+v", summary, page.Steps)
	}
}

// ST-16: a body whose deletion was lost makes no dead letter with the id of an outcome or a stub.
func TestBodyOfAnEndedJobStaysDeleted(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	s := flowScript{t, w.Session()}
	completed := s.writeSleeper() + 1
	s.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: childQueue, Group: "g", HasGroup: true}, nil)
	m := s.take(childQueue)
	s.call(wire.TypeQueueKeep, &wire.QueueKeepRequest{Route: childQueue, MessageID: m.MessageID, Token: m.Token, Reservation: 700}, nil)
	s.call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: childQueue, MessageID: m.MessageID, Force: true, HasForce: true}, nil)
	bodies := store.Batch{{Key: store.QueueBodies.At(1, "", completed)}, {Key: store.QueueBodies.At(1, "", m.MessageID)}}
	if lost := w.Repair(bodies); len(lost) > 0 {
		t.Errorf("the list is %q", lost)
	}
	w.Check()
}

// ST-16: a journal moves with its job, and goes without one.
func TestJournalIsSalvagedWithItsJob(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	s := flowScript{t, w.Session()}
	s.session.Wanted |= wire.CapFlowJournal
	m := s.startParent()
	s.begin(parentQueue, m, "charge", wire.QueueStepCall{})
	page := func(id uint64, number byte) []byte {
		return append(store.QueueJournals.At(1, "r/a/parents", id), 0, 0, 0, number)
	}
	orphan := store.Op{Key: page(m.MessageID+1, 0), Value: []byte{0, 1, 'x'}}
	w.Store.Submit(store.Change{Batch: store.Batch{orphan}})
	w.Store.Flush()
	if _, err := storetest.Queue(w).Check(); err == nil {
		t.Error("the check passes")
	}

	lost := w.Repair(store.Batch{
		{Verb: store.Delete, Key: store.QueueMessages.At(1, "r/a/parents", m.MessageID)}, {Key: page(m.MessageID, 1), Value: []byte{0, 9}},
	})
	if len(lost) != 2 || !strings.Contains(strings.Join(lost, "\n"), `a part of the journal of "queue://r/a/parents"`) {
		t.Errorf("the list is %q", lost)
	}
	w.Check()
	s.session = w.Session()
	s.session.Wanted |= wire.CapFlowJournal
	var listing wire.QueueStepsReply
	s.call(wire.TypeQueueSteps, &wire.QueueStepsRequest{
		Route: "queue://lost/and/found", MessageID: m.MessageID, ScopeToken: 1, HasScopeToken: true,
	}, &listing)
	if len(listing.Steps) != 1 || !listing.Steps[0].HasCall {
		t.Errorf("the job has %+v", listing.Steps)
	}
}
