package queue_test

import (
	"math"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestRescheduledJobJoinsItsGroupAtItsNewTime(t *testing.T) {
	w := newWorld(t, nil)
	s, a := w.steerer(), grouped("a1", "a2", "a3")
	id := s.send(delayedBy(hourMs, a[0]), delayedBy(2000, a[1]), a[2])
	sentAt := w.get(id).SentAt
	w.Advance(time.Second)
	equal(t, s.reschedule(id, 0), 0)
	equal(t, s.reschedule(id+1, day), 0)
	w.statesFrom(id, "blocked delayed ready")
	s.send(grouped("a4")...)
	w.PowerCut(time.Hour)
	equal(t, w.get(id).SentAt, sentAt)
	for _, want := range []string{"a3", "a1", "a4"} {
		w.session().finishAll(9, want)
	}
	w.opensAfter(23*time.Hour, "a2")
}

func TestPostponedJobKeepsItsPlaceInItsGroup(t *testing.T) {
	w := newWorld(t, nil)
	s := w.steerer()
	equal(t, s.reschedule(s.send(grouped("a1", "a2")...), time.Minute), 0)
	w.PowerCut(0)
	w.opensAfter(time.Minute, "a1")
}

func TestChangedPriorityLiftsAGroupAndIsStored(t *testing.T) {
	w := newWorld(t, nil)
	s := w.steerer()
	id := s.send(append(plain("x", "y"), grouped("a1", "a2")...)...)
	equal(t, s.setPriority(id, -1), 0)
	equal(t, s.setPriority(id+3, 5), 0)
	s.take(9, "a1 y x")
	w.PowerCut(0)
	w.session().take(9, "a1 y x")
}

func TestOperatorsDeadLetterKeepsItsErrorAndCanBeRetried(t *testing.T) {
	w := newWorld(t, nil)
	s := w.steerer()
	id := s.send(plain("failed")[0], plain("new")[0], delayedBy(hourMs, grouped("later")[0]))
	s.settle(after(time.Hour, outcome(s.take(1, "failed")[0], again, "timeout")))
	waiter := w.session().beginWait(id, hourMs)
	equal(t, s.reschedule(id+1, time.Hour), 0)
	equal(t, must(w.Queue().Admin().DeadAdd(t.Context(), &admindispatch.DeadAdd{Family: 1, Route: routeOf(jobs), Ids: all})).Count, 1)
	equal(t, s.makeDead(id+1, ""), 0)
	equal(t, s.makeDead(id+2, "obsolete"), 0)
	w.awaited(waiter, "dead timeout")
	w.PowerCut(time.Second)
	w.Check()
	w.holds("failed dead 1 timeout", "new dead 0 an operator made it a dead letter", "later dead 0 obsolete")
	w.session().send(grouped("last")...)
	must(w.adminRetry(jobs, all))
	w.session().finishAll(9, "failed last")
	w.Advance(time.Hour)
	w.session().take(9, "later new")
}

func TestOnlyAWaitingJobCanBeSteered(t *testing.T) {
	w := inMemory(t, nil)
	s := w.steerer()
	id := s.send(append(plain("running", "dead"), expiring("soon", 60))...)
	s.settle(outcome(s.take(2, "running dead")[1], reject, ""))
	before := w.changes()
	for id, want := range map[uint64]wire.Code{
		id: wire.CodeQueueMessageNotWaiting, id + 1: wire.CodeQueueMessageNotWaiting, id + 3: wire.CodeQueueMessageNotFound,
	} {
		equal(t, [...]wire.Code{s.reschedule(id, 0), s.setPriority(id, 1), s.makeDead(id, "")}, [...]wire.Code{want, want, want})
	}
	for _, bad := range []wire.QueueRescheduleRequest{
		{Delay: 60_000, HasDelay: true}, {RunAt: math.MaxUint64, HasRunAt: true}, {Delay: 1, HasDelay: true, HasRunAt: true},
	} {
		bad.Route, bad.MessageID = jobs, id+2
		equal(t, s.Call(wire.TypeQueueReschedule, &bad, nil), wire.CodeQueueBadRequest)
	}
	equal(t, w.changes(), before)
}

func TestRetryNowEndsBackoffsAndNoOtherDelay(t *testing.T) {
	w := newWorld(t, nil)
	s := w.steerer()
	id := s.send(append(grouped("a1", "b1", "c1", "a2"), delayedBy(hourMs, plain("later")[0]))...)
	for _, d := range s.take(9, "a1 b1 c1") {
		s.settle(after(time.Hour, outcome(d, again, "bug")))
	}
	parked := s.request(wire.TypeQueueTake, taking(9, 30))
	equal(t, s.changed(wire.TypeQueueRetryNow, &wire.QueueRetryNowRequest{Route: jobs, Group: "b", HasGroup: true}), 1)
	s.settle(outcome(w.delivered(parked, "b1#2").Deliveries[0], complete, ""))
	w.Fill(true)
	equal(t, s.changed(wire.TypeQueueRetryNow, &wire.QueueRetryNowRequest{Route: jobs}), 2)
	w.PowerCut(0)
	w.session().take(9, "a1#2 c1#2")
	equal(t, must(w.adminRunNow(only(id+4))).Count, 1)
	w.session().take(9, "later")
}

func TestRetryNowLeavesARescheduledJob(t *testing.T) {
	w := newWorld(t, nil)
	s := w.steerer()
	retryNow := func() uint64 { return s.changed(wire.TypeQueueRetryNow, &wire.QueueRetryNowRequest{Route: jobs}) }
	id := s.send(plain("a")...)
	equal(t, s.reschedule(id, day), 0)
	w.PowerCut(0)
	s = w.steerer()
	equal(t, retryNow(), 0)
	equal(t, s.reschedule(id, 0), 0)
	s.settle(after(time.Hour, outcome(s.take(9, "a")[0], again, "bug")))
	equal(t, retryNow(), 1)
}

func TestDeadLetterHoldsItsGroupUntilItIsRetriedOrDropped(t *testing.T) {
	w := newWorld(t, nil)
	s := w.steerer()
	s.configure(holdOnDead)
	id := s.send(grouped("a1", "a2", "a3", "a4", "b1")...)
	s.settle(outcome(s.take(1, "a1")[0], reject, ""))
	equal(t, s.makeDead(id+1, ""), 0)
	w.PowerCut(0)
	s = w.steerer()
	s.finishAll(9, "b1")
	equal(t, w.stopped().Groups[0], wire.QueueStoppedGroup{Group: "a", DeadLetter: id, HasDeadLetter: true})
	info := w.steeringInfo()
	equal(t, [...]uint64{info.DeadHeldGroups, info.HeldBy}, [...]uint64{1, id})
	must(w.adminRetry(jobs, only(id)))
	s.finishAll(9, "a1")
	s.take(9, "")
	must(w.adminDrop(jobs, all))
	s.settle(outcome(s.take(9, "a3")[0], reject, ""))
	s.configure(settings{HasHoldOnDead: true})
	w.statesFrom(id+2, "dead ready")
	s.configure(settings{HoldOnDead: true, HasHoldOnDead: true, KeepDead: 5000, HasKeepDead: true})
	w.opensAfter(5*time.Second, "a4")
}

func TestNewJobCannotEscapeAHoldUnderAnyClock(t *testing.T) {
	for _, step := range []time.Duration{0, -time.Hour} {
		w := newWorld(t, nil)
		s := w.steerer()
		s.configure(holdOnDead)
		id := s.send(delayedBy(hourMs, grouped("a1")[0]))
		w.Advance(time.Hour + timerSlack)
		equal(t, s.makeDead(id, ""), 0)
		w.stepWall(step)
		s.send(grouped("a2")...)
		w.statesFrom(id, "dead blocked")
		w.PowerCut(0)
		w.statesFrom(id, "dead blocked")
	}
}
