package fitz

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// StepOptions are the options of a flow's step. Nil and zero fields mean the defaults.
type StepOptions struct {
	// Attempts is how often the function is tried in this run, with exponential backoff from half a second. The default
	// is 3 (flow_step_attempts), or the job's MaxAttempts if that is lower. If it is set and the step's failure escapes
	// the handler, the job becomes a dead letter.
	Attempts int
	// Timeout is how long one try may run before its context is cancelled. A value that it returns within the next 5
	// seconds still counts (queue_timeout_grace). After that, no further try begins. The default is no limit.
	Timeout time.Duration
}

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
// If the flow's code cancels ctx, Step cancels run and returns the error of ctx. That is stored likewise: in later
// runs, Step returns only when it is cancelled again. That also happens to a step whose failure is still waiting for
// others. Prefer the option Timeout.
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
	options := *cmp.Or(o, &StepOptions{})
	switch {
	case run == nil:
		return none, flow.reject(name, "needs a function")
	case options.Attempts < 0 || options.Timeout < 0:
		return none, flow.reject(name, fmt.Sprintf("has a negative option: %+v", options))
	}
	call, err := flow.beginCall(ctx, name, flow.names.beginStep)
	if err != nil {
		return none, err
	}
	defer call.finish()
	stored, err := call.checkpoint(options, func(ctx context.Context) ([]byte, error) {
		value, err := run(ctx)
		if err != nil {
			return nil, err
		}
		body, err := codec.Encode(value)
		if err != nil {
			return nil, sdk.UnencodableValue{Err: err}
		}
		return body, nil
	})
	if err != nil {
		return none, err
	}
	return decodeStep(flow, call.step, codec, stored)
}

// flowCall is a call of a step or send.
type flowCall struct {
	flow       *Flow
	ctx        context.Context
	name, step string
	failures   int           // that the handler had seen when it began
	began      time.Duration // by the client's clock
	counted    bool          // by the flow's gate
	number     int           // among the steps and sends of this run, from 1
	earlier    int           // the calls up to this number began before a failure that the handler had seen
	holdsBack  bool          // one of those calls was running when it began
	changes    int           // of the flow's newFailures when it began
	heldBy     *failureHold  // has its failure, or nil
}

// beginCall admits a step or send, which takes its step with claim.
func (f *Flow) beginCall(
	ctx context.Context, name string, claim func(name string, inOpener bool) (step, sentence string),
) (_ *flowCall, err error) {
	c := &flowCall{flow: f, ctx: ctx, name: name, began: f.job.consumer.engine.clock.Now(), counted: true}
	c.failures, err = f.admit(ctx, name, func(inOpener bool) (sentence string) {
		c.step, sentence = claim(name, inOpener)
		if sentence == "" {
			f.gate.steps++
			f.calls++
			c.number, c.earlier = f.calls, f.beforeFailure
			c.holdsBack = !f.haveReturned(c.earlier)
			f.running = append(f.running, c)
			c.changes = f.newFailures.changes
			f.newFailures.busy[c] = true
			if listed := f.listed[c.step]; listed.Closed || listed.Jobs > 0 {
				f.storedFailures.busy[c] = true
			}
		}
		return sentence
	})
	return c, err
}

func (c *flowCall) finish() {
	c.flow.gate.update(func() {
		c.flow.names.finish(c.name)
		c.uncount()
	})
}

// uncount lets nothing hold back for the call any longer. The lock is held.
func (c *flowCall) uncount() {
	f := c.flow
	f.newFailures.remove(c)
	if f.storedFailures.busy[c] || c.heldBy != nil {
		f.storedFailures.remove(c)
	}
	if c.counted {
		c.counted = false
		f.gate.steps--
		f.running = slices.DeleteFunc(f.running, func(other *flowCall) bool { return other == c })
	}
}

// lookUp returns the call's step from the listing if that is closed, and otherwise from the broker.
func (c *flowCall) lookUp() (QueueStep, error) {
	if c.flow.listed[c.step].Closed {
		return c.flow.fetchListed(c.step)
	}
	return c.read()
}

// read asks the broker for the call's step. One that does not exist is open.
func (c *flowCall) read() (QueueStep, error) {
	f := c.flow
	for step, err := range f.queue.Steps(f.ctx, f.job.route, f.job.id, &QueueStepsOptions{Name: c.step}) {
		if err != nil {
			return step, f.failToRead(c.step, err)
		}
		return step, nil
	}
	return QueueStep{State: QueueStepStateOpen}, nil
}

// checkpoint returns the step's stored value, after calling run if the step has no result.
func (c *flowCall) checkpoint(o StepOptions, run func(context.Context) ([]byte, error)) ([]byte, error) {
	f := c.flow
	step, err := c.lookUp()
	switch {
	case err != nil:
		return nil, err
	case step.Failure != nil && step.Failure.Abandoned:
		return nil, c.awaitCancellation(step.Failure.RanFor)
	case step.Failure != nil:
		c.holdStoredFailure()
		return nil, f.replayFailure(c.step, step.Failure)
	case step.Value != nil:
		return step.Value, f.deliver(c.step)
	case !isVacant(step):
		return nil, f.reject(c.step, sdk.MessageFlowOtherKind)
	}
	if err := c.prepareFunction(); err != nil {
		return nil, err
	}
	value, err := c.retry(o, run)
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
	stored, err := f.job.storeStep(context.WithoutCancel(f.ctx), c.step, value)
	if isLarge(value) && isUnstorable(err) && !isFailedFetch(err) {
		return nil, f.reject(c.step, fmt.Sprint("has a value that cannot be stored: ", err))
	}
	if err != nil {
		return nil, f.failToRead(c.step, err)
	}
	if stored.TimedOut {
		return nil, f.reject(c.step, sdk.MessageFlowOtherKind)
	}
	return stored.Value, f.deliver(c.step)
}
