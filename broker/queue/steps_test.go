package queue_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestFirstValueOfAStepOutlastsRetriesAndRestarts(t *testing.T) {
	_, s, order := startFlow(t, nil)
	equal(t, s.set(order.MessageID, "charge", "first").Duplicate, false)
	s.settle(after(0, outcome(order, again, "failed")))
	s = s.restart()
	second := s.set(order.MessageID, "charge", "second")
	equal(t, fmt.Sprintf("%s %t", second.Value, second.Duplicate), "first true")
	order = s.take(1, "order#2")[0]
	s.await(order, "charge", untimed, "done first")
	s.settle(outcome(order, complete, ""))
	equal(t, s.beginSet(order.MessageID, "charge", "").Result(nil), wire.CodeQueueMessageNotFound)
	s.hasNoSteps()
}

//
func TestStepIsNeitherSeenNorWakesBeforeItIsDurable(t *testing.T) {
	w, s, order := startFlow(t, nil)
	s.await(order, "approval", untimed, "suspended")
	w.Stall()
	requests := []*request{
		s.beginSet(order.MessageID, "approval", "yes"), s.beginSet(order.MessageID, "approval", "no"),
		s.request(wire.TypeQueueSteps, &wire.QueueStepsRequest{Route: jobs, MessageID: order.MessageID}),
	}
	equal(t, slices.ContainsFunc(requests, (*request).Answered), false)
	s.take(1, "")
	w.Resume()
	var listed wire.QueueStepsReply
	equal(t, requests[2].Result(&listed), 0)
	equal(t, string(listed.Steps[0].Value), "yes")
	s.await(s.take(1, "order")[0], "approval", untimed, "done yes")
}

//
func TestAwaitOfAStepEndsTheDeliveryAndFreesItsSlot(t *testing.T) {
	w, s, order := startFlow(t, nil)
	s.configure(settings{Concurrency: 1, HasConcurrency: true, MaxAttempts: 1, HasMaxAttempts: true})
	s.send(plain("other")...)
	wrong := order
	wrong.Token++
	equal(t, s.beginAwait(wrong, "nap", untimed).Result(nil), wire.CodeQueueInflightExpired)
	w.Stall()
	s.beginAwait(order, "nap", time.Hour)
	resent := w.stepper().beginAwait(order, "nap", time.Hour)
	equal(t, resent.Answered(), false)
	w.Resume()
	equal(t, resent.Result(nil), 0)
	equal(t, s.beginAwait(order, "another", untimed).Result(nil), wire.CodeQueueInflightExpired)
	equal(t, s.stale(outcome(order, complete, "")), 1)
	s.finishAll(9, "other")
	r := s.record(order.MessageID)
	equal(t, fmt.Sprintf("%v %s %d %t", r.State, r.AwaitedStep, r.Attempts, r.HasReadyAt), "blocked nap 0 true")
	equal(t, w.get(order.MessageID).HasAwaitedStep, false)
	equal(t, s.reschedule(order.MessageID, 0), wire.CodeQueueMessageNotWaiting)
	equal(t, s.setPriority(order.MessageID, 3), 0)
	w.opensAfter(time.Hour, "order")
	s.hasNoSteps()
}

//
func TestStepKeepsItsFirstDeadlineAndItsTimeout(t *testing.T) {
	w, s, order := startFlow(t, nil)
	s.await(order, "now", 0, "timed_out")
	s.await(order, "approval", time.Hour, "suspended")
	w.Advance(59 * time.Minute)
	s = s.restart()
	s.take(1, "")
	w.Advance(time.Minute + timerSlack)
	s.await(s.take(1, "order")[0], "approval", day, "timed_out")
	s = s.restart()
	equal(t, s.set(order.MessageID, "approval", "late").TimedOut, true)
	equal(t, s.tryBatch(batchUnder(order.MessageID, "approval", plain("a")...)), wire.CodeQueueBadRequest)
}

//
func TestJobThatWaitsForAStepExpiresAndCanBeRetried(t *testing.T) {
	w := newWorld(t, nil)
	s := w.stepper()
	id := s.send(expiring("order", 60))
	s.await(s.take(1, "order")[0], "nap", time.Hour, "suspended")
	w.Advance(30 * time.Minute)
	equal(t, w.get(id).LastError, "expired")
	equal(t, s.retry(id).Count, 1)
	w.opensAfter(30*time.Minute, "order")
}

//
func TestJobWithASuccessorIsCancelledInsteadOfWaitingForAStep(t *testing.T) {
	s := newWorld(t, nil).stepper()
	id := s.send(unique("old", "k"))
	old := s.take(1, "old")[0]
	s.sendBatch(batchUnder(id, "pack", plain("child")...))
	s.send(replacing("new", "k"))
	s.await(old, "pack", untimed, "suspended")
	s.finishAll(9, "new")
	s.hasNoSteps()
}

//
func TestAwaitOfAStepFreesTheGroupOfACancelledJob(t *testing.T) {
	s := newWorld(t, nil).stepper()
	id := s.send(grouped("a1", "a2")...)
	first := s.take(9, "a1")[0]
	s.beginForce(id)
	equal(t, s.beginAwait(first, "nap", untimed).Result(nil), wire.CodeQueueMessageNotFound)
	s.take(9, "a2")
}

