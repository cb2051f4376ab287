package queue_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// exclusions take the job a1 for 10 s, and leave a2 waiting for its place.
var exclusions = map[string]func(s session) delivery{
	"group": func(s session) delivery {
		s.send(grouped("a1", "a2")...)
		return s.take(9, "a1")[0]
	},
	"unique key": func(s session) delivery {
		s.send(unique("a1", "k"))
		d := s.take(9, "a1")[0]
		s.send(replacing("a2", "k"))
		return d
	},
	"concurrency": func(s session) delivery {
		s.configure(settings{Concurrency: 1, HasConcurrency: true})
		s.send(plain("a1", "a2")...)
		return s.take(9, "a1")[0]
	},
}

//
func TestExclusiveJobOutlastsItsSession(t *testing.T) {
	endings := map[string]struct {
		end  func(session, delivery)
		next string
	}{
		"release": {func(s session, d delivery) { s.settle(outcome(d, release, "")) }, "a1"},
		"reject":  {func(s session, d delivery) { s.settle(outcome(d, reject, "")) }, "a2"},
		"expiry":  {func(s session, _ delivery) { s.w.Advance(100 * time.Millisecond) }, "a1#2"},
		"EXTEND and COMPLETE": {func(s session, d delivery) {
			m := message{ConcreteRoute: jobs, MessageID: d.MessageID, Token: d.Token + 1}
			equal(s.w.t, s.complete(m), wire.CodeQueueMessageNotFound)
			m.Token = d.Token
			equal(s.w.t, s.extend(m, 5), 0)
			s.w.Advance(4 * time.Second)
			equal(s.w.t, s.complete(m), 0)
		}, "a2"},
	}
	for name, exclude := range exclusions {
		for how, ending := range endings {
			t.Run(name+"/"+how, func(t *testing.T) {
				w := inMemory(t, nil)
				s, other := w.starting(), w.session()
				d := exclude(s)
				before := w.changes()
				s.end()
				w.Advance(9900 * time.Millisecond)
				other.take(9, "")
				equal(t, w.changes(), before)
				forged := d
				forged.Token++
				equal(t, other.stale(outcome(forged, release, "")), 1)
				ending.end(other, d)
				if name == "unique key" { // a replaced job never runs again
					other.take(9, "a2")
				} else {
					other.take(9, ending.next)
				}
				equal(t, w.Queue().Verify(), nil)
			})
		}
	}
}

func TestExclusiveJobIsSettledFromANewSessionBeforeTheOldOneEnds(t *testing.T) {
	w := inMemory(t, nil)
	d := exclusions["group"](w.session())
	w.session().settle(outcome(d, release, ""))
	w.session().take(9, "a1")
}

func TestReserveHoldsAGroupAfterItsSession(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.send(grouped("a1", "a2")...)
	s.reserve(jobs, 9, 0).gets("a1")
	s.end()
	w.holds("a1 reserved 0", "a2 delayed 0")
	w.Advance(10 * time.Second)
	w.holds("a1 ready 1"+lostWithSession, "a2 delayed 0")
}

func TestCancelledJobHoldsItsPlaceAfterItsSession(t *testing.T) {
	w := inMemory(t, nil)
	s, other := w.session(), w.session()
	d := exclusions["group"](s)
	equal(t, other.beginForce(d.MessageID).Result(nil), 0)
	s.end()
	other.take(9, "")
	equal(t, other.stale(outcome(d, release, "")), 1)
	other.take(9, "a2")
}

func TestHeldJobCanBeReleasedAfterItsConcurrencyLimitIsGone(t *testing.T) {
	w := inMemory(t, nil)
	s, other := w.session(), w.session()
	d := exclusions["concurrency"](s)
	s.end()
	other.configure(settings{HasConcurrency: true})
	other.settle(outcome(d, release, ""))
	other.take(9, "a1 a2")
}

func TestExclusiveJobThatAwaitsItsKeepEndsWithItsSession(t *testing.T) {
	for name, secs := range map[string]uint64{"last attempt": 10, "long reservation": 31} {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, nil)
			s, job := w.starting(), grouped("a1")[0]
			job.MaxAttempts, job.HasMaxAttempts = 1, secs == 10
			s.send(job)
			request := taking(1, 0)
			request.Reservation = secs
			d := w.delivered(s.request(wire.TypeQueueTake, request), "a1").Deliveries[0]
			s.end()
			equal(t, w.starting().beginKeep(d, secs).Result(nil), wire.CodeQueueInflightExpired)
			w.counts(jobs, 1, 0, 0, 0)
		})
	}
}

