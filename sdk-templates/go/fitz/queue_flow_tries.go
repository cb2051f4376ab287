package fitz

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// retry tries the step's function until it returns a value, or the step has failed.
func (c *flowCall) retry(o StepOptions, run func(context.Context) ([]byte, error)) ([]byte, error) {
	f := c.flow
	byDefault := min(sdk.DefaultFlowStepAttempts, cmp.Or(f.job.message.MaxAttempts, sdk.DefaultFlowStepAttempts))
	attempts := cmp.Or(o.Attempts, int(byDefault))
	var failure *stepFailure // of the last try
	for attempt := 1; ; attempt++ {
		if err := f.inactive(); err != nil {
			c.reportUnseen(failure)
			return nil, err
		}
		if c.ctx.Err() != nil {
			return nil, c.abandon()
		}
		try := c.try(o.Timeout, run)
		_, crashed := try.err.(*crash)
		unencodable, isUnencodable := try.err.(sdk.UnencodableValue)
		_, final := errors.AsType[*finalError](try.err)
		switch {
		case try.err == nil:
			return try.value, nil
		case crashed:
			return nil, f.fail(c.step, try.err)
		case isUnencodable:
			return nil, f.reject(c.step, fmt.Sprint("has a value that cannot be stored: ", unencodable.Err))
		case c.ctx.Err() != nil:
			return nil, c.abandon()
		}
		failure = c.describe(try, o.Timeout)
		if final || try.stillRunning || attempt == attempts {
			failure.final = final || attempt == o.Attempts
			c.holdNewFailure()
			if c.ctx.Err() != nil {
				return nil, c.abandon()
			}
			return nil, c.noteFailure(failure, failure.public)
		}
		engine := f.job.consumer.engine
		f.pause(c.ctx, engine.delay(sdk.DefaultFlowStepBackoff, attempt-1))
	}
}

// pause waits until d has passed, ctx is cancelled or the scope is no longer active.
func (f *Flow) pause(ctx context.Context, d time.Duration) {
	passed, stop := after(f.job.consumer.engine.clock, d)
	defer stop()
	select {
	case <-passed:
	case <-ctx.Done():
	case <-f.active.Done():
	}
}

// tryResult is how one call of a function has ended.
type tryResult struct {
	value                  []byte
	err                    error
	timedOut, stillRunning bool
}

// try calls a function once. It has a goroutine of its own, so that one which ignores its cancellation can be left.
func (c *flowCall) try(timeout time.Duration, run func(context.Context) ([]byte, error)) (result tryResult) {
	f, clock := c.flow, c.flow.job.consumer.engine.clock
	ctx, cancel := context.WithCancelCause(context.WithValue(c.ctx, insideStep{&f.gate}, true))
	defer cancel(nil)
	defer context.AfterFunc(f.ctx, func() { cancel(context.Cause(f.ctx)) })()
	var errTimedOut error
	if timeout > 0 {
		errTimedOut = fmt.Errorf("step %q timed out after %v: %w", c.step, timeout, context.DeadlineExceeded)
		defer clock.AfterFunc(timeout, func() { cancel(errTimedOut) }).Stop()
	}
	watched, done := &watchedContext{Context: ctx}, make(chan tryResult, 1)
	go f.runFunction(watched, run, done)
	select {
	case result = <-done:
	case <-ctx.Done():
		result = c.awaitCancelled(ctx, done)
	}
	if ctx.Err() == nil {
		return result
	}
	result.timedOut = context.Cause(ctx) == errTimedOut
	trusted := result.timedOut || !watched.noticed.Load() || f.job.consumer.options.CompleteOnReturn
	if result.err == nil && !trusted { // the value may be a placeholder
		result.err = ctx.Err()
	}
	return result
}

// runFunction calls the function of a step or send, and reports its end however that comes.
func (f *Flow) runFunction(ctx context.Context, run func(context.Context) ([]byte, error), done chan<- tryResult) {
	id := goroutineID()
	f.gate.update(func() { f.functions[id] = true })
	var result tryResult
	returned := false
	defer func() {
		if !returned {
			result.err = &crash{recover(), string(debug.Stack())}
		}
		f.gate.update(func() { delete(f.functions, id) })
		done <- result
	}()
	result.value, result.err = run(ctx)
	returned = true
}

// awaitCancelled gives a cancelled function its grace period. That of a cancelled handler has no limit, so that it
// occupies the handler's slot while it runs.
func (c *flowCall) awaitCancelled(ctx context.Context, done <-chan tryResult) tryResult {
	f := c.flow
	passed, stop := after(f.job.consumer.engine.clock, sdk.DefaultQueueTimeoutGrace)
	defer stop()
	select {
	case result := <-done:
		return result
	case <-passed:
	}
	const sentence = sdk.MessageFlowStillRunning
	f.job.warnOfStep(sentence, fmt.Errorf("step %q has outlasted queue_timeout_grace. %s", c.step, sentence))
	if f.job.ctx.Err() != nil {
		return <-done
	}
	return tryResult{err: context.Cause(ctx), stillRunning: true}
}

// describe returns the failure of a step whose last try has ended with an error.
func (c *flowCall) describe(try tryResult, timeout time.Duration) *stepFailure {
	stored := wire.QueueStepFailure{TimedOut: try.timedOut, StillRunning: try.stillRunning, RanFor: c.ranFor()}
	if try.timedOut {
		stored.Reason = fmt.Sprint("timed out after ", timeout)
	} else {
		stored.ErrorType = fitText(errorTypeOf(try.err), bounds.QueueErrorTypeBytesMax)
		stored.Reason = fitText(fmt.Sprint(try.err), bounds.QueueReasonBytesMax) // which survives a nil pointer
	}
	return newStepFailure(c.step, stored, try.err)
}

func (c *flowCall) ranFor() uint64 {
	return min(ceilMs(c.flow.job.consumer.engine.clock.Now()-c.began), bounds.QueueRetryDelayMsMax)
}

// abandon notes that the handler has cancelled the step, and returns the error of its context.
func (c *flowCall) abandon() error {
	stored := wire.QueueStepFailure{Reason: "cancelled by the handler", Abandoned: true, RanFor: c.ranFor()}
	return c.noteFailure(newStepFailure(c.step, stored, nil), c.ctx.Err())
}

// awaitCancellation replays an abandoned step, for which no wait holds back. A fetch may delay the winner of
// its race, so the time starts again if one has run during it.
func (c *flowCall) awaitCancellation(ranFor time.Duration) error {
	f := c.flow
	f.gate.update(c.uncount)
	for again := true; again; {
		ended := f.fetches.ended.Load()
		f.pause(c.ctx, ranFor+sdk.DefaultFlowAbandonedGrace)
		again = f.fetches.begun.Load() > ended && c.ctx.Err() == nil && f.active.Err() == nil
	}
	if err := f.inactive(); err != nil {
		return err
	}
	if c.ctx.Err() == nil {
		return f.reject(c.step, sdk.MessageFlowNotAbandoned)
	}
	return cmp.Or(f.deliverFailure(c.step), c.ctx.Err())
}
