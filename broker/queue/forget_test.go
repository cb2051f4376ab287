package queue_test

import (
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (s stepper) forget(id uint64) wire.Code {
	return s.Call(wire.TypeQueueReschedule, &wire.QueueRescheduleRequest{Route: jobs, MessageID: id, ForgetJournal: true, HasForgetJournal: true}, nil)
}

// forgetAll checks how many jobs of a group, or of the queue, become due and lose their journals.
func (s stepper) forgetAll(group string, due, forgotten uint64) {
	s.w.t.Helper()
	var reply wire.QueueRetryNowReply
	r := &wire.QueueRetryNowRequest{Route: jobs, Group: group, HasGroup: group != "", ForgetJournal: true, HasForgetJournal: true}
	equal(s.w.t, s.Call(wire.TypeQueueRetryNow, r, &reply), 0)
	equal(s.w.t, reply, wire.QueueRetryNowReply{Count: due, Forgotten: forgotten, HasForgotten: true})
}

//
func TestRescheduleForgetsTheJournalOfAJobThatIsNotRunning(t *testing.T) {
	for state, stop := range map[wire.QueueJobState]func(stepper, delivery){
		wire.QueueJobStateReady:   func(s stepper, d delivery) { s.settle(after(time.Hour, outcome(d, again, ""))) },
		wire.QueueJobStateDead:    func(s stepper, d delivery) { s.settle(outcome(d, reject, "")) },
		wire.QueueJobStateBlocked: func(s stepper, d delivery) { s.awaitAs(d, "step-0#2", "", wire.QueueAwaitStateSuspended) },
	} {
		t.Run(state.String(), func(t *testing.T) {
			w, s, d := startJournal(t, nil)
			standby := w.follow()
			s.runSteps(d, 1, true)
			s.call(d, "ship", "step-0")
			equal(t, s.forget(d.MessageID), wire.CodeQueueMessageNotWaiting)
			stop(s, d)
			invalid := &wire.QueueRescheduleRequest{
				Route: jobs, MessageID: d.MessageID, EndWait: true, HasEndWait: true, ForgetJournal: true, HasForgetJournal: true,
			}
			equal(t, s.Call(wire.TypeQueueReschedule, invalid, nil), wire.CodeQueueMessageNotWaiting)
			equal(t, w.storedPages(), 1)

			equal(t, s.forget(d.MessageID), 0)
			equal(t, w.storedPages(), 0)
			storetest.TakeOver(w.World, standby)
			s = w.journaler()
			equal(t, s.record(d.MessageID).State, state)
			steps, _ := s.journal(d)
			equal(t, steps[0].HasValue && !steps[0].HasCall, true)
		})
	}
}

//
func TestRetryNowForgetsAllJournalsOfItsQueueOrGroup(t *testing.T) {
	w := inMemory(t, nil)
	s, other := w.journaler(), w.journaler()
	other.FamilyNumber++
	begin := func(s stepper, group string) delivery {
		s.send(entry{Group: group, HasGroup: group != ""})
		d := s.take(1, "")[0]
		s.call(d, "charge", "")
		return d
	}
	foreign, running := begin(other, "g"), begin(s, "")
	other.settle(after(time.Hour, outcome(foreign, again, "")))
	s.settle(outcome(begin(s, "g"), reject, ""))
	s.settle(after(time.Hour, outcome(begin(s, "g"), again, "")))
	const sleepers = bounds.StorageSliceMax + 1
	for range sleepers {
		s.await(begin(s, ""), "sleep", time.Hour, "suspended")
	}

	s.forgetAll("g", 1, 2)
	s.forgetAll("", 0, sleepers)
	s.forgetAll("", 0, 0)
	equal(t, w.storedPages(), 2)
	s.hasJournal(running, "charge:open call()")
	other.hasJournal(foreign, "charge:open call()")
}

//
func TestNewEntryAndForgettingEndADivergence(t *testing.T) {
	_, s, d := startJournal(t, nil)
	id := d.MessageID
	s.call(d, "charge", "")
	isDiverged := func(want bool) {
		t.Helper()
		equal(t, strings.HasPrefix(s.record(id).LastError, "the flow has diverged"), want)
	}
	for _, end := range []func() delivery{
		func() delivery {
			equal(t, s.reschedule(id, 0), 0)
			d := s.next()
			s.call(d, "charge", "") // an entry that it has
			isDiverged(true)
			s.call(d, "ship", "charge")
			return d
		},
		func() delivery {
			equal(t, s.forget(id), 0)
			return s.next()
		},
		func() delivery {
			s.forgetAll("", 1, 1)
			return s.next()
		},
	} {
		x := outcome(d, snooze, "")
		x.Divergence, x.HasDivergence = wire.QueueDivergence{Missing: "charge"}, true
		s.settle(x)
		isDiverged(true)
		d = end()
		isDiverged(false)
		s.settle(outcome(d, release, ""))
		s = s.restart().w.journaler()
		isDiverged(false)
		d = s.next()
		s.call(d, "charge", "")
	}
}
