package queue_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestSecondSendToAStepWithOtherJobsIsRejected(t *testing.T) {
	for _, commits := range []bool{false, true} {
		w, s, order := startFlow(t, nil)
		id := order.MessageID
		batch, part := batchUnder(id, "pack", plain("a")...), partUnder(id, "pack", partAfter("a"))
		batch.Route, part.Send.Route = mail, mail
		run := func() {
			for range 2 {
				if commits {
					equal(t, s.commit(part).Rejected.Code, 0)
				} else {
					equal(t, s.tryBatch(batch), 0)
				}
			}
			equal(t, s.tryBatch(batchUnder(id, "pack", plain("a")...)), wire.CodeQueueBadRequest) // another queue
			other := part
			other.Send.Body = []byte("b")
			rejected := s.commit(other).Rejected
			equal(t, strings.Contains(rejected.Message, "already has other jobs"), true)
			s.settle(after(0, outcome(order, again, rejected.Message)))
		}
		run()
		order = s.take(9, "order#2")[0]
		batch.Entries, part.Send.Body = plain("changed"), []byte("changed") // runs need not agree
		run()
		w.statesFrom(id, "dead")
		s.hasResults(id, "pack", "ready:")
	}
}

//
func TestJobThatFailsOfTooManyStepsIsNotRetried(t *testing.T) {
	w, s, order := startFlow(t, func(l *bounds.Limits) { l.QueueStepsMax = 1 })
	s.set(order.MessageID, "a", "")
	equal(t, s.beginAwait(order, "b", untimed).Result(nil), wire.CodeQueueBadRequest)
	s.settle(after(0, outcome(order, again, "the handler has caught that, and failed later")))
	order = s.take(1, "order#2")[0]
	equal(t, s.beginAwait(order, "b", untimed).Result(nil), wire.CodeQueueBadRequest)
	reason := fmt.Sprintf(`sleep: step "b" would give job %d more than queue_steps_max (1) steps; a long flow continues with restart`, order.MessageID)
	s.settle(outcome(order, again, reason))
	w.statesFrom(order.MessageID, "dead")
	equal(t, w.get(order.MessageID).LastError, reason)
}

//
func TestFlowThatIsTooDeepDies(t *testing.T) {
	w, s, order := startFlow(t, nil)
	deepest := order
	for range bounds.QueueFlowDepthMax {
		deepest = s.fanOut(deepest, "child")[0]
	}
	s.settle(outcome(deepest, again, s.commit(partUnder(deepest.MessageID, "pack", partAfter("x"))).Rejected.Message))
	w.Advance(timerSlack)
	w.statesFrom(order.MessageID, "dead")
}

//
func TestSuspendedDeliveryNeverCompletesItsJob(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		_, s, old := startFlow(t, nil)
		isStale := func() {
			t.Helper()
			equal(t, s.stale(outcome(old, complete, "")), 1)
			for _, withToken := range []bool{true, false} {
				equal(t, s.commit(completePart(old, withToken)).Rejected.Code, wire.CodeQueueMessageNotFound)
			}
		}
		s.await(old, "approval", untimed, "suspended")
		if restarts {
			s = s.restart()
		}
		isStale()
		s.set(old.MessageID, "approval", "yes")
		isStale()
		woken := s.w.stepper().take(1, "order")[0]
		isStale()
		s.settle(outcome(woken, complete, ""))
		s.hasNoSteps()
	}
}

//
func TestOtherChildrenFromAnotherSessionAreRejected(t *testing.T) {
	w, s, order := startFlow(t, nil)
	send := func(e ...entry) wire.Code { return w.stepper().tryBatch(batchUnder(order.MessageID, "pack", e...)) }
	onlyRepeats := func() {
		t.Helper()
		equal(t, send(plain("a")...), 0)
		equal(t, send(withHeaders("a", "traceparent", "00-01")), 0)
		for _, other := range []entry{plain("b")[0], withHeaders("a", "to", "ada"), delayedBy(1000, plain("a")[0])} {
			equal(t, send(other), wire.CodeQueueBadRequest)
		}
	}
	onlyRepeats()
	equal(t, s.tryBatch(batchUnder(order.MessageID, "pack", plain("the holder's")...)), 0)
	s.await(order, "pack", untimed, "suspended")
	onlyRepeats()
	s.restart()
	equal(t, send(plain("a")...), 0)
	equal(t, send(plain("a", "b")...), wire.CodeQueueBadRequest)
}

