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

// stepFunction is the function of a step or send, whose value is encoded.
type stepFunction func(context.Context) ([]byte, error)

// retry tries the step's function until it returns a value, or the step has failed.
func (c *flowCall) retry(o StepOptions, run stepFunction) ([]byte, error) {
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
		cancelDue := c.cancelDue()
		if hasFired(cancelDue) {
			return nil, c.failWithCancel(false)
		}
		try := c.try(o.Timeout, cancelDue, c.withStepHook(attempt, run))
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
		case hasFired(cancelDue):
			return nil, c.failWithCancel(try.stillRunning)
		}
		failure = c.describe(try, o.Timeout)
		if final || try.stillRunning || attempt == attempts {
			failure.final = final || attempt == o.Attempts
			return nil, c.returnFailure(failure)
		}
		if err := c.backOff(f.job.consumer.engine.delay(sdk.DefaultFlowStepBackoff, attempt-1)); err != nil {
			return nil, err
		}
	}
}

// backOff waits until the next try is due or cannot begin. It fails if a stopping worker hands the job over instead.
func (c *flowCall) backOff(d time.Duration) error {
	f := c.flow
	f.beginWork()
	defer f.endWork()
	passed, stop := after(f.job.consumer.engine.clock, d)
	defer stop()
	for stopping := f.job.consumer.set.stopping.Done(); ; stopping = nil {
		due := false
		select {
		case <-passed:
			due = true
		case <-stopping:
		case <-c.cancelDue():
			return nil
		case <-c.ctx.Done():
			return nil
		case <-f.active.Done():
			return nil
		}
		if hasFired(stopping) {
			if err := c.offerHandOver(); err != nil {
				return err
			}
		}
		if due {
			return nil
		}
	}
}

// withStepHook returns the function of one try, inside Hooks.Step if the client has that.
func (c *flowCall) withStepHook(try int, run stepFunction) stepFunction {
	j := c.flow.job
	hook := j.consumer.engine.options.hooks.Step
	if hook == nil {
		return run
	}
	return func(ctx context.Context) (_ []byte, err error) {
		ctx, end := hook(ctx, StepInfo{Route: j.route, MessageID: j.id, Step: c.step, Try: try})
		if end != nil {
			err = errCrashed // unless run returns
			defer func() { end(err) }()
		}
		return run(ctx)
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
// The closing of cancelDue, which may be nil, cancels it as its timeout does.
func (c *flowCall) try(timeout time.Duration, cancelDue <-chan struct{}, run stepFunction) (result tryResult) {
	f, clock := c.flow, c.flow.job.consumer.engine.clock
	parent, release := c.functionContext()
	defer release()
	ctx, cancel := context.WithCancelCause(context.WithValue(parent, insideStep{&f.gate}, true))
	defer cancel(nil)
	defer context.AfterFunc(f.ctx, func() { cancel(context.Cause(f.ctx)) })()
	var errTimedOut error
	if timeout > 0 {
		errTimedOut = fmt.Errorf("step %q timed out after %v: %w", c.step, timeout, context.DeadlineExceeded)
		defer clock.AfterFunc(timeout, func() { cancel(errTimedOut) }).Stop()
	}
	watched, done := &watchedContext{Context: ctx}, make(chan tryResult, 1)
	f.beginWork()
	defer f.endWork()
	go f.runFunction(watched, run, done)
	result = c.awaitFunction(ctx, cancel, cancelDue, done)
	if ctx.Err() == nil {
		return result
	}
	result.timedOut = context.Cause(ctx) == errTimedOut
	_, recalled := context.Cause(ctx).(*FlowCancelled)
	trusted := result.timedOut || recalled || !watched.noticed.Load() || f.job.consumer.options.CompleteOnReturn
	if result.err == nil && !trusted { // the value may be a placeholder
		result.err = ctx.Err()
	}
	return result
}

// awaitFunction returns the result of a function that runs under ctx, which it cancels when cancelDue is closed.
func (c *flowCall) awaitFunction(
	ctx context.Context, cancel context.CancelCauseFunc, cancelDue <-chan struct{}, done <-chan tryResult,
) tryResult {
	for lost := c.session.done; ; lost = nil {
		select {
		case result := <-done:
			return result
		case <-ctx.Done():
			return c.awaitCancelled(ctx, done)
		case <-cancelDue:
			cancel(&FlowCancelled{Step: c.step})
			return c.awaitCancelled(ctx, done)
		case <-lost:
			go c.resendEntry(ctx)
		}
	}
}

// runFunction calls the function of a step or send, and reports its end however that comes.
func (f *Flow) runFunction(ctx context.Context, run stepFunction, done chan<- tryResult) {
	id := goroutineID()
	f.gate.update(func() { f.functions[id] = true })
	var result tryResult
	returned := false
	defer func() {
		var crashed *crash
		if !returned {
			crashed = &crash{recover(), string(debug.Stack())}
			result.err = crashed
		}
		f.gate.update(func() {
			delete(f.functions, id)
			f.crash = cmp.Or(f.crash, crashed)
			if crashed != nil && f.checkEnd() == nil { // also if its call no longer waits for it
				f.end(crashed)
			}
		})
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

// abandon notes that the handler has cancelled the call, and returns the error of its context unless the scope is no
// longer active. Nothing is stored.
func (c *flowCall) abandon() error {
	f := c.flow
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	c.noteCancelled()
	f.journal.cancelled = true // results may have come while its function was stopping
	return cmp.Or(f.checkActive(), c.ctx.Err())
}

// noteCancelled makes later functions wait for the calls that are running. The lock is held.
func (c *flowCall) noteCancelled() {
	if f := c.flow; !c.cancelled {
		c.cancelled, f.journal.cancelled = true, true
		f.beforeFailure = f.calls
	}
}

// noticeCancellations precedes a new call. The handler may react to the end of a context before the calls that have
// that context do. The lock is held.
func (f *Flow) noticeCancellations() {
	for _, c := range f.running {
		if c.ctx.Err() != nil {
			c.noteCancelled()
		}
	}
}

// awaitCancellation replays a step that is stored as abandoned, for which no wait holds back.
func (c *flowCall) awaitCancellation(ranFor time.Duration) error {
	f := c.flow
	f.gate.update(func() {
		c.uncount()
		f.order.hold(c.ctx, &heldCall{call: &c.journaledCall, abandoned: true, ranFor: ranFor})
	})
	return c.abandon()
}
