package fitz

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// stepInterruptions keeps a handler from taking an outage for the failure of a step, and from undoing work that has
// succeeded. It belongs to the consumer's lock.
type stepInterruptions struct {
	interrupted []interruptedStep // oldest first
	blockedBy   *interruptedStep  // for which another step was rejected; the job is then snoozed
}

// interruptedStep is a step whose request has failed although the step itself has not.
type interruptedStep struct {
	name  string
	cause error
}

// admitStep fails with handle.stale if the delivery has an outcome, if its handler has failed, or if a step with
// another name is interrupted.
func (d *delivery) admitStep(name string) error {
	j := d.job
	if j == nil {
		return d.unlessSettled(func() {})
	}
	j.consumer.mu.Lock()
	defer j.consumer.mu.Unlock()
	if err := j.rejectStep(name); err != nil {
		return err
	}
	if j.hasOutcome() || j.stepsClosed {
		return errSettled
	}
	return nil
}

// rejectStep returns why an interrupted step keeps the step of this name from beginning, or nil. The first such error
// fixes the job's outcome. The lock is held.
func (j *job) rejectStep(name string) error {
	if j.blockedBy == nil && !j.hasOutcome() && len(j.interrupted) > 0 && j.interruptedAt(name) < 0 {
		first := j.interrupted[0]
		j.blockedBy = &first
	}
	if j.blockedBy == nil {
		return nil
	}
	text := fmt.Sprintf("step %q cannot begin, because step %q was interrupted: %v", name, j.blockedBy.name, j.blockedBy.cause)
	return local(sdk.CodeHandleStale, text, j.blockedBy.cause)
}

// interruptedAt returns the index of an interrupted step, or -1. The lock is held.
func (j *job) interruptedAt(name string) int {
	return slices.IndexFunc(j.interrupted, func(s interruptedStep) bool { return s.name == name })
}

// noteInterruption remembers a step whose request has failed with a transient error, or was cut short by the handler's
// cancellation. It returns err, which may be nil.
func (d *delivery) noteInterruption(name string, err error) error {
	j := d.job
	if j == nil || err == nil {
		return err
	}
	d.noteFailedFetch(name, err)
	interrupted := j.interrupts(err)
	j.consumer.mu.Lock()
	defer j.consumer.mu.Unlock()
	if interrupted && j.interruptedAt(name) < 0 {
		j.interrupted = append(j.interrupted, interruptedStep{name, err})
	}
	return err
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

// snoozeBlocked settles a job whose handler has tried to go on after an interrupted step. The lock is held.
func (k *QueueConsumer) snoozeBlocked(j *job) {
	k.alert(Event{Name: sdk.EventQueueRequestFailed, Route: j.route, Err: j.blockedBy.cause},
		"id", j.id, "attempt", j.attempt, "step", j.blockedBy.name)
	snooze := j.settlement(wire.QueueOutcomeSnooze, "")
	snooze.Delay, snooze.HasDelay = ceilMs(sdk.DefaultQueueStepPause), true
	k.decide(j, snooze)
}
