package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file tests what the broker does for the scope of a flow.

func (s stepper) beginFail(d delivery, name, follows string) *request {
	return s.request(wire.TypeQueueFailStep, &wire.QueueFailStepRequest{
		Route: jobs, MessageID: d.MessageID, Token: d.Token, Name: name, Follows: follows, HasFollows: follows != "",
		Failure: wire.QueueStepFailure{ErrorType: "Error", Reason: name + " is down", RanFor: 7},
	})
}

func (s stepper) failStep(d delivery, name, follows string) (stored bool) {
	s.w.t.Helper()
	var reply wire.QueueFailStepReply
	equal(s.w.t, s.beginFail(d, name, follows).Result(&reply), 0)
	return reply.Stored
}

func (s stepper) beginSignal(id uint64, name, value, key string) *request {
	return s.request(wire.TypeQueueSignal, &wire.QueueSignalRequest{
		Route: jobs, MessageID: id, Name: name, Value: []byte(value), Key: key, HasKey: key != "",
	})
}

// signal checks the step in the reply, and whether that is a duplicate.
func (s stepper) signal(id uint64, name, value, key, want string) {
	s.w.t.Helper()
	var reply wire.QueueSignalReply
	equal(s.w.t, s.beginSignal(id, name, value, key).Result(&reply), 0)
	equal(s.w.t, fmt.Sprint(reply.Step, " ", reply.Duplicate), want)
}

func (s stepper) beginFirst(d delivery, name string, names ...string) *request {
	return s.request(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
		Route: jobs, MessageID: d.MessageID, Token: d.Token, Name: name, Any: names, HasAny: true,
		Timeout: millis(time.Hour), HasTimeout: true,
	})
}

// first checks the state and the winner in the reply.
func (s stepper) first(d delivery, name, want string, names ...string) {
	s.w.t.Helper()
	var reply wire.QueueAwaitStepReply
	equal(s.w.t, s.beginFirst(d, name, names...).Result(&reply), 0)
	equal(s.w.t, strings.TrimSpace(fmt.Sprintf("%v %s", reply.State, reply.Value)), want)
}

func (s stepper) listed(id uint64, name string) wire.QueueStep {
	s.w.t.Helper()
	var page wire.QueueStepsReply
	equal(s.w.t, s.Call(wire.TypeQueueSteps, &wire.QueueStepsRequest{Route: jobs, MessageID: id, Name: name, HasName: true}, &page), 0)
	return page.Steps[0]
}

func (s stepper) endWait(id uint64) wire.Code {
	return s.Call(wire.TypeQueueReschedule, &wire.QueueRescheduleRequest{Route: jobs, MessageID: id, EndWait: true, HasEndWait: true}, nil)
}

//
func TestFailureIsTheResultOfItsStep(t *testing.T) {
	w, s, order := startFlow(t, nil)
	id, stranger := order.MessageID, order
	stranger.Token++
	equal(t, s.beginFail(stranger, "ship", "").Result(nil), wire.CodeQueueInflightExpired)
	s.set(id, "charge", "paid")
	equal(t, s.failStep(order, "charge", ""), false)
	w.Stall()
	first, resent := s.beginFail(order, "ship", "charge"), w.stepper().beginFail(order, "ship", "charge")
	equal(t, first.Answered() || resent.Answered(), false)
	w.Resume()
	equal(t, s.failStep(order, "ship", "charge"), true)
	s.settle(after(0, outcome(order, again, "failed")))

	s = s.restart()
	equal(t, s.listed(id, "ship").Failure, wire.QueueStepFailure{ErrorType: "Error", Reason: "ship is down", RanFor: 7})
	failed := s.listed(id, "ship")
	equal(t, fmt.Sprint(failed.TimedOut, failed.HasValue, failed.Closed), "true false true")
	late := s.set(id, "ship", "sent")
	equal(t, fmt.Sprintf("%t %q", late.TimedOut, late.Value), `true ""`)

	must(w.Queue().Admin().QueueSignal(t.Context(), &admindispatch.QueueSignal{
		Family: 1, Route: routeOf(jobs), ID: id, Step: "ship", Replace: true, Body: []byte("by hand"),
	}))
	replaced := s.listed(id, "ship")
	equal(t, fmt.Sprintf("%s %t %t", replaced.Value, replaced.TimedOut, replaced.HasFailure), "by hand false false")
	s.finishAll(1, "order#2")
	s.hasNoSteps()
}

