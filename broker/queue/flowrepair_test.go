package queue_test

import (
	"testing"
	"time"
)

//
func TestRepairedParentLosesItsLastError(t *testing.T) {
	w, s, order := startFlow(t, nil)
	child := s.fanOut(order, "a")[0]
	s.settle(outcome(child, reject, "no box"))
	s.retry(child.MessageID)
	equal(t, w.get(order.MessageID).LastError, "")
	equal(t, s.restart().record(order.MessageID).LastError, "")
	equal(t, w.get(child.MessageID).LastError, "no box")
}

//
func TestKeepDeadSparesAJobWhileAnotherNeedsIt(t *testing.T) {
	w := newWorld(t, nil)
	s := w.stepper()
	s.configure(settings{KeepDead: hourMs, HasKeepDead: true})
	strict, lenient := partAfter("strict", 0), partAllowingFailure(partAfter("lenient", 1))
	strict.Send.Route, lenient.Send.Route = mail, mail
	first := s.commit(partAfter("a"), partAfter("b"), strict, lenient).Committed.Results[0]
	for _, d := range s.take(9, "a b") {
		s.settle(outcome(d, reject, ""))
	}
	w.Advance(2 * time.Hour)
	w.statesFrom(first, "dead unknown")
	s = s.restart()
	w.Advance(time.Hour)
	w.statesFrom(first, "dead")
	must(w.adminPurge(mail))
	w.Settle()
	w.Advance(timerSlack)
	w.statesFrom(first, "unknown")
	s.hasNoSteps()
}

//
func TestAllowedFailureHoldsNoChildOfTheSameParent(t *testing.T) {
	w, s, order := startFlow(t, nil)
	s.configure(settings{HoldOnDead: true, HasHoldOnDead: true})
	lenient := batchUnder(order.MessageID, "pack", grouped("a1", "a2")...)
	lenient.AllowFailure, lenient.HasAllowFailure = true, true
	s.sendBatch(lenient)
	s.await(order, "nap", untimed, "suspended")
	s.settle(outcome(s.take(9, "a1")[0], reject, ""))
	s.finishAll(9, "a2")
	s.sendBatch(batchUnder(order.MessageID, "undo", grouped("a3")...))
	stranger := s.send(grouped("a4")...)
	s = s.restart()
	w.Advance(time.Hour)
	s.finishAll(9, "a3")
	w.statesFrom(stranger, "blocked")
}
