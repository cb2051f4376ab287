package queue_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestPriorityPrecedesPositionAndOutlastsRetries(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.send(ranked("low", -100), ranked("a", 0), ranked("high", 100), ranked("b", 0), ranked("next", 100), ranked("mid", 1))
	held := s.take(2, "high next")
	s.settle(after(0, outcome(held[0], again, "")), outcome(held[1], reject, ""))
	must(w.adminRetry(jobs, all))
	w.PowerCut(0)
	w.session().take(9, "next high#2 mid a b low")
}

func TestStarvedPriorityIsTheOldest(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	for i, priority := range []int32{-100, 0, 5, 100} {
		s.send(ranked("", priority))
		w.Advance(time.Second)
		equal(t, w.queues(jobs)[0].OldestSeconds, float64(i+1))
	}
}

func TestTimesInMilliseconds(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	at := func(body string, ahead time.Duration) entry {
		return entry{Body: []byte(body), RunAt: uint64(w.Clock.Wall().Add(ahead).UnixMilli()), HasRunAt: true}
	}
	brief, late := entry{Body: []byte("brief"), ExpiresAfterFraction: 200, HasExpiresAfterFraction: true}, at("", time.Hour)
	late.ExpiresAfter, late.HasExpiresAfter = 3600, true
	for _, e := range []entry{delayedBy(200, brief), delayedBy(1, at("", time.Hour)), late, at("", 366*24*time.Hour)} {
		equal(t, s.Call(wire.TypeQueueEnqueueBatch, batchOf("", 0, e), nil), wire.CodeQueueBadRequest)
	}
	sentAt := uint64(w.Clock.Wall().UnixMilli())
	id := s.send(at("past", -time.Hour), at("soon", 750*time.Millisecond), delayedBy(1500, entry{}), brief)
	w.PowerCut(100 * time.Millisecond)
	w.statesFrom(id, "ready delayed delayed ready")
	w.Advance(600 * time.Millisecond)
	w.statesFrom(id, "ready delayed delayed dead")
	w.Advance(750 * time.Millisecond)
	w.statesFrom(id, "ready ready delayed")
	w.Advance(100 * time.Millisecond)
	for _, d := range w.session().take(9, "past soon ") {
		equal(t, d.SentAt, sentAt)
	}
}

func TestGroupsRunInOrderAndTakeTurns(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.send(append(grouped("a1", "a2", "a3", "a4", "b1", "b2", "b3"), plain("x")...)...)
	s.settle(after(0, outcome(s.take(1, "a1")[0], again, "")))
	for _, want := range strings.Fields("b1 x a1#2 b2 a2 b3 a3 a4") {
		s.finishAll(1, want)
	}
	equal(t, w.info(), wire.QueueInfoReply{})
}

func TestFailingHeadHoldsItsGroup(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	entries := grouped("a1", "a2", "a3", "b0", "b1", "b2")
	entries[1].Priority, entries[1].HasPriority = 100, true
	entries[2].ExpiresAfter, entries[2].HasExpiresAfter = 5, true
	entries[3] = delayedBy(hourMs, entries[3])
	id := s.send(entries...)
	held := s.take(9, "a1 b1")
	s.settle(after(time.Minute, outcome(held[0], again, "")))
	w.Advance(5 * time.Second)
	w.statesFrom(id, "delayed blocked dead delayed running blocked")
	w.holds("a1 delayed 1", "a2 delayed 0", "a3 dead 0 expired", "b0 delayed 0", "b1 reserved 0", "b2 delayed 0")
	info := w.info()
	equal(t, fmt.Sprint(info.Blocked, info.Groups, info.HeldGroup, info.HeldBy-id, " ", info.HeldFor), "2 2a0 5000")
	s.settle(outcome(held[1], complete, ""))
	s.finishAll(9, "b2")
	w.Advance(time.Minute)
	s.settle(outcome(s.take(9, "a1#2")[0], reject, ""))
	running := s.take(9, "a2")
	must(w.adminRetry(jobs, all))
	w.statesFrom(id, "blocked running blocked")
	s.settle(outcome(running[0], release, ""))
	w.statesFrom(id, "ready blocked blocked")
}

func TestSuccessorWaitsUntilTheEndIsDurable(t *testing.T) {
	for name, end := range map[string]func(w world, s session, d delivery){
		"complete": func(_ world, s session, d delivery) { s.beginSettle(outcome(d, complete, "")) },
		"reject":   func(_ world, s session, d delivery) { s.beginSettle(outcome(d, reject, "")) },
		"loss": func(w world, s session, _ delivery) {
			s.end()
			w.Advance(10 * time.Second)
		},
		"cancel": func(_ world, s session, d delivery) {
			s.beginForce(d.MessageID)
			s.beginSettle(outcome(d, release, ""))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, func(l *bounds.Limits) { l.QueueAttemptsMax = 1 })
			s := w.session()
			s.send(grouped("a1", "a2")...)
			head := s.take(9, "a1")[0]
			parked := w.session().request(wire.TypeQueueTake, taking(9, 30))
			w.Stall()
			end(w, s, head)
			equal(t, parked.Answered(), false)
			w.Resume()
			w.delivered(parked, "a2")
			w.PowerCut(0)
			w.session().take(9, "a2")
		})
	}
}

