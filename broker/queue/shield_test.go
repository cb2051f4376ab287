package queue_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

func (s stepper) awaitShielded(d delivery, name string, want wire.QueueAwaitState) {
	s.w.t.Helper()
	var reply wire.QueueAwaitStepReply
	equal(s.w.t, s.Call(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
		Route: jobs, MessageID: d.MessageID, Token: d.Token, Name: name, Timeout: millis(time.Hour), HasTimeout: true,
		Shield: true, HasShield: true,
	}, &reply), 0)
	equal(s.w.t, reply.State, want)
}

func (s stepper) callShielded(d delivery, name string) {
	s.w.t.Helper()
	r := callRequest(d, name, following(""))
	r.Shield, r.HasShield = true, true
	equal(s.w.t, s.Call(wire.TypeQueueSteps, r, nil), 0)
}

//
func TestShieldedWaitOutlastsACancel(t *testing.T) {
	w, s, d := startJournal(t, nil)
	id := d.MessageID
	s.call(d, "open", "")
	s.awaitShielded(d, "flushed", wire.QueueAwaitStateSuspended)
	s = s.restart().w.journaler()
	s.cancelGracefully(id)
	s.take(1, "")
	s = s.restart().w.journaler()
	s.take(1, "")
	s.signal(id, "flushed", "yes", "", "flushed false")
	d = s.nextInScope()
	s.awaitShielded(d, "flushed", wire.QueueAwaitStateDone)
	s.awaitShielded(d, "grace", wire.QueueAwaitStateSuspended)
	s = s.restart().w.journaler()
	w.Advance(time.Hour + timerSlack)
	d = s.nextInScope()
	s.awaitShielded(d, "grace", wire.QueueAwaitStateTimedOut)
	equal(t, s.beginAwait(d, "approval", untimed).Result(nil), wire.CodeQueueJobCancelled)
}

//
func TestCancelSparesShieldedChildren(t *testing.T) {
	w, s, parent := startJournal(t, nil)
	id := parent.MessageID
	s.keepRecords()
	s.callShielded(parent, "archive")
	s.sendBatch(batchUnder(id, "archive", plain("spared")...))
	s.call(parent, "pack", "")
	s.sendBatch(batchUnder(id, "pack", plain("other")...))
	s.awaitShielded(parent, "archive", wire.QueueAwaitStateSuspended)
	s = s.restart().w.journaler()
	s.cancelGracefully(id)
	w.statesFrom(id, "blocked ready cancelled")

	child := s.take(9, "spared")[0]
	s.settle(outcome(child, reject, "no"))
	w.Settle()
	w.statesFrom(id, "dead dead cancelled")
	s.retry(child.MessageID)
	s.settle(outcome(s.take(9, "spared")[0], complete, ""))
	w.Settle()
	parent = s.nextInScope()
	s.awaitShielded(parent, "archive", wire.QueueAwaitStateDone)
	equal(t, s.tryCall(parent, "ship", following("")), wire.CodeQueueJobCancelled)
}

//
func TestShieldedWaitEndsAfterOtherChildrenAreCancelled(t *testing.T) {
	w, s, parent := startJournal(t, nil)
	s.sendBatch(batchUnder(parent.MessageID, "pack", plain("other")...))
	s.awaitShielded(parent, "grace", wire.QueueAwaitStateSuspended)
	s.cancelGracefully(parent.MessageID)
	s.take(9, "")
	w.Advance(time.Hour + timerSlack)
	s.awaitShielded(s.nextInScope(), "grace", wire.QueueAwaitStateTimedOut)
}

//
func TestReadAfterASendDoesNotShieldItsChildren(t *testing.T) {
	w, s, parent := startJournal(t, nil)
	s.keepRecords()
	s.call(parent, "pack", "")
	s.sendBatch(batchUnder(parent.MessageID, "pack", plain("child")...))
	s.callShielded(parent, "pack")
	s.cancelGracefully(parent.MessageID)
	w.statesFrom(parent.MessageID, "running cancelled")
}
