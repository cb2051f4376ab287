package fitz

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// FlowCancelled is the error of a flow's calls that are in progress when its job gets a graceful cancel, or else of its
// next call. The option Shield and Flow.Shielded protect calls from it. It is no *StepFailed, so a fallback does not
// react to it.
//
// The flow continues: its later calls run as usual, and are its clean-up. Every later run gets the same error from the
// same calls. The job ends as cancelled when the handler returns nil or this error, which may be wrapped. Joined with
// another error, such as that of a clean-up step, it is an ordinary failure, and the retry continues the clean-up.
type FlowCancelled struct {
	// Step is the counted name of the call's step, such as "think#2".
	Step string
	// StillRunning is whether the step's function did not return when it was cancelled, so that its effect may yet
	// happen.
	StillRunning bool
}

// Error describes the cancellation in one line.
func (e *FlowCancelled) Error() string {
	text := fmt.Sprintf("step %q %s", e.Step, sdk.MessageFlowCancelled)
	if e.StillRunning {
		text += ". " + sdk.MessageFlowStillRunning
	}
	return text
}

// Shielded returns a view of the flow whose steps, sends, waits and sleeps a graceful cancel does not cancel, and whose
// children get no cancel. The cancel waits for the next call on the flow itself. Use the view for a clean-up or an
// undo, which a cancel that arrives meanwhile must not cut short.
//
// Shielded sends nothing. The view shares the flow's names, results and end, and its other calls behave as on the flow.
// Its wait still fails with a *FlowCancelled if a concurrent call does, because no clean-up could begin during a wait.
func (f *Flow) Shielded() *Flow { return &Flow{flowRun: f.flowRun, shield: true} }

// shieldsWait reports whether a wait's request has a shield. It has none if the handler has got a FlowCancelled during
// the wait, so that the broker cancels the wait too.
func (f *Flow) shieldsWait(w *flowWait) bool {
	return f.shield && (w.cleansUp || !f.graceful.seen.Load())
}

// errCancelDue is the result of a read that the broker has rejected because of a graceful cancel. It never reaches the
// handler.
var errCancelDue = errors.New("the job has a graceful cancel")

// flowCancel is what a run knows of its job's graceful cancel. It needs no lock.
type flowCancel struct {
	// due is closed when the broker has announced the cancel, which stops the functions without a shield.
	due     chan struct{}
	closing sync.Once
	// seen is set when the handler has got a FlowCancelled. What begins afterwards is the clean-up.
	seen atomic.Bool
	// marked is set when the broker has a cancelled step, so that it cancels no further call.
	marked atomic.Bool
}

// announce notes that the cancel is due, unless the handler already knows.
func (g *flowCancel) announce() {
	if !g.seen.Load() {
		g.closing.Do(func() { close(g.due) })
	}
}

// recallGracefully cancels the running steps of some jobs, and releases those that have not started. A handler that
// opens its flow later learns of the cancel from the read before its first function.
func (k *QueueConsumer) recallGracefully(ids []uint64) {
	k.releaseUnstarted(ids)
	k.mu.Lock()
	defer k.mu.Unlock()
	for j := range k.running {
		if f := j.flow.Load(); f != nil && slices.Contains(ids, j.id) {
			f.graceful.announce()
		}
	}
}

// cancelDue returns a channel that is closed when a graceful cancel stops the call's next try, or nil if none can.
func (c *flowCall) cancelDue() <-chan struct{} {
	if c.shield || c.flow.graceful.seen.Load() {
		return nil
	}
	return c.flow.graceful.due
}

// failWithCancel ends a step or send with FlowCancelled, which is held and stored like a failure.
func (c *flowCall) failWithCancel(stillRunning bool) error {
	return c.returnFailure(&stepFailure{
		public: &FlowCancelled{Step: c.step, StillRunning: stillRunning}, step: c.step, cancelled: true,
		record: wire.QueueStepFailure{Reason: sdk.MessageFlowCancelled, StillRunning: stillRunning, RanFor: c.ranFor()},
	})
}

// replayCancel returns the FlowCancelled of a step or send that an earlier run has stored, unless the scope has ended.
func (c *flowCall) replayCancel(step QueueStep) error {
	f := c.flow
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	f.order.take(&c.journaledCall)
	return f.noteStoredCancel(c.step, step.Failure != nil && step.Failure.StillRunning)
}

// noteStoredCancel returns the FlowCancelled of a step that the broker has marked, unless the scope has ended. The lock
// is held.
func (f *Flow) noteStoredCancel(step string, stillRunning bool) error {
	f.beforeFailure = f.calls
	if err := f.checkEnd(); err != nil {
		return err
	}
	f.graceful.seen.Store(true)
	f.graceful.marked.Store(true)
	return &FlowCancelled{Step: step, StillRunning: stillRunning}
}

// failuresBefore returns how many failures are stored before a wait's request. A wait that was in progress when another
// call was cancelled goes first. Otherwise the broker would take it for the clean-up, and suspend the job. The lock is
// held.
func (f *Flow) failuresBefore(w *flowWait) int {
	i := slices.IndexFunc(f.unstored, func(failure *stepFailure) bool { return failure.cancelled })
	if i < 0 || w.cleansUp || f.graceful.marked.Load() {
		return f.failures
	}
	return f.failures - len(f.unstored) + i
}

// storeCancel precedes a completion by the flow's own code, so that a job with a FlowCancelled ends as cancelled.
func (f *Flow) storeCancel() error {
	if !f.graceful.seen.Load() || f.graceful.marked.Load() {
		return nil
	}
	var failures int
	f.gate.update(func() { failures = f.failures })
	return f.storeFailures(failures)
}

// isOwnCancel reports whether an error consists of nothing but this run's FlowCancelled.
func (f *Flow) isOwnCancel(err error) bool {
	if err == nil || !f.graceful.seen.Load() || !hasOnlyCancels(err) {
		return false
	}
	message, failed := fmt.Sprint(err), false
	f.job.inHandler(func(j *job) { failed = len(j.failuresIn(err, message)) > 0 })
	return !failed
}

// hasOnlyCancels reports whether each cause of an error is a FlowCancelled. The message finds one that was wrapped
// with %v.
func hasOnlyCancels(err error) bool {
	switch wrapper := err.(type) {
	case interface{ Unwrap() []error }:
		causes := wrapper.Unwrap()
		return len(causes) > 0 && !slices.ContainsFunc(causes, func(cause error) bool { return !hasOnlyCancels(cause) })
	case interface{ Unwrap() error }:
		if cause := wrapper.Unwrap(); cause != nil {
			return hasOnlyCancels(cause)
		}
	}
	return strings.Contains(fmt.Sprint(err), sdk.MessageFlowCancelled)
}
