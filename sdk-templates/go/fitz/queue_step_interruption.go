package fitz

import (
	"fmt"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// interruptedStep is a step whose request has failed although the step itself has not. Its job is snoozed, so that the
// handler cannot take an outage for the step's failure and undo work that has succeeded.
type interruptedStep struct {
	name       string
	cause      error
	divergence divergence // set if the run has diverged from its journal
	handsOver  bool       // the worker is stopping, so the job is released instead
}

// block has the job snoozed when its handler returns, unless it has an outcome.
func (j *job) block(step string, cause error) {
	j.inHandler(func(j *job) {
		if !j.hasOutcome() {
			j.blockedBy = &interruptedStep{name: step, cause: cause}
		}
	})
}

// checkOpen fails with handle.stale if the job has an outcome, or if a step was interrupted.
func (j *job) checkOpen() error {
	j.consumer.mu.Lock()
	defer j.consumer.mu.Unlock()
	if step := j.blockedBy; step != nil {
		return local(sdk.CodeHandleStale, fmt.Sprintf("step %q was interrupted: %v", step.name, step.cause), step.cause)
	}
	if j.hasOutcome() {
		return errSettled
	}
	return nil
}

// noteFailedFetch fixes the outcome of a handler's job if err is that of fetching a large value: a snooze, or a dead
// letter if the file is corrupt.
func (d *delivery) noteFailedFetch(name string, err error) {
	switch {
	case d.job == nil || !isFailedFetch(err):
	case CodeOf(err) == sdk.CodeAttachmentCorrupt:
		d.job.rejectFlow(fmt.Sprintf("%s: step %q: %s", sdk.CodeAttachmentCorrupt, name, meaningOf(err).Text))
	default:
		d.job.block(name, err)
	}
}

// interrupts reports whether a request's error is transient, or comes from the handler's cancellation.
func (j *job) interrupts(err error) bool {
	code := CodeOf(err)
	transient := passes(err) && code != sdk.CodeConnUnsupported
	cutShort := code == sdk.CodeConnClosed || isContext(err) && j.ctx.Err() != nil
	return transient || cutShort
}

// snoozeBlocked settles a job that has an interrupted step. The lock is held.
func (k *QueueConsumer) snoozeBlocked(j *job) {
	if j.blockedBy.handsOver {
		k.decide(j, j.settlement(wire.QueueOutcomeRelease, ""))
		return
	}
	snooze := j.settlement(wire.QueueOutcomeSnooze, "")
	snooze.Delay, snooze.HasDelay = ceilMs(sdk.DefaultQueueStepPause), true
	if j.hasDiverged() {
		k.reportFailure(j, j.blockedBy.cause)
		snooze = j.blockedBy.divergence.addTo(snooze)
	} else {
		k.alert(Event{Name: sdk.EventQueueRequestFailed, Route: j.route, Err: j.blockedBy.cause},
			"id", j.id, "attempt", j.attempt, "step", j.blockedBy.name)
	}
	k.decide(j, snooze)
}