func TestGroupConcurrencyChangesInSlices(t *testing.T) {
	const groups = bounds.StorageSliceMax
	w := inMemory(t, nil)
	s := w.session()
	for range 3 {
		entries := make([]entry, groups)
		for i := range entries {
			entries[i].Group, entries[i].HasGroup = fmt.Sprint(i), true
		}
		s.send(entries...)
	}
	s.configure(settings{GroupConcurrency: 2, HasGroupConcurrency: true})
	w.Advance(time.Second)
	equal(t, w.info().Ready, 2*groups)
	s.configure(settings{HasGroupConcurrency: true}) // the clock stands, so only the first slice is reviewed
	taken := 0
	for range 4 {
		var reply wire.QueueTakeReply
		equal(t, s.Call(wire.TypeQueueTake, taking(groups, 0), &reply), 0)
		taken += len(reply.Deliveries)
	}
	equal(t, taken, groups)
}

func TestStubKeepsThePlacesOfARemovedJob(t *testing.T) {
	ends := map[string]func(w world, s session, d delivery){
		"outcome": func(w world, s session, d delivery) { equal(w.t, s.stale(outcome(d, again, "")), 1) },
		"expiry":  func(w world, _ session, _ delivery) { w.Advance(10 * time.Second) },
		"expiry without a session": func(w world, s session, _ delivery) {
			s.end()
			w.Advance(10 * time.Second)
		},
		"COMPLETE": func(w world, s session, d delivery) {
			equal(w.t, s.complete(message{ConcreteRoute: jobs, MessageID: d.MessageID, Token: d.Token}), wire.CodeQueueMessageNotFound)
		},
		"commit with the token":   func(w world, _ session, d delivery) { w.session().commit(completePart(d, true)) },
		"commit from the session": func(_ world, s session, d delivery) { s.commit(completePart(d, false)) },
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, nil)
			s, other := w.session(), w.session()
			id := s.send(grouped("a1", "a2")...)
			head := s.take(9, "a1")[0]
			equal(t, other.Call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobs, MessageID: id}, nil), wire.CodeQueueMessageNotWaiting)
			equal(t, other.beginForce(id).Result(nil), 0)
			equal(t, s.beginKeep(head, 30).Result(nil), wire.CodeQueueMessageNotFound)
			equal(t, other.commit(completePart(head, false)).Kind, wire.CommitVerdictKindRejected)
			w.statesFrom(id, "unknown blocked")
			w.holds("a2 delayed 0")
			end(w, s, head)
			other.take(9, "a2")
		})
	}
}

func TestStubOfAKeptReservationIsStored(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.configure(settings{Concurrency: 1, HasConcurrency: true})
	s.send(plain("a", "b")...)
	late := s.take(9, "a")[0]
	w.Advance(10 * time.Second)
	holder := s.take(9, "a#2")[0]
	s.keep(holder, 20)
	s.settle(outcome(late, complete, ""))
	w.PowerCut(0)
	w.Check()
	equal(t, len(w.Repair(nil)), 0)
	s = w.session()
	s.take(9, "")
	equal(t, s.stale(outcome(holder, complete, "")), 1)
	w.PowerCut(0)
	w.session().take(9, "b")
}

func TestUniqueKeepsTheUnfinishedJob(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueDepthMax = 2 })
	s := w.controlling()
	id := s.send(unique("a", "k"))
	request := batchOf("key", 0, unique("again", "k"), unique("b", "l"), unique("again", "l"))
	first := s.sendBatch(request)
	equal(t, fmt.Sprint(first.Duplicates), fmt.Sprint([]wire.QueueDuplicate{{Entry: 0, MessageID: id}, {Entry: 2, MessageID: first.FirstID + 1}}))
	running := s.take(1, "a")[0]
	var single wire.QueueEnqueueReply
	equal(t, s.Call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobs, Unique: "k", HasUnique: true}, &single), 0)
	equal(t, single, wire.QueueEnqueueReply{MessageID: id, Duplicate: true, HasDuplicate: true})
	results := s.commit(sendPart(unique("next", "k")), completePart(running, true), sendPart(unique("again", "k"))).Committed.Results
	equal(t, results[0] > id && results[2] == results[0], true)

	w.PowerCut(0)
	equal(t, w.session().sendBatch(request).HasDuplicates, false) // a released client could not decode it
	s = w.controlling()
	resent := s.sendBatch(request)
	equal(t, fmt.Sprint(resent.Duplicate, resent.Duplicates), fmt.Sprint(true, first.Duplicates))
	s.settle(outcome(s.take(1, "b")[0], reject, ""))
	s.finishAll(1, "next")
	s.send(unique("c", "l"))
	equal(t, must(w.adminRetry(jobs, all)), adminapi.Changed{Skipped: 1})
}

