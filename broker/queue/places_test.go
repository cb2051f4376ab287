package queue_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// paying returns a queue with hold_on_dead, in which "pay" runs and "ship" waits behind it.
func paying(t *testing.T, limits func(*bounds.Limits)) (world, stepper, delivery) {
	w := newWorld(t, limits)
	s := w.stating()
	s.configure(holdOnDead)
	s.send(forOrder(unique("pay", "k")), forOrder(plain("ship")[0]))
	return w, s, s.take(9, "pay")[0]
}

func correction(body string) entry { return forOrder(replacing(body, "k")) }

func TestReplacementTakesThePlaceOfTheFailedJob(t *testing.T) {
	for name, fail := range map[string]func(stepper, delivery){
		"backoff":          func(s stepper, d delivery) { s.settle(after(time.Hour, outcome(d, again, "declined"))) },
		"without a reason": func(s stepper, d delivery) { s.settle(after(time.Hour, outcome(d, again, ""))) },
		"dead":             func(s stepper, d delivery) { s.settle(outcome(d, reject, "declined")) },
		"retried without a reason": func(s stepper, d delivery) {
			s.settle(outcome(d, reject, ""))
			equal(s.w.t, s.retryDead(d.MessageID), 0)
		},
		"dying": func(s stepper, d delivery) {
			s.w.Stall()
			s.beginSettle(outcome(d, reject, "declined"))
			s.request(wire.TypeQueueEnqueueBatch, batchOf("", 0, correction("early")))
			s.w.Resume()
		},
		"sent again without replace": func(s stepper, d delivery) {
			s.settle(outcome(d, reject, "declined"))
			s.send(forOrder(unique("again", "k")))
		},
		"paused by its handler": func(s stepper, d delivery) { s.settle(pausing(d, time.Second)) },
		"full group": func(s stepper, d delivery) {
			s.configure(settings{GroupMaxWaiting: 1, HasGroupMaxWaiting: true})
			s.settle(outcome(d, reject, "declined"))
		},
		"dead twice": func(s stepper, d delivery) {
			s.settle(outcome(d, reject, "declined"))
			s.send(correction("again"))
			s.settle(outcome(s.take(9, "again")[0], reject, "declined"))
			s.waitsFor(d.MessageID+1, "dead_letter#3")
			equal(s.w.t, s.w.stopped().Groups[0].DeadLetter, 3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, s, d := paying(t, nil)
			fail(s, d)
			s.send(correction("second"), delayedBy(5000, correction("third")))
			equal(t, s.drain(), "")
			w.PowerCut(0)
			equal(t, w.stating().drain(), "")
			w.Advance(5*time.Second + timerSlack)
			equal(t, w.stating().drain(), "third ship")
		})
	}
}

func TestOnlyACorrectionTakesThePlaceOfADeadLetter(t *testing.T) {
	for name, entries := range map[string][]entry{
		"plain send":  {forOrder(unique("new", "k"))},
		"another key": {forOrder(replacing("new", "other"))},
	} {
		t.Run(name, func(t *testing.T) {
			_, s, d := paying(t, nil)
			s.settle(outcome(d, reject, "declined"))
			s.send(entries...)
			equal(t, s.drain(), "")
		})
	}
}

func TestCancelledCorrectionLeavesTheDeadLetterToRetry(t *testing.T) {
	_, s, d := paying(t, nil)
	s.settle(outcome(d, reject, "declined"))
	id := s.send(correction("new"))
	equal(t, s.retryDead(d.MessageID), wire.CodeQueueRetryBlocked)
	equal(t, s.cancel(id), 0)
	equal(t, s.drain(), "")
	equal(t, s.retryDead(d.MessageID), 0)
	equal(t, s.drain(), "pay ship")
}

func TestRunningJobPassesItsPlaceOnlyIfItFails(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(stepper, delivery)
		want string
	}{
		"completed": {func(s stepper, d delivery) { s.settle(outcome(d, complete, "")) }, "ship new"},
		"rejected":  {func(s stepper, d delivery) { s.settle(outcome(d, reject, "")) }, "new ship"},
		"lost":      {func(s stepper, _ delivery) { s.w.Advance(time.Hour) }, "new ship"},
		"crash":     {func(s stepper, _ delivery) { s.w.PowerCut(0) }, "new ship"},
		"cancelled": {func(s stepper, d delivery) {
			equal(s.w.t, s.beginForce(d.MessageID).Result(nil), 0)
			s.stale(outcome(d, release, ""))
		}, "new ship"},
	} {
		for _, delayMs := range []uint64{0, 2 * hourMs} {
			t.Run(name, func(t *testing.T) {
				w, s, d := paying(t, nil)
				s.send(delayedBy(delayMs, correction("new")))
				c.end(s, d)
				w.Settle()
				equal(t, w.Queue().Verify(), nil)
				w.PowerCut(0)
				early := w.stating().drain()
				w.Advance(2*time.Hour + time.Second)
				equal(t, early+either(early == "ship", " ", "")+w.stating().drain(), c.want)
			})
		}
	}
}

