package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// diverger returns a session that may report divergences.
func (w world) diverger() stepper {
	s := w.stating()
	s.Wanted |= wire.CapFlowJournal
	return s
}

// diverging is the end of a run that has called "pay", where an earlier one called "charge".
func diverging(d delivery) settlement {
	x := outcome(d, snooze, "")
	x.Divergence, x.HasDivergence = wire.QueueDivergence{Missing: "charge", Called: "pay"}, true
	return x
}

// divergedOnce returns a session, and the ID of the job "order", which has just diverged.
func divergedOnce(t *testing.T, order entry) (stepper, uint64) {
	s := newWorld(t, nil).diverger()
	s.send(order)
	d := s.take(1, "order")[0]
	s.settle(diverging(d))
	return s, d.MessageID
}

// runAgain ends a job's delay and takes it.
func (s stepper) runAgain(id uint64) delivery {
	s.w.t.Helper()
	equal(s.w.t, s.reschedule(id, 0), 0)
	return s.take(1, "order")[0]
}

// countsDiverged checks the number of diverged jobs wherever it is shown.
func (s stepper) countsDiverged(want uint64) {
	s.w.t.Helper()
	s.w.Settle()
	info := s.queueInfo()
	equal(s.w.t, info.Diverged, want)
	equal(s.w.t, info.HasDivergence, want > 0)
	equal(s.w.t, s.w.queues(jobs)[0].Diverged.Jobs, want)
	equal(s.w.t, s.w.status().Diverged, want)
	equal(s.w.t, s.w.Metric("fitz_queue_diverged_jobs"), float64(want))
	equal(s.w.t, len(s.w.Queue().DivergedQueues()), int(min(want, 1)))
}

//
func TestDivergedJobBacksOffWithoutAnAttempt(t *testing.T) {
	s, id := divergedOnce(t, limited("order", 1))
	for _, delay := range []time.Duration{5, 10, 20, 40, 80, 160, 300, 300} {
		delay *= time.Second
		s.waitsFor(id, fmt.Sprint("diverged@", delay))
		s.w.Advance(delay - time.Second)
		s.take(1, "")
		s.w.Advance(time.Second + 100*time.Millisecond)
		d := s.take(1, "order")[0]
		s.countsDiverged(1) // also while it runs
		s.settle(diverging(d))
	}
	r := s.record(id)
	equal(t, fmt.Sprint(r.State, r.Attempts), "delayed 0")
	equal(t, strings.Contains(r.LastError, `called step "charge", and this run called step "pay" instead`), true)
	equal(t, s.queueInfo().Divergence, fmt.Sprintf("job %d: %s", id, r.LastError))
	equal(t, s.w.stepper().queueInfo().HasDiverged, false) // an older client cannot decode it
	equal(t, s.w.queues(jobs)[0].Failing, false)
}

//
func TestDivergedJobKeepsItsKeyItsPlaceAndItsSignals(t *testing.T) {
	s, id := divergedOnce(t, forOrder(unique("order", "k")))
	s.send(unique("duplicate", "k"))
	s.send(forOrder(plain("ship")[0]))
	equal(t, s.beginSignal(id, "approval", "yes", "").Result(&wire.QueueSignalReply{}), 0)
	s.take(9, "")
	s.waitsFor(id, "diverged@5s")
	d := s.runAgain(id)
	s.await(d, "approval", untimed, "done yes")
	s.settle(outcome(d, complete, ""))
	equal(t, s.drain(), "ship")
}

//
func TestDivergencesOutlastARestartAndAFailover(t *testing.T) {
	s, id := divergedOnce(t, plain("order")[0])
	s.restart()
	s = s.w.diverger()
	s.countsDiverged(1)
	standby := s.w.follow()
	s.settle(diverging(s.runAgain(id)))
	storetest.TakeOver(s.w.World, standby)
	s = s.w.diverger()
	s.countsDiverged(1)
	s.settle(diverging(s.runAgain(id)))
	s.waitsFor(id, "diverged@20s")
}

