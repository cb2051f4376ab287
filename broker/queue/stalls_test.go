package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const stallTime = 20 * time.Second

func stallsSoon(l *bounds.Limits) { l.QueueStallMs = stallTime.Milliseconds() }

// waits returns INFO as a session with job_endings gets it.
func (w world) waits() (reply wire.QueueInfoReply) {
	w.t.Helper()
	s := w.session()
	s.Wanted = wire.CapJobControl | wire.CapJobEndings
	equal(w.t, s.Call(wire.TypeQueueInfo, &wire.QueueInfoRequest{Route: jobs}, &reply), 0)
	return reply
}

// stalledBy checks the causes that the overview gets, and that INFO and the list of queues name the first.
func (w world) stalledBy(want string) {
	w.t.Helper()
	var causes []string
	for _, s := range w.Queue().StalledQueues() {
		causes = append(causes, s.Stall.Cause.String())
	}
	equal(w.t, strings.Join(causes, " "), want)
	first, _, _ := strings.Cut(want, " ")
	equal(w.t, w.queues(jobs)[0].Stall, first)
	info := w.waits()
	named := func(s wire.QueueStall, has bool) bool { return has && s.Cause.String() == first }
	equal(w.t, named(info.ReadyStall, info.HasReadyStall) || named(info.BlockedStall, info.HasBlockedStall), want != "")
}

// holdForAnHour takes the one job that can be delivered, and keeps it.
func (s session) holdForAnHour(want string) delivery {
	s.w.t.Helper()
	s.Wanted = wire.CapWorkers
	d := s.take(1, want)[0]
	s.keep(d, 3600)
	return d
}

func (s session) free(id uint64, force bool) wire.Code {
	return s.Call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{
		Route: jobs, MessageID: id, Force: force, HasForce: force, FreeSlot: true, HasFreeSlot: true,
	}, nil)
}

func TestEveryLongWaitHasItsCause(t *testing.T) {
	oneAtATime := settings{Concurrency: 1, HasConcurrency: true}
	for want, arrange := range map[string]func(w world, s session){
		"no_worker": func(_ world, s session) { s.send(grouped("a1", "a2")...) },
		"paused": func(_ world, s session) {
			s.send(grouped("a1", "a2")...)
			s.pause(true)
		},
		"group_paused": func(_ world, s session) {
			s.send(grouped("a1")...)
			equal(s.w.t, s.pauseFor("a", 0), 0)
		},
		"dead_letter": func(_ world, s session) {
			s.configure(holdOnDead)
			s.send(grouped("a1", "a2")...)
			s.settle(outcome(s.take(1, "a1")[0], reject, ""))
		},
		"group_rate": func(_ world, s session) {
			s.configure(perGroup(1, day))
			s.send(grouped("a1", "a2")...)
			s.finishAll(1, "a1")
		},
		"stranded": func(w world, _ session) {
			w.sendFiles(domain.Attachment, jobs)
			w.consumer(domain.Inline, jobs, 30)
		},
		"group": func(_ world, s session) {
			s.send(grouped("a1", "a2")...)
			failed := outcome(s.take(1, "a1")[0], again, "no")
			failed.Delay, failed.HasDelay = hourMs, true
			s.settle(failed)
		},
		"unique_key": func(_ world, s session) {
			s.send(unique("old", "k"))
			s.holdForAnHour("old")
			s.send(replacing("new", "k"))
		},
		"concurrency": func(_ world, s session) {
			s.configure(oneAtATime)
			s.send(plain("a", "b")...)
			s.holdForAnHour("a")
		},
		"rate": func(_ world, s session) {
			s.configure(settings{Rate: 1, HasRate: true, RatePeriod: hourMs, HasRatePeriod: true})
			s.send(plain("a", "b")...)
			s.finishAll(9, "a")
		},
		"cancelled_job": func(w world, s session) {
			s.send(grouped("a1", "a2")...)
			equal(w.t, s.beginForce(s.holdForAnHour("a1").MessageID).Result(nil), 0)
		},
		"lost_session no_worker": func(_ world, s session) {
			s.configure(oneAtATime)
			s.send(plain("a", "b")...)
			s.holdForAnHour("a")
			s.end()
		},
		"priority": func(_ world, s session) {
			s.send(ranked("low", 0), ranked("high", 1), ranked("high", 1))
			s.holdForAnHour("high")
		},
		"backlog": func(_ world, s session) {
			s.send(plain("a", "b")...)
			s.holdForAnHour("a")
		},
	} {
		t.Run(want, func(t *testing.T) {
			w := newWorld(t, stallsSoon)
			arrange(w, w.session())
			for range stallTime/time.Second - 1 {
				w.Advance(time.Second)
			}
			w.stalledBy("")
			w.Advance(2 * time.Second)
			w.stalledBy(want)
			equal(t, w.waits().Oldest/1000, 21)
		})
	}
}