func TestOlderConsumersLongReservationEndsSoonAfterItsSession(t *testing.T) {
	const hour = 3600
	for name, c := range map[string]struct {
		wanted  wire.Capabilities
		settles bool
		kept    bool
		after   string
	}{
		"release 0.2.0": {settles: true, after: "a1#2"},
		"release 0.3.0": {wanted: wire.CapJobControl | wire.CapWorkers, settles: true, after: "a1#2"},
		"kept":          {wanted: wire.CapJobControl | wire.CapWorkers, settles: true, kept: true},
		"no consumer":   {wanted: wire.CapJobControl | wire.CapWorkers},
	} {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, nil)
			s, other := w.session(), w.session()
			s.Wanted = c.wanted
			s.send(grouped("a1", "a2")...)
			request := taking(1, 0)
			request.Reservation, request.Settles = hour, c.settles
			d := w.delivered(s.request(wire.TypeQueueTake, request), "a1").Deliveries[0]
			if c.kept {
				equal(t, s.beginKeep(d, hour).Result(nil), 0)
			}
			s.end()
			w.Advance(29900 * time.Millisecond)
			other.take(9, "")
			w.Advance(100 * time.Millisecond)
			other.take(9, c.after)
			equal(t, w.Queue().Verify(), nil)
		})
	}
}

//
func TestOnlyExclusiveJobsWaitAfterAFailover(t *testing.T) {
	for name, c := range map[string]struct {
		policy        settings
		before, after string
	}{
		"lines":       {settings{}, "plain", "a1 key"},
		"rate":        {settings{Rate: 1000, HasRate: true}, "plain", "a1 key"},
		"concurrency": {settings{Concurrency: 9, HasConcurrency: true}, "", "a1 key plain"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			w.session().configure(c.policy)
			w.session().send(append(grouped("a1", "a2"), unique("key", "k"), plain("plain")[0])...)
			w.PowerCut(0)
			w.Queue().HoldGroups(w.Clock.Now().Add(5 * time.Second))
			s := w.session()
			w.Advance(4900 * time.Millisecond)
			s.finishAll(9, c.before)
			equal(t, w.Queue().Verify(), nil)
			equal(t, w.queues(jobs)[0].Gate, "failover")
			equal(t, w.Queue().NeedsHold(), true) // a stop must pass the wait on
			w.Advance(100 * time.Millisecond)
			equal(t, w.info().Gate, wire.QueueGateOpen)
			s.finishAll(9, c.after)
			equal(t, w.Queue().NeedsHold(), false)
		})
	}
}

func TestNextLifetimeWaitsOnlyForAnExclusiveJobThatIsNotKept(t *testing.T) {
	for name, exclude := range exclusions {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, nil)
			s := w.session()
			s.enqueue(mail, "plain")
			w.session().reserve(mail, 1, 0).gets("plain")
			equal(t, w.Queue().NeedsHold(), false)
			d := exclude(s)
			w.Queue().Drain()
			s.end()
			equal(t, w.Queue().NeedsHold(), true)
			w.session().keep(d, 10)
			equal(t, w.Queue().NeedsHold(), false)
		})
	}
}

//
func TestOrderlyCloseFreesReceivedJobs(t *testing.T) {
	sends := map[string]func(session){
		"group":      func(s session) { s.send(grouped("a1")...) },
		"unique key": func(s session) { s.send(unique("a1", "k")) },
		"concurrency": func(s session) {
			s.configure(settings{Concurrency: 1, HasConcurrency: true})
			s.send(plain("a1")...)
		},
	}
	for name, send := range sends {
		for how, c := range map[string]struct {
			closing, settles bool
			after            string
		}{
			"orderly":      {closing: true, after: "a1#2"},
			"lost":         {},
			"worker's job": {closing: true, settles: true},
		} {
			t.Run(name+"/"+how, func(t *testing.T) {
				w := inMemory(t, nil)
				s, other := w.starting(), w.session()
				send(s)
				request := taking(1, 0)
				request.Settles = c.settles
				w.delivered(s.request(wire.TypeQueueTake, request), "a1")
				if c.closing {
					equal(t, s.request(wire.TypeQueueClosing, &wire.QueueClosingRequest{}).Result(nil), 0)
				}
				other.take(9, "")
				s.end()
				other.take(9, c.after)
				equal(t, w.Queue().Verify(), nil)
			})
		}
	}
}
