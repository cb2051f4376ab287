package queue_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const retry = bounds.QueueParkedRetryMs * time.Millisecond

//
func TestWaitEndsAtItsDeadline(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.reserve(jobs, 1, 0).gets("")
	for asked, waited := range map[uint64]time.Duration{1: 1, bounds.QueueWaitSecsMax: bounds.QueueWaitSecsMax, 1 << 63: bounds.QueueWaitSecsMax} {
		value := endingWith(asked, &wire.QueueReserveRequest{Selector: jobs, Reservation: 1, HasWait: true})
		r := reserving{s.SendValue(wire.TypeQueueReserve, value), jobs, t}
		w.Advance(waited*time.Second - 1)
		r.waits()
		w.Advance(1)
		r.gets("")
	}
	equal(t, w.Metric("fitz_queue_parked")+w.Metric("fitz_queue_queues"), 0)
}

//
func TestParkedAreServedInOrder(t *testing.T) {
	w := inMemory(t, nil)
	producer, leaving := w.session(), w.session()
	elsewhere := w.session().reserve(mail, 1, 30)
	first := leaving.ask(every, 100, 9, 30)
	var line []reserving
	for _, selector := range []string{jobs, "queue://r/*/jobs", jobs, every} {
		line = append(line, w.session().reserve(selector, 9, 30))
	}
	producer.enqueue(jobs, "a") // its queue is new
	first.gets("a")
	line[0].waits()
	equal(t, producer.try(jobs, "b", 1), 0)
	w.Advance(time.Second)
	line[0].gets("b")
	w.Advance(10 * time.Second)
	line[1].gets("b")
	leaving.end()
	line[2].gets("a")
	line[3].waits()
	elsewhere.waits()
	equal(t, w.Metric("fitz_queue_parked"), 2)
}

//
func TestBoundsOfParked(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueWaitersPerQueueMax, l.QueueParkedPerSessionMax = 2, 3 })
	s, other := w.session(), w.session()
	first := s.reserve(jobs, 1, 5)
	s.reserve(jobs, 1, 5).waits()
	equal(t, other.reserve(jobs, 1, 5).Result(nil), wire.CodeQueueFull)
	other.reserve(jobs, 1, 0).gets("")
	s.reserve(jobs+"/**", 1, 5).waits()
	equal(t, s.reserve(mail, 1, 5).Result(nil), wire.CodeQueueFull)
	equal(t, first.Cancel(), true)
	other.reserve(jobs, 1, 5).waits()
	s.reserve(mail, 1, 5).waits()
}

// nothing else has to happen for a request that was skipped.
func TestSkippedRequestIsServedWhenItsSessionHasRoom(t *testing.T) {
	w := inMemory(t, nil)
	producer, slow := w.session(), w.session()
	first, second, third := slow.reserve(jobs, 1, 30), slow.reserve(every, 1, 30), slow.reserve(jobs, 1, 30)
	passes, last := w.session().reserve(jobs, 1, 30), w.session().reserve(mail, 1, 30)
	slow.Full = true
	producer.enqueue(jobs, "a", "b")
	passes.gets("a")
	fourth := slow.reserve("queue://r/a/new", 1, 30)
	w.Advance(time.Second)
	first.waits()
	slow.Full = false
	w.Advance(retry)
	first.gets("b")

	producer.enqueue(mail, "c") // the others have kept their places
	second.gets("c")
	last.waits()
	producer.enqueue(jobs, "d")
	third.gets("d")
	producer.enqueue("queue://r/a/new", "e")
	fourth.gets("e")
}

//
func TestSkippedRequestIsServedWhenAReservationEnds(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueReservationsPerSessionMax = 2 })
	s := w.session()
	line := []reserving{s.reserve(jobs, 2, 30), s.reserve(jobs, 2, 30), s.reserve(jobs, 2, 30), s.reserve(jobs, 2, 30)}
	w.session().enqueue(jobs, "a", "b", "c", "d")
	line[2].waits()
	equal(t, s.complete(line[0].gets("a")[0]), 0)
	line[2].gets("c")
	line[3].waits()
	w.Advance(10 * time.Second)
	line[3].gets("b c")
}

