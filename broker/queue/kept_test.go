package queue_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestRecordKeepsItsJobsHistory(t *testing.T) {
	w, s := keeping(t, nil)
	id := s.finishOrder()
	for range 2 {
		s.hasOrder(id)
		s.keptResults(id, "pack", "completed:A completed:B")
		r, child := s.record(id), s.record(id+1)
		equal(t, fmt.Sprintln(r.HistoryKept, r.HistoryDropped, r.LastError, string(r.Result)), "true false timeout shipped\n")
		equal(t, child.Parent, wire.QueueParent{Route: jobs, ID: id, Step: "pack"})
		equal(t, child.Depth, 1)
		s.hasNoSteps()
		s.restart()
		s = w.historian()
	}
	equal(t, len(w.Repair(nil)), 0)
	w.historian().hasOrder(id)
}

//
func TestJobWithoutTheSettingLeavesOnlyItsRecord(t *testing.T) {
	w, s := keeping(t, nil)
	s.configure(settings{HasKeepHistory: true})
	id := s.finishOrder()
	w.hasRowsIn("oje")
	equal(t, s.record(id).HistoryKept || s.record(id+1).HasParent, false)
}

//
func TestNoRowOutlivesItsRecord(t *testing.T) {
	purge := func(s historian) {
		equal(t, s.Call(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs}, nil), 0)
	}
	for name, end := range map[string]func(s historian){
		"expiry": func(s historian) {
			s.finishOrder()
			s.w.Advance(time.Hour + time.Second)
		},
		"purge": func(s historian) {
			s.finishOrder()
			purge(s)
		},
		"purge before the steps are copied": func(s historian) {
			d := s.runOrder()
			s.w.Stall()
			done := s.beginSettle(outcome(d, complete, ""))
			purged := s.request(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs})
			s.w.Resume()
			equal(t, done.Result(nil)+purged.Result(nil), 0)
		},
		"amendment": func(s historian) {
			d := s.runOrder()
			equal(t, s.beginForce(d.MessageID).Result(nil), 0)
			s.stale(withResult(d, "late"))
			equal(t, string(s.record(d.MessageID).Result), "late")
			s.hasOrder(d.MessageID)
			s.w.Check()
			s.w.Advance(time.Hour + time.Second)
		},
		"many steps": func(s historian) {
			d := s.runOrder()
			s.w.many(100, func(i int) *request { return s.beginSet(d.MessageID, fmt.Sprint(i), "v") })
			s.settle(outcome(d, complete, ""))
			purge(s)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, s := keeping(t, nil)
			end(s)
			w.hasRowsIn("")
			w.Check()
		})
	}
}

//
func TestEvictedRecordTakesItsHistoryWithIt(t *testing.T) {
	w, s := keeping(t, func(l *bounds.Limits) { l.QueueRecordsMax = 1 })
	s.finishOrder()
	w.Advance(time.Second)
	s.send(plain("later")...)
	s.finishAll(1, "later")
	w.hasRowsIn("ojb")
	w.Check()
}

//
func TestKeepHistoryAloneKeepsADay(t *testing.T) {
	w, s := keeping(t, nil)
	s.configure(settings{HasKeepFinished: true})
	id := s.send(entry{Body: []byte("a")}, keptFor(0, entry{Body: []byte("b")}), keptFor(hourMs, entry{Body: []byte("c")}))
	s.finishAll(3, "a b c")
	w.statesFrom(id, "completed unknown completed")
	w.Advance(23 * time.Hour)
	w.statesFrom(id, "completed unknown unknown")
	w.Advance(time.Hour)
	w.hasRowsIn("")
}

//
func TestStepsAreCopiedAfterARestart(t *testing.T) {
	for written := 0; written <= 2; written++ { // of the copying and the deletion of the originals
		w, s := keeping(t, nil)
		id := s.finishOrder()
		var undo store.Batch
		for _, name := range []string{"charge", "pack"} {
			step := rows.StepRef{Path: routeOf(jobs).Path(), ID: id, Name: name}
			if written < 2 || name == "charge" {
				value, _, _ := w.Store.Get(step.KeptKey(1))
				undo.Set(step.Key(1), value)
			}
			if written == 0 {
				undo.Delete(step.KeptKey(1))
			}
		}
		w.Store.Submit(store.Change{Batch: undo})
		equal(t, w.Store.Flush(), nil)
		s.hasOrder(id)
		w.Check()
		s.restart().hasNoSteps()
		w.historian().hasOrder(id)
	}
}

