package queue_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestParentResumesWithTheResultsOfItsChildren(t *testing.T) {
	w, s, order := startFlow(t, nil)
	children := s.fanOut(order, "a", "b")
	equal(t, s.record(children[0].MessageID).Parent, wire.QueueParent{Route: jobs, ID: order.MessageID, Step: "pack"})
	before := w.changes()
	s.settle(withResult(children[1], "B"))
	w.Stall()
	s.beginSettle(withResult(children[0], "A"))
	w.stepper().take(9, "")
	w.Resume()
	w.statesFrom(order.MessageID, "ready")
	equal(t, w.changes()-before, 2) // the completions alone
	s = s.restart()
	order = s.take(9, "order")[0]
	repeated := s.sendBatch(batchUnder(order.MessageID, "pack", plain("a", "b", "c")...))
	equal(t, fmt.Sprint(repeated.Duplicate, repeated.FirstID, repeated.Duplicates), fmt.Sprint(true, children[0].MessageID, " [{2 0}]"))
	s.await(order, "pack", untimed, "done")
	s.hasResults(order.MessageID, "pack", "completed:A completed:B")
	s.settle(outcome(order, complete, ""))
	s.take(9, "")
	s.hasNoSteps()
}

//
func TestStepWithoutChildrenIsDone(t *testing.T) {
	_, s, order := startFlow(t, nil)
	s.await(order, "pack", untimed, "suspended")
	s.sendBatch(batchUnder(order.MessageID, "pack"))
	s.await(s.take(9, "order")[0], "pack", untimed, "done")
	s.restart().hasResults(order.MessageID, "pack", "")
}

//
func TestInvalidChildrenAreNotStored(t *testing.T) {
	_, s, order := startFlow(t, func(l *bounds.Limits) { l.QueuesPerFamilyMax = 1 })
	s.set(order.MessageID, "charge", "")
	type batch = *wire.QueueEnqueueBatchRequest
	for want, changes := range map[wire.Code][]func(batch){
		wire.CodeQueueMessageNotFound: {func(r batch) { r.Parent.ID++ }, func(r batch) { r.Parent.Route = mail }},
		wire.CodeQueueFull:            {func(r batch) { r.Route = mail }},
		wire.CodeQueueBadRequest: {
			func(r batch) { r.Parent.Route = every },
			func(r batch) { r.Parent.Step = "" },
			func(r batch) { r.Parent.Step = "charge" },
			func(r batch) { r.Entries[1] = unique("b", "k") },
			func(r batch) { r.Key, r.HasKey = "k", true },
			func(r batch) { r.HasParent, r.AllowFailure, r.HasAllowFailure = false, true, true },
		},
	} {
		for _, change := range changes {
			r := batchUnder(order.MessageID, "pack", plain("a", "b")...)
			change(r)
			equal(t, s.tryBatch(r), want)
		}
	}
	s.hasSteps(order.MessageID, "charge:done")
	s.fanOut(order, "x")
	equal(t, s.beginSet(order.MessageID, "pack", "").Result(nil), wire.CodeQueueBadRequest)
}

//
func TestChildrenHaveALimitedDepthAndGoWithTheirRoot(t *testing.T) {
	w, s, order := startFlow(t, nil)
	deepest := order
	for range bounds.QueueFlowDepthMax {
		deepest = s.fanOut(deepest, "child")[0]
	}
	equal(t, s.tryBatch(batchUnder(deepest.MessageID, "pack", plain("x")...)), wire.CodeQueueBadRequest)
	s.beginForce(order.MessageID)
	equal(t, len(s.Pushes()), 1) // the recall of the running one
	w.counts(jobs, 0, 0, 0, 0)
	s.hasNoSteps()
}

//
func TestDeadChildKillsItsAncestorsUntilItIsRetried(t *testing.T) {
	w, s, order := startFlow(t, nil)
	middle := s.fanOut(order, "middle")[0]
	leaves := s.fanOut(middle, "a", "b")
	waiting := s.beginWait(order.MessageID, 10_000)
	s.settle(outcome(leaves[0], reject, "no box"))
	w.awaited(waiting, fmt.Sprintf(`dead step "pack": job %s#%d is a dead letter`, jobs, middle.MessageID))
	s.settle(withResult(leaves[1], "B"))
	s = s.restart()
	s.hasResults(middle.MessageID, "pack", "dead:no box completed:B")
	equal(t, s.retry(order.MessageID).Skipped, 1)
	s.retry(leaves[0].MessageID)
	w.statesFrom(order.MessageID, "blocked blocked ready")
	for _, next := range []string{"a", "middle", "order"} {
		s.finishAll(9, next)
	}
	s.hasNoSteps()
}

