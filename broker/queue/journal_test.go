package queue_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestListingHasEntriesInTheOrderOfResults(t *testing.T) {
	_, s, d := startJournal(t, nil)
	id := d.MessageID
	s.call(d, "slow", "")
	s.call(d, "fast", "")
	s.hasJournal(d, "slow:open call(), fast:open call()")
	s.set(id, "fast", "1")
	s.call(d, "next", "fast")
	s.hasJournal(d, "fast:done call(), slow:open call(), next:open call(fast)")
	s.set(id, "next", "2")
	s.set(id, "slow", "3")
	s.call(d, "next", "slow") // the first entry stays
	s.awaitAs(d, "next", "slow", wire.QueueAwaitStateDone)
	s.awaitAs(d, "review", "next", wire.QueueAwaitStateSuspended)
	s = s.restart().w.journaler()
	s.hasJournal(d, "fast:done call(), next:done call(fast) wait(slow), slow:done call(), review:open wait(next)")
}

// a failover may have lost the entry of the read, and a duplicate still brings it.
func TestValuesAndFailuresCarryTheirEntries(t *testing.T) {
	_, s, d := startJournal(t, nil)
	id, call := d.MessageID, wire.QueueStepCall{Follows: "a", FollowsWait: true, Threaded: true, Late: bounds.QueueRetryDelayMsMax}
	s.set(id, "duplicate", "1")
	s.set(id, "won", "2")
	for _, name := range []string{"duplicate", "value"} {
		r := &wire.QueueSetStepRequest{Route: jobs, MessageID: id, Name: name, Call: call, HasCall: true}
		equal(t, s.Call(wire.TypeQueueSetStep, r, nil), 0)
	}
	for _, name := range []string{"won", "failure", "rejected"} {
		r := &wire.QueueFailStepRequest{
			Route: jobs, MessageID: id, Token: d.Token, Name: name, Follows: "value", HasFollows: true, Call: call, HasCall: true,
		}
		if name == "rejected" {
			r.Follows = "unknown"
		}
		equal(t, s.Call(wire.TypeQueueFailStep, r, nil) != 0, name == "rejected")
	}
	s = s.restart().w.journaler()
	steps, _ := s.journal(d)
	equal(t, len(steps), 4)
	for _, step := range steps {
		equal(t, step.Call, call)
	}
}

//
func TestStepWithOnlyAnEntryIsHiddenFromOtherRequests(t *testing.T) {
	w, s, d := startJournal(t, nil)
	id := d.MessageID
	s.call(d, "old", "")
	s.hasSteps(id, "")
	equal(t, strings.HasPrefix(w.Queue().StepIndex(), "0 jobs in 1 queues, 0 steps"), true)
	equal(t, s.Call(wire.TypeQueueStepJobs, &wire.QueueStepJobsRequest{Route: jobs, MessageID: id, Name: "old"}, nil), wire.CodeQueueBadRequest)

	w.Advance(time.Second)
	s.signal(id, "young", "x", "", "young false")
	s.signal(id, "old", "y", "", "old false")
	s.first(d, "race", "done young", "old", "young")
	equal(t, s.listed(id, "old").CreatedAt, s.listed(id, "young").CreatedAt)
	equal(t, s.listed(id, "old").HasCall, false)
}

//
func TestStepWithOnlyAnEntryCountsForTheLimit(t *testing.T) {
	_, s, d := startJournal(t, func(l *bounds.Limits) { l.QueueStepsMax = 3 })
	s.call(d, "a", "")
	s.call(d, "b", "")
	s.set(d.MessageID, "a", "1")
	s.call(d, "c", "a")
	for range 2 {
		equal(t, s.tryCall(d, "d", following("a")), wire.CodeQueueBadRequest)
		equal(t, s.beginSet(d.MessageID, "d", "").Result(nil), wire.CodeQueueBadRequest)
		s.call(d, "b", "")
		s.hasJournal(d, "a:done call(), b:open call(), c:open call(a)")
		s = s.restart().w.journaler()
		d = s.next()
	}
	s.set(d.MessageID, "b", "2")
	s.sendBatch(batchUnder(d.MessageID, "c", plain("child")...))
	s.hasSteps(d.MessageID, "a:done b:done c:open")
}

