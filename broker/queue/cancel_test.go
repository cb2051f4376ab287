package queue_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (s stepper) beginGraceful(id uint64) *request {
	return s.request(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobs, MessageID: id, Graceful: true, HasGraceful: true})
}

func (s stepper) cancelGracefully(id uint64) {
	s.w.t.Helper()
	equal(s.w.t, s.beginGraceful(id).Result(nil), 0)
	s.w.Settle()
}

// actOnCancel stores a step's cancellation, as a scope does before its clean-up.
func (s stepper) actOnCancel(d delivery, name string) wire.Code {
	return s.Call(wire.TypeQueueFailStep, &wire.QueueFailStepRequest{
		Route: jobs, MessageID: d.MessageID, Token: d.Token, Name: name, Cancelled: true, HasCancelled: true,
	}, nil)
}

// recalls returns for each RECALL since the last call whether it was graceful.
func (s stepper) recalls() string {
	s.w.Settle()
	graceful := []bool{}
	for _, value := range s.Pushes() {
		var m wire.QueueRecall
		equal(s.w.t, m.DecodeValue(value), nil)
		graceful = append(graceful, m.Graceful)
	}
	return fmt.Sprint(graceful)
}

// nextInScope takes a job and opens its scope.
func (s stepper) nextInScope() delivery {
	d := s.next()
	s.journal(d)
	return d
}

// keepRecords makes finished jobs leave a record.
func (s stepper) keepRecords() {
	s.configure(settings{KeepFinished: millis(day), HasKeepFinished: true})
}

//
func TestGracefulCancelOfAJobWithoutAFlow(t *testing.T) {
	w := newWorld(t, nil)
	s := w.journaler()
	s.keepRecords()
	id := s.send(plain("fails", "succeeds", "lost", "waits")...)
	running := s.take(3, "fails succeeds lost")
	s.signal(id+3, "early", "x", "", "early false")
	for i := range uint64(4) {
		s.cancelGracefully(id + i)
	}
	equal(t, s.recalls(), "[false false false]")
	s.settle(outcome(running[0], again, "interrupted"), outcome(running[1], complete, ""))
	s = s.restart()
	s.take(9, "")
	w.statesFrom(id, "cancelled completed cancelled cancelled")
	s.hasNoSteps()
	equal(t, s.beginGraceful(id).Result(nil), wire.CodeQueueMessageNotFound)
	both := &wire.QueueRemoveRequest{Route: jobs, MessageID: id, Graceful: true, HasGraceful: true, Force: true, HasForce: true}
	equal(t, s.Call(wire.TypeQueueRemove, both, nil), wire.CodeQueueBadRequest)
}

//
func TestGracefulCancelWakesDelayedAndDeadJobs(t *testing.T) {
	w := newWorld(t, nil)
	s := w.journaler()
	id := s.send(unique("delayed", "a"), unique("dead", "b"), unique("diverged", "c"), unique("replaced", "d"))
	held := s.take(4, "delayed dead diverged replaced")
	for _, d := range held {
		s.call(d, "open", "")
	}
	s.settle(after(time.Hour, outcome(held[0], snooze, "")), outcome(held[1], reject, "no"), diverging(held[2]), outcome(held[3], reject, "no"))
	s.send(entry{Unique: "d", HasUnique: true, Delay: 60, HasDelay: true})
	for i := range uint64(3) {
		s.cancelGracefully(id + i)
	}
	equal(t, s.beginGraceful(id+3).Result(nil), wire.CodeQueueRetryBlocked)
	s = s.restart().w.journaler()
	w.statesFrom(id, "ready ready delayed dead")
	equal(t, s.record(id).CancelRequested, true)
	for _, d := range s.take(9, "dead delayed") {
		equal(t, s.tryCall(d, "open", following("")), wire.CodeQueueJobCancelled)
	}
}

// the job's details are about to be replaced by those of its outcome.
func TestGracefulCancelOutlastsAnOutcomeInFlight(t *testing.T) {
	w, s, d := startJournal(t, nil)
	w.Stall()
	suspension, cancel := s.beginAwait(d, "approval", untimed), w.journaler().beginGraceful(d.MessageID)
	w.Resume()
	equal(t, suspension.Result(nil)+cancel.Result(nil), 0)
	s = s.restart().w.journaler()
	equal(t, s.beginAwait(s.nextInScope(), "approval", untimed).Result(nil), wire.CodeQueueJobCancelled)
}