func TestBlockedJobsKeepTheirAgeThroughRetriesAndARestart(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	id := s.send(grouped("a1", "a2", "a3")...)
	w.Advance(40 * time.Minute)
	failed := outcome(s.take(1, "a1")[0], again, "no")
	failed.Delay, failed.HasDelay = hourMs, true
	s.settle(failed)
	for range 2 {
		w.Queue().Sample()
		equal(t, int(w.Metric("fitz_queue_oldest_seconds")/60), 40)
		stall := w.waits().BlockedStall
		equal(t, fmt.Sprint(stall.Cause, " ", stall.Key, " ", stall.HeldBy, stall.Waited/60_000), fmt.Sprint("group a ", id, 40))
		w.Restart(0)
	}
	equal(t, w.session().Call(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs}, nil), 0)
	equal(t, w.waits(), wire.QueueInfoReply{})
}

// A delayed job keeps the position of its id, so it can stand in front of jobs that were due long before.
func TestOldReadyJobIsReportedWhereverItStands(t *testing.T) {
	for name, arrange := range map[string]func(w world, s session){
		"behind a delayed job": func(_ world, s session) { s.send(delayedBy(20_000, plain("late")[0]), plain("old")[0]) },
		"after a job of its group": func(w world, s session) {
			id := s.send(grouped("a1", "a2")...)
			s.send(delayedBy(20_000, plain("late")[0]))
			equal(w.t, s.beginForce(id).Result(nil), 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, stallsSoon)
			arrange(w, w.session())
			w.Advance(stallTime + time.Second)
			w.stalledBy("no_worker")
			equal(t, w.waits().Oldest/1000, 21)
		})
	}
}

func TestBlockedJobThatIsReplacedAgainAndAgainIsReported(t *testing.T) {
	for cause, first := range map[string]entry{"group": grouped("a1")[0], "unique_key": unique("a1", "k")} {
		t.Run(cause, func(t *testing.T) {
			w := inMemory(t, stallsSoon)
			s := w.session()
			s.send(first)
			s.holdForAnHour("a1")
			next := replacing("next", "k")
			next.Group, next.HasGroup = first.Group, first.HasGroup
			brief := unique("brief", "l") // which the same batch replaces
			brief.Group, brief.HasGroup = first.Group, first.HasGroup
			for range 3 {
				s.send(next, brief, delayedBy(hourMs, replacing("later", "l")))
				w.Advance(7 * time.Second)
			}
			w.stalledBy(cause)
			equal(t, w.waits().Oldest/1000, 21)
		})
	}
}

// The delays do not count, because no worker could take the job during them.
func TestDebouncedJobThatNeverRunsIsReported(t *testing.T) {
	for _, cause := range []string{"no_worker", "unique_key"} {
		t.Run(cause, func(t *testing.T) {
			w := inMemory(t, stallsSoon)
			s := w.session()
			if cause == "unique_key" {
				s.send(unique("first", "k"))
				s.holdForAnHour("first")
			}
			for range 3 {
				s.send(delayedBy(2000, replacing("never due", "k")))
				w.Advance(time.Second)
				s.send(delayedBy(2000, replacing("due for 7 s", "k")))
				w.Advance(9 * time.Second)
			}
			w.stalledBy(cause)
			equal(t, w.waits().Oldest/1000, 21)
			s.send(delayedBy(2000, replacing("never due", "k")))
			s.send(replacing("at once", "k"))
			equal(t, w.waits().Oldest/1000, 21)
			equal(t, w.Queue().Verify(), nil)
		})
	}
}

