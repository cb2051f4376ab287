package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (s stepper) beginAgain(d delivery, body string, generation uint64) *request {
	return s.request(wire.TypeQueueRestart, &wire.QueueRestartRequest{
		Route: jobs, MessageID: d.MessageID, Token: d.Token, Body: []byte(body), Generation: generation, HasGeneration: generation > 0,
	})
}

// runAs restarts a flow, and returns its next delivery.
func (s stepper) runAs(d delivery, body string) delivery {
	s.w.t.Helper()
	equal(s.w.t, s.beginAgain(d, body, 0).Result(nil), 0)
	return s.take(1, body)[0]
}

func (s stepper) answer(id uint64, name, key string) (duplicate bool, code wire.Code) {
	var reply wire.QueueSignalReply
	code = s.Call(wire.TypeQueueSignal, &wire.QueueSignalRequest{
		Route: jobs, MessageID: id, Name: name, Value: []byte("yes"), Key: key, HasKey: key != "", Exact: true, HasExact: true,
	}, &reply)
	return reply.Duplicate, code
}

//
func TestRestartReplacesBodyAndSteps(t *testing.T) {
	w := newWorld(t, nil)
	s := w.journaler()
	january := unique("january", "customer-7")
	january.Group, january.HasGroup = "g", true
	january.Headers, january.HasHeaders = []wire.QueueHeader{{Key: "trace", Value: "t"}}, true
	id := s.send(january, entry{Body: []byte("behind"), Group: "g", HasGroup: true})
	s.settle(after(0, outcome(s.take(9, "january")[0], again, "503")))
	d := s.take(9, "january#2")[0]
	s.call(d, "charge", "")
	s.set(id, "charge", "paid")
	s.sendBatch(batchUnder(id, "mail", plain("mail")...))
	s.finishAll(9, "mail")

	standby := w.follow()
	d = s.runAs(d, "februar") // as long as the body in the cache
	equal(t, fmt.Sprint(d.MessageID, d.Headers, d.HasLastError), fmt.Sprint(id, january.Headers, false))
	s.hasJournal(d, "")
	d = s.runAs(d, "march, which is longer")
	storetest.TakeOver(w.World, standby)
	w.Advance(time.Minute)
	s = s.restart().w.journaler()
	w.Advance(time.Minute)
	equal(t, s.record(id).Restarts, 2)
	equal(t, s.byKey("customer-7").ID, id)
	s.settle(outcome(s.take(9, "march, which is longer")[0], complete, ""))
	s.finishAll(9, "behind")
	s.hasNoSteps()
}

//
func TestRestartRejectsUnfinishedChildren(t *testing.T) {
	_, s, d := startJournal(t, nil)
	s.sendBatch(batchUnder(d.MessageID, "pack", plain("child")...))
	equal(t, s.beginAgain(d, "next", 1).Result(nil), wire.CodeQueueBadRequest)
	s.hasSteps(d.MessageID, "pack:open")
	s.finishAll(1, "child")
	s.runAs(d, "next")
}

//
func TestRestartKeepsTheCancelRequest(t *testing.T) {
	_, s, d := startJournal(t, nil)
	s.call(d, "charge", "")
	s.cancelGracefully(d.MessageID)
	equal(t, s.tryCall(s.runAs(d, "next"), "charge", following("")), wire.CodeQueueJobCancelled)
}

//
func TestRestartDoesNotEscapeACancel(t *testing.T) {
	w, s, d := startJournal(t, nil)
	s.keepRecords()
	s.callShielded(d, "charge")
	s.cancelGracefully(d.MessageID)
	for range 3 { // the request waits for a call that can start the clean-up
		d = s.runAs(d, "next")
		s.journal(d)
		s.callShielded(d, "charge")
	}
	equal(t, s.tryCall(d, "notify", following("")), wire.CodeQueueJobCancelled)
	equal(t, s.actOnCancel(d, "notify"), 0)
	equal(t, s.beginAgain(d, "never", 0).Result(nil), 0)
	w.statesFrom(d.MessageID, "cancelled")
	s.restart().hasNoSteps()
}

//
func TestRestartRejectsAnOlderGeneration(t *testing.T) {
	w, s, old := startJournal(t, nil)
	id := old.MessageID
	s.call(old, "pack", "")
	s.sendBatch(batchUnder(id, "pack"))
	value := &wire.QueueSetStepRequest{Route: jobs, MessageID: id, Name: "charge", Generation: 1, HasGeneration: true}
	w.Stall()
	requests := []*request{s.beginAgain(old, "next", 1), s.beginAgain(old, "resent", 1), s.request(wire.TypeQueueSetStep, value)}
	equal(t, requests[1].Answered() || requests[2].Answered(), false)
	w.Resume()
	equal(t, requests[0].Result(nil)+requests[1].Result(nil), 0)
	equal(t, requests[2].Result(nil), wire.CodeQueueMessageNotFound)
	equal(t, s.stale(outcome(old, complete, "")), 1)

	d := s.take(1, "next")[0]
	listing := &wire.QueueStepsRequest{Route: jobs, MessageID: id, ScopeToken: old.Token, HasScopeToken: true}
	equal(t, s.Call(wire.TypeQueueSteps, listing, nil), wire.CodeQueueInflightExpired)
	equal(t, s.beginAgain(old, "stale", 0).Result(nil), wire.CodeQueueInflightExpired)
	equal(t, s.tryBatch(batchUnder(id, "pack", plain("january's")...)), wire.CodeQueueFull)
	var reply wire.QueueStepsReply
	listing.ScopeToken = d.Token
	equal(t, s.Call(wire.TypeQueueSteps, listing, &reply), 0)
	value.Generation = reply.Generation
	equal(t, s.Call(wire.TypeQueueSetStep, value, nil), 0)
	s.call(d, "pack", "")
	equal(t, s.tryBatch(batchUnder(id, "pack", plain("february's")...)), 0)
}