//
func TestHistoryOutlastsAFailoverAndARestore(t *testing.T) {
	w, s := keeping(t, nil)
	standby := w.follow()
	id := s.finishOrder()
	storetest.TakeOver(w.World, standby)
	w.historian().hasOrder(id)
	equal(t, w.info().Finished, 3)

	var backup bytes.Buffer
	equal(t, w.Store.Backup(t.Context(), &backup), nil)
	w.Restore(backup.Bytes())
	w.Check()
	w.historian().hasOrder(id)
	w.Advance(time.Hour + time.Second)
	w.hasRowsIn("")
}

//
func TestPowerCutLeavesAJobOrItsWholeHistory(t *testing.T) {
	for cut, reached := 0, true; reached; cut++ {
		w, s := keeping(t, nil)
		d := s.runOrder()
		w.CutAfter(cut)
		s.settle(outcome(d, complete, ""))
		w.Settle()
		equal(t, w.Store.Flush(), nil)
		reached = w.Dark()
		w.PowerCut(0)
		w.Settle()
		w.Check()
		w.historian().hasOrder(d.MessageID)
	}
}

//
func TestCancelledFlowKeepsItsStepsAndCancelsItsChildren(t *testing.T) {
	w, s := keeping(t, nil)
	id := s.send(plain("order")...)
	d := s.take(1, "order")[0]
	s.sendBatch(batchUnder(id, "pack", plain("a", "b")...))
	s.await(d, "pack", untimed, "suspended")
	s.settle(withResult(s.take(1, "a")[0], "A"))

	var whileCopying string
	w.OnRead(func(key []byte) {
		if store.Table(key[0]) == store.QueueSteps && whileCopying == "" {
			child := admindispatch.QueueJob{Family: 1, Route: routeOf(jobs), ID: id + 2}
			whileCopying = must(w.Queue().Admin().QueueJob(t.Context(), &child)).State
		}
	})
	equal(t, s.beginForce(id).Result(nil), 0)
	w.Settle()
	equal(t, whileCopying, "cancelled")

	s.hasNoSteps()
	s.keptResults(id, "pack", "completed:A cancelled:")
	step := s.listSteps(finishedSteps(id))[0]
	equal(t, fmt.Sprintln(step.State, step.Awaited, step.Completed, step.Failed), "open true 1 1\n")
	w.Check()
}

//
func TestLargeHistoryIsCopiedInSlicesAndReadInPages(t *testing.T) {
	w, s := keeping(t, nil)
	id := s.send(plain("order")...)
	d, value := s.take(1, "order")[0], strings.Repeat("v", bounds.QueueResultBytesMax)
	const count = 150
	w.many(count, func(i int) *request { return s.beginSet(id, fmt.Sprint(count-i), value) })
	for _, child := range s.fanOut(d, strings.Fields("a b c d e")...) {
		s.settle(withResult(child, value))
	}
	s.settle(outcome(s.next(), complete, ""))
	s.hasNoSteps()
	steps := s.listSteps(finishedSteps(id))
	equal(t, len(steps), count+1)
	for i, step := range steps[:count] {
		equal(t, step.Name+string(step.Value), fmt.Sprint(count-i, value))
	}
	equal(t, s.keptResults(id, "pack", strings.TrimSpace(strings.Repeat("completed:"+value+" ", 5))), 2)
	for name, want := range map[string]int{"7": 1, "none": 0} {
		r := finishedSteps(id)
		r.Name, r.HasName = name, true
		equal(t, len(s.listSteps(r)), want)
	}
	w.Check()
}