func TestReplaceCancelsWhatWaits(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueDepthMax = 2 })
	s := w.session()
	s.configure(settings{KeepFinished: hourMs, HasKeepFinished: true})
	equal(t, s.Call(wire.TypeQueueEnqueueBatch, batchOf("", 0, entry{Replace: true, HasReplace: true}), nil), wire.CodeQueueBadRequest)
	id := s.send(replacing("1", "k"))
	running := s.take(9, "1")[0]
	w.Stall()
	s.request(wire.TypeQueueEnqueueBatch, batchOf("", 0, replacing("2", "k"), replacing("3", "k")))
	last := s.request(wire.TypeQueueEnqueueBatch, batchOf("", 0, replacing("4", "k")))
	w.Resume()
	equal(t, last.Result(nil), 0)
	w.statesFrom(id, "running cancelled cancelled blocked")
	s.settle(outcome(running, again, "failed"))
	w.PowerCut(0)
	w.statesFrom(id, "cancelled cancelled cancelled ready")
	w.Check()
}

func TestGroupsAndKeysCountForTheIndex(t *testing.T) {
	w := inMemory(t, nil)
	s := w.controlling()
	s.send(entry{})
	room := bounds.QueueOverhead + 4*len(jobs) + 2*bounds.QueueMessageOverhead + 128 + 2*(320+1)
	equal(t, w.Limits.Set("queue_index_bytes_max", int64(room)), nil)
	e := grouped("a")[0]
	e.Unique, e.HasUnique = "kk", true
	equal(t, s.Call(wire.TypeQueueEnqueueBatch, batchOf("", 0, e), nil), wire.CodeQueueFull)
	e.Unique = "k"
	for range 3 {
		s.send(e)
		equal(t, s.beginForce(s.sendBatch(batchOf("", 0, e)).Duplicates[0].MessageID).Result(nil), 0)
	}
}

func TestJobsOfTheSameTimeKeepTheirOrder(t *testing.T) {
	const n = bounds.StorageSliceMax + 1
	w := inMemory(t, nil)
	s, start := w.session(), w.Clock.Wall()
	at := func(body string, ms int64) entry {
		e := grouped(body)[0]
		e.RunAt, e.HasRunAt = uint64(start.UnixMilli()+ms), true
		return e
	}
	w.Advance(900 * time.Microsecond) // which moves the deadline of a1 behind that of the others
	s.send(at("a1", 1000), at("b1", 2003))
	w.Advance(100 * time.Microsecond)
	for range n {
		s.send(at("a2", 1000))
	}
	parked := w.session().request(wire.TypeQueueTake, taking(9, 30))
	w.Advance(2003 * time.Millisecond)
	w.delivered(parked, "a1")
	s.send(at("b2", 2003)) // before the timer of b1 has fired
	s.take(9, "b1")
}

func TestPurgeUnblocksNoJob(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	for range 3 {
		s.send(grouped(slices.Repeat([]string{"a"}, bounds.QueueBatchMax)...)...)
	}
	s.settle(after(time.Hour, outcome(s.take(1, "a")[0], again, "")))
	parked := w.session().request(wire.TypeQueueTake, taking(9, 30))
	equal(t, s.Call(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs}, nil), 0)
	equal(t, parked.Answered(), false)
	equal(t, w.info(), wire.QueueInfoReply{})
}

func TestRequeueingRevivesTheNewestOfAKey(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	for _, e := range []entry{unique("v1", "k"), plain("other")[0], unique("v2", "k")} {
		s.send(e)
		s.settle(outcome(s.take(1, string(e.Body))[0], reject, ""))
	}
	equal(t, must(w.adminRetry(jobs, all)), adminapi.Changed{Count: 2, Bytes: 7, Skipped: 1})
	s.take(9, "other v2")
}

func TestGroupsWaitForTheHandlersOfTheLastLeader(t *testing.T) {
	w := newWorld(t, nil)
	w.session().send(grouped("a1")...)
	w.session().enqueue(mail, "plain")
	w.PowerCut(0)
	w.Queue().HoldGroups(w.Clock.Now().Add(5 * time.Second))
	s := w.session()
	s.reserve(every, 9, 0).gets("plain")
	parked := s.request(wire.TypeQueueTake, taking(9, 30))
	s.pause(true)
	s.pause(false)
	w.Advance(4900 * time.Millisecond)
	equal(t, w.info().Gate, wire.QueueGateFailover)
	equal(t, parked.Answered(), false)
	w.Advance(100 * time.Millisecond)
	s.settle(outcome(w.delivered(parked, "a1").Deliveries[0], complete, ""))
	w.Advance(2 * time.Hour)
	equal(t, len(w.queues(jobs)), 0)
}