//
func TestFailureIsListedWhereTheHandlerGotIt(t *testing.T) {
	_, s, order := startFlow(t, nil)
	id := order.MessageID
	s.set(id, "b", "")
	s.set(id, "e", "")
	s.failStep(order, "a", "")
	s.failStep(order, "c", "b")
	s.failStep(order, "d", "c")
	s.set(id, "f", "")
	equal(t, s.beginFail(order, "g", "unknown").Result(nil), wire.CodeQueueBadRequest)
	const want = "a:done b:done c:done d:done e:done f:done"
	s.hasSteps(id, want)
	s.restart().hasSteps(id, want)
}

//
func TestStepIsListedAsClosedOnlyIfItCannotChange(t *testing.T) {
	w, s, order := startFlow(t, nil)
	id := order.MessageID
	s.settle(outcome(s.fanOut(order, "child")[0], complete, ""))
	equal(t, s.listed(id, "pack").Closed, true)
	s.await(s.take(1, "order")[0], "nap", time.Minute, "suspended")
	w.Advance(time.Minute + timerSlack)
	nap := s.listed(id, "nap")
	equal(t, fmt.Sprint(nap.State, nap.Closed), "done false")
	s.await(s.take(1, "order")[0], "nap", time.Minute, "timed_out")
	equal(t, s.listed(id, "nap").Closed, true)
}

//
func TestSignalsGoToSuccessiveWaits(t *testing.T) {
	_, s, order := startFlow(t, nil)
	id := order.MessageID
	s.await(order, "paid", 0, "timed_out")
	s.await(order, "paid#2", untimed, "suspended")
	s.signal(id, "paid", "10", "event 1", "paid#2 false")
	s.signal(id, "paid", "20", "", "paid#3 false")
	s = s.restart()
	s.signal(id, "paid", "10", "event 1", "paid#2 true")
	s.signal(id, "paid", "20", "", "paid#4 false")
	s.signal(id, "other", "", "event 1", "other false")
	order = s.take(1, "order")[0]
	s.await(order, "paid#2", untimed, "done 10")

	s.sendBatch(batchUnder(id, "pack"))
	equal(t, s.beginSignal(id, "pack", "", "").Result(nil), wire.CodeQueueBadRequest)
	longest := strings.Repeat("n", bounds.QueueStepNameBytesMax)
	s.signal(id, longest, "", "", longest+" false")
	equal(t, s.beginSignal(id, longest, "", "").Result(nil), wire.CodeQueueBadRequest)
	s.settle(outcome(order, complete, ""))
	s.hasNoSteps()
}

//
func TestSignalsLeaveHalfOfTheSteps(t *testing.T) {
	_, s, order := startFlow(t, func(l *bounds.Limits) { l.QueueStepsMax = 4 })
	id := order.MessageID
	s.signal(id, "a", "", "", "a false")
	s.signal(id, "b", "", "key", "b false")
	s = s.restart()
	equal(t, s.beginSignal(id, "a", "", "").Result(nil), wire.CodeQueueBadRequest)
	s.signal(id, "b", "", "key", "b true")
	s.await(s.take(1, "order")[0], "a#2", untimed, "suspended")
	s.signal(id, "a", "", "", "a#2 false")
}