//
func TestHistoryIsDroppedNearTheQuota(t *testing.T) {
	const quota = 1 << 20
	w := world{storetest.New(t, storetest.Options{Memory: true, Quotas: store.Quotas{1: quota}}), t}
	s := w.historian()
	s.configure(settings{KeepHistory: true, HasKeepHistory: true})
	body := strings.Repeat("x", quota/64)
	first, sent := s.enqueue(jobs, body), uint64(1)
	for s.try(jobs, body, 0) == 0 {
		sent++
	}
	for range sent {
		s.settle(outcome(s.next(), complete, ""))
		w.Settle()
	}
	equal(t, s.record(first).HistoryDropped, true)
	equal(t, s.keptBody(first), "4016")
	equal(t, s.keptBody(first+sent-1) == body, true)
	if dropped := w.Metric("fitz_queue_histories_dropped_total"); dropped < 7 || dropped > 11 {
		t.Errorf("%v of %d histories were dropped, and not about an eighth", dropped, sent)
	}
	equal(t, s.try(jobs, body, 0), 0)
	w.Check()
}

//
func TestOnlyAJobWithFilesLosesItsHistoryNearTheirLimit(t *testing.T) {
	w, s := keeping(t, func(l *bounds.Limits) { l.AttachmentFamilyBytesMax = 1 << 20 })
	d := s.runOrder()
	s.Upload(make([]byte, 15<<16))
	id := s.send(plain("small")...)
	s.settle(outcome(d, complete, ""), outcome(s.next(), complete, ""))
	equal(t, s.keptBody(d.MessageID)+" "+s.keptBody(id), "4016 small")
	w.hasRowsIn("ojbe")
}

//
func TestOnlyTheOptionFindsAFinishedJob(t *testing.T) {
	w, s := keeping(t, nil)
	id := s.finishOrder()
	equal(t, s.Call(wire.TypeQueueSteps, &wire.QueueStepsRequest{Route: jobs, MessageID: id}, nil), wire.CodeQueueMessageNotFound)
	equal(t, s.Call(wire.TypeQueueStepJobs, &wire.QueueStepJobsRequest{Route: jobs, MessageID: id, Name: "pack"}, nil), wire.CodeQueueMessageNotFound)
	equal(t, s.Call(wire.TypeQueueReadBody, &wire.QueueReadBodyRequest{Route: jobs, MessageID: id}, nil), wire.CodeQueueMessageNotFound)
	equal(t, s.byKey("k", false).State, wire.QueueJobStateUnknown)

	s.configure(settings{HasKeepHistory: true})
	plainID := s.send(plain("a")...)
	equal(t, s.keptBody(plainID), "a")
	s.finishAll(1, "a")
	equal(t, s.keptBody(plainID)+" "+s.keptBody(plainID+1), "4016 4003")
	equal(t, s.Call(wire.TypeQueueSteps, finishedSteps(plainID), nil), wire.CodeQueueNoHistory)
	_, code := w.failuresOf(plainID)
	equal(t, code, wire.CodeQueueMessageNotFound)
	s.hasOrder(id)
}

//
func TestChildWithoutARecordHasTheEndThatItsStepSaw(t *testing.T) {
	_, s := keeping(t, nil)
	id := s.send(plain("order")...)
	d := s.take(1, "order")[0]
	s.sendBatch(batchUnder(id, "pack", keptFor(0, plain("a")[0]), keptFor(0, plain("b")[0])))
	children := s.take(2, "a b")
	s.settle(withResult(children[0], "A"))
	s.settle(outcome(d, complete, ""))
	s.keptResults(id, "pack", "completed: running:")
	s.settle(withResult(children[1], "B"))
	s.keptResults(id, "pack", "completed: unknown:")
}

//
func TestOperatorSeesAFinishedFlowFromEachOfItsJobs(t *testing.T) {
	w, s := keeping(t, nil)
	id, admin := s.finishOrder(), w.Queue().Admin()
	for _, from := range []uint64{id, id + 2} {
		flow := must(admin.QueueFlow(t.Context(), &admindispatch.QueueFlow{Family: 1, Route: routeOf(jobs), ID: from}))
		order, child := flow.Jobs[0], flow.Jobs[2]
		equal(t, fmt.Sprintln(flow.JobCount, flow.Completed, order.Attempts, order.LastError), "3 3 1 timeout\n")
		equal(t, fmt.Sprint(order.Steps[1].Jobs), fmt.Sprint([]uint64{id + 1, id + 2}))
		equal(t, child.HistoryKept && child.FinishedAt != "" && child.Dependents == 1, true)
	}
	encoded := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	flow := must(admin.QueueFlow(t.Context(), &admindispatch.QueueFlow{Family: 1, Route: routeOf(jobs), ID: id, Step: "charge", Values: true}))
	equal(t, flow.Value+flow.Jobs[0].Steps[0].Value, encoded("ch_1")+encoded("ch_1"))
	job := must(admin.QueueJob(t.Context(), &admindispatch.QueueJob{Family: 1, Route: routeOf(jobs), ID: id}))
	equal(t, fmt.Sprintln(job.Body, job.Size, job.Headers, job.AttachmentSize), encoded("order")+" 5 [{customer 7}] 7\n")
	failures := must(admin.QueueFailures(t.Context(), &admindispatch.QueueFailures{Family: 1, Route: routeOf(jobs), ID: id}))
	equal(t, failures.Failures[0].Trace, "trace of timeout")
}

