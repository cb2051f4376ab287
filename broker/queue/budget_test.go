package queue_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const budget = 1 << 20

// twoFamilies returns a session of each family that shares the budget.
func twoFamilies(t *testing.T) (w world, first, second stepper) {
	w = world{storetest.New(t, storetest.Options{
		Families: 2, Limits: func(l *bounds.Limits) { l.QueueIndexTotalBytesMax = budget },
	}), t}
	first, second = w.stepper(), w.stepper()
	second.FamilyNumber++
	return w, first, second
}

// fillIndex sends empty jobs until they are rejected, and returns what they count.
func (s stepper) fillIndex() (bytes int) {
	const batch = 20
	for s.tryBatch(batchOf("", 0, make([]entry, batch)...)) == 0 {
		bytes += batch * bounds.QueueMessageOverhead
	}
	return bytes
}

//
func TestFamiliesShareTheBudgetOfTheIndex(t *testing.T) {
	w, first, second := twoFamilies(t)
	greedy, modest := first.fillIndex(), second.fillIndex()
	if greedy < budget*3/4 || greedy > budget*7/8 || modest < budget/8 || w.Metric("fitz_queue_index_bytes") > budget {
		t.Fatalf("the families have got %d and %d bytes", greedy, modest)
	}
	equal(t, first.try(mail, "another queue", 0), 0)
	must(w.adminPurge(jobs))
	w.Settle()
	equal(t, second.fillIndex() > budget/2, true)
}

//
func TestStartLoadsJobsBeyondTheBudgetAndCountsThem(t *testing.T) {
	w, first, _ := twoFamilies(t)
	first.fillIndex()
	used := w.Metric("fitz_queue_index_bytes")
	s := first.restart()
	equal(t, w.Metric("fitz_queue_index_bytes"), used)
	w.Limits.QueueIndexTotalBytesMax = budget / 4
	verdict := s.commit(partAfter("new"))
	equal(t, strings.HasPrefix(verdict.Rejected.Message, "queue_index_total_bytes_max is reached"), true)
	var reply wire.QueueTakeReply
	equal(t, s.Call(wire.TypeQueueTake, taking(1, 0), &reply), 0)
	equal(t, s.readStep(reply.Deliveries[0], "first"), 0)
}

//
func TestJobGetsTheRoomThatAnotherFamilyFrees(t *testing.T) {
	w, first, second := twoFamilies(t)
	second.fillIndex()
	first.send(plain("order", "holder")...)
	running := first.take(2, "order holder")
	later := entry{Delay: 86400, HasDelay: true}
	for first.tryBatch(batchOf("", 0, later)) == 0 {
	}
	for i := range 30 { // more than the spare
		first.sendBatch(batchUnder(running[1].MessageID, numbered(i), slices.Repeat([]entry{later}, 20)...))
	}
	equal(t, first.readStep(running[0], "charge"), wire.CodeQueueFull)
	first.settle(outcome(running[0], again, "full"))
	w.Advance(time.Second)
	first.take(1, "")
	w.Queue().Unload(2)
	w.Advance(time.Second)
	first.take(1, "order")
}

// beyondBudget returns a session whose backlog is four times the budget, as after a restart with less memory.
func beyondBudget(t *testing.T) stepper {
	w, s, _ := twoFamilies(t)
	s.fillIndex()
	w.Limits.QueueIndexTotalBytesMax, w.Limits.QueueDepthMax = budget/4, 1000
	return s
}

//
func TestCommitThatAddsNothingIsAcceptedBeyondTheLimits(t *testing.T) {
	s := beyondBudget(t)
	var reply wire.QueueTakeReply
	equal(t, s.Call(wire.TypeQueueTake, taking(1, 0), &reply), 0)
	done, next := completePart(reply.Deliveries[0], true), partAfter("")
	equal(t, wire.Code(s.commit(next, next, done).Rejected.Code), wire.CodeQueueFull)
	equal(t, s.commit(next, done).Rejected.Message, "")
}

//
func TestBacklogBeyondTheBudgetDrainsIfItsHandlersSendJobs(t *testing.T) {
	s := beyondBudget(t)
	equal(t, s.try(mail, "no job is running", 0), wire.CodeQueueFull)
	for range 100 {
		var orders, mails wire.QueueTakeReply
		equal(t, s.Call(wire.TypeQueueTake, taking(1, 0), &orders), 0)
		equal(t, s.try(jobs, "the large queue", 0), wire.CodeQueueFull)
		equal(t, s.try(mail, "receipt", 0), 0)
		s.settle(outcome(orders.Deliveries[0], complete, ""))

		take := taking(1, 0)
		take.Selector = mail
		equal(t, s.Call(wire.TypeQueueTake, take, &mails), 0)
		sent := completePart(mails.Deliveries[0], true)
		sent.Complete.Route = mail
		equal(t, s.commit(sent).Rejected.Message, "")
	}
}

//
func TestSmallQueuesTogetherAddLittleToAnIndexBeyondTheBudget(t *testing.T) {
	s := beyondBudget(t)
	equal(t, s.Call(wire.TypeQueueTake, taking(1, 0), nil), 0)
	before := s.w.Metric("fitz_queue_index_bytes")
	for i := range 100 {
		s.try(numbered(i), "", 0)
	}
	if added := s.w.Metric("fitz_queue_index_bytes") - before; added == 0 || added > budget/4/4 {
		t.Errorf("the small queues have added %v bytes", added)
	}
}
