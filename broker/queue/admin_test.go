package queue_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func attempts(n int64) func(*bounds.Limits) { return func(l *bounds.Limits) { l.QueueAttemptsMax = n } }

//
func TestDeadLetters(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueAttemptsMax, l.QueueDepthMax = 2, 3 })
	s := w.session()
	s.enqueue(jobs, "a", "b", "c")
	s.reserve(jobs, 3, 0).gets("a b c")
	s.end()
	w.Advance(time.Second)
	w.PowerCut(0)

	s = w.session()
	watcher, messages := w.watcher(jobs), s.reserve(jobs, 3, 0).gets("a b c")
	parked := s.reserve(jobs, 1, 30)
	w.Advance(10 * time.Second)
	equal(t, w.dead(), "a:2 b:2 c:2")
	parked.waits()
	watcher.hears("")
	w.counts(jobs, 0, 0, 0, 3)
	equal(t, s.complete(messages[0]), wire.CodeQueueInflightExpired)
	equal(t, s.try(jobs, "d", 0), wire.CodeQueueFull)

	equal(t, must(w.adminRetry(jobs, only(messages[1].MessageID))), adminapi.Changed{Count: 1, Bytes: 1})
	parked.gets("b")
	equal(t, must(w.adminDrop(jobs, only(messages[1].MessageID))).Count, 0) // it is reserved
	equal(t, must(w.adminDrop(jobs, only(messages[2].MessageID))).Count, 1)
	elsewhere := &admindispatch.DeadDrop{Family: 2, Route: routeOf(jobs), Ids: all}
	equal(t, must(w.Queue().Admin().DeadDrop(t.Context(), elsewhere)).Count, 0)
	equal(t, must(w.adminDrop(mail, all)).Count, 0)
	w.PowerCut(0)
	w.Check()
	equal(t, w.dead(), "a:2")
	s = w.session()
	s.reserve(jobs, 3, 0).gets("b")
	s.end()
	w.counts(jobs, 1, 0, 0, 1) // its attempts began anew
}

//
func TestAttemptsAreCountedWithoutALimit(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.enqueue(jobs, "a")
	for range 20 {
		s.reserve(jobs, 1, 0).gets("a")
		w.Advance(10 * time.Second)
	}
	var reply wire.QueueTakeReply
	equal(t, s.Call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: jobs, Reservation: 1, Batch: 1}, &reply), 0)
	equal(t, reply.Deliveries[0].Attempt, 21)
}

//
func TestEndOfTheBrokerIsNoAttempt(t *testing.T) {
	w := newWorld(t, attempts(1))
	s := w.session()
	s.enqueue(jobs, "expires", "kept")
	s.ask(jobs, 1, 1, 0).gets("expires")
	s.reserve(jobs, 1, 0).gets("kept")
	w.Queue().Drain()
	w.Advance(time.Second)
	s.end()
	w.Restart(0)
	w.session().reserve(jobs, 9, 0).gets("kept")
	w.PowerCut(0)
	equal(t, w.dead(), "expires:1")
}

// counts of attempts do not pile up before a disk that stalls.
func TestAttemptsAreBoundedByTheStore(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueAttemptsMax, l.StoragePendingBytesMax = 1000, 1000 })
	s := w.session()
	s.enqueue(jobs, "a")
	w.Stall()
	for n := 0; s.reserve(jobs, 1, 0).Result(nil) != wire.CodeQueueFull; n++ {
		equal(t, n < 10, true)
		w.Advance(10 * time.Second)
	}
	w.Resume()
	s.reserve(jobs, 1, 0).gets("a")
}

// stalled begins a change of an operator on a stalled disk. The result resumes it and returns the count.
func (w world) stalled(change func() (adminapi.Changed, error)) (resume func() uint64) {
	w.Stall()
	changed := make(chan adminapi.Changed, 1)
	before, _ := w.Store.Idle()
	go func() { changed <- must(change()) }()
	for submitted := before; submitted < before+2; submitted, _ = w.Store.Idle() { // the change and its flush
		runtime.Gosched()
	}
	return func() uint64 {
		w.Resume()
		defer w.Settle()
		return (<-changed).Count
	}
}

// ST-04: reservations go on until a purge is flushed, and none of them brings a message back.
func TestPurgeRacesWithReservations(t *testing.T) {
	w := newWorld(t, attempts(2))
	s := w.session()
	s.enqueue(mail, "stays")
	s.enqueue(jobs, "completed", "expires", "held", "ready")
	equal(t, s.try(jobs, "delayed", 100), 0)
	completed, _ := s.reserve(jobs, 1, 0).gets("completed")[0], s.ask(jobs, 1, 1, 0)
	resume := w.stalled(func() (adminapi.Changed, error) { return w.adminPurge(jobs) })
	held := s.reserve(jobs, 1, 0).gets("held")[0]
	complete := s.finish(completed)
	s.offer(jobs, "new", 0)
	w.Advance(time.Second)
	equal(t, w.status(), adminapi.QueueStatus{Queues: 2, Ready: 3, Delayed: 1, Reserved: 2})
	equal(t, resume(), 5)
	equal(t, complete.Result(nil), 0)
	equal(t, s.complete(held), wire.CodeQueueMessageNotFound)
	w.Advance(100 * time.Second)
	w.counts(jobs, 1, 0, 0, 0)
	w.PowerCut(0)
	w.Check()
	w.session().reserve(every, 9, 0).gets("new stays")
}

// ST-04
func TestRetryIsSeenAfterItsFlush(t *testing.T) {
	w := inMemory(t, attempts(1))
	s := w.session()
	s.enqueue(jobs, "a")
	watcher := w.watcher(jobs)
	s.reserve(jobs, 1, 0)
	w.Advance(11 * time.Second)
	resume := w.stalled(func() (adminapi.Changed, error) { return w.adminRetry(jobs, all) })
	s.reserve(jobs, 1, 0).gets("")
	watcher.hears("")
	equal(t, resume(), 1)
	watcher.hears("jobs:1,0,0")
}

func TestChangesGoThroughSlices(t *testing.T) {
	const n = 2*bounds.StorageSliceMax + 1
	w := inMemory(t, attempts(1))
	s := w.session()
	w.many(n, func(int) *request { return s.offer(jobs, "ab", 0) })
	fail := func() {
		for len(s.reserve(jobs, bounds.QueueBatchMax, 0).messages()) > 0 {
		}
		w.Advance(10 * time.Second)
	}
	fail()
	w.counts(jobs, 0, 0, 0, n)
	equal(t, must(w.Queue().RetryChosen(t.Context(), routeOf(jobs), func(id uint64) bool { return id%2 == 1 })).Count, n/2+1)
	w.counts(jobs, n/2+1, 0, 0, n/2)
	equal(t, must(w.adminPurge(jobs)), adminapi.Changed{Count: n, Bytes: 2 * n})
	w.counts(jobs, 0, 0, 0, 0)
	w.Check()
}

func TestAgeOfTheOldest(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	equal(t, s.try("queue://z/z/z", "behind every slice", 5), 0)
	w.Advance(20 * time.Second)
	w.many(2*bounds.StorageSliceMax, func(i int) *request { return s.offer(numbered(i), "m", 0) })
	w.Advance(time.Second)
	equal(t, w.queues(numbered(0))[0].OldestSeconds, 1)
	equal(t, w.Metric("fitz_queue_oldest_seconds"), 16)
	s.reserve("queue://z/z/z", 1, 0)
	equal(t, w.Metric("fitz_queue_oldest_seconds"), 1)
	equal(t, w.Metric("fitz_queue_messages"), 2*bounds.StorageSliceMax+1)
}
