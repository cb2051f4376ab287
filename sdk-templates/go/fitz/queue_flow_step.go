package fitz

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Step returns the stored value of a flow's step. If there is none, it first calls run and stores its value, which
// outlasts retries, suspensions and restarts. run is called at least once: a crash before its value is durable repeats
// it. run must make no call of the flow.
//
// The value is stored as JSON, like that of typed.JSON, and a []byte as it is. Step returns the decoded stored value,
// also in the first run. A value that does not encode or exceeds 16 MiB (queue_value_bytes_max) makes the job a dead
// letter. One above 16 KiB (queue_result_bytes_max) is uploaded as a file, which every later run fetches again.
//
// After the last try, or after an error that Final has marked, Step fails with a *StepFailed. If the flow then
// continues, that failure is stored, and every later run gets it too.
//
// The failure is returned only after the other steps and sends, and a pause of 50 ms, so that goroutines finish their
// steps and the flow knows all that it must undo. It therefore cancels no running step of an errgroup. Give a Timeout
// to a step that can hang: it delays the failure for up to an hour (queue_wait_join_max), with a warning after 30
// seconds (queue_failure_join_max). A goroutine that pauses outside a step can still continue after the failure, so
// wait for it before you undo its work.
//
// A graceful cancel of the job cancels run as its Timeout would, unless the step has the option Shield. Step then fails
// with a *FlowCancelled, which is returned and stored like a failure.
//
// If the flow's code cancels ctx, or its deadline passes, Step cancels run and returns the error of ctx. That also
// happens to a step whose failure is still waiting for others. Nothing is stored: in later runs, Step waits until it is
// cancelled again. A value that run returns within 5 seconds (queue_timeout_grace) without having looked at its context
// is stored and returned. If other code may have reacted to the cancellation by then, the job is redelivered instead,
// and continues with that value. Prefer the option Timeout.
func Step[T any](
	ctx context.Context, flow *Flow, name string, run func(context.Context) (T, error), o *StepOptions,
) (T, error) {
	return StepWith(ctx, flow, name, flowCodec[T]{}, run, o)
}

// Step is the function Step for a function without a value.
func (f *Flow) Step(ctx context.Context, name string, run func(context.Context) error, o *StepOptions) error {
	var valued func(context.Context) (struct{}, error)
	if run != nil {
		valued = func(ctx context.Context) (struct{}, error) { return struct{}{}, run(ctx) }
	}
	_, err := Step(ctx, f, name, valued, o)
	return err
}

// StepWith is Step with another codec.
func StepWith[T any](
	ctx context.Context, flow *Flow, name string, codec Codec[T], run func(context.Context) (T, error), o *StepOptions,
) (none T, _ error) {
	options, err := o.complete()
	switch {
	case run == nil:
		return none, flow.reject(name, "needs a function")
	case err != nil:
		return none, flow.reject(name, "has an invalid option: "+err.Error())
	}
	call, err := flow.beginCall(ctx, name, options, flow.names.beginStep)
	if err != nil {
		return none, err
	}
	defer call.finish()
	encoded := func(ctx context.Context) ([]byte, error) {
		value, err := run(ctx)
		if err != nil {
			return nil, err
		}
		body, err := codec.Encode(value)
		if err != nil {
			return nil, sdk.UnencodableValue{Err: err}
		}
		return body, nil
	}
	stored, err := call.checkpoint(func() ([]byte, error) { return call.retry(options, encoded) })
	if err != nil {
		return none, err
	}
	return decodeStep(flow, call.step, codec, stored)
}

// storedAnswer is Step for a value that the SDK itself knows at once, so that it needs no tries and no hook. An error
// of answer has ended the scope.
func storedAnswer[T any](
	ctx context.Context, flow *Flow, name string, o StepOptions, answer func(*flowCall) (T, error),
) (none T, _ error) {
	call, err := flow.beginCall(ctx, name, o, flow.names.beginStep)
	if err != nil {
		return none, err
	}
	defer call.finish()
	stored, err := call.checkpoint(func() ([]byte, error) {
		value, err := answer(call)
		if err != nil {
			return nil, err
		}
		return flowCodec[T]{}.Encode(value)
	})
	if err != nil {
		return none, err
	}
	return decodeStep(flow, call.step, flowCodec[T]{}, stored)
}

// flowCall is a call of a step or send.
type flowCall struct {
	journaledCall
	flow        *Flow
	ctx         context.Context
	name, step  string
	failures    int           // that the handler had seen when it began
	began       time.Duration // by the client's clock
	counted     bool          // by the flow's gate
	number      int           // among the steps and sends of this run, from 1
	earlier     int           // the calls up to this number began before a failure that the handler had seen
	holdsBack   bool          // one of those calls was running when it began
	changes     int           // of the flow's newFailures when it began
	results     int           // how many the handler had got when it began
	answered    bool          // the listing has its result
	cancelled   bool          // the flow has noticed that the handler has cancelled it
	spared      bool          // the scope has ended before the handler cancelled it
	failureHeld bool          // by the flow's newFailures
	session     *session      // that has got its entry
	shield      bool          // a graceful cancel does not cancel it
	clock       uint64        // of the job at its last read, in Unix milliseconds; 0 if the broker has shown none
}

