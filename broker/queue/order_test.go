package queue_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func inGroup(group string, e entry) entry {
	e.Group, e.HasGroup = group, true
	return e
}

func withPriority(priority int32, e entry) entry {
	e.Priority, e.HasPriority = priority, true
	return e
}

func runningAt(at time.Time, e entry) entry {
	e.RunAt, e.HasRunAt = uint64(at.UnixMilli()), true
	return e
}

func (w world) stepWall(by time.Duration) { w.Clock.SetWall(w.Clock.Wall().Add(by)) }

// runsInOrder checks that one worker gets the jobs in an order, and no other.
func (s session) runsInOrder(want string) {
	s.w.t.Helper()
	for _, body := range strings.Fields(want) {
		s.finishAll(1, body)
	}
	s.take(9, "")
}

// inEveryLifetime checks the order of the jobs that prepare leaves: in the same broker, after a
// restart, and in a follower that takes over.
func inEveryLifetime(t *testing.T, want string, prepare func(w world, s session)) {
	t.Run("running", func(t *testing.T) {
		w := newWorld(t, nil)
		prepare(w, w.session())
		equal(t, w.Queue().Verify(), nil)
		w.session().runsInOrder(want)
	})
	t.Run("restart and failover", func(t *testing.T) {
		w := newWorld(t, nil)
		standby := w.follow()
		prepare(w, w.session())
		w.Settle()
		taken := w.successor(standby).DrainIDs()
		w.PowerCut(0)
		w.Check()
		equal(t, fmt.Sprint(taken), fmt.Sprint(w.successor(nil).DrainIDs()))
		w.Queue().HoldGroups(w.Clock.Now().Add(time.Second))
		w.Advance(2 * time.Second)
		w.session().runsInOrder(want)
	})
}

func TestReplacementKeepsThePosition(t *testing.T) {
	x, y := plain("x")[0], plain("y")[0]
	for name, c := range map[string]struct {
		want    string
		replace func(s session)
	}{
		"a send": {"x new y", func(s session) {
			equal(s.w.t, s.Call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{
				Route: jobs, Body: []byte("new"), Unique: "k", HasUnique: true, Replace: true, HasReplace: true,
			}, nil), 0)
		}},
		"twice in a batch": {"x new y", func(s session) { s.send(replacing("2", "k"), replacing("new", "k")) }},
		"a commit":         {"x new y", func(s session) { s.commit(sendPart(replacing("new", "k"))) }},
		"in a group":       {"x new y", func(s session) { s.send(inGroup("g", replacing("new", "k"))) }},
		"another priority": {"new z x y", func(s session) { s.send(ranked("z", 1), withPriority(1, replacing("new", "k"))) }},
		"with a delay": {"x new y", func(s session) {
			s.send(delayedBy(1000, replacing("new", "k")))
			s.w.Advance(time.Second)
		}},
		"twice with a delay": {"x new y", func(s session) {
			s.send(delayedBy(1000, replacing("2", "k")))
			s.send(delayedBy(1000, replacing("new", "k")))
			s.w.Advance(time.Second)
		}},
		"with a delay and then without": {"x new y", func(s session) {
			s.send(delayedBy(1000, replacing("2", "k")), replacing("new", "k"))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inEveryLifetime(t, c.want, func(_ world, s session) {
				s.send(x, unique("old", "k"), y)
				c.replace(s)
			})
		})
	}
}

func TestReplacementInheritsATurnAndAnAge(t *testing.T) {
	inEveryLifetime(t, "x new y", func(w world, s session) {
		s.send(unique("old", "k"), plain("x")[0])
		s.settle(after(0, outcome(s.take(1, "old")[0], again, "")))
		s.send(plain("y")...)
		s.send(replacing("new", "k"))
	})
	w := inMemory(t, nil)
	w.session().send(unique("old", "k"))
	w.Advance(time.Minute)
	w.session().send(replacing("new", "k"))
	equal(t, w.queues(jobs)[0].OldestSeconds, 60)
}

