package fitz

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// StepFailed is the error of a flow's step whose function has failed in its last try. It has only what is stored, and
// does not wrap the function's error, so that every run of the flow sees the same.
//
// If the handler returns it before the flow has continued, nothing is stored and the job is retried. The job becomes a
// dead letter instead if the error was Final or the step has used its option Attempts; retrying that dead letter runs
// the step again. If the flow has continued, as with a refund, the failure is stored and a retry would meet it again,
// so returning it makes the job a dead letter.
type StepFailed struct {
	// Step is the step's counted name, such as "mail#2".
	Step string
	// ErrorType names the type of the function's error without a pointer, such as "url.Error". It skips the types of
	// the packages errors and fmt, and is empty if there is no other, or after a timeout.
	ErrorType string
	// Reason is the error's message, cut to 1024 bytes (queue_reason_bytes_max).
	Reason string
	// TimedOut is whether the last try exceeded the step's Timeout.
	TimedOut bool
	// StillRunning is whether the function did not return when it was cancelled, so that its effect may yet happen.
	StillRunning bool
}

// Error describes the failure in one line.
func (e *StepFailed) Error() string {
	text := fmt.Sprintf("step %q failed: ", e.Step)
	if e.ErrorType != "" {
		text += e.ErrorType + ": "
	}
	text += e.Reason
	if e.StillRunning {
		text += ". " + sdk.MessageFlowStillRunning
	}
	return text
}

// stepFailure is a failure that a flow has returned to its handler.
type stepFailure struct {
	public   error // a *StepFailed, or a *FlowCancelled
	step     string
	record   wire.QueueStepFailure
	entry    *journaledCall // nil unless it is new, and that of a call
	call     int            // the number of its call, unless an earlier run has stored it
	follows  string         // the step whose result was returned before it
	original error          // of the function; nil if an earlier run has stored the failure
	final    bool           // the error was final, or the step has used its own attempts
	stored   bool           // it belongs to the consumer's lock

	cancelled bool // it is the job's graceful cancel
}

// flowScope is what a job knows of its flow. It belongs to the consumer's lock.
type flowScope struct {
	flow         atomic.Pointer[Flow] // nil until the handler opens one; it needs no lock
	awaited      divergence           // set while a call or result waits for the journal
	stepFailures []*stepFailure
}

// claimScope notes that the handler has opened its flow. A second one rejects the job, and fails with the cause of the
// first one's end.
func (j *job) claimScope(f *Flow) error {
	if j.flow.CompareAndSwap(nil, f) {
		return nil
	}
	return j.flow.Load().reject("", sdk.MessageFlowOpenedTwice)
}

// rejectFlow makes the job a dead letter, unless it has an outcome.
func (j *job) rejectFlow(reason string) {
	k := j.consumer
	k.mu.Lock()
	defer k.mu.Unlock()
	if !j.decided && j.blockedBy == nil {
		k.decide(j, j.settlement(wire.QueueOutcomeReject, reason))
		notify(k.wake)
	}
}

// failuresIn returns the failures that an error is or wraps. Its message finds those that were wrapped with %v. The
// lock is held.
func (j *job) failuresIn(err error, message string) (found []*stepFailure) {
	for _, failure := range j.stepFailures {
		if errors.Is(err, failure.public) || strings.Contains(message, failure.public.Error()) {
			found = append(found, failure)
		}
	}
	return found
}

// failedOfStep reports whether a handler's error makes its job a dead letter because of a step's failure, and returns
// the reason. Failures that are not stored take precedence: a refund that has failed after a stored failure is
// retried. The lock is held.
func (j *job) failedOfStep(err error, message string) (reason string, dead bool) {
	stored, unstored := false, false
	for _, failure := range j.failuresIn(err, message) {
		if failure.final && !failure.stored {
			return message, true
		}
		stored, unstored = stored || failure.stored, unstored || !failure.stored
	}
	if !stored || unstored {
		return "", false
	}
	const advice = ". " + sdk.MessageFlowStoredFailure
	return fitText(message, bounds.QueueReasonBytesMax-len(advice)) + advice, true
}

// withOriginalErrors returns an error that leaves the scope, with the functions' errors of its unstored failures.
func (j *job) withOriginalErrors(err error) error {
	if err == nil {
		return nil
	}
	message, causes := fmt.Sprint(err), []error{err}
	j.inHandler(func(j *job) {
		for _, failure := range j.failuresIn(err, message) {
			if !failure.stored && failure.original != nil {
				causes = append(causes, failure.original)
			}
		}
	})
	if len(causes) == 1 {
		return err
	}
	return &escapedFailure{message, causes}
}

// finalError is the result of Final.
type finalError struct{ error }

func (e *finalError) Unwrap() error { return e.error }

// escapedFailure is an error that has left the scope, and also wraps the errors of the steps' functions.
type escapedFailure struct {
	message string
	causes  []error
}

func (e *escapedFailure) Error() string   { return e.message }
func (e *escapedFailure) Unwrap() []error { return e.causes }
