package queue_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// undecodable is the outcome of a worker that cannot decode a job. It has no backoff, so that the test sets the pace.
func undecodable(d delivery) settlement {
	x := after(0, outcome(d, again, "field x"))
	x.Undecodable, x.HasUndecodable = true, true
	return x
}

func keptByDefault(ms uint64) entry {
	return entry{DefaultKeepFinished: ms, HasDefaultKeepFinished: true}
}

func TestReplacedJobIsCancelledHoweverItsAttemptEnds(t *testing.T) {
	settling := func(o wire.QueueOutcome) func(world, session, delivery) {
		return func(_ world, s session, d delivery) { s.settle(outcome(d, o, "")) }
	}
	for name, end := range map[string]func(world, session, delivery){
		"retry": settling(again), "reject": settling(reject), "snooze": settling(snooze), "release": settling(release),
		"undecodable": func(_ world, s session, d delivery) { s.settle(undecodable(d)) },
		"expiry":      func(w world, _ session, _ delivery) { w.Advance(11 * time.Second) },
		"loss": func(w world, s session, _ delivery) {
			s.end()
			w.session().take(9, "") // its handler may still run
			w.Advance(11 * time.Second)
		},
		"release in a later session": func(w world, s session, d delivery) {
			s.end()
			w.session().settle(outcome(d, release, ""))
		},
		"crash": func(w world, _ session, _ delivery) { w.PowerCut(0) },
		"crash under a kept reservation": func(w world, s session, d delivery) {
			s.keep(d, 10)
			w.PowerCut(0)
			w.session().take(9, "")
			w.Advance(11 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			s := w.session()
			id := s.send(keptFor(hourMs, unique("old", "k")))
			d := s.take(9, "old")[0]
			s.send(replacing("new", "k"))
			end(w, s, d)
			w.get(id) // which runs what is due
			w.Settle()
			w.statesFrom(id, "cancelled ready")
			w.session().finishAll(9, "new")
			w.PowerCut(0)
			w.holds()
		})
	}
}

func TestUndecodableJobHasAnHourAcrossRestarts(t *testing.T) {
	w := newWorld(t, nil)
	id := w.session().send(grouped("a1", "a2")...)
	w.Advance(2 * time.Hour) // the hour does not count from sending
	s := w.session()
	s.settle(undecodable(s.take(9, "a1")[0]))
	w.Advance(time.Hour - time.Second)
	w.PowerCut(0)
	s = w.session()
	s.settle(undecodable(s.take(9, "a1#2")[0]))
	w.statesFrom(id, "ready blocked")
	w.Advance(time.Second)
	s.settle(undecodable(s.take(9, "a1#3")[0]))
	w.holds("a1 dead 3 field x", "a2 ready 0")
}

func TestDecodingResetsTheHour(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueUndecodableMs = 5000 })
	s := w.session()
	s.send(plain("a")...)
	s.settle(undecodable(s.take(1, "a")[0]))
	w.Advance(5 * time.Second)
	s.settle(after(0, outcome(s.take(1, "a#2")[0], again, "")))
	s.settle(undecodable(s.take(1, "a#3")[0]))
	w.Advance(5 * time.Second)
	s.settle(undecodable(s.take(1, "a#4")[0]))
	w.holds("a dead 4 field x")
	must(w.adminRetry(jobs, all))
	s.settle(undecodable(s.take(1, "a")[0]))
	w.holds("a ready 1 field x")
}

func TestLimitOfAttemptsReplacesTheHour(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueUndecodableMs = 5000 })
	s := w.session()
	s.configure(settings{MaxAttempts: 3, HasMaxAttempts: true})
	s.send(plain("a")...)
	for _, want := range []string{"a", "a#2", "a#3"} {
		s.settle(undecodable(s.take(1, want)[0]))
		w.Advance(5 * time.Second)
	}
	w.holds("a dead 3 field x")
}

func TestDefaultKeepYieldsToTheJobAndThePolicy(t *testing.T) {
	for _, c := range []struct {
		job            entry
		policyMs, want uint64
	}{
		{keptByDefault(2000), 0, 2000},
		{keptByDefault(2000), 4000, 4000},
		{keptByDefault(4000), 2000, 2000},
		{keptFor(3000, keptByDefault(2000)), 4000, 3000},
	} {
		w := inMemory(t, nil)
		s := w.session()
		s.configure(settings{KeepFinished: c.policyMs, HasKeepFinished: true})
		id := s.send(c.job)
		part := sendPart(c.job)
		part.Send.DefaultKeepFinished, part.Send.HasDefaultKeepFinished = c.job.DefaultKeepFinished, true
		part.Send.KeepFinished, part.Send.HasKeepFinished = c.job.KeepFinished, c.job.HasKeepFinished
		s.commit(part)
		s.finishAll(2, " ")
		w.Advance(time.Duration(c.want-100) * time.Millisecond)
		w.statesFrom(id, "completed completed")
		w.Advance(200 * time.Millisecond)
		w.statesFrom(id, "unknown unknown")
	}
}

func TestPolicySetAfterARestartPrecedesTheDefaultKeep(t *testing.T) {
	w := newWorld(t, nil)
	id := w.session().send(keptByDefault(1000))
	w.PowerCut(0)
	s := w.session()
	s.configure(settings{KeepFinished: hourMs, HasKeepFinished: true})
	s.finishAll(1, "")
	w.Advance(time.Minute)
	w.statesFrom(id, "completed")
}
