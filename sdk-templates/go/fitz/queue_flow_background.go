//go:build withmethods

package fitz

import (
	"errors"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// backgroundWait detects a wait that has suspended the job from another goroutine than the body's, and that the body
// does not await. A call after the suspension is no proof, because code that awaits an errgroup may compensate. Such
// code reacts at once or returns the wait's error, so only a body that does neither is reported.
type backgroundWait struct {
	suspended bool          // such a wait has returned job.suspended
	at        time.Duration // when it did, by the client's clock
	reacted   bool          // the body's goroutine has made a call or returned nil since the scope's end
	unawaited error         // what to report, if that reaction was late
}

// backgroundSuspension marks the error of such a wait, because later calls fail with the same cause.
type backgroundSuspension struct{ error }

func (e *backgroundSuspension) Unwrap() error { return e.error }

// noteSuspension returns the error of a wait, which it marks if the wait has suspended the job in the background.
func (f *Flow) noteSuspension(err error) error {
	if CodeOf(err) != sdk.CodeJobSuspended || goroutineID() == f.opener {
		return err
	}
	f.gate.update(func() { f.background.suspended, f.background.at = true, f.job.consumer.engine.clock.Now() })
	return &backgroundSuspension{err}
}

// noteReactionLocked notes what the body's goroutine does first after the scope's end.
func (f *Flow) noteReactionLocked(step, sentence string) {
	b := &f.background
	if !b.reacted && b.suspended && f.job.consumer.engine.clock.Now()-b.at > reactionTime {
		b.unawaited = fmt.Errorf("step %.200q %s", step, sentence)
	}
	b.reacted = true
}

// reportUnawaitedLocked reports a wait that the body, which has ended with err, has not awaited.
func (f *Flow) reportUnawaitedLocked(err error) {
	if err == nil {
		f.noteReactionLocked(f.waiting, sdk.MessageFlowUnfinishedWait)
	}
	if _, awaited := errors.AsType[*backgroundSuspension](err); !awaited && f.background.unawaited != nil {
		f.job.inHandler(func(j *job) { j.consumer.reportFailure(j, f.background.unawaited) })
	}
}