// beginCall admits a step or send, which takes its step with claim.
func (f *Flow) beginCall(
	ctx context.Context, name string, o StepOptions, claim func(name string, inOpener bool) (step, sentence string),
) (_ *flowCall, err error) {
	c := &flowCall{flow: f, ctx: ctx, name: name, began: f.order.now(), counted: true, shield: o.Shield || f.shield}
	c.failures, err = f.admit(ctx, name, func(inOpener bool) (sentence string) {
		c.step, sentence = claim(name, inOpener)
		c.journaledCall = journaledCall{key: callKey{c.step, false}, added: o.Added, threaded: !inOpener}
		sentence = f.checkDuringWait(c.key, sentence)
		if sentence == "" {
			c.register()
		}
		return sentence
	})
	return c, err
}

// register makes the flow's other calls take this one into account. The lock is held.
func (c *flowCall) register() {
	f := c.flow
	listed := f.listed[c.step]
	c.answered = listed.Closed || listed.Jobs > 0
	if !c.answered {
		f.noticeCancellations()
	}
	f.gate.steps++
	f.calls++
	c.number, c.earlier = f.calls, f.beforeFailure
	c.holdsBack = !f.haveReturned(c.earlier)
	f.running = append(f.running, c)
	c.changes, c.results = f.newFailures.changes, f.journal.results
	f.newFailures.busy[c] = true
	f.order.begin(&c.journaledCall)
	c.shield = c.shield || c.added && f.journal.unreached.all > 0 // no clean-up could finish during a replay
	if c.answered && !listed.Failure.Abandoned {
		f.order.placeListed(&c.journaledCall)
	}
	f.order.review()
}

func (c *flowCall) finish() {
	c.flow.gate.update(func() {
		c.flow.names.finish(c.name)
		c.uncount()
		c.flow.order.leave(&c.journaledCall)
	})
}

// uncount lets nothing hold back for the call any longer. The lock is held.
func (c *flowCall) uncount() {
	f := c.flow
	f.newFailures.remove(c)
	if c.counted {
		c.counted = false
		f.gate.steps--
		f.running = slices.DeleteFunc(f.running, func(other *flowCall) bool { return other == c })
	}
}

// lookUp returns the call's step from the listing if that has its result. Otherwise it waits until the call's function
// may begin, and reads the step from the broker.
func (c *flowCall) lookUp() (QueueStep, error) {
	f := c.flow
	if c.answered {
		return f.withValue(f.listed[c.step])
	}
	c.awaitJournal()
	if c.ctx.Err() == nil && f.active.Err() == nil {
		if err := c.awaitEarlierCalls(); err != nil {
			return QueueStep{}, err
		}
	}
	if err := f.inactive(); err != nil {
		c.reportUnseen(nil)
		return QueueStep{}, err
	}
	if c.ctx.Err() != nil {
		return QueueStep{}, c.abandon()
	}
	step, err := c.readBeforeFunction()
	if err == errCancelDue {
		err = c.failWithCancel(false)
	}
	return step, err
}

// awaitJournal returns when the run has repeated the calls of earlier runs, the call is cancelled or the scope is no
// longer active.
func (c *flowCall) awaitJournal() {
	f := c.flow
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	signalled := c.listed != nil && f.listed[c.step].State == wire.QueueStepStateDone // so no function follows
	if !signalled && f.order.delays(&c.journaledCall) {
		f.newFailures.markIdle(c)
		f.order.hold(c.ctx, &heldCall{call: &c.journaledCall})
		f.newFailures.markBusy(c)
	}
}

// deliver returns when the handler may get the call's value. It fails if the scope has ended.
func (c *flowCall) deliver() error {
	f := c.flow
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	f.order.take(&c.journaledCall)
	// Another goroutine may have acted on the cancellation, while later runs would return this value first.
	contested := !c.answered && c.ctx.Err() != nil && (c.threaded || c.cancelled)
	if contested && f.journal.results == c.results+1 && f.checkActive() == nil {
		text := fmt.Sprintf("step %q has succeeded after its cancellation", c.step)
		cause := in(sdk.OpQueueProcess, f.job.route, local(sdk.CodeHandleStale, text, nil))
		f.job.block(c.step, cause)
		f.end(cause)
	}
	return f.checkEnd()
}

// checkpoint returns the step's stored value, after storing that of produce if the step has no result.
func (c *flowCall) checkpoint(produce func() ([]byte, error)) ([]byte, error) {
	f := c.flow
	step, err := c.lookUp()
	switch {
	case err != nil:
		return nil, err
	case step.Cancelled:
		return nil, c.replayCancel(step)
	case step.Failure != nil && step.Failure.Abandoned:
		return nil, c.awaitCancellation(step.Failure.RanFor)
	case step.Failure != nil:
		return nil, c.replayFailure(step.Failure)
	case step.Value != nil:
		return step.Value, c.deliver()
	case !isVacant(step):
		return nil, f.failOfOtherKind(c.step)
	}
	value, err := produce()
	if err != nil {
		return nil, err
	}
	return c.store(value)
}

// store stores the value of the step's function, also after the scope's end, and returns the step's first value.
func (c *flowCall) store(value []byte) ([]byte, error) {
	f := c.flow
	if err := f.ended(); err == errSettled { // the function or the handler has chosen an outcome
		return nil, err
	}
	if err := checkValueSize(value); err != nil {
		return nil, f.reject(c.step, err.Error())
	}
	stored, err := c.storeStep(context.WithoutCancel(f.ctx), value)
	if isLarge(value) && isUnstorable(err) && !isFailedFetch(err) {
		return nil, f.reject(c.step, fmt.Sprint("has a value that cannot be stored: ", err))
	}
	if err != nil {
		return nil, f.failToRead(c.step, err)
	}
	if stored.TimedOut {
		return nil, f.failOfOtherKind(c.step)
	}
	return stored.Value, c.deliver()
}
