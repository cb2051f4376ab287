package queue_test

import (
	"fmt"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// retryByID requeues dead letters through the admin interface.
func (w world) retryByID(ids ...uint64) adminapi.Changed {
	request := &admindispatch.DeadRetry{Family: 1, Route: routeOf(jobs), Ids: admindispatch.IDs{Listed: map[uint64]bool{}}}
	for _, id := range ids {
		request.Ids.Listed[id] = true
	}
	changed := must(w.Queue().Admin().DeadRetry(w.t.Context(), request))
	w.Settle()
	return changed
}

func TestCompletionSupersedesOlderDeadLetters(t *testing.T) {
	w, s, d := paying(t, nil)
	s.settle(outcome(d, reject, "declined"))
	s.send(correction("new"))
	equal(t, s.record(d.MessageID).Superseded, false)
	equal(t, s.drain(), "new ship")
	for range 2 {
		var page wire.QueuePeekReply
		equal(t, s.Call(wire.TypeQueuePeek, &wire.QueuePeekRequest{Route: jobs}, &page), 0)
		equal(t, page.Messages[0].Superseded && s.record(d.MessageID).Superseded, true)
		equal(t, w.get(d.MessageID).HasSuperseded, false) // a released client cannot decode it
		equal(t, s.byKey("k").State, wire.QueueJobStateUnknown)
		equal(t, w.retryAll(), adminapi.Changed{Skipped: 1, SkippedSuperseded: 1})
		w.PowerCut(0)
		s = w.stating()
	}
	equal(t, s.retryDead(d.MessageID), wire.CodeQueueRetryBlocked) // a program that retries all must name each
	equal(t, w.retryByID(d.MessageID).Count, 1)
	s.settle(outcome(s.take(9, "pay")[0], reject, "declined"))
	w.PowerCut(0)
	equal(t, w.stating().byKey("k").ID, d.MessageID)
}

func TestRetryByIDCanSkipSupersededDeadLetters(t *testing.T) {
	w, s, d := paying(t, nil)
	s.settle(outcome(d, reject, "declined"))
	s.send(correction("new"))
	equal(t, s.drain(), "new ship")
	p := admindispatch.DeadRetry{Family: 1, Route: routeOf(jobs), SkipSuperseded: true}
	p.Ids.Listed = map[uint64]bool{d.MessageID: true}
	equal(t, must(w.Queue().Admin().DeadRetry(t.Context(), &p)), adminapi.Changed{Skipped: 1, SkippedSuperseded: 1})
	p.SkipSuperseded = false
	equal(t, must(w.Queue().Admin().DeadRetry(t.Context(), &p)).Count, 1)
}

func TestCompletionInAnotherGroupLeavesTheHold(t *testing.T) {
	w, s, d := paying(t, nil)
	s.settle(outcome(d, reject, "declined"))
	s.send(intoGroup("other", replacing("new", "k")))
	equal(t, s.drain(), "new")
	w.PowerCut(0)
	s = w.stating()
	equal(t, s.record(d.MessageID).Superseded, true)
	s.waitsFor(d.MessageID+1, "dead_letter#1")
	equal(t, s.dropDead(d.MessageID), 0)
	equal(t, s.drain(), "ship")
}

func TestCompletionSupersedesNoNewerDeadLetter(t *testing.T) {
	w, s, d := paying(t, nil)
	s.settle(outcome(d, reject, "declined"))
	id := s.send(unique("new", "k"))
	s.settle(outcome(s.take(9, "new")[0], reject, "declined"))
	equal(t, s.retryDead(d.MessageID), 0)
	equal(t, s.drain(), "pay ship")
	equal(t, s.byKey("k").ID, id)
	equal(t, w.retryAll().Count, 1)
}

//
func TestReplacedDeadLetterIsNotRetriedWhileItsCorrectionIsDead(t *testing.T) {
	w, s, d := paying(t, nil)
	s.settle(outcome(d, reject, "declined"))
	id := s.send(correction("new"))
	s.settle(outcome(s.take(9, "new")[0], reject, "declined"))
	for range 2 {
		equal(t, s.retryDead(d.MessageID), wire.CodeQueueRetryBlocked)
		equal(t, w.retryByID(d.MessageID), adminapi.Changed{Skipped: 1})
		w.PowerCut(0)
		s = w.stating()
	}
	equal(t, s.dropDead(id), 0)
	equal(t, s.retryDead(d.MessageID), 0)
	equal(t, s.drain(), "pay ship")
}

//
func TestReplacedFlowIsNotRepairedBesideItsCorrection(t *testing.T) {
	w, s := declinedFlow(t)
	const oldCard = 2
	s.send(replacing("pay2", "k"))
	equal(t, w.retryByID(oldCard), adminapi.Changed{Skipped: 1})
	card := s.startWith("pay2", onAccount("card2"))
	s.decline("card2")
	equal(t, s.retryDead(oldCard), wire.CodeQueueRetryBlocked)
	equal(t, w.retryByID(oldCard, card).Count, 1)
	equal(t, s.drain(), "card2 pay2 ship")
}

func TestManyDeadLettersAreSupersededAcrossACrash(t *testing.T) {
	const count = 2*bounds.StorageSliceMax + 3
	for _, syncs := range []int{0, 1, 2, 3} {
		t.Run(fmt.Sprint("cut after ", syncs), func(t *testing.T) {
			w, s, d := paying(t, nil)
			s.settle(outcome(d, reject, "declined"))
			for range count - 1 { // in one batch each would cancel the one before
				s.request(wire.TypeQueueDeadLetter, &wire.QueueDeadLetterRequest{Route: jobs, MessageID: s.send(correction("new"))})
			}
			s.send(correction("paid"))
			d = s.take(9, "paid")[0]
			w.CutAfter(syncs + 2)
			completed := s.beginSettle(outcome(d, complete, "")).Result(nil) == 0
			w.PowerCut(0)
			w.Settle()
			if ran := w.stating().drain(); completed || ran != "paid ship" {
				equal(t, ran, "ship")
			}
			equal(t, w.retryAll().SkippedSuperseded, count)
			w.Restart(0)
			w.Check()
			equal(t, w.retryAll().SkippedSuperseded, count)
		})
	}
}

func TestDeadChildIsNotRetriedBesideTheCorrectionOfItsFlow(t *testing.T) {
	w := newWorld(t, nil)
	s := w.stating()
	fail := func(root, child string) (childID uint64) {
		s.send(replacing(root, "k"))
		d := s.fanOut(s.take(9, root)[0], child)[0]
		s.settle(outcome(d, reject, "declined"))
		w.Settle()
		return d.MessageID
	}
	old := fail("pay1", "card1")
	id := s.send(delayedBy(hourMs, replacing("later", "k")))
	equal(t, s.retryDead(old), wire.CodeQueueRetryBlocked)
	equal(t, w.retryAll(), adminapi.Changed{Skipped: 2, SkippedBroken: 1})
	equal(t, s.cancel(id), 0)
	fail("pay2", "card2")
	equal(t, w.retryAll().Count, 1)
	equal(t, s.drain(), "card2 pay2")
	s = s.restart()
	s.Wanted |= wire.CapJobStates
	equal(t, s.record(old).Superseded, true)
	equal(t, w.retryAll(), adminapi.Changed{Skipped: 2, SkippedSuperseded: 2})
	equal(t, s.retryDead(old), wire.CodeQueueRetryBlocked)
	equal(t, w.retryByID(old).Count, 1)
	equal(t, s.drain(), "card1")
}
