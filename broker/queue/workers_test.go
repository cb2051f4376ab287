package queue_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// unconfirmed sends a flagged settlement without a delay, and reports whether it was stale.
func (s session) unconfirmed(d delivery, o wire.QueueOutcome) bool {
	s.w.t.Helper()
	var reply wire.QueueSettleReply
	equal(s.w.t, s.Call(wire.TypeQueueSettle, &wire.QueueSettleRequest{
		Route: jobs, Settlements: []settlement{after(0, outcome(d, o, "late"))},
		Unconfirmed: []uint64{d.Token}, HasUnconfirmed: true,
	}, &reply), 0)
	return len(reply.Stale) > 0
}

func limited(body string, attempts uint32) entry {
	return entry{Body: []byte(body), MaxAttempts: attempts, HasMaxAttempts: true}
}

func oneUnconfirmed(l *bounds.Limits) { l.QueueUnconfirmedMax = 1 }

//
func TestThirdUnconfirmedRetryMakesADeadLetter(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.send(limited("a", 100))
	for round := range 2 {
		requeued := must(w.adminRetry(jobs, all)) // which resets the count
		w.Settle()
		equal(t, int(requeued.Count), round)
		s.unconfirmed(s.take(1, "a")[0], release)
		s.settle(after(0, outcome(s.take(1, "a")[0], again, "an ordinary failure")))
		for _, want := range []string{"a#2", "a#3", "a#4"} {
			d := s.take(1, want)[0]
			equal(t, s.unconfirmed(d, again), false)
			equal(t, s.unconfirmed(d, again), true) // resent
		}
		w.holds("a dead 4 late")
	}
	w.PowerCut(0)
	w.Check()
	w.holds("a dead 4 late")
}

//
func TestStaleUnconfirmedRetriesCountOncePerToken(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.send(plain("a")...)
	var lost []delivery
	for _, want := range []string{"a", "a#2", "a#3"} {
		lost = append(lost, s.take(1, want)...)
		w.Advance(10 * time.Second)
		w.Advance(10 * time.Second) // the backoff
	}
	impostor := lost[0]
	impostor.SentAt++
	for _, d := range []delivery{lost[1], lost[2], lost[1], impostor} {
		equal(t, w.session().unconfirmed(d, again), true)
	}
	w.holds("a ready 3 the reservation expired")
	equal(t, s.unconfirmed(lost[0], again), true)
	w.PowerCut(0)
	w.Check()
	w.holds("a dead 3 late")
}

//
func TestLastUnconfirmedRetryLeavesARunningJobToItsHolder(t *testing.T) {
	for want, end := range map[string]func(session, delivery){
		"":                                    func(s session, d delivery) { s.settle(outcome(d, complete, "")) },
		"a dead 1 the reservation expired":    func(s session, d delivery) { s.settle(outcome(d, release, "")) },
		"a dead 2 why":                        func(s session, d delivery) { s.settle(outcome(d, again, "why")) },
		"a dead 2 the worker's session ended": func(s session, _ delivery) { s.end() },
	} {
		w := newWorld(t, oneUnconfirmed)
		slow, holder := w.session(), w.session()
		slow.send(plain("a")...)
		lost := slow.take(1, "a")[0]
		w.Advance(10 * time.Second)
		running := holder.take(1, "a#2")[0]
		slow.unconfirmed(lost, again)
		w.counts(jobs, 0, 0, 1, 0)
		end(holder, running)
		w.Restart(0)
		w.Check()
		w.holds(want)
	}
}

//
func TestUnconfirmedRetryCountsWhileAnotherOutcomeIsStored(t *testing.T) {
	w := inMemory(t, oneUnconfirmed)
	s := w.session()
	s.send(plain("a")...)
	lost := s.take(1, "a")[0]
	w.Advance(10 * time.Second)
	both := []settlement{after(0, outcome(s.take(1, "a#2")[0], again, "why")), outcome(lost, again, "late")}
	equal(t, s.Call(wire.TypeQueueSettle, &wire.QueueSettleRequest{
		Route: jobs, Settlements: both, Unconfirmed: []uint64{lost.Token}, HasUnconfirmed: true,
	}, nil), 0)
	s.take(1, "")
	w.holds("a dead 2 why")
}

