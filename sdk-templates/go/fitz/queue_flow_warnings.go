package fitz

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// warnOfSuspension reports a suspension that may have cut off a timer or other work.
func (f *Flow) warnOfSuspension(w *flowWait) {
	if goroutineID() != f.opener {
		f.warnOnce(w.step, sdk.MessageFlowWaitInThread)
	} else if w.cancelable {
		f.warnOnce(w.step, sdk.MessageFlowBackgroundWait)
	}
}

// reportLateRejection reports a call that was rejected while a wait was in flight, if that has suspended the job after
// all. The lock is held.
func (f *Flow) reportLateRejection() {
	f.job.inHandler(func(j *job) {
		if j.suspended && CodeOf(f.cause) == sdk.CodeConfigInvalid {
			j.consumer.reportFailure(j, f.cause)
		}
	})
}

// warnOnce reports a sentence once for each worker, because correct code can look the same.
func (f *Flow) warnOnce(step, sentence string) {
	f.job.inHandler(func(j *job) {
		j.warnOnce(sdk.EventQueueHandlerFailed, sentence, fmt.Errorf("job %d: step %.200q %s", j.id, step, sentence))
	})
}

// warnOfOverdueStep warns that a step has outlasted the limit of this name.
func (j *job) warnOfOverdueStep(limit string) {
	j.warnOfStep("", fmt.Errorf("a step of job %d has outlasted %s", j.id, limit))
}

// warnOfStep emits fitz.queue.step_overdue, once for each kind of warning.
func (j *job) warnOfStep(kind string, err error) {
	j.inHandler(func(j *job) { j.warnOnce(sdk.EventQueueStepOverdue, kind, err) })
}

// warnOnce emits an event with a warning, unless the consumer has emitted one of that name and kind. The lock is held.
func (j *job) warnOnce(event, kind string, err error) {
	if k := j.consumer; !slices.Contains(k.warned, event+kind) {
		k.warned = append(k.warned, event+kind)
		k.engine.alert(Event{Name: event, Route: j.route, Err: err})
	}
}