func TestDeadSuccessorHoldsTheGroupForItsRunningJob(t *testing.T) {
	w, s, d := paying(t, nil)
	e := correction("expires")
	e.ExpiresAfter, e.HasExpiresAfter = 1, true
	s.send(e)
	w.Advance(2 * time.Second)
	s.settle(outcome(d, again, "declined"))
	w.PowerCut(0)
	s = w.stating()
	equal(t, s.drain(), "")
	s.send(correction("new"))
	equal(t, s.drain(), "new ship")
}

func TestKeyThatIsReplacedFasterThanItsDelayIsAStall(t *testing.T) {
	w, s, d := paying(t, stallsSoon)
	s.settle(outcome(d, reject, "declined"))
	w.Advance(stallTime / 2)
	var newest uint64
	for range 3 {
		newest = s.send(delayedBy(millis(stallTime), correction("new")))
		w.Advance(stallTime / 4)
	}
	stall := w.steeringInfo().BlockedStall
	equal(t, stall, wire.QueueStall{Cause: wire.QueueStallCauseGroup, Waited: millis(stallTime * 5 / 4), HeldBy: newest, Key: "order"})
}

func TestReplacedJobStaysReplaced(t *testing.T) {
	for name, end := range map[string]func(stepper, delivery){
		"released": func(s stepper, d delivery) { s.settle(outcome(d, release, "")) },
		"crash":    func(s stepper, _ delivery) { s.w.PowerCut(0) },
		"kept": func(s stepper, d delivery) {
			s.keep(d, 30)
			s.w.PowerCut(0)
			s.w.stating().settle(outcome(d, again, "timeout"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, s, d := paying(t, nil)
			equal(t, s.cancel(s.send(correction("new"))), 0)
			end(s, d)
			w.Advance(time.Hour)
			equal(t, w.stating().drain(), "ship")
			w.holds()
		})
	}
}

func TestSendIsNotLostAsTheDuplicateOfAReplacedJob(t *testing.T) {
	w := inMemory(t, nil)
	s := w.stating()
	s.send(unique("old", "k"))
	d := s.take(9, "old")[0]
	equal(t, s.cancel(s.send(replacing("new", "k"))), 0)
	receipt := s.sendBatch(batchOf("", 0, unique("newer", "k"), unique("newest", "k")))
	equal(t, len(receipt.Duplicates), 1)
	s.take(9, "")
	s.settle(outcome(d, again, "timeout"))
	equal(t, s.drain(), "newer")
}

func TestPauseSparesNoOvertakenJob(t *testing.T) {
	for name, want := range map[string]string{"none": "wrong right", "": "right", "g": "right"} {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, func(l *bounds.Limits) { l.QueueOvertakenMs = 1000 })
			s := w.stating()
			s.send(grouped("g1")[0], intoGroup("g", replacing("old", "k")))
			w.Advance(2 * time.Second)
			s.send(grouped("g2")[0], intoGroup("g", replacing("wrong", "k")))
			s.finishAll(9, "g1")
			s.finishAll(9, "g2")
			equal(t, s.pauseFor(name, 0), 0)
			s.send(intoGroup("g", replacing("right", "k")))
			equal(t, s.unpause(name), 0)
			equal(t, s.drain(), want)
		})
	}
}

func TestDeadLetterKeepsAChosenTime(t *testing.T) {
	for name, postpone := range map[string]func(stepper) uint64{
		"sent": func(s stepper) uint64 { return s.send(delayedBy(hourMs, plain("renew")[0])) },
		"rescheduled": func(s stepper) uint64 {
			id := s.send(plain("renew")...)
			equal(s.w.t, s.reschedule(id, time.Hour), 0)
			return id
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			id, bytes := postpone(w.stating()), w.indexUse()
			for range 2 {
				equal(t, w.stating().makeDead(id, ""), 0)
				w.PowerCut(10 * time.Minute)
				changed := w.retryAll()
				equal(t, changed.Delayed, 1)
				equal(t, changed.ReadyAt, "2030-01-01T01:00:00.000Z")
				w.PowerCut(0)
			}
			equal(t, w.indexUse(), bytes)
			w.stating().waitsFor(id, "delay@40m0s")
			s := w.stating()
			equal(t, s.reschedule(id, 0), 0)
			s.settle(after(time.Hour, outcome(s.take(9, "renew")[0], again, "a backoff is not kept")))
			equal(t, s.makeDead(id, ""), 0)
			equal(t, w.retryAll().Delayed, 0)
			equal(t, s.drain(), "renew")
		})
	}
}

func TestDeadLetterHoldsItsGroupOnlyFromItsTimeOn(t *testing.T) {
	w := newWorld(t, nil)
	s := w.stating()
	s.configure(holdOnDead)
	id := s.send(delayedBy(hourMs, forOrder(plain("renew")[0])))
	equal(t, s.makeDead(id, ""), 0)
	s.send(forOrder(plain("before")[0]))
	equal(t, s.drain(), "before")
	equal(t, len(w.stopped().Groups), 0)
	w.Advance(time.Hour + time.Second)
	s.waitsFor(s.send(forOrder(plain("after")[0])), "dead_letter#1")
	equal(t, s.retryDead(id), 0)
	equal(t, s.drain(), "renew after")
}