// its entry holds room, so the job must not wait behind the limit on new flows.
func TestFlowWithAnEntryHasStarted(t *testing.T) {
	w := newWorld(t, nil)
	s := w.journaler()
	s.send(plain("begun", "new")...)
	taken := s.take(2, "begun new")
	begun, fresh := taken[0], taken[1]
	s.call(begun, "charge", "")
	w.Limits.QueueIndexBytesMax, w.Limits.QueueFlowExcessBytesMax = 1024, 1
	equal(t, s.tryCall(fresh, "charge", following("")), wire.CodeQueueFull)
	s.hasJournal(fresh, "")
	s.call(begun, "charge", "")
	s.set(begun.MessageID, "charge", "paid")
	s.call(begun, "ship", "charge")
}

//
func TestLongJournalIsListedInPages(t *testing.T) {
	w, s, d := startJournal(t, nil)
	const done, open = 3, 300
	name := func(i int) string { return fmt.Sprintf("%0128d", i) }
	for i := range done + open {
		s.call(d, name(i), name(i/2))
	}
	for i := range done {
		s.set(d.MessageID, name(i), strings.Repeat("v", bounds.QueueResultBytesMax))
	}
	standby := w.follow()
	s.call(d, name(done+open), name((done+open)/2))
	equal(t, w.storedPages() > 50, true)
	storetest.TakeOver(w.World, standby)
	s = w.journaler()
	d = s.next()

	steps, pages := s.journal(d)
	equal(t, len(steps), done+open+1)
	equal(t, pages, 3) // the first ends with the last result
	for i, step := range steps {
		equal(t, step.Name+step.Call.Follows, name(i)+name(i/2))
	}
	s.settle(outcome(d, complete, ""))
	s.hasNoSteps()
}

//
func TestEntriesShareTheFsyncOfTheNextWrite(t *testing.T) {
	w, s, d := startJournal(t, nil)
	fsyncs := func(work func()) float64 {
		w.Settle()
		before := w.Metric("fitz_storage_flush_seconds")
		work()
		w.Settle()
		return w.Metric("fitz_storage_flush_seconds") - before
	}
	equal(t, fsyncs(func() { s.runSteps(d, 10, true) }), 10)
	equal(t, fsyncs(func() { w.Advance(time.Second) }), 0)

	w.Stall() // neither the call nor the listing waits for the store
	s.call(d, "slow", "step-9")
	steps, _ := s.journal(d)
	equal(t, steps[10].Name, "slow")
	w.Resume()
	equal(t, fsyncs(func() { w.Advance(bounds.StorageFlushMs * time.Millisecond) }), 1)
	w.PowerCut(0)
	steps, _ = w.journaler().journal(d)
	equal(t, len(steps), 11)
}

//
func TestJournalIsDeletedWithItsJob(t *testing.T) {
	for name, end := range map[string]func(stepper, delivery){
		"completed": func(s stepper, d delivery) { s.settle(outcome(d, complete, "")) },
		"cancelled": func(s stepper, d delivery) { equal(s.w.t, s.beginForce(d.MessageID).Result(nil), 0) },
		"purged":    func(s stepper, _ delivery) { s.changed(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs}) },
		"with a history": func(s stepper, d delivery) {
			s.configure(settings{KeepHistory: true, HasKeepHistory: true, KeepFinished: 60_000, HasKeepFinished: true})
			s.set(d.MessageID, "kept", "x")
			s.settle(outcome(d, complete, ""))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, s, d := startJournal(t, nil)
			standby := w.follow()
			s.call(d, "charge", "")
			end(s, d)
			s.hasNoSteps()
			storetest.TakeOver(w.World, standby)
			w.journaler().hasNoSteps()
		})
	}
}