func TestGroupStaysStuckWhenABlockedJobLeaves(t *testing.T) {
	w := inMemory(t, stallsSoon)
	s := w.session()
	id := s.send(grouped("a1", "a2", "a3")...)
	s.holdForAnHour("a1")
	w.Advance(stallTime + time.Second)
	equal(t, s.beginForce(id+1).Result(nil), 0)
	w.stalledBy("group")
}

func TestBusyWildcardWorkerCountsAsAWorker(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.enqueue(mail, "long")
	s.ask(every, 3600, 1, 0).gets("long")
	w.session().send(plain("waits")...)
	w.Advance(10 * time.Minute)
	w.stalledBy("backlog")
	equal(t, w.queues(jobs)[0].Consumers, 1)
	s.end()
	equal(t, w.waits().ReadyStall.Cause, wire.QueueStallCauseNoWorker)
}

func TestHeldSlotIsShownAndCanBeFreedForGood(t *testing.T) {
	for name, free := range map[string]func(w world, id uint64){
		"cancel": func(w world, id uint64) { equal(w.t, w.session().free(id, false), 0) },
		"purge": func(w world, _ uint64) {
			request := &wire.QueuePurgeRequest{Route: jobs, FreeSlots: true, HasFreeSlots: true}
			equal(w.t, w.session().Call(wire.TypeQueuePurge, request, nil), 0)
		},
		"admin cancel": func(w world, _ uint64) {
			changed := must(w.adminCancelAndFree(all))
			equal(w.t, changed.Count+changed.Freed, 1)
		},
		"admin purge": func(w world, _ uint64) {
			must(w.Queue().Admin().QueuePurge(w.t.Context(), &admindispatch.QueuePurge{Family: 1, Route: routeOf(jobs), FreeSlots: true}))
		},
	} {
		for _, cancelled := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", cancelled), func(t *testing.T) {
				w := newWorld(t, nil)
				s := w.session()
				id := s.send(grouped("a1")...)
				s.holdForAnHour("a1")
				equal(t, w.waits().HasHeldSlot, false)
				if cancelled {
					equal(t, s.beginForce(id).Result(nil), 0)
				}
				w.PowerCut(0)
				w.Advance(time.Minute)
				equal(t, w.waits().HeldSlot, wire.QueueHeldSlot{ID: id, Cancelled: cancelled, HeldFor: 60_000, ExpiresIn: hourMs - 60_000})
				free(w, id)
				equal(t, w.waits(), wire.QueueInfoReply{})
				w.PowerCut(0)
				w.Check()
				w.session().send(grouped("a2")...)
				w.session().take(9, "a2")
			})
		}
	}
}

func TestSlotOfAConnectedWorkerIsFreedOnlyByForce(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	id := s.send(grouped("a1", "a2")...)
	first := s.holdForAnHour("a1")
	parked := w.session().request(wire.TypeQueueTake, taking(9, 30))
	equal(t, s.free(id, false), wire.CodeQueueMessageNotWaiting)
	equal(t, must(w.adminCancelAndFree(only(id))), adminapi.Changed{})
	both := &wire.QueuePurgeRequest{Route: jobs, FinishedOnly: true, HasFinishedOnly: true, FreeSlots: true, HasFreeSlots: true}
	equal(t, s.Call(wire.TypeQueuePurge, both, nil), wire.CodeQueueBadRequest)
	equal(t, parked.Answered(), false)
	equal(t, s.free(id, true), 0)
	w.delivered(parked, "a2")
	equal(t, s.stale(outcome(first, complete, "")), 1)
	equal(t, s.free(id, true), wire.CodeQueueMessageNotFound)
}
