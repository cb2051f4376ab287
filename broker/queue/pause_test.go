package queue_test

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// throttleRows returns how many pauses and buckets are stored.
func (w world) throttleRows() (n int) {
	equal(w.t, w.Store.Flush(), nil)
	equal(w.t, w.Store.Each(store.QueueThrottles, func(store.Key, []byte) bool {
		n++
		return true
	}), nil)
	return n
}

func TestPauseLastsItsTimeAcrossARestartAndLeavesNothing(t *testing.T) {
	for _, group := range []string{"", "a"} {
		for downtime, left := range map[time.Duration]time.Duration{time.Hour: 2 * time.Hour, -day: 3 * time.Hour} {
			w := newWorld(t, nil)
			equal(t, w.steerer().pauseFor(group, 0), 0)
			equal(t, w.steerer().pauseFor(group, 3*time.Hour), 0)
			w.PowerCut(downtime)
			w.Advance(90 * time.Minute) // longer than an idle queue stays
			equal(t, w.steeringInfo().HasPausedUntil, group == "")
			equal(t, w.Queue().IsPaused(1, routeOf(jobs)), group == "")
			w.session().send(grouped("a1")...)
			w.opensAfter(left-90*time.Minute, "a1")
			w.Advance(time.Hour + timerSlack)
			equal(t, [...]int{w.throttleRows(), int(w.indexUse())}, [...]int{0, 0})
		}
	}
}

func TestResumingAQueueLeavesItsGroupsPaused(t *testing.T) {
	w := inMemory(t, nil)
	s := w.steerer()
	s.configure(sideBySide(5000))
	for range 3 { // more than one step blocks or unblocks
		s.send(slices.Repeat(grouped("a"), 500)...)
	}
	s.send(grouped("b1")...)
	equal(t, s.pauseFor("a", 0)+s.pauseFor("", day), 0)
	s.pause(false)
	s.finishAll(9, "b1")
	equal(t, s.unpause("a"), 0)
	w.Advance(timerSlack)
	equal(t, w.info().Ready, 1500)
}

func TestBadPauseChangesNothing(t *testing.T) {
	w := inMemory(t, nil)
	soon := uint64(w.Clock.Wall().UnixMilli() + 1000)
	for _, bad := range []wire.QueuePauseRequest{{Until: 1}, {Until: math.MaxUint64}, {Until: soon, Duration: 1, HasDuration: true}} {
		bad.Route, bad.HasUntil = jobs, true
		equal(t, w.steerer().Call(wire.TypeQueuePause, &bad, nil), wire.CodeQueueBadRequest)
	}
	equal(t, w.indexUse(), 0)
}

func TestHandlerPausesItsGroupAndShortensNoPause(t *testing.T) {
	w := newWorld(t, nil)
	s := w.steerer()
	s.configure(sideBySide(2))
	s.send(grouped("a1", "a2", "b1", "c1")...)
	held := s.take(9, "a1 a2 b1 c1")
	equal(t, s.pauseFor("b", time.Hour), 0)
	s.settle(pausing(held[0], time.Minute), pausing(held[1], time.Second), pausing(held[2], time.Second))
	forged := pausing(held[3], day)
	forged.Token++
	equal(t, s.stale(forged), 1)
	forged.Outcome = complete // which needs no reservation
	s.settle(forged)
	equal(t, w.steeringInfo().PausedGroups, 2)
	w.PowerCut(0)
	w.opensAfter(time.Minute, "a1 a2")
	s = w.steerer()
	equal(t, s.unpause("b"), 0)
	whole := pausing(s.take(1, "b1")[0], day)
	whole.PauseQueue, whole.HasPauseQueue = true, true
	s.settle(whole)
	equal(t, w.info().Gate, wire.QueueGatePaused)
	equal(t, s.unpause(""), 0)
	s.take(1, "b1")
}

func TestHandlersLeaveRoomForAnOperatorsPause(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueuePausedGroupsMax = 2 })
	s := w.steerer()
	id := s.send(grouped("a1", "b1")...)
	for _, d := range s.take(9, "a1 b1") {
		s.settle(pausing(d, time.Minute))
	}
	w.statesFrom(id, "blocked delayed")
	equal(t, w.delayOf(id+1), time.Minute)
	equal(t, s.pauseFor("c", 0), 0)
	equal(t, s.pauseFor("d", 0), wire.CodeQueueFull)
	equal(t, s.pauseFor("a", 0)+s.pauseFor("", day)+s.unpause("c")+s.pauseFor("d", 0), 0)
}

func TestListOfStoppedGroupsSaysThatItIsCut(t *testing.T) {
	w := inMemory(t, nil)
	for i := range 20 {
		equal(t, w.steerer().pauseFor(fmt.Sprintf("%0*d", bounds.QueueGroupBytesMax, i), day), 0)
	}
	reply := w.stopped()
	equal(t, fmt.Sprint(len(reply.Groups), reply.Truncated, w.steeringInfo().PausedGroups), "15 true 20")
	equal(t, reply.Groups[0].PausedUntil, uint64(w.Clock.Wall().Add(day).UnixMilli()))
}

func TestSalvageDropsOnlyTheCorruptPause(t *testing.T) {
	w := newWorld(t, nil)
	equal(t, w.steerer().pauseFor("a", 0), 0)
	var damage store.Batch
	damage.Set(store.QueueThrottles.Key(1, "r/a/jobs", []byte("b")), []byte{1})
	equal(t, len(w.Repair(damage)), 1)
	equal(t, w.steeringInfo().PausedGroups, 1)
}

func TestPauseRecallsTheJobsThatMayBePrefetched(t *testing.T) {
	w := inMemory(t, nil)
	s, worker, old := w.steerer(), w.steerer(), w.session()
	old.Wanted = wire.CapJobEndings
	s.configure(sideBySide(9))
	s.send(append(grouped("a1", "a2", "a3", "b", "c"), plain("x")...)...)
	old.take(1, "a1")
	limited := s.take(1, "a2")[0]
	held := worker.take(4, "a3 b c x")
	worker.keep(held[2], 30) // so it has started
	s.settle(pausing(limited, time.Minute))
	worker.isRecalled(held[0])
	equal(t, s.pauseFor("b", 0), 0)
	worker.isRecalled(held[1])
	for _, length := range []time.Duration{0, time.Minute} {
		equal(t, s.pauseFor("", length), 0)
		worker.isRecalled(held[0], held[1], held[3])
		equal(t, s.unpause(""), 0)
	}
	for _, told := range []session{s, worker, old} {
		told.isRecalled()
	}
}