//
func TestScopeWithoutTheCapabilityHandsBackAJobWithEntries(t *testing.T) {
	w, s, d := startJournal(t, nil)
	s.call(d, "charge", "")
	s.settle(outcome(d, release, ""))
	old := w.stepper()
	for _, end := range []wire.QueueOutcome{complete, snooze, reject} {
		d = old.next()
		listing := wire.QueueStepsRequest{Route: jobs, MessageID: d.MessageID, ScopeToken: d.Token, HasScopeToken: true}
		equal(t, old.Call(wire.TypeQueueSteps, &listing, nil), wire.CodeQueueFull)
		old.isHandedBack(d, outcome(d, end, ""), "the flow has a journal, which this worker's SDK does not check")
	}
	equal(t, s.forget(d.MessageID), 0)
	d = old.next()
	old.openScope(d)
	old.settle(outcome(d, complete, ""))
	s.hasNoSteps()
}

//
func TestOlderFormatIgnoresEntries(t *testing.T) {
	w, format := newWorld(t, nil), uint64(store.FirstFormatWithResults-1)
	w.Queue().Format = func() uint64 { return format }
	s := w.journaler()
	s.send(plain("order")...)
	d := s.next()
	s.runSteps(d, 1, true)
	s.signal(d.MessageID, "taken", "x", "", "taken false")
	s.signal(d.MessageID, "early", "x", "", "early false")
	s.awaitAs(d, "taken", "step-0", wire.QueueAwaitStateDone)
	s.hasJournal(d, "step-0:done, taken:done, early:done")
	s.hasClosed(d, "step-0 taken")
	s.settle(outcome(d, release, ""))
	equal(t, s.forget(d.MessageID), 0)
	equal(t, w.storedPages(), 0)

	s = s.restart().w.journaler() // with the latest format
	d = s.next()
	s.hasClosed(d, "step-0")
	s.awaitAs(d, "taken", "step-0", wire.QueueAwaitStateDone)
	s = s.restart().w.journaler()
	s.hasClosed(s.next(), "step-0 taken")
}

//
func TestMarksOfSignalsAreStored(t *testing.T) {
	var log bytes.Buffer
	w := world{storetest.New(t, storetest.Options{Log: slog.New(slog.NewTextHandler(&log, nil))}), t}
	s := w.stepper() // without the capability
	s.send(plain("order")...)
	d := s.next()
	id := d.MessageID
	for _, name := range []string{"read", "asked", "untaken"} {
		s.signal(id, name, "x", "", name+" false")
	}
	equal(t, s.read(d, "read"), 0)
	s.await(d, "asked", untimed, "done x")
	s.await(d, "awaited", untimed, "suspended")
	s.signal(id, "awaited", "x", "", "awaited false")

	s = s.restart()
	d = s.next()
	s.hasClosed(d, "read asked awaited")
	s.settle(outcome(d, complete, ""))
	s.hasNoSteps()
	equal(t, strings.Contains(log.String(), "id=1 step=untaken count=1\n"), true)
}

// the handler may take another path after a corrected value, and must take the same one before it.
func TestReplacedValueEndsTheJournalAtItsStep(t *testing.T) {
	w, s, d := startJournal(t, nil)
	id, follows := d.MessageID, ""
	s.signal(id, "early", "x", "", "early false")
	for _, name := range []string{"charge", "check", "alert"} {
		s.call(d, name, follows)
		s.set(id, name, "1")
		follows = name
	}
	s.awaitAs(d, "review", "alert", wire.QueueAwaitStateSuspended)
	replace := func(step string) {
		must(w.Queue().Admin().QueueSignal(t.Context(), &admindispatch.QueueSignal{
			Family: 1, Route: routeOf(jobs), ID: id, Step: step, Replace: true, Body: []byte("2"),
		}))
	}
	replace("early") // no run has seen that signal
	s.hasJournal(d, "early:done, charge:done call(), check:done call(charge), alert:done call(check), review:open wait(alert)")
	replace("check")
	w.Check()
	s = s.restart().w.journaler()
	s.hasJournal(d, "early:done, charge:done call(), check:done call(charge), alert:done, review:open")
}