//
func TestGracefulCancelRecallsARunningFlow(t *testing.T) {
	w, s, d := startJournal(t, nil)
	s.call(d, "think", "")
	w.Stall()
	cancel := w.journaler().beginGraceful(d.MessageID)
	read := s.request(wire.TypeQueueSteps, callRequest(d, "tool", following("")))
	equal(t, len(s.Pushes()) == 0 && !cancel.Answered() && !read.Answered(), true) // ST-04
	w.Resume()
	equal(t, read.Result(nil), wire.CodeQueueJobCancelled)
	s.cancelGracefully(d.MessageID)
	equal(t, s.recalls(), "[true]")
	s.keep(d, 10)
	equal(t, s.recalls(), "[true]")
	equal(t, s.actOnCancel(d, "think"), 0)
	s.keep(d, 10)
	equal(t, s.recalls(), "[]")
}

//
func TestGracefulCancelEndsTheNextCall(t *testing.T) {
	w, s, d := startJournal(t, nil)
	id := d.MessageID
	s.keepRecords()
	equal(t, s.actOnCancel(d, "tool"), wire.CodeQueueBadRequest)
	s.call(d, "open", "")
	s.signal(id, "early", "yes", "", "early false")
	s.cancelGracefully(id)
	s.set(id, "open", "box")
	s.call(d, "open", "")
	s.await(d, "early", untimed, "done yes")
	shielded := callRequest(d, "refund", following("open"))
	shielded.Shield, shielded.HasShield = true, true
	equal(t, s.Call(wire.TypeQueueSteps, shielded, nil), 0)
	equal(t, s.tryCall(d, "tool", following("open")), wire.CodeQueueJobCancelled)

	standby := w.follow()
	equal(t, s.actOnCancel(d, "tool"), 0)
	storetest.TakeOver(w.World, standby)
	s = w.journaler()
	d = s.nextInScope()
	equal(t, s.listed(id, "tool").Cancelled, true)
	s.call(d, "close", "tool")
	s.awaitAs(d, "grace", "close", wire.QueueAwaitStateSuspended)
	s.signal(id, "grace", "", "", "grace false")
	d = s.next()
	s.settle(withResult(d, "done"))
	equal(t, s.stale(withResult(d, "resent")), 1)
	r := s.restart().record(id)
	equal(t, fmt.Sprintf("%v %q %s", r.State, r.Result, r.LastError), `cancelled "" cancelled gracefully`)
}

//
func TestFlowThatNeverGetsItsCancelCompletesAndAnOldWorkerIsUnfit(t *testing.T) {
	w, s, d := startFlow(t, nil)
	s.keepRecords()
	s.set(d.MessageID, "charge", "paid")
	w.journaler().cancelGracefully(d.MessageID)
	equal(t, s.recalls(), "[false]")
	equal(t, s.beginAwait(d, "nap", time.Hour).Result(nil), wire.CodeQueueFull)
	s.settle(outcome(d, complete, ""))
	w.Advance(time.Minute)
	s = w.journaler()
	s.settle(outcome(s.next(), complete, ""))
	w.statesFrom(d.MessageID, "completed")
}

//
func TestChildrenCleanUpBeforeTheirParent(t *testing.T) {
	w, s, parent := startJournal(t, nil)
	s.keepRecords()
	children := s.fanOut(parent, "sleeps", "failed", "idle")
	sleeper, failed := children[0], children[1]
	s.await(sleeper, "nap", time.Hour, "suspended")
	s.call(failed, "open", "")
	s.settle(outcome(failed, reject, "no"), outcome(children[2], release, ""))
	w.Settle()
	w.statesFrom(parent.MessageID, "dead blocked dead ready")

	s.cancelGracefully(parent.MessageID)
	s = s.restart().w.journaler()
	w.statesFrom(parent.MessageID, "blocked ready ready cancelled")
	children = s.take(9, "sleeps failed")
	sleeper, failed = children[0], children[1]
	equal(t, s.beginAwait(sleeper, "nap", time.Hour).Result(nil), wire.CodeQueueJobCancelled)
	equal(t, s.actOnCancel(failed, "open"), 0)
	s.settle(outcome(sleeper, complete, ""), outcome(failed, reject, "the clean-up has failed"))
	w.Advance(day / 2)
	s.take(9, "")

	s.retry(failed.MessageID)
	s.settle(outcome(s.take(9, "failed")[0], complete, ""))
	w.Settle()
	parent = s.nextInScope()
	equal(t, s.beginAwait(parent, "pack", untimed).Result(nil), wire.CodeQueueJobCancelled)
	s.hasResults(parent.MessageID, "pack", "cancelled: cancelled: cancelled:")
	s.settle(outcome(parent, complete, ""))
	w.statesFrom(parent.MessageID, "cancelled cancelled cancelled cancelled")
}

