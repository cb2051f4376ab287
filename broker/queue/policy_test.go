package queue_test

import (
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestPolicyOutlastsItsQueueAndARestart(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueuesPerFamilyMax = 1 })
	s := w.session()
	equal(t, w.info(), wire.QueueInfoReply{})
	s.configure(settings{Rate: 5, HasRate: true, RatePeriod: 60_000, HasRatePeriod: true, Burst: 2, HasBurst: true})
	w.Fill(true)
	w.Advance(time.Second)
	s.configure(settings{Concurrency: 3, HasConcurrency: true, KeepDead: 9, HasKeepDead: true})
	w.Fill(false)
	want := wire.QueuePolicy{Concurrency: 3, Rate: 5, RatePeriod: 60_000, Burst: 2, KeepDead: 9}
	equal(t, s.tryConfigure(settings{Route: mail, Paused: true, HasPaused: true}), wire.CodeQueueFull)
	equal(t, s.tryConfigure(settings{Paused: true, HasPaused: true, FirstBackoff: 9, HasFirstBackoff: true, LongestBackoff: 8, HasLongestBackoff: true}),
		wire.CodeQueueBadRequest)
	w.Advance(2 * time.Hour)
	w.PowerCut(0)
	equal(t, w.info().Policy, want)

	s = w.session()
	s.configure(settings{HasRate: true})
	equal(t, w.info().Policy, wire.QueuePolicy{Concurrency: 3, KeepDead: 9})
	equal(t, s.tryConfigure(settings{Burst: 1, HasBurst: true}), wire.CodeQueueBadRequest)
	s.configure(settings{HasConcurrency: true, HasKeepDead: true})
	w.Advance(2 * time.Hour)
	equal(t, len(w.queues(every)), 0)
	w.PowerCut(0)
	equal(t, len(w.queues(every)), 0)
}

func TestPausedQueueKeepsItsJobsAndOpensForOldConsumers(t *testing.T) {
	w := inMemory(t, nil)
	s, watcher := w.session(), w.watcher(jobs)
	s.send(plain("a")...)
	running := s.take(1, "a")
	watcher.Pushes()
	s.pause(true)
	s.send(append(plain("b", "c"), expiring("d", 1))...)
	s.enqueue(mail, "other")
	s.reserve(every, 9, 0).gets("other")
	parked := w.session().reserve(every, 1, 30)
	s.settle(outcome(running[0], release, ""))
	w.Advance(time.Second)
	parked.waits()
	watcher.hears("")
	equal(t, w.info().Gate, wire.QueueGatePaused)
	w.Queue().Sample()
	equal(t, w.Metric("fitz_queue_oldest_seconds"), 0)
	s.pause(false)
	parked.gets("a")
	watcher.hears("jobs:2,0,1")
	w.counts(jobs, 2, 0, 1, 1)
}

func TestConcurrencyCountsAllConsumers(t *testing.T) {
	w := inMemory(t, nil)
	s, other := w.session(), w.session()
	s.configure(settings{Concurrency: 2, HasConcurrency: true})
	s.send(plain("a", "b", "c", "d")...)
	held := s.take(9, "a b")
	parked := other.reserve(jobs, 9, 30)
	equal(t, w.info().Gate, wire.QueueGateConcurrency)
	s.settle(outcome(held[0], complete, ""))
	old := parked.gets("c")
	s.configure(settings{Concurrency: 1, HasConcurrency: true})
	equal(t, other.complete(old[0]), 0)
	s.take(9, "")
	s.end()
	other.take(9, "") // the handler of b may still run
	w.Advance(10 * time.Second)
	other.take(9, "b#2")
}

func TestRateIsATokenBucket(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.configure(settings{Rate: 50, HasRate: true})
	s.send(plain(strings.Split(strings.Repeat("x", 200), "")...)...)
	takeAll := func() int {
		var reply wire.QueueTakeReply
		equal(t, s.Call(wire.TypeQueueTake, taking(200, 0), &reply), 0)
		return len(reply.Deliveries)
	}
	equal(t, takeAll(), 5)
	equal(t, w.info().Gate, wire.QueueGateRate)
	taken := 0
	for range 20 {
		w.Advance(50 * time.Millisecond)
		taken += takeAll()
	}
	equal(t, taken, 50)
	w.Advance(5 * time.Second)
	s.configure(settings{Rate: 1, HasRate: true, Burst: 3, HasBurst: true})
	equal(t, takeAll(), 3)
	w.Advance(4 * time.Second)

	w.PowerCut(time.Hour)
	parked := w.session().request(wire.TypeQueueTake, taking(9, 30))
	w.Advance(900 * time.Millisecond)
	equal(t, parked.Answered(), false)
	w.Advance(110 * time.Millisecond)
	w.delivered(parked, "x")
}