// The inherited position shortens no delay, and the delayed job does not hold up its group.
func TestDelayedReplacementWaitsWithItsPosition(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		w := newWorld(t, nil)
		s := w.session()
		s.send(inGroup("a", unique("old", "k")), plain("x")[0])
		s.send(delayedBy(hourMs, inGroup("a", replacing("new", "k"))), grouped("a2")[0])
		if restarts {
			w.Settle()
			w.PowerCut(0)
			s = w.session()
		}
		equal(t, w.Queue().Verify(), nil)
		s.runsInOrder("x a2")
		s.send(plain("y")...)
		w.Advance(time.Hour)
		w.session().runsInOrder("new y")
	}
}

func TestReplacementStaysBehindItsGroup(t *testing.T) {
	inEveryLifetime(t, "a2 x new", func(_ world, s session) {
		s.send(inGroup("a", unique("old", "k")), grouped("a2")[0], plain("x")[0])
		s.send(inGroup("a", replacing("new", "k")))
	})
}

// Under a steady backlog, keys that are replaced faster than the queue moves still run.
func TestBusyKeysDoNotStarve(t *testing.T) {
	const backlog, rounds = 20, 10
	for _, c := range []struct {
		group   string
		delayMs uint64
	}{{"", 0}, {"g", 0}, {"", 10}, {"g", 10}} {
		w := inMemory(t, nil)
		s, runs := w.session(), 0
		s.send(make([]entry, backlog)...)
		for step := range rounds * backlog {
			e := replacing("busy", fmt.Sprint(step%2))
			e.Group, e.HasGroup = c.group, c.group != ""
			s.send(delayedBy(c.delayMs, e))
			w.Advance(20 * time.Millisecond)
			var reply wire.QueueTakeReply
			equal(t, s.Call(wire.TypeQueueTake, taking(1, 0), &reply), 0)
			s.settle(outcome(reply.Deliveries[0], complete, ""))
			if len(reply.Deliveries[0].Body) > 0 {
				runs++
			} else {
				s.send(entry{})
			}
		}
		if runs < rounds-1 {
			t.Errorf("%+v: the keys ran %d times in %d rounds", c, runs, rounds)
		}
	}
}

func TestDelayedJobsJoinInTheOrderOfTheirTimes(t *testing.T) {
	inEveryLifetime(t, "a1 a2 a3 a4 a5", func(w world, s session) {
		s.send(runningAt(w.Clock.Wall().Add(time.Hour), grouped("a4")[0]))
		s.send(delayedBy(hourMs/2, grouped("a2")[0]), grouped("a1")[0])
		w.Advance(45 * time.Minute)
		s.send(grouped("a3")...)
		w.Advance(30 * time.Minute)
		s.send(grouped("a5")...)
	})
}

func TestDueJobStaysBehindARetry(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.send(delayedBy(1000, grouped("a2")[0]), grouped("a1")[0])
	s.settle(after(time.Minute, outcome(s.take(1, "a1")[0], again, "")))
	w.Advance(time.Second)
	s.take(9, "")
	w.Advance(time.Minute)
	s.runsInOrder("a1#2 a2")
}

func TestTimesKeepTheirOrderWhenTheClockSteps(t *testing.T) {
	for name, c := range map[string]struct {
		first, second string
		step          time.Duration
	}{"forward": {"a1", "a2", 50 * time.Minute}, "back": {"a2", "a1", -2 * time.Hour}} {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, nil)
			s, standby := w.session(), w.follow()
			times := map[string]time.Time{"a1": w.Clock.Wall().Add(time.Hour), "a2": w.Clock.Wall().Add(70 * time.Minute)}
			s.send(runningAt(times[c.first], grouped(c.first)[0]))
			w.stepWall(c.step)
			s.send(runningAt(times[c.second], grouped(c.second)[0]))
			for w.info().Ready == 0 {
				equal(t, queue.ReadyJobs(standby), 0)
				w.Advance(time.Minute)
				standby.Advance(w.Clock.Now())
			}
			equal(t, queue.ReadyJobs(standby), 1)
			equal(t, w.Clock.Wall().Before(times["a1"]), false)
			s.finishAll(1, "a1")
			w.Advance(10 * time.Minute)
			s.runsInOrder("a2")
		})
	}
}

func TestClockStepDoesNotShortenADelay(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.send(delayedBy(hourMs, grouped("a2")[0]))
	w.stepWall(2 * time.Hour)
	s.send(grouped("a1")...)
	s.runsInOrder("a1")
}

