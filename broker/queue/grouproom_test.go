package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func mostWaiting(n uint32) settings { return settings{GroupMaxWaiting: n, HasGroupMaxWaiting: true} }

func ofGroup(group string, e entry) entry {
	e.Group, e.HasGroup = group, true
	return e
}

func (s session) trySend(entries ...entry) wire.Code {
	return s.Call(wire.TypeQueueEnqueueBatch, batchOf("", 0, entries...), nil)
}

func (w world) largestGroups(limit uint32) (reply wire.QueueLargestGroupsReply) {
	w.t.Helper()
	request := &wire.QueueLargestGroupsRequest{Route: jobs, Limit: limit, HasLimit: limit > 0}
	equal(w.t, w.session().Call(wire.TypeQueueLargestGroups, request, &reply), 0)
	return reply
}

func (w world) waitingAre(want string) {
	w.t.Helper()
	equal(w.t, fmt.Sprint(w.largestGroups(0).Groups), want)
	equal(w.t, w.Queue().Verify(), nil)
}

//
func TestFullGroupRejectsOnlyWhatGrowsIt(t *testing.T) {
	const full = wire.CodeQueueFull
	w := newWorld(t, nil)
	s := w.session()
	original := batchOf("key", 0, ofGroup("a", unique("a1", "x")), delayedBy(millis(day), grouped("a2")[0]))
	s.sendBatch(original)
	s.configure(mostWaiting(2))
	for range 3 {
		equal(t, s.trySend(grouped("b1", "a3")...), full)
		equal(t, s.trySend(grouped("b1", "b2", "b3")...), full)
		equal(t, s.trySend(ofGroup("a", replacing("a3", "other"))), full)
		equal(t, s.Call(wire.TypeQueueEnqueueBatch, original, nil), 0)
		equal(t, s.trySend(ofGroup("a", unique("duplicate", "x"))), 0)
		equal(t, s.trySend(ofGroup("a", replacing("a1", "x")), ofGroup("a", replacing("a1", "x"))), 0)
		w.waitingAre("[{a 2}]")
		w.PowerCut(0)
		equal(t, w.session().trySend(grouped("a3")...), full)
		storetest.TakeOver(w.World, w.follow())
		s = w.session()
	}
	equal(t, s.trySend(plain("p", "q", "r")...), 0)
	equal(t, s.trySend(grouped("a3")[0], ofGroup("b", replacing("b1", "x"))), 0) // which moves a job out of a
	equal(t, s.trySend(ofGroup("a", replacing("a4", "x"))), full)
	w.waitingAre("[{a 2} {b 1}]")
}

//
func TestJobsThatAreBeingStoredFillTheirGroup(t *testing.T) {
	w := newWorld(t, nil)
	w.session().configure(mostWaiting(1))
	w.Stall()
	first := w.session().request(wire.TypeQueueEnqueueBatch, batchOf("", 0, delayedBy(1000, grouped("a1")[0])))
	second := w.session().request(wire.TypeQueueEnqueueBatch, batchOf("", 0, grouped("a2")...))
	w.Resume()
	equal(t, first.Result(nil), 0)
	equal(t, second.Result(nil), wire.CodeQueueFull)
}

//
func TestFullGroupTakesItsJobsBack(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.configure(mostWaiting(1))
	s.send(grouped("a1")...)
	s.settle(outcome(s.take(1, "a1")[0], reject, "no"))
	s.send(ofGroup("a", unique("a2", "x")))
	running := s.take(1, "a2")[0]
	s.send(grouped("a3")...)
	equal(t, s.trySend(ofGroup("a", replacing("successor", "x"))), wire.CodeQueueFull)
	s.settle(after(time.Hour, outcome(running, again, "later")))
	must(w.adminRetry(jobs, all))
	w.waitingAre("[{a 3}]")
	equal(t, s.trySend(ofGroup("a", replacing("a2", "x"))), 0)
	w.waitingAre("[{a 3}]")
}

//
func TestFullGroupLetsACommitReplaceItsJob(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.configure(mostWaiting(1))
	s.send(grouped("a1")...)
	done := completePart(s.take(1, "a1")[0], true)
	s.send(grouped("a2")...)
	next, other := sendPart(grouped("a3")[0]), sendPart(grouped("b1")[0])
	for part, parts := range [][]wire.CommitPart{{next}, {other, next}, {other, done, next, next}} {
		var reply wire.CommitApplyReply
		equal(t, s.Call(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: parts}, &reply), 0)
		equal(t, reply.Verdict.Rejected.Part, uint32(part))
		equal(t, reply.Verdict.Rejected.Message,
			`queue_policy.group_max_waiting (1) is reached: the group "a" has 1 waiting, and the request adds 1`)
		w.waitingAre("[{a 1}]")
	}
	s.commit(next, done, other)
	w.waitingAre("[{a 2} {b 1}]")
}

//
func TestFullGroupTakesChildren(t *testing.T) {
	w, s, parent := startFlow(t, nil)
	s.configure(mostWaiting(1))
	equal(t, s.tryBatch(batchUnder(parent.MessageID, "batch", grouped("a1", "a2")...)), 0)
	s.commit(partUnder(parent.MessageID, "commit", sendPart(grouped("a3")[0])))
	w.waitingAre("[{a 3}]")
	equal(t, s.trySend(grouped("a4")...), wire.CodeQueueFull)
}

//
func TestLargestGroupsComeFirst(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	w.waitingAre("[]")
	for i := range 30 {
		size := i*7%30 + 1
		for range size {
			s.send(ofGroup(fmt.Sprint("g", size), entry{}))
		}
	}
	equal(t, len(w.largestGroups(0).Groups), 10)
	equal(t, fmt.Sprint(w.largestGroups(3)), "{[{g30 30} {g29 29} {g28 28}] true}")
	equal(t, w.largestGroups(30).Truncated, false)
	s.changed(wire.TypeQueueCancelGroup, &wire.QueueCancelGroupRequest{Route: jobs, Group: "g30"})
	equal(t, fmt.Sprint(w.largestGroups(1)), "{[{g29 29}] true}")
	equal(t, w.Queue().Verify(), nil)

	for i := range bounds.ReplyValueMax/bounds.QueueGroupBytesMax + 1 {
		s.send(ofGroup(fmt.Sprintf("%05d", i)+strings.Repeat("x", bounds.QueueGroupBytesMax-5), entry{}))
	}
	equal(t, w.largestGroups(bounds.QueueBatchMax).Truncated, true)
}