//
func TestDivergenceEndsWithAnotherOutcome(t *testing.T) {
	settled := func(o wire.QueueOutcome, reason string) func(stepper, uint64) {
		return func(s stepper, id uint64) { s.settle(after(time.Minute, outcome(s.runAgain(id), o, reason))) }
	}
	for name, c := range map[string]struct {
		event func(s stepper, id uint64)
		want  string // the job's state, and the start of its last error
	}{
		"complete": {settled(complete, ""), "completed"},
		"retry":    {settled(again, "a bug"), "delayed a bug"},
		"reject":   {settled(wire.QueueOutcomeReject, "a bug"), "dead a bug"},
		"snooze":   {settled(snooze, ""), "delayed ."},
		"wait":     {func(s stepper, id uint64) { s.await(s.runAgain(id), "approval", untimed, "suspended") }, "blocked ."},
		"loss": {func(s stepper, id uint64) {
			s.runAgain(id)
			s.w.Advance(10 * time.Minute)
		}, "ready the reservation expired"},
		"cancel":      {func(s stepper, id uint64) { s.cancelJob(id) }, "cancelled"},
		"replace":     {func(s stepper, _ uint64) { s.send(replacing("newer", "k")) }, "cancelled"},
		"expiry":      {func(s stepper, _ uint64) { s.w.Advance(2 * time.Hour) }, "dead expired"},
		"dead letter": {func(s stepper, id uint64) { s.makeDead(id, "") }, "dead the flow has diverged"},
	} {
		t.Run(name, func(t *testing.T) {
			order := keptFor(9*hourMs, expiring("order", 3600))
			order.Unique, order.HasUnique = "k", true
			s, id := divergedOnce(t, order)
			s.send(delayedBy(9*hourMs, plain("later")[0])) // so that the queue outlasts the job
			c.event(s, id)
			s.countsDiverged(0)
			if r := s.record(id); !strings.HasPrefix(fmt.Sprintf("%v %s.", r.State, r.LastError), c.want) {
				t.Errorf("%v: %s", r.State, r.LastError)
			}
			s.restart()
			s.w.diverger().countsDiverged(0)
		})
	}
}

//
func TestOnlyANewEntryEndsTheDivergences(t *testing.T) {
	w := newWorld(t, nil)
	s := w.diverger()
	s.send(plain("order")...)
	d := s.take(1, "order")[0]
	s.call(d, "charge", "")
	s.settle(diverging(d))
	d = s.runAgain(d.MessageID)
	s.call(d, "charge", "")
	s.countsDiverged(1)
	s.call(d, "ship", "charge")
	s.countsDiverged(0)
	equal(t, s.record(d.MessageID).LastError, "")
	s.restart()
	s = w.diverger()
	s.countsDiverged(0)
	s.settle(diverging(s.take(1, "order")[0]))
	s.waitsFor(d.MessageID, "diverged@5s")
}

//
func TestReleaseAndRunNowKeepTheDivergences(t *testing.T) {
	s, id := divergedOnce(t, plain("order")[0])
	s.settle(outcome(s.runAgain(id), wire.QueueOutcomeRelease, ""))
	s.settle(diverging(s.take(1, "order")[0]))
	equal(t, s.changed(wire.TypeQueueRetryNow, &wire.QueueRetryNowRequest{Route: jobs}), 1)
	s.settle(diverging(s.take(1, "order")[0]))
	s.waitsFor(id, "diverged@20s")
}

//
func TestReplacedJobThatDivergesGivesWayToItsSuccessor(t *testing.T) {
	s, id := divergedOnce(t, unique("order", "k"))
	d := s.runAgain(id)
	s.send(replacing("newer", "k"))
	s.settle(diverging(d))
	s.countsDiverged(0)
	equal(t, s.drain(), "newer")
}

//
func TestPictureShowsADivergedJobAlsoWithoutStepsOrAtAChosenTime(t *testing.T) {
	s, id := divergedOnce(t, plain("order")[0])
	isShown := func() {
		t.Helper()
		flow := must(s.w.Queue().Admin().QueueFlow(t.Context(), &admindispatch.QueueFlow{Family: 1, Route: routeOf(jobs), ID: id}))
		equal(t, flow.Failing == 1 && flow.Jobs[0].Diverged && flow.Jobs[0].LastError == s.record(id).LastError, true)
	}
	isShown()
	s.set(id, "charge", "ok")
	equal(t, s.reschedule(id, time.Hour), 0)
	isShown()
}