// Q-14, W-72
func TestCancelAndCloseEndAWait(t *testing.T) {
	w := inMemory(t, nil)
	s, leaving := w.session(), w.session()
	cancelled, _, served := s.reserve(jobs, 1, 30), leaving.reserve(jobs, 1, 30), s.reserve(jobs, 1, 30)
	equal(t, cancelled.Cancel(), true)
	equal(t, cancelled.Result(nil), wire.CodeRequestCancelled)

	w.Stall() // and requests that wait for their own ENQUEUE
	s.offer(jobs, "a", 0)
	leaving.offer(jobs, "b", 0)
	behind, _ := s.reserve(jobs, 1, 30), leaving.reserve(jobs, 1, 30)
	equal(t, behind.Cancel(), true)
	equal(t, behind.Result(nil), wire.CodeRequestCancelled)
	leaving.end()
	leaving.end()
	w.Resume()
	served.gets("a")
	equal(t, served.Cancel(), false)
	w.counts(jobs, 1, 0, 1, 0)
	w.Advance(2 * time.Minute)
	equal(t, w.Metric("fitz_queue_returned_total"), 1)
	equal(t, w.Metric("fitz_queue_parked"), 0)
}

//
func TestReplyThatIsNotTakenReturnsItsMessages(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueAttemptsMax = 1 })
	s, closing := w.session(), w.session()
	closing.reserve(jobs, 1, 30)
	next := s.reserve(jobs, 1, 30)
	closing.Close(wire.CloseSlowConsumer)
	s.enqueue(jobs, "a", "b")
	next.gets("a")
	closing.reserve(jobs, 1, 0)
	s.reserve(jobs, 1, 0).gets("b")
}

// W-43
func TestUnlabelledWaitsBehindParked(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.enqueue(mail, "m1", "m2", "m3")
	s.Unlabelled = true
	line := []reserving{s.reserve(jobs, 1, 5), s.reserve(mail, 1, 0), s.reserve(jobs, 1, 5), s.reserve(mail, 1, 0)}
	s.Unlabelled = false
	s.reserve(mail, 1, 0).gets("m1")
	earlier := w.session().reserve(jobs, 1, 30)
	line[1].waits()
	w.Advance(5 * time.Second)
	line[0].gets("")
	line[1].gets("m2")
	s.enqueue(jobs, "a")
	earlier.gets("a")
	line[3].waits()
	s.enqueue(jobs, "b")
	line[2].gets("b")
	line[3].gets("m3")
}

// W-84: the store, the domain and other sessions read no body for a request that has waited.
func TestBodiesAreReadByTheSessionThatGetsThem(t *testing.T) {
	w := inMemory(t, nil)
	producer, s := w.session(), w.session()
	s.Slow = true
	reads := w.countReads()
	line := []reserving{s.reserve(jobs, 1, 30), s.reserve(jobs, 1, 30)}
	w.Stall()
	producer.offer(jobs, "a", 0)
	w.Queue().Evict()
	w.Resume()
	equal(t, producer.try(jobs, "b", 1), 0)
	w.Advance(time.Second)
	w.Stall()
	s.offer(mail, "c", 0)
	line = append(line, s.reserve(mail, 1, 0))
	w.Queue().Evict()
	w.Resume()
	equal(t, reads.Load(), 0)
	w.counts(jobs, 0, 0, 2, 0)

	w.Advance(10 * time.Second) // so slow that one has passed to another consumer
	equal(t, producer.complete(producer.reserve(jobs, 1, 0).gets("a")[0]), 0)
	s.CatchUp()
	line[0].gets("")
	equal(t, s.complete(line[1].gets("b")[0]), wire.CodeQueueInflightExpired)
	line[2].gets("c")
}
