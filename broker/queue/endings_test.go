package queue_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	completedLate = "completed completed after it was cancelled"
	committedLate = "cancelled its handler finished after it was cancelled, and its commit was rejected"
)

func (s session) waitFor(request wire.QueueWaitRequest) wire.QueueJobRecord {
	s.w.t.Helper()
	var reply wire.QueueWaitReply
	equal(s.w.t, s.Call(wire.TypeQueueWait, &request, &reply), 0)
	return reply.Record
}

func (s session) purgeJobs() {
	s.w.t.Helper()
	equal(s.w.t, s.Call(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs}, nil), 0)
}

// isRecalled checks the jobs that the session was told of since the last call.
func (s session) isRecalled(want ...delivery) {
	s.w.t.Helper()
	got, wanted := map[uint64]int{}, map[uint64]int{}
	for _, value := range s.Pushes() {
		var m wire.QueueRecall
		equal(s.w.t, m.DecodeValue(value), nil)
		for _, one := range m.MessageIds {
			got[one]++
		}
	}
	for _, d := range want {
		wanted[d.MessageID]++
	}
	equal(s.w.t, fmt.Sprint(got), fmt.Sprint(wanted))
}

func TestLateWaitLearnsHowTheJobEnded(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	id := s.send(append(grouped("a"), plain("b", "c", "d", "e")...)...)
	held := s.take(3, "a b c")
	s.settle(withResult(held[0], "42"), outcome(held[2], reject, "why"))
	equal(t, s.commit(completePart(held[1], true)).Kind, wire.CommitVerdictKindCommitted)
	equal(t, s.beginForce(id+3).Result(nil), 0)
	for i, want := range []string{"completed 42", "completed", "dead why", "cancelled"} {
		w.awaited(s.beginWait(id+uint64(i), hourMs), want)
	}
	equal(t, s.waitFor(wire.QueueWaitRequest{Route: jobs, MessageID: id}).Group, "a")
	equal(t, s.waitFor(wire.QueueWaitRequest{Route: mail, MessageID: id}).State, wire.QueueJobStateUnknown)
	other := w.session()
	other.FamilyNumber = 2
	w.awaited(other.beginWait(id, 0), "unknown")
	w.statesFrom(id, "completed unknown")

	s.purgeJobs()
	for i, want := range []string{"unknown", "unknown", "unknown", "unknown", "cancelled"} {
		w.awaited(s.beginWait(id+uint64(i), hourMs), want)
	}
	w.Restart(0)
	w.awaited(w.session().beginWait(id+4, hourMs), "unknown")
}

func TestLateWaitReportsOnlyDurableEndings(t *testing.T) {
	for _, windowMs := range []int64{0, 100} {
		w := newWorld(t, func(l *bounds.Limits) { l.QueueLossWindowMs = windowMs })
		s := w.session()
		id := s.send(entry{})
		w.Advance(time.Second)
		s.settle(outcome(s.take(1, "")[0], complete, ""))
		w.awaited(s.beginWait(id, hourMs), "completed")
		w.PowerCut(0)
		w.statesFrom(id, "unknown")

		s = w.session()
		id = s.send(entry{})
		d := s.take(1, "")[0]
		w.Stall()
		s.beginSettle(outcome(d, complete, ""))
		late := w.session().beginWait(id, hourMs)
		equal(t, late.Answered(), false)
		w.Resume()
		w.awaited(late, "completed")
	}
}

func TestMemoryStorageDisownsIdsFromBeforeItsStart(t *testing.T) {
	for want, w := range map[string]world{"unknown": inMemory(t, nil), "completed": newWorld(t, nil)} {
		s := w.session()
		id := s.send(entry{})
		s.finishAll(1, "")
		w.Advance(time.Minute)
		request := wire.QueueWaitRequest{Route: jobs, MessageID: id, KnownFor: 60_000, HasKnownFor: true}
		equal(t, s.waitFor(request).State, wire.QueueJobStateCompleted)
		request.KnownFor = 62_000
		equal(t, s.waitFor(request).State.String(), want)
	}
}

