package queue_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestRerunSendsACopy(t *testing.T) {
	w, s := keeping(t, nil)
	id := s.finishOrder()
	sent, code := s.rerun(id, "")
	equal(t, fmt.Sprint(code == 0, sent.MessageID > id, sent.Duplicate), "true true false")
	again, _ := s.rerun(id, "")
	equal(t, again, wire.QueueRerunReply{MessageID: sent.MessageID, Duplicate: true}) // of its unique key
	s.keptSteps(id, "charge:done:ch_1 pack:done:")
	s.keptSteps(sent.MessageID, "")

	w.Advance(2 * time.Hour) // the file has outlasted its first owner
	s.restart()
	s = w.historian()
	equal(t, s.keptBody(id)+" "+s.keptBody(sent.MessageID), "4003 order+invoice")
	d := s.nextWithFiles()
	equal(t, fmt.Sprintln(d.MessageID, d.Attempt, d.Headers, d.Unique), fmt.Sprintln(sent.MessageID, "1 [{customer 7}] k"))
}

//
func TestRerunKeepsOnlyTheJobsOwnLimitOfAttempts(t *testing.T) {
	_, s := keeping(t, nil)
	own := delayedBy(hourMs, ranked("a", 7))
	own.MaxAttempts, own.HasMaxAttempts, own.Group, own.HasGroup = 3, true, "g", true
	id := s.send(own, entry{})
	equal(t, s.beginForce(id).Result(nil)+s.beginForce(id+1).Result(nil), 0)
	s.configure(settings{MaxAttempts: 9, HasMaxAttempts: true})
	for i, want := range []string{"ready 3 7 g\n", "ready 9 0 \n"} {
		sent, _ := s.rerun(id+uint64(i), "")
		r := s.record(sent.MessageID)
		equal(t, fmt.Sprintln(r.State, r.MaxAttempts, r.Priority, r.Group), want)
	}
}

//
func TestRerunWithAKeySendsOnceEvenAfterTheRecordIsGone(t *testing.T) {
	w, s := keeping(t, nil)
	id := s.send(keptFor(1000, plain("a")[0]))
	s.finishAll(1, "a")
	sent, _ := s.rerun(id, "ticket")
	for range 2 {
		again, _ := s.rerun(id, "ticket")
		equal(t, again, wire.QueueRerunReply{MessageID: sent.MessageID, Duplicate: true})
		w.Advance(2 * time.Second)
	}
	s.finishAll(9, "a")
}

//
func TestRerunNeedsAHistory(t *testing.T) {
	w, s := keeping(t, nil)
	s.configure(settings{HasKeepHistory: true})
	id := s.send(plain("done", "dead", "ready")...)
	held := s.take(2, "done dead")
	s.settle(outcome(held[0], complete, ""), outcome(held[1], wire.QueueOutcomeReject, ""))
	for i, want := range []wire.Code{
		wire.CodeQueueNoHistory, wire.CodeQueueMessageNotFinished, wire.CodeQueueMessageNotFinished, wire.CodeQueueMessageNotFound,
	} {
		_, code := s.rerun(id+uint64(i), "")
		equal(t, code, want)
		_, err := w.Queue().Admin().QueueRerun(t.Context(), &admindispatch.QueueRerun{Family: 1, Route: routeOf(jobs), ID: id + uint64(i)})
		rejection, _ := errors.AsType[*admindispatch.Rejection](err)
		equal(t, rejection.Code, "rerun.rejected")
	}
}

//
func TestOperatorRunsAJobAgain(t *testing.T) {
	w, s := keeping(t, nil)
	p := admindispatch.QueueRerun{Family: 1, Route: routeOf(jobs), ID: s.finishOrder(), Key: "ticket"}
	sent := must(w.Queue().Admin().QueueRerun(t.Context(), &p))
	d := s.nextWithFiles()
	equal(t, fmt.Sprintln(sent.Count, sent.Bytes, sent.ID), fmt.Sprintln(1, 5, d.MessageID))
	s.settle(outcome(d, complete, ""))
	again := must(w.Queue().Admin().QueueRerun(t.Context(), &p))
	equal(t, fmt.Sprintln(again.Count, again.ID), fmt.Sprintln(0, sent.ID))
	w.Check()
}