//
func TestFirstDoneStepStaysTheWinner(t *testing.T) {
	w, s, order := startFlow(t, nil)
	id := order.MessageID
	s.sendBatch(batchUnder(id, "a", plain("slow")...))
	s.sendBatch(batchUnder(id, "b", plain("fast")...))
	s.first(order, "first", "suspended", "b", "a", "cancel")
	s = s.restart()
	equal(t, fmt.Sprint(s.listed(id, "first").Any), "[a b cancel]")
	children := s.take(2, "slow fast")
	s.settle(outcome(children[1], complete, ""))
	w.Settle()
	s.settle(outcome(children[0], complete, ""))
	s = s.restart()
	order = s.take(1, "order")[0]
	s.first(order, "first", "done b", "b", "a", "cancel")
	s.first(order, "first#2", "done a", "b", "a")

	s.first(order, "first#3", "suspended", "yes", "no")
	equal(t, s.beginSet(id, "first#3", "yes").Result(nil), wire.CodeQueueBadRequest)
	s.signal(id, "no", "", "", "no false")
	w.Settle()
	order = s.take(1, "order")[0]
	s.first(order, "first#3", "done no", "yes", "no")

	s.first(order, "first#4", "suspended", "yes")
	w.Advance(time.Hour + timerSlack)
	order = s.take(1, "order")[0]
	s.first(order, "first#4", "timed_out", "yes")
	s.signal(id, "yes", "", "", "yes false")
	s.first(order, "first#4", "timed_out", "yes")

	for _, bad := range [][]string{{"x"}, {"x", "x"}, {"x", ""}, {"a", "yes"}} {
		equal(t, s.beginFirst(order, bad[0], bad[1:]...).Result(nil), wire.CodeQueueBadRequest)
	}
	s.settle(outcome(order, complete, ""))
	s.hasNoSteps()
}

//
func TestLargestWaitsForSeveralStepsArePaged(t *testing.T) {
	_, s, order := startFlow(t, nil)
	names := make([]string, bounds.QueueAnyStepsMax)
	for i := range names {
		names[i] = fmt.Sprintf("%0*d", bounds.QueueStepNameBytesMax, i)
	}
	s.set(order.MessageID, "a", strings.Repeat("v", bounds.QueueResultBytesMax))
	s.set(order.MessageID, "b", strings.Repeat("v", bounds.QueueResultBytesMax))
	s.first(order, "first", "suspended", names...)
	s = s.restart()
	equal(t, s.hasSteps(order.MessageID, "a:done b:done first:open"), 2)
}

//
func TestSuspensionResetsAttemptsOnRequest(t *testing.T) {
	w, s, order := startFlow(t, nil)
	s.settle(after(0, outcome(order, again, "blip")))
	s.await(s.take(1, "order#2")[0], "nap", time.Minute, "suspended")
	w.Advance(time.Minute + timerSlack)
	order = s.take(1, "order#2")[0]
	equal(t, s.Call(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
		Route: jobs, MessageID: order.MessageID, Token: order.Token, Name: "go", ResetAttempts: true, HasResetAttempts: true,
	}, nil), 0)
	s = s.restart()
	r := s.record(order.MessageID)
	equal(t, fmt.Sprint(r.Attempts, " ", r.LastError), "0 blip")
}

//
func TestEndWaitEndsOnlyADeadline(t *testing.T) {
	_, s, order := startFlow(t, nil)
	id := order.MessageID
	equal(t, s.endWait(s.send(plain("other")...)), wire.CodeQueueMessageNotWaiting)
	s.finishAll(1, "other")
	s.await(order, "nap", day, "suspended")
	equal(t, s.Call(wire.TypeQueueReschedule, &wire.QueueRescheduleRequest{
		Route: jobs, MessageID: id, Delay: 1, HasDelay: true, EndWait: true, HasEndWait: true,
	}, nil), wire.CodeQueueBadRequest)
	equal(t, s.endWait(id), 0)
	s.await(s.take(1, "order")[0], "approval", day, "suspended")
	equal(t, s.endWait(id), 0)
	s = s.restart()
	order = s.take(1, "order")[0]
	s.await(order, "approval", day, "timed_out")
	s.await(order, "forever", untimed, "suspended")
	equal(t, s.endWait(id), wire.CodeQueueMessageNotWaiting)
}
