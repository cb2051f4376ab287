package fitz

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Final marks the error of a step's function as one that no further try would repair. The result has the message of
// err, and may be wrapped. If the step's failure escapes the handler, the job becomes a dead letter. Final(nil) is nil.
func Final(err error) error {
	if err == nil {
		return nil
	}
	return &finalError{err}
}

// errorTypeOf returns the name of the outermost type in an error's chain that is more than a message or a wrapper.
func errorTypeOf(err error) string {
	for ; err != nil; err = errors.Unwrap(err) {
		name := strings.TrimPrefix(reflect.TypeOf(err).String(), "*")
		_, final := err.(*finalError)
		if !final && !strings.HasPrefix(name, "errors.") && !strings.HasPrefix(name, "fmt.") {
			return name
		}
	}
	return ""
}

func newStepFailure(step string, stored wire.QueueStepFailure, original error) *stepFailure {
	public := &StepFailed{
		Step: step, ErrorType: stored.ErrorType, Reason: stored.Reason, TimedOut: stored.TimedOut,
		StillRunning: stored.StillRunning,
	}
	return &stepFailure{public: public, step: step, record: stored, original: original}
}

// replayFailure returns a failure that an earlier run has stored, unless the scope has ended.
func (c *flowCall) replayFailure(listed *QueueStepFailure) error {
	f := c.flow
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	f.order.take(&c.journaledCall)
	f.beforeFailure = f.calls
	if err := f.checkEnd(); err != nil {
		return err
	}
	failure := newStepFailure(c.step, wire.QueueStepFailure{
		ErrorType: listed.ErrorType, Reason: listed.Reason, TimedOut: listed.TimedOut, StillRunning: listed.StillRunning,
	}, nil)
	failure.stored = true
	f.job.inHandler(func(j *job) { j.stepFailures = append(j.stepFailures, failure) })
	return failure.public
}

// returnFailure returns a call's new failure once no other call is busy, unless the handler cancels the call meanwhile.
func (c *flowCall) returnFailure(failure *stepFailure) error {
	c.holdNewFailure()
	if c.ctx.Err() != nil {
		return c.abandon()
	}
	return c.noteFailure(failure)
}

// noteFailure keeps a new failure until the handler acts on it, and returns it, unless the scope is no longer active.
func (c *flowCall) noteFailure(failure *stepFailure) error {
	f := c.flow
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	if cause := f.checkActive(); cause != nil {
		f.reportUnseenLocked(c.ctx, c.step, failure)
		return cause
	}
	failure.follows, failure.entry = f.journal.last.step, &c.journaledCall
	f.order.noteResult(c.key)
	f.journal.markFollowersDue(c.key)
	failure.call, f.beforeFailure = c.number, f.calls
	f.unstored = append(f.unstored, failure)
	f.failures++
	if failure.cancelled {
		f.graceful.seen.Store(true)
	} else {
		f.job.inHandler(func(j *job) { j.stepFailures = append(j.stepFailures, failure) })
	}
	return failure.public
}

// reportUnseen reports a call that the body has neither waited for nor cancelled before it succeeded. failure is
// that of its last try, or nil if its function has not begun.
func (c *flowCall) reportUnseen(failure *stepFailure) {
	c.flow.gate.mu.Lock()
	defer c.flow.gate.mu.Unlock()
	c.flow.reportUnseenLocked(c.ctx, c.step, failure)
}

func (f *Flow) reportUnseenLocked(ctx context.Context, step string, failure *stepFailure) {
	if !f.succeeded || ctx.Err() != nil && context.Cause(ctx) != errFlowReturned {
		return
	}
	err := fmt.Errorf("step %q has not run, because the flow's function returned without waiting for it", step)
	if failure != nil {
		err = &escapedFailure{failure.public.Error(), []error{failure.public, failure.original}}
	}
	k := f.job.consumer
	k.mu.Lock()
	defer k.mu.Unlock()
	k.reportFailure(f.job, err)
}

// awaitEarlierCalls waits for the calls that were running when the handler got a failure or cancelled a call, and then
// stores that failure and theirs. It stores nothing if the call is cancelled or the scope becomes inactive
// meanwhile. The caller checks both before it begins the function.
func (c *flowCall) awaitEarlierCalls() error {
	f := c.flow
	if !c.holdsBack {
		return f.storeFailures(c.failures)
	}
	f.gate.update(func() { f.newFailures.markIdle(c) }) // an earlier call's failure must not wait for this one
	f.holdBack(c.ctx, c.earlier, func() bool { return f.haveReturned(c.earlier) })
	f.gate.update(func() { f.newFailures.markBusy(c) })
	f.pause(c.ctx, sdk.DefaultFlowReactionPause)
	if f.inactive() != nil || c.ctx.Err() != nil {
		return nil
	}
	count := c.failures
	f.gate.update(func() {
		stored := f.failures - len(f.unstored)
		for i, failure := range f.unstored {
			if failure.call <= c.earlier {
				count = max(count, stored+i+1)
			}
		}
	})
	return f.storeFailures(count)
}

// haveReturned reports whether the calls up to a number have returned or are overdue. The lock is held.
func (f *Flow) haveReturned(number int) bool {
	return len(f.running) == 0 || f.running[0].number > number
}

// storeFailures returns once the first count failures of this run are stored. It fails if the scope has ended.
func (f *Flow) storeFailures(count int) error {
	if count == 0 {
		return f.ended()
	}
	f.storing <- struct{}{}
	defer func() { <-f.storing }()
	for {
		f.gate.mu.Lock()
		err, unstored, stored := f.checkEnd(), f.unstored, f.failures-len(f.unstored)
		f.gate.mu.Unlock()
		if err != nil || stored >= count {
			return err
		}
		if err := f.storeFailure(unstored[0]); err != nil {
			return err
		}
		f.gate.update(func() { f.unstored = f.unstored[1:] })
	}
}

// storeFailure sends FAIL_STEP.
func (f *Flow) storeFailure(failure *stepFailure) error {
	j, op := f.job, &sdk.QueueFailStepOperation
	f.beginWork()
	defer f.endWork()
	c := j.consumer.engine
	bare := wire.QueueFailStepRequest{
		Route: j.route, MessageID: j.id, Token: j.token, Name: failure.step, Failure: failure.record,
		Follows: failure.follows, HasFollows: failure.follows != "",
		Cancelled: failure.cancelled, HasCancelled: failure.cancelled,
	}
	details := j.consumer.diagnose(failure.original)
	var reply wire.QueueFailStepReply
	err := failure.entry.askWithEntry(c, &bare.Call, &bare.HasCall, func() error {
		request := details.addToStep(bare, c.latestSession())
		return c.askAcrossSessions(f.ctx, op, j.route, &request, &reply)
	})
	if err != nil {
		return f.fail(failure.step, err)
	}
	if !reply.Stored {
		text := fmt.Sprintf("step %q has failed in this run, but has another result", failure.step)
		return f.abort(failure.step, in(op.Name, j.route, local(sdk.CodeHandleStale, text, nil)), true)
	}
	j.inHandler(func(*job) { failure.stored = true })
	if failure.cancelled {
		f.graceful.marked.Store(true)
	}
	return nil
}