func TestEqualDelaysKeepTheirOrderWhenTheClockIsSetBack(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.send(delayedBy(5000, grouped("a1")[0]))
	w.stepWall(-time.Hour)
	s.send(delayedBy(5000, grouped("a2")[0]))
	w.PowerCut(5 * time.Second)
	w.session().take(9, "")
	w.Advance(5 * time.Second)
	w.session().runsInOrder("a1 a2")
}

// Whatever the clock does, jobs without a delay run in the order of their ids.
func TestUndelayedJobsKeepTheirOrderUnderAnyClock(t *testing.T) {
	for seed := range uint64(size(12, 300)) {
		w, random := newWorld(t, nil), rand.New(rand.NewPCG(seed, 66))
		standby := w.follow()
		var ids []uint64
		for range 60 {
			s := w.session()
			switch roll := random.IntN(12); {
			case roll < 6:
				ids = append(ids, s.send(grouped("a")...))
			case roll < 9:
				w.stepWall(time.Duration(random.IntN(200)-100) * time.Second)
			case roll < 11 && len(ids) > 0:
				var reply wire.QueueTakeReply
				equal(t, s.Call(wire.TypeQueueTake, taking(9, 0), &reply), 0)
				d := reply.Deliveries[0]
				equal(t, d.MessageID, ids[0])
				s.keep(d, 30) // which rewrites its row
				if roll == 9 {
					s.settle(outcome(d, release, ""))
				} else {
					s.settle(outcome(d, complete, ""))
					ids = ids[1:]
				}
			case random.IntN(3) == 0:
				w.PowerCut(0)
				standby = w.follow()
			}
		}
		w.Settle()
		equal(t, fmt.Sprint(w.successor(standby).DrainIDs()), fmt.Sprint(ids))
		equal(t, fmt.Sprint(w.successor(nil).DrainIDs()), fmt.Sprint(ids))
		w.Close()
	}
}

// A successor that stood ahead of its predecessor in their group would wait for it forever.
func TestSuccessorStaysBehindWhenTheClockIsSetBack(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.send(inGroup("a", unique("old", "k")))
	s.take(1, "old")
	w.stepWall(-time.Hour)
	id := s.send(runningAt(w.Clock.Wall().Add(time.Second), inGroup("a", replacing("new", "k"))))
	w.PowerCut(0)
	w.Advance(2 * time.Second)
	ids := w.Queue().DrainIDs()
	equal(t, len(ids) > 0 && ids[len(ids)-1] == id, true)
}

func TestGroupCompetesWithItsHighestPriority(t *testing.T) {
	inEveryLifetime(t, "a1 a2 a3 x a4", func(_ world, s session) {
		a := grouped("a1", "a2", "a3", "a4")
		s.send(ranked("x", 5), withPriority(-100, a[0]), a[1], withPriority(100, a[2]), a[3])
	})
	inEveryLifetime(t, "x a1", func(w world, s session) { // only jobs that wait in the group count
		a := grouped("a1", "a2", "a3")
		id := s.send(plain("x")[0], a[0], withPriority(9, a[1]), delayedBy(hourMs, withPriority(9, a[2])))
		equal(w.t, s.beginForce(id+2).Result(nil), 0)
	})
}

func TestWideGroupLiftsItsFirstReadyJob(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.configure(settings{GroupConcurrency: 2, HasGroupConcurrency: true})
	a := grouped("a1", "a2", "a3")
	s.send(plain("x")[0], a[0], a[1], withPriority(1, a[2]))
	s.settle(after(time.Hour, outcome(s.take(1, "a1")[0], again, "")))
	s.runsInOrder("a2 a3 x")
}

func TestSlowJobKeepsItsRecord(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueRecordsMax = 3 })
	s := w.session()
	s.configure(settings{KeepFinished: hourMs, HasKeepFinished: true})
	id := s.send(keptFor(hourMs/2, entry{}), entry{}, entry{})
	held := s.take(9, "  ")
	for _, i := range []int{2, 1, 0} {
		s.settle(outcome(held[i], complete, ""))
		w.Advance(time.Second)
	}
	for _, want := range []string{"completed completed unknown", "completed unknown unknown", "unknown unknown unknown"} {
		w.PowerCut(time.Second)
		w.session().send(entry{})
		w.session().finishAll(1, "")
		w.statesFrom(id, want)
	}
	w.Check()
}