//
func TestUntakenSignalsOutlastARestart(t *testing.T) {
	w, s, d := startJournal(t, nil)
	id := d.MessageID
	s.signal(id, "paid", "one", "k1", "paid false")
	s.signal(id, "paid", "two", "k2", "paid#2 false")
	s.awaitAs(d, "paid", "", wire.QueueAwaitStateDone)
	s.answer(id, "approval", "")
	w.journaler().set(id, "stop", "now")
	w.Stall()
	unsynced, restart := s.beginSignal(id, "paid", "three", ""), s.beginAgain(d, "next", 1)
	w.Resume()
	equal(t, unsynced.Result(nil)+restart.Result(nil), 0)

	s = s.restart().w.journaler()
	s.hasSteps(id, "paid:done approval:done stop:done paid#2:done")
	s.signal(id, "paid", "again", "k1", "paid true")
	s.signal(id, "paid", "again", "k2", "paid true")
	d = s.nextInScope()
	s.await(d, "paid", untimed, "done two")
	d = s.runAs(d, "third")
	s.journal(d)
	s.await(d, "paid", untimed, "done three")
	s.await(d, "stop", untimed, "done now")
	s.await(d, "approval", untimed, "done yes")
	s.settle(outcome(d, complete, ""))
	s.hasNoSteps()
}

//
func TestKeysOfSignalsOutlastSeveralRestarts(t *testing.T) {
	_, s, d := startJournal(t, func(l *bounds.Limits) { l.QueueRestartMemoryMax = 3 })
	id := d.MessageID
	for _, key := range []string{"k1", "k2", "k3", "k4"} {
		s.signal(id, "paid", "once", key, "paid false")
		s.await(d, "paid", untimed, "done once")
		d = s.runAs(s.runAs(d, "idle"), "next")
	}
	s = s.restart()
	s.signal(id, "paid", "again", "k2", "paid true")
	s.signal(id, "paid", "again", "k4", "paid true")
	s.signal(id, "paid", "forgotten", "k1", "paid false")
}

//
func TestLateAnswerIsRejectedAfterFirstAndAfterARestart(t *testing.T) {
	w, s, d := startJournal(t, nil)
	id := d.MessageID
	answers := func(name string, want wire.Code) {
		t.Helper()
		_, code := s.answer(id, name, "")
		equal(t, code, want)
	}
	s.await(d, "approval-1", 0, "timed_out")
	s.first(d, "first:no", "suspended", "no", "yes")
	w.Advance(time.Hour + timerSlack)
	answers("yes", wire.CodeQueueWaitEnded)
	d = s.nextInScope()
	s.first(d, "first:no", "timed_out", "no", "yes")
	answers("yes", wire.CodeQueueWaitEnded)
	s.first(d, "first:later", "suspended", "later", "yes")
	answers("yes", 0)
	answers("later", wire.CodeQueueWaitEnded)
	d = s.nextInScope()
	s.first(d, "first:later", "done yes", "later", "yes")
	s.await(d, "yes", untimed, "done yes")
	answers("later", wire.CodeQueueWaitEnded)
	answers("early", 0)
	answers("loser", 0)
	s.first(d, "first:early", "done early", "early", "loser")
	s.await(d, "early", untimed, "done yes")

	d = s.runAs(s.runAs(d, "idle"), "next")
	s.hasSteps(id, "")
	for _, name := range []string{"approval-1", "yes", "no", "later"} {
		answers(name, wire.CodeQueueWaitEnded)
	}
	answers("approval-2", 0)
	s.await(d, "approval-1", time.Hour, "suspended")
	answers("approval-1", 0)
}

//
func TestSuccessorInheritsUntakenSignals(t *testing.T) {
	s := newWorld(t, nil).journaler()
	id := s.send(unique("january", "k"))
	d := s.next()
	s.signal(id, "paid", "taken", "event-1", "paid false")
	s.await(d, "paid", untimed, "done taken")
	s.signal(id, "stop", "now", "", "stop false")
	equal(t, s.commit(sendPart(unique("other", "x")), sendPart(unique("february", "k")), completePart(d, true)).Kind, wire.CommitVerdictKindCommitted)
	s = s.restart().w.journaler()
	s.w.Advance(time.Minute)
	next := s.take(9, "other february")
	s.hasSteps(next[0].MessageID, "")
	s.signal(next[1].MessageID, "paid", "resent", "event-1", "paid true")
	s.await(next[1], "stop", time.Hour, "done now")
}