//
func TestUniqueKeyFindsTheNewestKeptJob(t *testing.T) {
	w, s := keeping(t, nil)
	first := s.send(keptFor(2*hourMs, unique("a", "k")), unique("other", "k\x00"))
	s.finishAll(2, "a other")
	second := s.send(unique("b", "k"))
	equal(t, s.byKey("k", true).State, wire.QueueJobStateReady)
	s.finishAll(1, "b")
	equal(t, s.byKey("k", true).ID, second)
	w.Advance(time.Hour)
	equal(t, s.byKey("k", true).ID, first)
	w.Advance(time.Hour)
	equal(t, s.byKey("k", true).State, wire.QueueJobStateUnknown)
}

//
func TestStepsHaveTheirTimes(t *testing.T) {
	w, s := keeping(t, nil)
	id, start := s.send(plain("order")...), uint64(w.Clock.Wall().UnixMilli())
	s.set(id, "charge", "")
	s.await(s.next(), "approval", time.Minute, "suspended")
	w.Advance(time.Second)
	s.set(id, "approval", "grace")
	s.await(s.next(), "sleep", 2*time.Second, "suspended")
	w.Advance(5 * time.Second)
	check := func() {
		var got []string
		for _, step := range w.historian().listSteps(finishedSteps(id)) {
			got = append(got, fmt.Sprint(step.CreatedAt-start, step.HasDoneAt, max(step.DoneAt, start)-start))
		}
		equal(t, strings.Join(got, ", "), "0 false 0, 0 true 1000, 1000 true 3000")
	}
	check()
	next := s.restart()
	check()
	next.settle(outcome(next.next(), complete, ""))
	check()
}

//
func TestCheckAndSalvageOfHistories(t *testing.T) {
	path := routeOf(jobs).Path()
	charge := func(id uint64) []byte { return rows.StepRef{Path: path, ID: id, Name: "charge"}.KeptKey(1) }
	for name, c := range map[string]struct {
		key         func(id uint64) []byte
		lost        int
		body, steps string
	}{
		"body":    {func(id uint64) []byte { return rows.BodyKey(1, id) }, 1, "4016", ""},
		"files":   {func(id uint64) []byte { return store.ReferenceKey(rows.BodyKey(1, id)) }, 1, "4016", ""},
		"record":  {func(id uint64) []byte { return store.QueueRecords.At(1, path, id) }, 0, "4003", ""},
		"key":     {func(id uint64) []byte { return rows.RecordKey(1, path, "k", id) }, 0, "order+invoice", "charge:done:ch_1 pack:done:"},
		"step":    {charge, 1, "order+invoice", "pack:done:"},
		"outline": {func(id uint64) []byte { return rows.OutlineKey(1, path, id) }, 1, "order+invoice", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w, s := keeping(t, nil)
			id := s.finishOrder()
			var damage store.Batch
			damage.Delete(c.key(id))
			w.Store.Submit(store.Change{Batch: damage})
			equal(t, w.Store.Flush(), nil)
			_, err := w.Queue().Check()
			equal(t, err != nil, true)

			equal(t, len(w.Repair(nil)), c.lost)
			w.Check()
			s = w.historian()
			equal(t, s.keptBody(id), c.body)
			if c.body == "order+invoice" {
				s.keptSteps(id, c.steps)
			}
			w.Advance(time.Hour + time.Second)
			w.hasRowsIn("")
		})
	}
}