func TestHolderIsToldOfACancellation(t *testing.T) {
	w := inMemory(t, nil)
	s, worker, old := w.session(), w.session(), w.session()
	worker.Wanted = wire.CapJobEndings
	id := s.send(append(grouped("a", "b"), plain("c", "d", "e")...)...)
	held := worker.take(4, "a b c d")
	old.take(1, "e")
	w.Stall()
	cancelling := s.beginForce(id)
	worker.isRecalled()
	w.Resume()
	equal(t, cancelling.Result(nil), 0)
	worker.isRecalled(held[0])

	worker.settle(outcome(held[3], complete, ""))
	s.purgeJobs()
	worker.isRecalled(held[1], held[2])
	old.isRecalled()
}

func TestRecordOfACancelledJobSaysThatItWasCompleted(t *testing.T) {
	finishes := map[string]func(session, delivery){
		completedLate + " 42": func(s session, d delivery) { equal(t, s.stale(withResult(d, "42"), withResult(d, "43")), 2) },
		completedLate: func(s session, d delivery) {
			request := &wire.QueueCompleteRequest{Route: jobs, MessageID: d.MessageID, Token: d.Token}
			equal(t, s.Call(wire.TypeQueueComplete, request, nil) != 0, true)
		},
		committedLate: func(s session, d delivery) {
			equal(t, s.commit(completePart(d, true)).Kind, wire.CommitVerdictKindRejected)
		},
		"cancelled": func(s session, d delivery) { // none of these is its handler's success
			s.stale(outcome(d, release, ""))
			d.SentAt, d.Token = d.SentAt+1, d.Token+1
			s.stale(outcome(d, complete, ""))
			s.commit(completePart(d, true))
			s.Call(wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: jobs, MessageID: d.MessageID, Token: d.Token}, nil)
		},
	}
	for want, finish := range finishes {
		for _, e := range []entry{plain("a")[0], keptFor(hourMs, plain("a")[0]), keptFor(hourMs, grouped("a")[0])} {
			w := newWorld(t, nil)
			s := w.session()
			id := s.send(e)
			d := s.take(1, "a")[0]
			equal(t, s.beginForce(id).Result(nil), 0)
			finish(s, d)
			w.awaited(s.beginWait(id, 0), want)
			if e.HasKeepFinished {
				equal(t, w.info().Finished, 1)
				w.PowerCut(0)
				w.Check()
				w.awaited(w.session().beginWait(id, 0), want)
				equal(t, w.info().Finished, 1)
			}
		}
	}
}

func TestLateCompletionIsDurableAfterARestart(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	id := s.send(keptFor(hourMs, entry{}))
	s.settle(after(0, outcome(s.take(1, "")[0], again, "why")))
	d := s.take(1, "#2")[0]
	equal(t, s.beginForce(id).Result(nil), 0)
	w.Restart(0)
	equal(t, w.session().stale(withResult(d, "42")), 1)
	w.PowerCut(0)
	w.Check()
	w.awaited(w.session().beginWait(id, 0), completedLate+" 42")
	w.Advance(time.Hour + time.Second)
	equal(t, w.info().Finished, 0)
	w.Check()
}

func TestLateWaitSaysThatAResultIsGone(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	const fit = bounds.QueueEndingsBytesMax / bounds.QueueResultBytesMax
	result := strings.Repeat("r", bounds.QueueResultBytesMax)
	id := s.send(append([]entry{keptFor(1, entry{})}, slices.Repeat([]entry{keptFor(0, entry{})}, fit+1)...)...)
	for range fit + 2 {
		s.settle(withResult(s.take(1, "")[0], result))
	}
	w.Advance(time.Second)
	equal(t, s.beginWait(id, 0).Result(nil), wire.CodeQueueResultDropped)
	equal(t, s.beginWait(id+1, 0).Result(nil), wire.CodeQueueResultDropped)
	w.awaited(s.beginWait(id+2, 0), "completed "+result)
}
