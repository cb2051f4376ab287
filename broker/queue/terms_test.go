package queue_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	lostWithSession = " the worker's session ended"
	lostByExpiry    = " the reservation expired"
)

// starting returns a session whose consumers keep a last attempt before they start it.
func (w world) starting() session {
	s := w.session()
	s.Wanted = wire.CapJobControl | wire.CapWorkers | wire.CapJobStarts
	return s
}

//
func TestLastAttemptStartsWithItsKeep(t *testing.T) {
	for _, limit := range []string{"job", "policy", "setting"} {
		t.Run(limit, func(t *testing.T) {
			w := inMemory(t, func(l *bounds.Limits) {
				if limit == "setting" {
					l.QueueAttemptsMax = 1
				}
			})
			s, entries := w.starting(), plain("started", "buffered", "released")
			if limit == "policy" {
				s.configure(settings{MaxAttempts: 1, HasMaxAttempts: true})
			}
			for i := range entries {
				entries[i].MaxAttempts, entries[i].HasMaxAttempts = 1, limit == "job"
			}
			s.send(entries...)
			taken := s.take(9, "started buffered released")
			for _, d := range taken {
				equal(t, d.KeepFirst, true)
			}
			s.keep(taken[0], 10)
			s.keep(taken[2], 10) // whose reply the worker misses
			s.end()
			w.starting().settle(outcome(taken[2], release, ""))
			w.Advance(10 * time.Second)
			w.holds("started dead 1"+lostByExpiry, "buffered ready 0"+lostWithSession, "released ready 0")
		})
	}
}

// A job that kills its workers before they keep it backs off as a suspect, and keeps its attempt.
func TestNoLossBeforeTheKeepUsesTheLastAttempt(t *testing.T) {
	w := inMemory(t, nil)
	w.session().send(limited("a", 2))
	s := w.starting()
	equal(t, s.take(1, "a")[0].HasKeepFirst, false)
	s.end()
	w.holds("a ready 1" + lostWithSession)
	for _, end := range []func(session){session.end, func(session) { w.Advance(10 * time.Second) }, session.end} {
		s = w.starting()
		equal(t, s.take(1, "a#2")[0].KeepFirst, true)
		end(s)
		w.holds("a delayed 1" + lostWithSession)
		w.Advance(time.Second)
	}
}

func TestLimitThatIsLoweredAfterTheDeliverySparesAJobThatWasNotKept(t *testing.T) {
	w := inMemory(t, nil)
	s := w.starting()
	s.send(plain("a")...)
	equal(t, s.take(1, "a")[0].HasKeepFirst, false)
	s.configure(settings{MaxAttempts: 1, HasMaxAttempts: true})
	s.end()
	w.holds("a ready 0" + lostWithSession)
}

func TestOnlyAConsumerWithTheCapabilityGetsTheMark(t *testing.T) {
	w := inMemory(t, nil)
	w.session().send(limited("a", 1), limited("b", 1))
	equal(t, w.controlling().take(1, "a")[0].HasKeepFirst, false)
	received := w.starting().request(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: jobs, Reservation: 10, Batch: 1})
	equal(t, w.delivered(received, "b").Deliveries[0].HasKeepFirst, false)
}

func TestMarkedDeliveriesFitTheirReply(t *testing.T) {
	w := inMemory(t, nil)
	s := w.starting()
	for range 4 {
		s.send(slices.Repeat([]entry{limited(strings.Repeat("x", 100), 1)}, 150)...)
	}
	var reply wire.QueueTakeReply
	equal(t, s.Call(wire.TypeQueueTake, taking(600, 0), &reply), 0)
	equal(t, len(reply.Deliveries) > 300 && len(reply.Deliveries) < 600, true)
	equal(t, len(must(reply.AppendValue(nil))) <= bounds.ReplyValueMax, true)
}

func TestKeptLastAttemptAfterACrashCountsOnlyIfItIsResumed(t *testing.T) {
	w := newWorld(t, nil)
	s := w.starting()
	s.send(limited("resumed", 1), limited("also", 1), limited("forgotten", 1))
	taken := s.take(9, "resumed also forgotten")
	for _, d := range taken {
		s.keep(d, 10)
	}
	w.PowerCut(0)
	s = w.starting()
	s.keep(taken[0], 10)
	s.keep(taken[1], 10)
	s.end()
	w.Advance(10 * time.Second)
	w.holds("resumed dead 1"+lostByExpiry, "also dead 1"+lostByExpiry, "forgotten ready 0")
}

func TestSharedLossOnTheLastAttemptIsSparedIfLenientOrForAnOlderClient(t *testing.T) {
	for lenient, open := range []func(world) session{world.session, world.starting} {
		w := inMemory(t, func(l *bounds.Limits) { l.QueueLenientLosses = int64(lenient) })
		s := open(w)
		s.send(limited("a", 1), limited("b", 1))
		s.keep(s.take(9, "a b")[0], 10)
		s.end()
		w.Advance(10 * time.Second)
		w.holds("a ready 0"+lostByExpiry, "b ready 0"+lostWithSession)
	}
}