func TestUnstartedReleaseReturnsItsTokenOnce(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	unstarted := func(x settlement) settlement {
		x.Unstarted, x.HasUnstarted = true, true
		return x
	}
	s.send(plain("early", "a", "b", "c", "d")...)
	early := s.take(1, "early")[0]
	s.configure(settings{Rate: 1, HasRate: true, RatePeriod: hourMs, HasRatePeriod: true, Burst: 3, HasBurst: true})
	held := s.take(9, "a b c")
	s.settle(unstarted(outcome(early, release, "")), outcome(held[0], release, ""), unstarted(outcome(held[1], complete, "")))
	parked := w.session().request(wire.TypeQueueTake, taking(9, 30))
	equal(t, parked.Answered(), false)
	s.settle(unstarted(outcome(held[2], release, "")))
	w.delivered(parked, "early")
	equal(t, s.stale(unstarted(outcome(held[2], release, "")), unstarted(outcome(early, release, ""))), 2)
	s.take(9, "")
}

func TestPolicySetsAttemptsAndBackoff(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueAttemptsMax = 9 })
	s := w.controlling()
	id := s.send(entry{Body: []byte("a")}, entry{Body: []byte("b"), MaxAttempts: 3, HasMaxAttempts: true})
	held := s.take(2, "a b")
	equal(t, [2]uint32{held[0].MaxAttempts, held[1].MaxAttempts}, [2]uint32{9, 3})
	s.configure(settings{MaxAttempts: 1, HasMaxAttempts: true, FirstBackoff: hourMs, HasFirstBackoff: true})
	s.settle(outcome(held[0], again, "no"), outcome(held[1], again, "no"))
	w.statesFrom(id, "dead delayed")
	if delay := w.delayOf(id + 1); delay < 30*time.Minute || delay > time.Hour {
		t.Fatalf("the backoff is %v", delay)
	}
	w.Advance(time.Hour)
	equal(t, w.session().take(1, "b#2")[0].HasMaxAttempts, false) // it has not asked for the capability
}

func TestDeadLettersAgeFromTheirDeath(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	id := s.send(plain("old")...)
	s.settle(outcome(s.take(1, "old")[0], reject, "why"))
	s.send(expiring("expired", 1), expiring("expired while down", 7200))
	w.Queue().StoreWithoutTimeOfDeath(routeOf(jobs), id)
	w.Restart(0)
	s = w.session()
	w.Advance(time.Hour)
	s.configure(settings{KeepDead: 3 * hourMs, HasKeepDead: true})
	w.Restart(time.Hour + time.Minute)
	w.Advance(58 * time.Minute)
	w.statesFrom(id, "dead dead dead")
	w.Advance(2 * time.Minute)
	w.statesFrom(id, "dead unknown dead")
	w.Advance(time.Hour)
	w.statesFrom(id, "unknown unknown dead")

	s = w.session()
	s.configure(settings{HasKeepDead: true})
	w.Advance(24 * time.Hour)
	w.statesFrom(id, "unknown unknown dead")
	s.configure(settings{KeepDead: hourMs, HasKeepDead: true})
	w.statesFrom(id, "unknown unknown unknown")
	w.Check()
}

func TestPurgeRemovesJobsAndRecords(t *testing.T) {
	const n = bounds.StorageSliceMax + 5
	w := newWorld(t, nil)
	s := w.session()
	s.configure(settings{KeepFinished: hourMs, HasKeepFinished: true})
	for range 2 {
		s.send(make([]entry, 1000)...)
		s.send(make([]entry, n-1000)...)
	}
	for left := n; left > 0; {
		var taken wire.QueueTakeReply
		var done []settlement
		equal(t, s.Call(wire.TypeQueueTake, taking(uint32(min(left, 500)), 0), &taken), 0)
		for _, d := range taken.Deliveries {
			done = append(done, outcome(d, complete, ""))
		}
		s.settle(done...)
		left -= len(done)
	}
	s.send(grouped("a1", "a2")...)
	waiting := s.beginWait(s.send(plain("awaited")...), hourMs)
	var reply wire.QueuePurgeReply
	equal(t, s.Call(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs}, &reply), 0)
	equal(t, reply.Count, n+3)
	w.awaited(waiting, "cancelled")
	w.PowerCut(0)
	w.Queue().Sample()
	equal(t, w.Metric("fitz_queue_records"), 0)
	equal(t, w.info(), wire.QueueInfoReply{Policy: wire.QueuePolicy{KeepFinished: hourMs}})
	w.Check()
}

func TestLateTimersDoNotLowerTheRate(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.configure(settings{Rate: 19, HasRate: true})
	s.send(make([]entry, 200)...)
	for range 200 {
		s.request(wire.TypeQueueTake, taking(1, 30))
	}
	w.Advance(5020 * time.Millisecond)
	equal(t, w.info().Running, 1+5*19)
}