//
func TestWorkersAreGrantedTheReservationThatTheyAskFor(t *testing.T) {
	w := newWorld(t, nil)
	older, s := w.session(), w.session()
	s.Wanted |= wire.CapWorkers
	s.send(plain("older", "long", "capped")...)
	equal(t, older.keep(older.take(1, "older")[0], 600), 30*time.Second)
	equal(t, s.keep(s.take(1, "long")[0], 600), 10*time.Minute)
	w.Queue().ResumeLimitsAll = true
	equal(t, s.keep(s.take(1, "capped")[0], 600), 30*time.Second)
	w.PowerCut(0)
	w.Advance(10*time.Minute - 1)
	w.holds("older ready 0", "long reserved 0", "capped ready 0")
	w.Advance(1)
	w.counts(jobs, 3, 0, 0, 0)
}

//
func TestLossOnTheLastOwnAttemptAlwaysCounts(t *testing.T) {
	const lost = " the worker's session ended"
	for lenient, want := range [][]string{
		{"second dead 2" + lost, "once dead 1" + lost, "twice ready 0" + lost, "unset ready 0" + lost},
		{"second ready 1 why", "once ready 0" + lost, "twice ready 0" + lost, "unset ready 0" + lost},
	} {
		w := newWorld(t, func(l *bounds.Limits) { l.QueueLenientLosses, l.QueueAttemptsMax = int64(lenient), 1 })
		s := w.controlling()
		s.send(limited("second", 2))
		s.settle(after(0, outcome(s.take(1, "second")[0], again, "why")))
		s.send(limited("once", 1), limited("twice", 2), plain("unset")[0])
		s.take(4, "second#2 once twice unset")
		s.end()
		w.Restart(0)
		w.Check()
		w.holds(want...)
	}
}

//
func TestShutdownDoesNotUseTheLastAttempt(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.send(limited("once", 1))
	s.take(1, "once")
	w.Queue().Drain()
	s.end()
	w.holds("once ready 0")
}

func TestQueueIsFailingUntilAJobSucceedsOrTheFailedJobsAreGone(t *testing.T) {
	for name, repair := range map[string]func(world, session){
		"success": func(_ world, s session) {
			s.send(plain("sound")...)
			s.settle(outcome(s.take(2, "a#6 sound")[1], complete, ""))
		},
		"success of an older client": func(_ world, s session) {
			s.send(plain("sound")...)
			d := s.take(2, "a#6 sound")[1]
			s.Call(wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: jobs, MessageID: d.MessageID, Token: d.Token}, nil)
		},
		"purge": func(w world, _ session) { must(w.adminPurge(jobs)) },
	} {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, nil)
			s := w.session()
			s.enqueue(mail, "waiting")
			s.send(plain("a")...)
			for _, want := range []string{"a", "a#2", "a#3", "a#4"} {
				s.settle(after(0, outcome(s.take(1, want)[0], snooze, "")))
				s.settle(after(0, outcome(s.take(1, want)[0], again, "why")))
			}
			equal(t, len(w.Queue().FailingQueues()), 0)
			s.take(1, "a#5")
			w.Advance(10 * time.Second)
			cancel := &wire.QueueRemoveRequest{Route: jobs, MessageID: s.send(plain("cancelled")...)}
			equal(t, s.Call(wire.TypeQueueRemove, cancel, nil), 0) // which is no success
			equal(t, fmt.Sprint(w.Queue().FailingQueues()), "[{1 1 "+jobs+" 5}]")
			equal(t, w.queues(jobs)[0].Failing, true)
			equal(t, w.Metric("fitz_queue_failing"), 1)
			repair(w, s)
			w.Settle()
			equal(t, len(w.Queue().FailingQueues()), 0)
			equal(t, w.Metric("fitz_queue_failing"), 0)
		})
	}
}

//
func TestFullQueueNamesItsDeadLetters(t *testing.T) {
	for limit, scope := range map[string]string{
		"queue_depth_max": "queue", "queue_bytes_max": "queue", "queue_index_bytes_max": "family",
	} {
		w := inMemory(t, nil)
		w.session().send(expiring("a", 1), expiring("b", 1), expiring("c", 9))
		w.Advance(time.Second)
		equal(t, w.Limits.Set(limit, 3), nil)
		var err error
		w.Queue().Stage(1, func(staging *queue.Staging) {
			_, err = staging.Add(new(store.Batch), routeOf(jobs), must(queue.NewJob(routeOf(jobs), entry{})))
		})
		equal(t, fmt.Sprint(err),
			limit+" is reached; the "+scope+` holds 2 dead letters, which "fitz queue dead drop" deletes`)
	}
}