//
func TestRunningParentBeginsNothingWhileItsChildrenCleanUp(t *testing.T) {
	_, s, parent := startJournal(t, nil)
	s.sendBatch(batchUnder(parent.MessageID, "pack", plain("child")...))
	child := s.take(1, "child")[0]
	s.call(child, "work", "")
	s.cancelGracefully(parent.MessageID)
	equal(t, s.recalls(), "[true]")
	equal(t, s.tryCall(parent, "charge", following("")), wire.CodeQueueFull)
	s.settle(outcome(child, complete, ""))
	equal(t, s.recalls(), "[true]")
	equal(t, s.tryCall(parent, "charge", following("")), wire.CodeQueueJobCancelled)
}

//
func TestChildrenOfACleanUpContinue(t *testing.T) {
	for _, forced := range []bool{false, true} {
		w, s, d := startJournal(t, nil)
		s.cancelGracefully(d.MessageID)
		equal(t, s.beginAwait(d, "approval", untimed).Result(nil), wire.CodeQueueJobCancelled)
		s.sendBatch(batchUnder(d.MessageID, "undo", plain("refund")...))
		w.Settle()
		if forced {
			equal(t, s.beginForce(d.MessageID).Result(nil), 0)
		} else {
			s.settle(outcome(d, complete, ""))
		}
		s = s.restart()
		s.finishAll(9, either(forced, "", "refund"))
		s.hasNoSteps()
	}
}

// a worker that keeps a job before it starts the handler would release it at each recall, for ever.
func TestFlowIsRecalledOnlyInItsScope(t *testing.T) {
	w, s, d := startJournal(t, nil)
	s.call(d, "open", "")
	s.settle(outcome(d, release, ""))
	s.cancelGracefully(d.MessageID)
	d = s.next()
	s.keep(d, 10)
	equal(t, s.recalls(), "[]")

	s.restart()
	s = w.journaler()
	s.keep(d, 10)
	equal(t, s.tryCall(d, "open", following("")), wire.CodeQueueJobCancelled)
	equal(t, s.recalls(), "[true]")
}

//
func TestCleanUpRunsAfterTheLastAttemptIsLost(t *testing.T) {
	w := newWorld(t, nil)
	s := w.journaler()
	id := s.send(limited("order", 1))
	s.call(s.next(), "think", "")
	s.cancelGracefully(id)
	w.Advance(time.Minute)
	s.take(1, "order")
	w.Advance(time.Minute)
	w.statesFrom(id, "dead")
	s.cancelGracefully(id)
	equal(t, s.tryCall(s.next(), "think", following("")), wire.CodeQueueJobCancelled)
}

// the child replays a stored failure, and so never reaches a call that could be cancelled.
func TestChildWithNoCleanUpLeftDoesNotHoldItsParent(t *testing.T) {
	w, s, parent := startJournal(t, nil)
	child := s.fanOut(parent, "child")[0]
	s.call(child, "close", "")
	s.settle(outcome(child, reject, "stored failure"))
	w.Settle()
	s.cancelGracefully(parent.MessageID)
	s.settle(outcome(s.take(9, "child")[0], reject, "stored failure"))
	w.Settle()
	parent = s.nextInScope()
	equal(t, s.beginAwait(parent, "pack", untimed).Result(nil), wire.CodeQueueJobCancelled)
	s.settle(outcome(parent, complete, ""))
	s.restart().w.statesFrom(child.MessageID, "dead")
}

//
func TestFlowAtTheLimitOfStepsCleansUp(t *testing.T) {
	_, s, d := startJournal(t, func(l *bounds.Limits) { l.QueueStepsMax = 2 })
	s.call(d, "a", "")
	s.call(d, "b", "")
	equal(t, s.tryCall(d, "c", following("")), wire.CodeQueueBadRequest)
	s.cancelGracefully(d.MessageID)
	equal(t, s.tryCall(d, "c", following("")), wire.CodeQueueJobCancelled)
	equal(t, s.actOnCancel(d, "c"), 0)
	s.call(d, "close", "c")
	equal(t, s.tryCall(d, "more", following("")), wire.CodeQueueBadRequest)
}