//
func TestParentStaysDeadWhileItsUniqueKeyIsTaken(t *testing.T) {
	w := newWorld(t, nil)
	s := w.stepper()
	id := s.send(unique("order", "k"))
	s.settle(outcome(s.fanOut(s.take(1, "order")[0], "a")[0], reject, ""))
	s.send(unique("newer", "k"))
	s.retry(id + 1)
	s.finishAll(9, "a newer")
	w.statesFrom(id, "dead")
	s.retry(id)
	s.finishAll(9, "order")
}

//
func TestPurgedChildLeavesItsParentDeadForGood(t *testing.T) {
	w, s, order := startFlow(t, nil)
	s.configure(settings{KeepDead: hourMs, HasKeepDead: true})
	children := batchUnder(order.MessageID, "pack", plain("a")...)
	children.Route = mail
	child := s.sendBatch(children).FirstID
	other := s.sendBatch(batchUnder(order.MessageID, "other", plain("b")...)).FirstID
	must(w.adminPurge(mail))
	s.await(order, "pack", time.Minute, "suspended")
	equal(t, w.get(order.MessageID).LastError, fmt.Sprintf(`step "pack": job %s#%d was cancelled`, mail, child))
	equal(t, s.retry(order.MessageID).Skipped, 1)
	w.statesFrom(other, "ready")
	w.Advance(2 * time.Hour)
	w.statesFrom(other, "unknown")
	s.hasNoSteps()
}

//
func TestChildrenOfACompletedParentGoOn(t *testing.T) {
	_, s, order := startFlow(t, nil)
	s.sendBatch(batchUnder(order.MessageID, "early", plain("a")...))
	s.commit(partUnder(order.MessageID, "late", partAfter("b")), completePart(order, true))
	s.hasNoSteps()
	s.restart().finishAll(9, "a b")
}

//
func TestChildrenOfManyStepsAreCancelledInSlices(t *testing.T) {
	w := inMemory(t, nil)
	s := w.stepper()
	id := s.send(plain("order")...)
	for i := range 6 {
		s.sendBatch(batchUnder(id, fmt.Sprint(i), make([]entry, bounds.QueueBatchMax)...))
	}
	before := w.changes()
	s.beginForce(id)
	equal(t, w.changes()-before, 1+6)
	w.counts(jobs, 0, 0, 0, 0)
	s.hasNoSteps()
}

//
func TestParentSeesTheSameFailuresInEveryRun(t *testing.T) {
	_, s, order := startFlow(t, nil)
	lenient := batchUnder(order.MessageID, "pack", plain("a", "b")...)
	lenient.AllowFailure, lenient.HasAllowFailure = true, true
	s.sendBatch(lenient)
	children := s.fanOut(order, "a", "b")
	s.settle(outcome(children[0], reject, ""))
	s.beginForce(children[1].MessageID)
	s.await(s.take(9, "order")[0], "pack", untimed, "done")
	s.retry(children[0].MessageID)
	s.settle(withResult(s.take(9, "a")[0], "late"))
	s.restart().hasResults(order.MessageID, "pack", "dead: cancelled:")
}

//
func TestResultOfAChildIsStoredOnAFullDisk(t *testing.T) {
	w, s, order := startFlow(t, nil)
	children := s.fanOut(order, "a", "b")
	w.Fill(true)
	w.Advance(time.Second)
	part := completePart(children[0], true)
	part.Complete.Result, part.Complete.HasResult = []byte("A"), true
	equal(t, s.commit(part).Rejected.Message, "")
	s.settle(withResult(children[1], "B"))
	s.hasResults(s.take(9, "order")[0].MessageID, "pack", "completed:A completed:B")
}

//
func TestStepAfterPrecedesTheFirstDelivery(t *testing.T) {
	s := newWorld(t, nil).stepper()
	ids := s.commit(partAfter("a"), partAfter("b", 0), partAfter("c", 0), partAllowingFailure(partAfter("d", 2, 1))).Committed.Results
	s = s.restart()
	s.finishAll(9, "a")
	middle := s.take(9, "b c")
	s.settle(withResult(middle[0], "B"), outcome(middle[1], reject, ""))
	s.retry(ids[2])
	s.hasResults(ids[3], "after", "completed:B dead:")
	s.finishAll(9, "c d")
	s.hasNoSteps()
}