//
func TestOverviewOfADivergenceOmitsTheHandlersError(t *testing.T) {
	s, id := divergedOnce(t, plain("order")[0])
	x := diverging(s.runAgain(id))
	x.Divergence.Called, x.Reason, x.HasReason = "", "card 4242 is unknown", true
	s.settle(x)
	found := s.w.Queue().DivergedQueues()[0]
	equal(t, fmt.Sprint(found.Route, " ", found.ID, found.Jobs, found.Queues), fmt.Sprint(jobs, " ", id, 1, 1))
	equal(t, s.record(id).LastError, found.Error+". The run's error: card 4242 is unknown")
}

//
func TestInvalidDivergenceRejectsTheWholeRequest(t *testing.T) {
	s := newWorld(t, nil).diverger()
	s.send(plain("a", "b")...)
	running := s.take(2, "a b")
	invalid := []settlement{diverging(running[1])}
	invalid[0].Divergence.Missing = ""
	for _, o := range []wire.QueueOutcome{complete, again, wire.QueueOutcomeReject, wire.QueueOutcomeRelease} {
		x := diverging(running[1])
		x.Outcome = o
		invalid = append(invalid, x)
	}
	for _, x := range invalid {
		equal(t, s.beginSettle(outcome(running[0], complete, ""), x).Result(nil), wire.CodeQueueBadRequest)
	}
	equal(t, s.queueInfo().Running, 2)
}

//
func TestOlderFormatStoresNoDivergences(t *testing.T) {
	w := newWorld(t, nil)
	w.Queue().Format = func() uint64 { return store.FirstFormatWithResults - 1 }
	s := w.diverger()
	s.send(plain("order")...)
	d := s.take(1, "order")[0]
	s.settle(diverging(d))
	s.settle(diverging(s.runAgain(d.MessageID)))
	s.waitsFor(d.MessageID, "backoff@5s")
	equal(t, strings.HasPrefix(s.record(d.MessageID).LastError, "the flow has diverged"), true)
	s.restart()
	w.diverger().countsDiverged(0)
}

//
func TestEveryThirdRunOfADivergedJobWaitsForNoLateEntry(t *testing.T) {
	_, s, d := startJournal(t, nil)
	s.call(d, "charge", "")
	equal(t, s.tryCall(d, "remind", wire.QueueStepCall{Follows: "charge", Late: 1800}), 0)
	var follows []string
	for range 6 {
		steps, _ := s.journal(d)
		equal(t, steps[0].Call.Follows, "")
		follows = append(follows, steps[1].Call.Follows)
		s.settle(diverging(d))
		d = s.runAgain(d.MessageID)
	}
	equal(t, strings.Join(follows, " "), "charge charge remind charge charge remind")
}

//
func TestDivergenceAtOneStepNamesBothKindsOfCall(t *testing.T) {
	s := newWorld(t, nil).diverger()
	s.send(plain("order")...)
	d := s.take(1, "order")[0]
	for _, name := range []string{"begun", "finished", "sent"} {
		s.call(d, name, "")
	}
	s.set(d.MessageID, "finished", "1")
	parent := wire.QueueParent{Route: jobs, ID: d.MessageID, Step: "sent"}
	equal(t, s.tryBatch(&wire.QueueEnqueueBatchRequest{Route: jobs, Parent: parent, HasParent: true}), 0)
	s.set(d.MessageID, "awaited", "1")
	s.awaitAs(d, "awaited", "", wire.QueueAwaitStateDone)

	for name, want := range map[string]string{
		"begun":     `used the name "begun" for a step or a send, and this run used it for a wait. Roll back`,
		"finished":  `used the name "finished" for a step, and this run used it for a send or a wait. Roll back`,
		"sent":      `used the name "sent" for a send, and this run used it for a step or a wait. Roll back`,
		"awaited":   `used the name "awaited" for a wait, and this run used it for a step or a send. Roll back`,
		"abandoned": `cancelled step "abandoned", and this run did not`, // such a step has no entry
	} {
		x := diverging(d)
		x.Divergence = wire.QueueDivergence{Missing: name, Called: name}
		s.settle(x)
		if got := s.record(d.MessageID).LastError; !strings.Contains(got, want) {
			t.Errorf("%s: %s", name, got)
		}
		d = s.runAgain(d.MessageID)
	}
}
