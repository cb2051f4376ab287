package queue_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestRecordNamesEveryCauseOfAWait(t *testing.T) {
	for name, check := range map[string]func(world, stepper){
		"delay": func(_ world, s stepper) { s.waitsFor(s.send(delayedBy(hourMs, plain("x")[0])), "delay@1h0m0s") },
		"backoff, and then the rate behind it": func(_ world, s stepper) {
			s.configure(perGroup(24, 24*time.Hour))
			id := s.send(grouped("a1", "a2")...)
			s.settle(after(time.Minute, outcome(s.take(9, "a1")[0], again, "a bug")))
			s.waitsFor(id, "backoff@1m0s group_rate@1h0m0s")
			equal(s.w.t, s.reschedule(id, 0), 0)
			s.waitsFor(id, "group_rate@1h0m0s")
			s.waitsFor(id+1, "group#1 group_rate@1h0m0s")
		},
		"step": func(_ world, s stepper) {
			id := s.send(plain("x")...)
			s.await(s.take(9, "x")[0], "paid", untimed, "suspended")
			s.waitsFor(id, "step")
		},
		"unique key": func(_ world, s stepper) {
			id := s.send(unique("old", "k"))
			s.take(9, "old")
			s.waitsFor(s.send(replacing("new", "k")), "unique_key#1")
			s.waitsFor(id, "")
		},
		"dead letter and pauses": func(_ world, s stepper) {
			s.configure(holdOnDead)
			id := s.send(grouped("a1", "a2", "a3")...)
			equal(s.w.t, s.makeDead(id, ""), 0)
			equal(s.w.t, s.pauseFor("a", time.Minute), 0)
			equal(s.w.t, s.pauseFor("", 0), 0)
			s.waitsFor(id+2, "dead_letter#1 group#2 group_paused@1m0s paused")
			s.waitsFor(s.send(delayedBy(hourMs, grouped("a4")[0])), "delay@1h0m0s paused")
			s.waitsFor(id, "")
		},
		"concurrency and rate": func(_ world, s stepper) {
			s.configure(settings{
				Concurrency: 1, HasConcurrency: true, Rate: 1, HasRate: true, RatePeriod: hourMs, HasRatePeriod: true,
			})
			id := s.send(plain("x", "y")...)
			s.take(9, "x")
			s.waitsFor(id+1, "concurrency rate@1h0m0s")
		},
		"failover": func(w world, s stepper) {
			id := s.send(grouped("a1")[0], plain("x")[0])
			w.Queue().HoldGroups(w.Clock.Now().Add(time.Minute))
			w.Settle()
			s.waitsFor(id, "failover@1m0s")
			s.waitsFor(id+1, "")
		},
		"workers": func(w world, s stepper) {
			id := s.send(plain("x", "y")...)
			s.waitsFor(id, "")
			w.Advance(time.Second)
			s.waitsFor(id, "no_worker")
			s.take(1, "x")
			s.waitsFor(id+1, "backlog")
			equal(w.t, w.get(id+1).HasWaits, false) // a released client cannot decode them
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, nil)
			check(w, w.stating())
		})
	}
}

func TestDeadLetterOfABrokenStepIsNotRetried(t *testing.T) {
	w, s, parent := startFlow(t, nil)
	child := s.fanOut(parent, "child")[0]
	s.settle(outcome(child, reject, "no"))
	w.Settle()
	equal(t, s.retryDead(parent.MessageID), wire.CodeQueueRetryBlocked)
	equal(t, s.retryDead(child.MessageID), 0)
	w.Settle()
	equal(t, s.drain(), "child order")
}

func TestDeadLetterChangesOnlyOnceThatIsDurable(t *testing.T) {
	w, s, d := paying(t, nil)
	s.settle(outcome(d, reject, "declined"))
	w.Stall()
	drop := s.request(wire.TypeQueueDropDeadLetter, &wire.QueueDropDeadLetterRequest{Route: jobs, MessageID: d.MessageID})
	retry := s.request(wire.TypeQueueRetryDeadLetter, &wire.QueueRetryDeadLetterRequest{Route: jobs, MessageID: d.MessageID})
	w.session().take(9, "")
	equal(t, [...]bool{drop.Answered(), retry.Answered()}, [2]bool{})
	w.Resume()
	equal(t, [...]wire.Code{drop.Result(nil), retry.Result(nil)}, [2]wire.Code{0, wire.CodeQueueMessageNotFound})
}