//
func TestJobKeepsItsDelayWhenItsStepAfterIsRepaired(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		w := newWorld(t, nil)
		s := w.stepper()
		later := partAfter("later", 0)
		later.Send.Delay, later.Send.HasDelay, later.Send.Group, later.Send.HasGroup = 3600, true, "g", true
		ids := s.commit(partAfter("a"), later, partAfter("cancelled", 0)).Committed.Results
		s.beginForce(ids[2])
		s.settle(outcome(s.take(9, "a")[0], reject, ""))
		w.statesFrom(ids[0], "dead dead")
		s.retry(ids[0])
		if restarts {
			s = s.restart()
		}
		s.finishAll(9, "a")
		w.opensAfter(time.Hour, "later")
	}
}

//
func TestRepeatedCommitStoresItsChildrenOnce(t *testing.T) {
	_, s, order := startFlow(t, nil)
	parts := []wire.CommitPart{partUnder(order.MessageID, "pack", partAfter("a")), partUnder(order.MessageID, "pack", partAfter("b", 0))}
	first := s.commit(parts...).Committed.Results
	equal(t, fmt.Sprint(s.commit(parts...).Committed.Results), fmt.Sprint(first))
	s.await(order, "pack", untimed, "suspended")
	for _, next := range []string{"a", "b", "order"} {
		s.finishAll(9, next)
	}
	s.hasNoSteps()
}

//
func TestCommitWithAnInvalidStepStoresNothing(t *testing.T) {
	_, s, order := startFlow(t, nil)
	id, a, keyed := order.MessageID, partAfter("a"), sendPart(unique("u", "k"))
	for want, parts := range map[string][]wire.CommitPart{
		"part 1, which is not an earlier send":          {a, partAfter("b", 1)},
		"part 0, which is not an earlier send":          {completePart(order, true), partAfter("b", 0)},
		"twice":                                         {a, partAfter("b", 0, 0)},
		"has a unique key; to start the jobs only once": {keyed, partAfter("b", 0)},
		"unique cannot":                                 {a, partUnder(id, "pack", keyed)},
		"same parent":                                   {a, partUnder(id, "pack", partAfter("b", 0))},
		"must agree":                                    {partUnder(id, "pack", a), partUnder(id, "pack", partAllowingFailure(a))},
		"needs parent or after":                         {a, partAllowingFailure(a)},
		"the parent job":                                {a, partUnder(id+99, "pack", a)},
	} {
		if got := s.commit(parts...).Rejected; got.Part != 1 || !strings.Contains(got.Message, want) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
	s.take(9, "")
	s.hasNoSteps()
}

//
func TestStandbyFollowsSteps(t *testing.T) {
	for last := range 8 {
		w := inMemory(t, nil)
		s, standby := w.stepper(), w.follow()
		id := s.send(plain("order")...)
		children := s.fanOut(s.take(1, "order")[0], "a", "b")
		for _, change := range []func(){
			func() { s.settle(withResult(children[0], "A")) },
			func() { s.settle(outcome(children[1], reject, "")) },
			func() { s.retry(children[1].MessageID) },
			func() { s.finishAll(9, "b") },
			func() { s.await(s.take(9, "order")[0], "nap", day, "suspended") },
			func() { s.set(id, "nap", "early") },
			func() { s.finishAll(9, "order") },
		}[:last] {
			change()
		}
		equal(t, w.successor(standby).StepIndex(), w.Queue().StepIndex())
		equal(t, w.successor(nil).StepIndex(), w.Queue().StepIndex())
	}
}

//
func TestUploadedChildrenAreStoredOnce(t *testing.T) {
	_, s, order := startFlow(t, nil)
	piece := domain.Encode(batchOf("", 0, plain("a", "b")...))
	r := batchUnder(order.MessageID, "pack")
	r.Upload, r.HasUpload = s.Upload(append(binary.BigEndian.AppendUint32(nil, uint32(len(piece))), piece...)).ID, true
	first := s.sendBatch(r).FirstID
	r.Upload[0]++ // as if it had expired
	equal(t, s.sendBatch(r).FirstID, first)
	s.hasResults(order.MessageID, "pack", "ready: ready:")
}