//
func TestExactSignalAnswersOneWait(t *testing.T) {
	w, s, d := startJournal(t, nil)
	id := d.MessageID
	answers := func(name, key string, want ...any) {
		t.Helper()
		equal(t, fmt.Sprint(s.answer(id, name, key)), fmt.Sprint(want...))
	}
	s.await(d, "approval", time.Hour, "suspended")
	w.Advance(time.Hour + timerSlack)
	answers("approval", "", false, wire.CodeQueueWaitEnded)
	d = s.nextInScope()
	s.await(d, "approval", time.Hour, "timed_out")
	s.await(d, "approval#2", time.Hour, "suspended")
	answers("approval", "", false, wire.CodeQueueWaitEnded)
	s.take(1, "")
	answers("approval#2", "click", false, wire.Code(0))
	answers("approval#2", "click", true, wire.Code(0))
	answers("approval#2", "", false, wire.CodeQueueWaitEnded)
	s.await(s.nextInScope(), "approval#2", time.Hour, "done yes")
}

//
func TestWaitUntilUsesTheClockOfItsJob(t *testing.T) {
	w, s, d := startJournal(t, nil)
	id, start := d.MessageID, w.Clock.Wall()
	until := func(name string, at time.Time) (reply wire.QueueAwaitStepReply, code wire.Code) {
		r := &wire.QueueAwaitStepRequest{Route: jobs, MessageID: id, Token: d.Token, Name: name, Until: uint64(at.UnixMilli()), HasUntil: true}
		return reply, s.Call(wire.TypeQueueAwaitStep, r, &reply)
	}
	_, code := until("too late", start.Add(bounds.QueueFlowWaitMsMax*time.Millisecond+time.Hour))
	equal(t, code, wire.CodeQueueBadRequest)
	due := start.AddDate(99, 0, 0)
	until("due", due)
	s = s.restart().w.journaler()
	w.Advance(day)
	s.take(1, "")
	skip := &wire.QueueRescheduleRequest{Route: jobs, MessageID: id, EndWait: true, HasEndWait: true, AdvanceClock: true, HasAdvanceClock: true}
	equal(t, s.Call(wire.TypeQueueReschedule, skip, nil), 0)
	d = s.runAs(s.next(), "next")

	var read wire.QueueStepsReply
	equal(t, s.Call(wire.TypeQueueSteps, callRequest(d, "clock:now", following("")), &read), 0)
	equal(t, time.UnixMilli(int64(read.Clock)).Sub(due).Round(time.Second), 0)
	until("past", due.Add(-time.Second))
	equal(t, s.listed(id, "past").TimedOut, true)
	until("next", due.Add(time.Hour))
	w.Advance(59 * time.Minute)
	s.take(1, "")
	w.Advance(2 * time.Minute)
	s.take(1, "next")
}

//
func TestStoppingWorkerHandsOver(t *testing.T) {
	s := newWorld(t, nil).journaler()
	s.send(entry{Body: []byte("plain")}, expiring("expires", 60), unique("replaced", "k"))
	held := s.take(3, "plain expires replaced")
	s.send(replacing("successor", "k"))
	for i, d := range held {
		var reply wire.QueueStepsReply
		r := callRequest(d, "turn", following(""))
		r.Stopping, r.HasStopping = true, true
		equal(t, s.Call(wire.TypeQueueSteps, r, &reply), 0)
		equal(t, reply.HandOver, i == 0)
		s.hasJournal(d, either(i == 0, "", "turn:open call()"))
	}
}

//
func TestStepResultsListsSeveralSteps(t *testing.T) {
	_, s, d := startJournal(t, nil)
	id, large := d.MessageID, strings.Repeat("x", bounds.QueueResultBytesMax)
	for _, step := range []string{"before", "a", "b", "long"} {
		s.sendBatch(batchUnder(id, step, plain("1", "2", "3", "4")...))
		for _, child := range s.take(4, "1 2 3 4") {
			s.settle(withResult(child, either(step == "long", large, step+string(child.Body))))
		}
		s.set(id, "after "+step, "")
		s.sendBatch(batchUnder(id, "open "+step, entry{Delay: 60, HasDelay: true}))
	}
	list := func(name string) string {
		var reply wire.QueueStepResultsReply
		code := s.Call(wire.TypeQueueStepResults, &wire.QueueStepResultsRequest{Route: jobs, MessageID: id, Name: name}, &reply)
		results := ""
		for _, j := range reply.Jobs {
			results += string(j.Result)
		}
		return fmt.Sprint(uint32(code), reply.Steps, results)
	}
	equal(t, list("a"), "0 [{a 4} {b 4}]a1a2a3a4b1b2b3b4")
	equal(t, list("long"), "0 []")
	equal(t, list("unknown"), "4006 []")
}
