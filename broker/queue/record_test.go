package queue_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestRecordStaysForItsTime(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.configure(settings{KeepFinished: hourMs, HasKeepFinished: true})
	first := grouped("a")[0]
	first.Unique, first.HasUnique, first.Priority, first.HasPriority, first.MaxAttempts, first.HasMaxAttempts = "k", true, 7, true, 5, true
	sentAt := uint64(w.Clock.Wall().UnixMilli())
	id := s.send(first, keptFor(0, entry{Body: []byte("b")}), keptFor(2*hourMs, entry{}))
	s.settle(after(time.Second, outcome(s.take(1, "a")[0], again, "why")))
	w.Advance(time.Second)
	held := s.take(2, "a#2 b")
	s.settle(withResult(held[0], "42"), withResult(held[1], "unkept"))
	equal(t, s.beginForce(id+2).Result(nil), 0)
	w.PowerCut(0)
	w.Check()
	equal(t, len(w.Repair(nil)), 0)
	equal(t, fmt.Sprint(w.get(id)), fmt.Sprint(wire.QueueJobRecord{
		ID: id, State: wire.QueueJobStateCompleted, Attempts: 1, MaxAttempts: 5, Priority: 7, Group: "a", Unique: "k",
		SentAt: sentAt, HasSentAt: true, FinishedAt: sentAt + 1000, HasFinishedAt: true, LastError: "why", Result: []byte("42"),
	}))
	var listed []string
	equal(t, w.Queue().Admin().QueueFinished(t.Context(), &admindispatch.QueueFinished{Family: 1, Route: routeOf(jobs)}, func(j adminapi.QueueJob) bool {
		listed = append(listed, j.State)
		return true
	}), nil)
	equal(t, fmt.Sprint(listed), "[cancelled completed]")
	w.statesFrom(id, "completed unknown cancelled")
	w.Advance(time.Hour)
	w.statesFrom(id, "unknown unknown cancelled")
	w.Restart(time.Hour)
	w.Advance(time.Second)
	for _, table := range []store.Table{store.QueueRecords, store.QueueRecordExpiries, store.QueueReasons} {
		equal(t, w.Store.Each(table, func(store.Key, []byte) bool { return false }), nil)
	}
}

func TestRecordsBeyondTheirLimitAreEvicted(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueRecordsMax = 2 })
	s := w.session()
	id := s.send(keptFor(4*hourMs, entry{}), keptFor(hourMs, entry{}), keptFor(2*hourMs, entry{}), keptFor(3*hourMs, entry{}))
	held := s.take(9, "   ")
	s.settle(outcome(held[1], complete, ""), outcome(held[2], complete, ""), outcome(held[3], complete, ""))
	s.settle(outcome(held[0], complete, ""))
	w.statesFrom(id, "unknown unknown completed completed")

	s.configure(settings{Route: mail, KeepFinished: 1000, HasKeepFinished: true}) // another queue's brief record stays
	s.enqueue(mail, "a")
	equal(t, s.complete(s.reserve(mail, 1, 0).gets("a")[0]), 0)
	w.statesFrom(id, "unknown unknown unknown completed")
	equal(t, w.Metric("fitz_queue_records_evicted_total"), 3)

	waiting := s.send(entry{})
	equal(t, w.info().Finished, 1)
	var purged wire.QueuePurgeReply
	equal(t, s.Call(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs, FinishedOnly: true, HasFinishedOnly: true}, &purged), 0)
	equal(t, [2]uint64{purged.Count, w.info().Finished}, [2]uint64{1, 0})
	w.statesFrom(waiting, "ready")
	w.Check()
}

func TestFullStorageDropsOnlyTheResult(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	id := s.send(keptFor(hourMs, entry{}), keptFor(hourMs, entry{}), entry{})
	held := s.take(3, "  ")
	w.Fill(true)
	w.Advance(time.Second)
	s.settle(withResult(held[0], "42"))
	part := completePart(held[1], true)
	part.Complete.Result, part.Complete.HasResult = []byte("42"), true
	equal(t, s.commit(part).Kind, wire.CommitVerdictKindCommitted)
	s.settle(withResult(held[2], "42"))
	w.readsFrom(id, "dropped", "dropped", "dropped")
	equal(t, s.beginWait(id, 0).Result(nil), wire.CodeQueueResultDropped)
	w.awaited(s.beginWait(id+2, 0), "completed 42") // from its ending
	equal(t, w.info().Finished, 2)
}

func TestWaitEndsWithTheJob(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueJobWaitsPerSessionMax = 4 })
	s, worker := w.session(), w.session()
	id := s.send(append(plain("a", "b", "c"), expiring("d", 5))...)
	done, failed, slow, expired := s.beginWait(id, hourMs), s.beginWait(id+1, hourMs), s.beginWait(id+2, 2000), s.beginWait(id+3, hourMs)
	equal(t, s.beginWait(id, 1).Result(nil), wire.CodeQueueFull)
	held := worker.take(3, "a b c")
	w.Stall()
	worker.beginSettle(withResult(held[0], "42"), outcome(held[1], reject, "why"))
	equal(t, done.Answered() || failed.Answered(), false)
	w.Resume()
	w.awaited(done, "completed 42")
	w.awaited(failed, "dead why")
	w.awaited(s.beginWait(id, hourMs), "completed 42")
	w.awaited(s.beginWait(id+1, hourMs), "dead why")
	w.Advance(5 * time.Second)
	w.awaited(slow, "running")
	w.awaited(expired, "dead expired")

	cancelled := s.beginWait(id+2, hourMs)
	equal(t, cancelled.Cancel(), true)
	equal(t, cancelled.Result(nil), wire.CodeRequestCancelled)
	s.beginWait(id+2, hourMs)
	s.end()
	worker.settle(outcome(held[2], complete, ""))
}

func TestProgressEndsWithTheReservation(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	id := s.send(entry{})
	d := s.take(1, "")[0]
	report := func(from session, token uint64) wire.Code {
		return from.Call(wire.TypeQueueProgress, &wire.QueueProgressRequest{Route: jobs, MessageID: id, Token: token, Progress: "half"}, nil)
	}
	equal(t, report(s, d.Token+1), wire.CodeQueueInflightExpired)
	equal(t, report(w.session(), d.Token), wire.CodeQueueInflightExpired)
	writes := w.changes()
	equal(t, report(s, d.Token), 0)
	equal(t, w.changes(), writes)
	equal(t, w.get(id).Progress, "half")
	s.settle(outcome(d, release, ""))
	s.take(1, "")
	equal(t, w.get(id).Progress, "")
}

func TestSalvageRebuildsWhatRecordsNeed(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.configure(settings{KeepFinished: hourMs, HasKeepFinished: true})
	id := s.send(plain("a", "b")...)
	s.settle(after(0, outcome(s.take(1, "a")[0], again, "why")))
	s.finishAll(9, "b a#2")
	var damage store.Batch
	damage.DeleteRange(store.QueueRecordExpiries.Key(1, "", nil), store.QueueRecordExpiries.End(1, ""))
	damage.Delete(store.QueueReasons.At(1, "", id))
	damage.Set(store.QueueRecords.At(1, "r/a/jobs", id+1), []byte{1})
	damage.Set(store.QueuePolicies.Key(1, "r/a/jobs", nil), []byte{1})
	equal(t, len(w.Repair(damage)), 3)
	w.Check()
	w.statesFrom(id, "completed unknown")
}
