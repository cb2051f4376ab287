package fitz

import (
	"context"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Now returns the time on the job's clock when a run first made this call, in whole milliseconds. That clock is the
// broker's, plus the time that a test has skipped with fitztest.RunFlow. Use Now instead of time.Now in a flow's code.
//
// It is the step "clock:now", which a graceful cancel does not cancel. It fails as Step does, and with conn.unsupported
// if the broker lacks the capability flow_journal.
func (f *Flow) Now(ctx context.Context) (time.Time, error) {
	unixMs, err := storedAnswer(ctx, f, "clock:now", StepOptions{Shield: true}, func(c *flowCall) (uint64, error) {
		err := c.session.require(wire.CapFlowJournal)
		if err == nil && c.clock == 0 {
			err = violation("a step without the job's clock", nil)
		}
		if err != nil {
			return 0, f.fail(c.step, in(sdk.QueueStepsOperation.Name, f.job.route, err))
		}
		return c.clock, nil
	})
	if err != nil {
		return time.Time{}, err
	}
	return decodeInstant(unixMs), nil
}

// SleepUntil is Sleep until a time on the job's clock (see Now). A time in the past returns at once. It fails with
// conn.unsupported if the broker lacks the capability flow_journal, as do WaitUntil and FirstUntil.
func (f *Flow) SleepUntil(ctx context.Context, name string, until time.Time) error {
	_, err := f.wait(ctx, &flowWait{name: name, waitLimit: endingAt(until), sleeps: true})
	return err
}

// WaitUntil is Wait with a timeout that ends at a time on the job's clock (see Flow.Now). After a time in the past, it
// returns only a signal that has already arrived.
func WaitUntil[T any](ctx context.Context, flow *Flow, name string, until time.Time) (*FlowSignal[T], error) {
	return WaitUntilWith(ctx, flow, name, flowCodec[T]{}, until)
}

// WaitUntil is the function WaitUntil without a value.
func (f *Flow) WaitUntil(ctx context.Context, name string, until time.Time) (*FlowSignal[struct{}], error) {
	return WaitUntil[struct{}](ctx, f, name, until)
}

// WaitUntilWith is WaitUntil with another codec.
func WaitUntilWith[T any](
	ctx context.Context, flow *Flow, name string, codec Codec[T], until time.Time,
) (*FlowSignal[T], error) {
	result, err := flow.wait(ctx, &flowWait{name: name, waitLimit: endingAt(until)})
	return signalOf(flow, codec, result, err)
}

// FirstUntil is First with a timeout that ends at a time on the job's clock (see Flow.Now).
func FirstUntil[T any](ctx context.Context, flow *Flow, names []string, until time.Time) (*FlowSignal[T], error) {
	return FirstUntilWith(ctx, flow, names, flowCodec[T]{}, until)
}

// FirstUntil is the function FirstUntil without a value.
func (f *Flow) FirstUntil(ctx context.Context, names []string, until time.Time) (*FlowSignal[struct{}], error) {
	return FirstUntil[struct{}](ctx, f, names, until)
}

// FirstUntilWith is FirstUntil with another codec.
func FirstUntilWith[T any](
	ctx context.Context, flow *Flow, names []string, codec Codec[T], until time.Time,
) (*FlowSignal[T], error) {
	result, err := flow.first(ctx, names, endingAt(until))
	return signalOf(flow, codec, result, err)
}

// waitLimit says when a wait times out. The zero value means never.
type waitLimit struct {
	timed   bool
	timeout time.Duration // from the first run that waits, unless until is set
	until   uint64        // on the job's clock, in Unix milliseconds
}

// lasting returns the limit of a wait whose timeout of zero means none.
func lasting(timeout time.Duration) waitLimit {
	return waitLimit{timed: timeout != 0, timeout: timeout}
}

// endingAt returns the limit at a time, which is rounded up to milliseconds.
func endingAt(until time.Time) waitLimit {
	return waitLimit{timed: true, until: uint64(max(until.Add(time.Millisecond-1).UnixMilli(), 1))}
}

// addTo puts the limit into a request.
func (l waitLimit) addTo(request *wire.QueueAwaitStepRequest) {
	if l.until > 0 {
		request.Until, request.HasUntil = l.until, true
	} else {
		request.Timeout, request.HasTimeout = ceilMs(max(l.timeout, 0)), l.timed
	}
}
