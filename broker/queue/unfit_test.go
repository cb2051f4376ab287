package queue_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (s stepper) openScope(d delivery) {
	s.w.t.Helper()
	r := wire.QueueStepsRequest{Route: jobs, MessageID: d.MessageID, ScopeToken: d.Token, HasScopeToken: true}
	equal(s.w.t, s.Call(wire.TypeQueueSteps, &r, nil), 0)
}

// read makes the request that precedes a step's function.
func (s stepper) read(d delivery, name string) wire.Code {
	return s.Call(wire.TypeQueueSteps, &wire.QueueStepsRequest{Route: jobs, MessageID: d.MessageID, Name: name, HasName: true}, nil)
}

// isHandedBack checks that an unfit handler can do nothing more, and that its job waits without a used attempt.
func (s stepper) isHandedBack(d delivery, end settlement, why string) {
	t := s.w.t
	t.Helper()
	equal(t, s.read(d, "refund"), wire.CodeQueueFull)
	equal(t, s.beginAwait(d, "pause", 0).Result(nil), wire.CodeQueueFull)
	equal(t, s.tryBatch(batchUnder(d.MessageID, "undo", plain("refund")...)), wire.CodeQueueFull)
	equal(t, wire.Code(s.commit(completePart(d, true)).Rejected.Code), wire.CodeQueueFull)
	s.settle(end)
	record := s.record(d.MessageID)
	equal(t, fmt.Sprint(record.State, record.Attempts), "delayed 0")
	equal(t, record.LastError, why+"; the job waits for a newer worker")
	s.w.Advance(6 * time.Second)
}

//
func TestOldHandlerHandsBackAJobOfTheScope(t *testing.T) {
	_, s, d := startFlow(t, nil)
	s.set(d.MessageID, "order", "from the old handler")
	s.openScope(d)
	s.set(d.MessageID, "charge", `"paid"`)
	s.await(d, "pause", 0, "timed_out")
	s.settle(outcome(d, wire.QueueOutcomeRelease, ""))

	for _, end := range []wire.QueueOutcome{complete, again, wire.QueueOutcomeReject} {
		s = s.restart()
		d = s.next()
		equal(t, s.w.stepper().read(d, "charge"), 0) // only the holder is the handler
		equal(t, s.read(d, "order"), 0)
		equal(t, s.read(d, "charge"), wire.CodeQueueFull)
		s.isHandedBack(d, outcome(d, end, ""), `step "charge" belongs to the scope flow, which this handler has not opened`)
	}
	d = s.next()
	equal(t, s.beginAwait(d, "pause", 0).Result(nil), wire.CodeQueueFull)
	s.isHandedBack(d, outcome(d, complete, ""), `step "pause" belongs to the scope flow, which this handler has not opened`)

	d = s.next()
	equal(t, s.read(d, "charge"), wire.CodeQueueFull) // as a web handler with the same client may ask
	s.openScope(d)
	equal(t, s.read(d, "charge"), 0)
	s.settle(outcome(d, complete, ""))
	s.hasNoSteps()
}

//
func TestOldWorkerHandsBackAJobWithALargeValue(t *testing.T) {
	w, s := keeping(t, nil)
	s.settle(outcome(s.runDrafts(), wire.QueueOutcomeRelease, ""))
	old := w.stepper()

	d := old.next()
	equal(t, old.read(d, "draft"), wire.CodeAttachmentUnsupported)
	old.isHandedBack(d, outcome(d, complete, ""), `step "draft" has a value that is too large for this worker's SDK`)

	d = old.next()
	results := wire.QueueStepJobsRequest{Route: jobs, MessageID: d.MessageID, Name: "pack"}
	equal(t, old.Call(wire.TypeQueueStepJobs, &results, nil), wire.CodeAttachmentUnsupported)
	old.isHandedBack(d, outcome(d, complete, ""), `step "pack" has a result that is too large for this worker's SDK`)

	d = s.next()
	equal(t, s.read(d, "draft"), 0)
	s.settle(outcome(d, complete, ""))
	equal(t, s.record(d.MessageID).State, wire.QueueJobStateCompleted)
}

//
func TestUntakenSignalIsLogged(t *testing.T) {
	var log bytes.Buffer
	w := world{storetest.New(t, storetest.Options{Memory: true, Log: slog.New(slog.NewTextHandler(&log, nil))}), t}
	s := w.stepper()
	s.send(plain("order")...)
	d := s.next()
	s.signal(d.MessageID, "early", "x", "", "early false")
	s.await(d, "early", untimed, "done x")
	s.await(d, "awaited", untimed, "suspended")
	s.signal(d.MessageID, "awaited", "x", "", "awaited false")
	d = s.next()
	s.await(d, "payment", 0, "timed_out")
	s.signal(d.MessageID, "payment", "x", "", "payment#2 false")
	s.settle(outcome(d, complete, ""))
	s.hasNoSteps()
	const line = `msg="a job has completed without taking a signal" family=1 route=` + jobs + " id=1 step=payment#2 count=1\n"
	equal(t, strings.Contains(log.String(), line), true)
}