//
func TestCommitWithChildrenAppliesOnce(t *testing.T) {
	_, s, order := startFlow(t, nil)
	insert := func(key string) wire.CommitPart {
		return wire.CommitPart{Kind: wire.CommitPartKindInsert, Insert: wire.CommitPartInsert{Route: "kv://r/a/k", Key: []byte(key)}}
	}
	s.send(plain("other")...)
	child := partUnder(order.MessageID, "pack", partAfter("a"))
	parts := []wire.CommitPart{child, insert("k"), partAfter("plain"), completePart(s.take(1, "other")[0], true)}
	id := s.commit(parts...).Committed.Results[0]
	s.await(order, "pack", untimed, "suspended")
	s.finishAll(9, "a plain")
	s = s.restart()
	order = s.take(9, "order")[0]
	mixed := s.commit(child, partUnder(order.MessageID, "new", partAfter("b")), partAfter("plain")).Rejected
	equal(t, strings.Contains(mixed.Message, "a commit of its own"), true)
	equal(t, fmt.Sprint(s.commit(parts...).Committed.Results), fmt.Sprint([]uint64{id, 0, 0, 0}))
	equal(t, s.commit(child, insert("another"), partAfter("plain")).Rejected.Code, wire.CodeQueueBadRequest)
	s.take(9, "")

	s.settle(outcome(order, release, ""))
	s.commit(child, partAfter("last"), completePart(s.take(9, "order")[0], true)) // so it is no repetition
	s.finishAll(9, "last")
	s.hasNoSteps()
}

//
func TestJobWhoseChildHasAUniqueKeyIsNotRetried(t *testing.T) {
	w, s, order := startFlow(t, nil)
	equal(t, s.tryBatch(batchUnder(order.MessageID, "pack", unique("a", "k"))), wire.CodeQueueBadRequest)
	s.settle(outcome(order, again, "send: unique cannot be combined with parent or after"))
	w.statesFrom(order.MessageID, "dead")
}

//
func TestCommitWithTheSameChildrenAndOtherValuesIsRejected(t *testing.T) {
	const kv = "kv://r/a/k"
	key := []byte("k")
	for name, write := range map[string]func(value string) wire.CommitPart{
		"put": func(v string) wire.CommitPart {
			return wire.CommitPart{Kind: wire.CommitPartKindPut, Put: wire.CommitPartPut{Route: kv, Key: key, Value: []byte(v)}}
		},
		"insert": func(v string) wire.CommitPart {
			insert := wire.CommitPartInsert{Route: kv, Key: key, Value: []byte(v)}
			return wire.CommitPart{Kind: wire.CommitPartKindInsert, Insert: insert}
		},
		"increment": func(v string) wire.CommitPart {
			increment := wire.CommitPartIncrement{Route: kv, Key: key, Amount: int64(v[0])}
			return wire.CommitPart{Kind: wire.CommitPartKindIncrement, Increment: increment}
		},
		"append": func(v string) wire.CommitPart {
			record := wire.CommitPartAppend{Route: "stream://r/a/s", Body: []byte(v)}
			return wire.CommitPart{Kind: wire.CommitPartKindAppend, Append: record}
		},
		"send": func(v string) wire.CommitPart { return partAfter(v) },
	} {
		t.Run(name, func(t *testing.T) {
			_, s, order := startFlow(t, nil)
			child := partUnder(order.MessageID, "pack", partAfter("child"))
			equal(t, s.commit(child, write("a")).Rejected.Code, 0)
			equal(t, s.commit(child, write("a")).Rejected.Code, 0)
			equal(t, s.commit(child, write("b")).Rejected.Code, wire.CodeQueueBadRequest)

			s.settle(outcome(order, release, ""))
			s.take(1, "order")
			equal(t, s.commit(child, write("c")).Rejected.Code, 0) // runs need not agree
		})
	}
}

//
func TestStepBeyondTheLimitIsRejectedBeforeItsFunctionRuns(t *testing.T) {
	w, s, order := startFlow(t, func(l *bounds.Limits) { l.QueueStepsMax = 1 })
	read := func(name string) wire.Code {
		request := &wire.QueueStepsRequest{Route: jobs, MessageID: order.MessageID, Name: name, HasName: true}
		return s.Call(wire.TypeQueueSteps, request, &wire.QueueStepsReply{})
	}
	equal(t, read("a"), 0)
	s.set(order.MessageID, "a", "")
	equal(t, read("a"), 0)
	equal(t, read("b"), wire.CodeQueueBadRequest)
	equal(t, read("concurrent"), wire.CodeQueueBadRequest)
	reason := fmt.Sprintf(`step "b" would give job %d more than queue_steps_max (1) steps; a long flow continues with restart`, order.MessageID)
	s.settle(outcome(order, again, reason))
	w.statesFrom(order.MessageID, "dead")
	equal(t, read("b"), 0) // no function follows an operator's read of a job that is not running
}