//
func TestStepsAndResultsArePagedInOrder(t *testing.T) {
	_, s, order := startFlow(t, nil)
	large := strings.Repeat("x", bounds.QueueResultBytesMax)
	for _, name := range []string{"d", "c", "b", "a"} {
		s.set(order.MessageID, name, large)
	}
	var want []string
	for _, child := range s.fanOut(order, "1", "2", "3", "4") {
		s.settle(withResult(child, string(child.Body)+large[1:]))
		want = append(want, "completed:"+string(child.Body)+large[1:])
	}
	s = s.restart()
	equal(t, s.hasSteps(order.MessageID, "d:done c:done b:done a:done pack:done"), 2)
	equal(t, s.hasResults(order.MessageID, "pack", strings.Join(want, " ")), 2)
	typo := &wire.QueueStepJobsRequest{Route: jobs, MessageID: order.MessageID, Name: "pakc"}
	equal(t, s.Call(wire.TypeQueueStepJobs, typo, nil), wire.CodeQueueBadRequest)
}

//
func TestStepsOfAJobAreLimited(t *testing.T) {
	_, s, order := startFlow(t, func(l *bounds.Limits) { l.QueueStepsMax = 2 })
	id := order.MessageID
	s.set(id, "a", "")
	two := s.commit(partUnder(id, "b", partAfter("x")), partUnder(id, "c", partAfter("y"))).Rejected
	equal(t, two.Part == 1 && strings.Contains(two.Message, "queue_steps_max"), true)
	s.set(id, "b", "")
	equal(t, s.beginSet(id, "c", "").Result(nil), wire.CodeQueueBadRequest)
	equal(t, s.beginAwait(order, "c", untimed).Result(nil), wire.CodeQueueBadRequest)
	equal(t, s.tryBatch(batchUnder(id, "c", plain("x")...)), wire.CodeQueueBadRequest)
	s.await(order, "b", untimed, "done")
	s.take(9, "")
}

//
func TestJobOfAFullQueueHasLimitedRoomForCheckpoints(t *testing.T) {
	const limit, valueBytes = 64 << 10, bounds.QueueResultBytesMax
	_, s, order := startFlow(t, func(l *bounds.Limits) { l.QueueBytesMax, l.QueueStepsMax = limit, 2000 })
	for s.try(jobs, "", 0) == 0 {
	}
	stored, code := -1, wire.Code(0)
	for ; code == 0; stored++ {
		code = s.beginSet(order.MessageID, fmt.Sprint(stored), strings.Repeat("x", valueBytes)).Result(nil)
	}
	equal(t, code, wire.CodeQueueFull)
	equal(t, stored, (limit/2+bounds.QueueFlowGraceBytes)/valueBytes)
	s.settle(outcome(order, complete, ""))
	equal(t, s.try(jobs, "", 0), 0)
}

//
func TestHandlerRepeatsItsStepsInFullStorage(t *testing.T) {
	w, s, order := startFlow(t, nil)
	id := order.MessageID
	s.set(id, "charge", "paid")
	s.sendBatch(batchUnder(id, "pack", plain("a")...))
	w.Fill(true)
	w.Advance(time.Second)
	equal(t, s.beginSet(id, "new", "x").Result(nil), wire.CodeQueueFull)
	equal(t, s.tryBatch(batchUnder(id, "new", plain("b")...)), wire.CodeQueueFull)
	equal(t, string(s.set(id, "charge", "").Value), "paid")
	s.settle(outcome(s.fanOut(order, "a")[0], complete, ""))
	s.finishAll(9, "order")
	s.hasNoSteps()
}

//
func TestStepsNeedPermissionsOnBothQueues(t *testing.T) {
	w, s, order := startFlow(t, nil)
	children := batchUnder(order.MessageID, "pack", plain("a")...)
	children.Route, s.Denied = mail, jobs
	equal(t, s.tryBatch(children), wire.CodeQueueUnauthorized)
	w.stepper().sendBatch(children)
	s.Denied = mail
	s.hasSteps(order.MessageID, "pack:open")
	results := &wire.QueueStepJobsRequest{Route: jobs, MessageID: order.MessageID, Name: "pack"}
	equal(t, s.Call(wire.TypeQueueStepJobs, results, nil), wire.CodeQueueUnauthorized)
	stranger := w.stepper()
	stranger.FamilyNumber = 2
	equal(t, stranger.tryBatch(children), wire.CodeQueueMessageNotFound)
}

//
func TestJobWhoseStepIsLostDiesAndRunsIfRetried(t *testing.T) {
	w, s, order := startFlow(t, nil)
	s.await(order, "approval", untimed, "suspended")
	var damage store.Batch
	damage.Delete(rows.StepRef{Path: routeOf(jobs).Path(), ID: order.MessageID, Name: "approval"}.Key(1))
	w.Store.Submit(store.Change{Batch: damage})
	w.Settle()
	s = s.restart()
	equal(t, w.get(order.MessageID).LastError, rows.StepLost.String())
	s.retry(order.MessageID)
	s.finishAll(9, "order")
	s.hasNoSteps()
}

// ST-13
func TestCorruptValueOrResultOfAStepIsAnError(t *testing.T) {
	w, s, order := startFlow(t, nil)
	id, path := order.MessageID, routeOf(jobs).Path()
	s.set(id, "charge", "paid")
	s.settle(withResult(s.fanOut(order, "a")[0], "A"))
	w.Corrupt(rows.StepRef{Path: path, ID: id, Name: "charge"}.Key(1))
	w.Corrupt(rows.OutcomeKey(1, path, id+1))
	equal(t, s.beginSet(id, "charge", "again").Result(nil), wire.CodeStorageCorrupt)
	results := &wire.QueueStepJobsRequest{Route: jobs, MessageID: id, Name: "pack"}
	equal(t, s.Call(wire.TypeQueueStepJobs, results, nil), wire.CodeStorageCorrupt)
}
