package fitz

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// FlowSignal is what has ended a wait in time: a signal, or the end of children.
type FlowSignal[T any] struct {
	// Name is the name that the flow has waited for, without a count.
	Name string
	// Value is the signal's value.
	Value T
}

// Wait returns the next signal of a name, which QueueClient.Signal sends, or nil after the timeout. The timeout counts
// from the first run that gets here, is rounded up to milliseconds, and is at most 100 years
// (queue_flow_wait_ms_max). Zero means no timeout, and a negative one has passed. A deadline of ctx is no substitute,
// because no code runs while the job waits: a wait without a timeout is rejected if the flow's code has set one.
//
// The value is read as JSON, and a []byte as it is. A string or an any also takes text that is not JSON. An empty value
// is the empty string, or else null.
//
// If the signal has not arrived, the job is suspended, and Wait fails with job.suspended. Steps that other goroutines
// have begun finish first, for at most an hour (queue_wait_join_max). No call may begin during a wait, so wait for one
// thing after another, or use First. A wait cannot watch for a signal in the background, because nothing runs while
// the job is suspended. The worker therefore warns of a suspension by another goroutine than the flow's own.
//
// A run that has replayed many steps (queue_stay_steps_min) may stay in its worker through a short wait, and Wait then
// returns the result directly. After a graceful cancel of the job, Wait fails with a *FlowCancelled.
func Wait[T any](ctx context.Context, flow *Flow, name string, timeout time.Duration) (*FlowSignal[T], error) {
	return WaitWith(ctx, flow, name, flowCodec[T]{}, timeout)
}

// Wait is the function Wait without a value. After Send with that name, it waits until all those children have
// completed. If one of them becomes a dead letter or is cancelled, this job becomes a dead letter, unless they have
// AllowFailure.
func (f *Flow) Wait(ctx context.Context, name string, timeout time.Duration) (*FlowSignal[struct{}], error) {
	return Wait[struct{}](ctx, f, name, timeout)
}

// WaitWith is Wait with another codec.
func WaitWith[T any](
	ctx context.Context, flow *Flow, name string, codec Codec[T], timeout time.Duration,
) (*FlowSignal[T], error) {
	result, err := flow.wait(ctx, &flowWait{name: name, waitLimit: lasting(timeout)})
	return signalOf(flow, codec, result, err)
}

// Sleep suspends the job as Wait does, until a duration has passed since the first run that got here. A signal with the
// name ends the sleep early.
func (f *Flow) Sleep(ctx context.Context, name string, duration time.Duration) error {
	_, err := f.wait(ctx, &flowWait{name: name, waitLimit: waitLimit{timed: true, timeout: duration}, sleeps: true})
	return err
}

// First is Wait for whichever of up to 256 names (queue_any_steps_max) comes first, each a signal or children. Every
// run gets the same winner. The other signals and children are left for later waits.
func First[T any](ctx context.Context, flow *Flow, names []string, timeout time.Duration) (*FlowSignal[T], error) {
	return FirstWith(ctx, flow, names, flowCodec[T]{}, timeout)
}

// First is the function First without a value.
func (f *Flow) First(ctx context.Context, names []string, timeout time.Duration) (*FlowSignal[struct{}], error) {
	return First[struct{}](ctx, f, names, timeout)
}

// FirstWith is First with another codec.
func FirstWith[T any](
	ctx context.Context, flow *Flow, names []string, codec Codec[T], timeout time.Duration,
) (*FlowSignal[T], error) {
	result, err := flow.first(ctx, names, lasting(timeout))
	return signalOf(flow, codec, result, err)
}

// waitResult is how a wait has ended.
type waitResult struct {
	name, step string
	value      []byte
	timedOut   bool
	cancelled  bool // by a graceful cancel of the job
}

func signalOf[T any](f *Flow, codec Codec[T], result waitResult, err error) (*FlowSignal[T], error) {
	if err != nil || result.timedOut {
		return nil, err
	}
	value, err := decodeStep(f, result.step, codec, result.value)
	if err != nil {
		return nil, err
	}
	return &FlowSignal[T]{result.name, value}, nil
}

// flowWait is a wait for one step.
type flowWait struct {
	journaledCall
	waitLimit
	name, step string
	sleeps     bool
	anyOf      []string
	answered   bool // the listing shows that it cannot suspend the job
	holdsBack  bool // other calls may be running
	cancelable bool // the flow's code has made its context, and so may cancel it
	cleansUp   bool // it has begun after the handler got a FlowCancelled
}

func (f *Flow) wait(ctx context.Context, w *flowWait) (waitResult, error) {
	err := f.beginWait(ctx, w, func(inOpener bool) (step, sentence string) {
		if sentence = f.names.checkWaitAfterRemoved(w.name); sentence != "" && !w.sleeps {
			return "", sentence
		}
		return f.names.takeWait(w.name, inOpener)
	})
	if err != nil {
		return waitResult{}, err
	}
	result, err := f.await(w, &w.journaledCall)
	return f.endWait(w, result, err)
}

// first waits for the step that stores the winner, and then for the winner.
func (f *Flow) first(ctx context.Context, names []string, limit waitLimit) (waitResult, error) {
	if len(names) == 0 {
		return waitResult{}, f.reject("", "first needs at least one name")
	}
	w := &flowWait{name: "first:" + slices.Min(names), waitLimit: limit}
	nameOf := map[string]string{} // by step
	err := f.beginWait(ctx, w, func(inOpener bool) (step, sentence string) {
		for _, name := range names {
			if sentence = f.names.checkWaitAfterRemoved(name); sentence != "" {
				return "", sentence
			}
			if step, sentence = f.names.nextWait(name, inOpener); sentence != "" {
				return "", sentence
			}
			if other, found := nameOf[step]; found && other != name {
				return "", sdk.MessageFlowNameTaken
			}
			nameOf[step] = name
		}
		return f.names.use(w.name, inOpener)
	})
	if err != nil {
		return waitResult{}, err
	}
	w.anyOf = slices.Sorted(maps.Keys(nameOf))
	result, err := f.await(w, &w.journaledCall)
	if err != nil || result.timedOut || result.cancelled {
		return f.endWait(w, result, err)
	}
	winner := &flowWait{name: nameOf[string(result.value)], cleansUp: w.cleansUp}
	if winner.name == "" {
		return waitResult{}, f.reject(w.step, sdk.MessageFlowOtherKind)
	}
	var sentence string
	f.gate.update(func() { winner.step, sentence = f.names.takeWait(winner.name, !w.threaded) })
	if sentence != "" {
		return waitResult{}, f.reject(winner.name, sentence)
	}
	result, err = f.await(winner, nil)
	return f.endWait(w, result, err)
}

// beginWait admits a wait, which takes its step with claim, and waits for the journal and the running calls
//
func (f *Flow) beginWait(
	ctx context.Context, w *flowWait, claim func(inOpener bool) (step, sentence string),
) (err error) {
	const longest = bounds.QueueFlowWaitMsMax * time.Millisecond
	if w.timeout > longest {
		return f.reject(w.name, fmt.Sprintf("waits at most %v, not %v", longest, w.timeout))
	}
	deadline, _ := ctx.Deadline()
	w.cancelable = !slices.Contains([]<-chan struct{}{nil, f.ctx.Done(), f.given.Done(), f.job.ctx.Done()}, ctx.Done())
	if ofRun, _ := f.ctx.Deadline(); !w.timed && !deadline.IsZero() && !deadline.Equal(ofRun) {
		return f.reject(w.name, sdk.MessageFlowTimerAroundWait)
	}
	_, err = f.admit(ctx, w.name, func(inOpener bool) (sentence string) {
		w.step, sentence = claim(inOpener)
		w.key, w.threaded, w.cleansUp = callKey{w.step, true}, !inOpener, f.graceful.seen.Load()
		if sentence = f.checkDuringWait(w.key, sentence); sentence != "" {
			return sentence
		}
		f.waiting = append(f.waiting, w.step)
		if !f.listed[w.step].Closed {
			f.noticeCancellations()
		}
		f.order.begin(&w.journaledCall)
		f.order.review()
		w.holdsBack = f.gate.steps > 0
		return ""
	})
	if err != nil {
		return err
	}
	listed := f.listed[w.step]
	w.answered = listed.Closed || listed.State == wire.QueueStepStateDone && w.listed != nil
	if !w.answered {
		f.gate.update(func() {
			if f.order.delays(&w.journaledCall) {
				f.order.hold(ctx, &heldCall{call: &w.journaledCall})
				w.holdsBack = true
			}
		})
	}
	if w.holdsBack {
		// The calls that wait for the journal may need the calls that follow a replayed wait.
		f.holdBack(ctx, math.MaxInt, func() bool { return w.answered && f.gate.steps <= f.order.heldSteps })
	}
	if w.holdsBack && (!w.answered || w.listed == nil) {
		// Go cannot tell when other goroutines have reacted to their steps, and a suspension would hide a failure.
		f.pause(ctx, sdk.DefaultFlowReactionPause)
	}
	if err := f.inactive(); err != nil {
		return err
	}
	return ctx.Err()
}

// holdBack returns once the running calls have returned or enough of them have, ctx is cancelled, or the scope is no
// longer active. It calls enough with the lock. After queue_wait_join_max, nothing waits for the calls up to a number
// again, except for those whose failure is held.
func (f *Flow) holdBack(ctx context.Context, number int, enough func() bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(f.active, cancel)()
	engine := f.job.consumer.engine
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	if overdue, _ := f.gate.join(ctx, engine, sdk.DefaultQueueWaitJoinMax, enough); !overdue {
		return
	}
	f.job.warnOfOverdueStep("queue_wait_join_max")
	for _, c := range slices.Clone(f.running) {
		if c.number <= number && !c.failureHeld {
			c.uncount()
		}
	}
	f.gate.wake()
	_ = f.gate.until(ctx, func() bool { return f.haveReturned(number) }) // the caller looks at both contexts
}

// await returns the result of a step from the listing if that is closed, and otherwise sends AWAIT_STEP with the
// entry of call, which is nil for the winner of a first.
func (f *Flow) await(w *flowWait, call *journaledCall) (waitResult, error) {
	j, listed := f.job, f.listed[w.step]
	if listed.Cancelled {
		return waitResult{step: w.step, cancelled: true}, nil
	}
	if listed.HasFailure {
		return waitResult{}, f.failOfOtherKind(w.step)
	}
	if listed.Closed {
		step, err := f.withValue(listed)
		return waitResult{name: w.name, step: w.step, value: step.Value, timedOut: step.TimedOut}, err
	}
	var failures int
	f.gate.update(func() {
		f.gate.steps++                                                  // the end of the scope holds back for the answer
		if f.journal.unreached.all == 0 || call != nil && !w.answered { // a replay stores no failure
			failures = f.failuresBefore(w)
		}
	})
	defer f.gate.endStep()
	f.beginWork()
	defer f.endWork()
	if err := f.storeFailures(failures); err != nil {
		return waitResult{}, err
	}
	if err := f.inactive(); err != nil {
		return waitResult{}, err
	}
	defer j.trackWait(f.ctx, w.step)()
	request := wire.QueueAwaitStepRequest{
		Name: w.step, Any: w.anyOf, HasAny: w.anyOf != nil, ResetAttempts: true, HasResetAttempts: true,
	}
	w.waitLimit.addTo(&request)
	request.Shield = f.shieldsWait(w)
	reply, err := j.sendAwait(f.ctx, request, f.longestStay(), call)
	if reply.Stayed {
		f.noteStay()
	}
	if err == nil {
		err = j.session.engine.fetchValue(f.ctx, j.route, valueFields{&reply.Value, &reply.ValueFile, &reply.HasValueFile})
	}
	switch CodeOf(err) {
	case sdk.CodeJobSuspended:
		f.warnOfSuspension(w)
	case sdk.CodeQueueJobCancelled:
		f.graceful.announce()
		return waitResult{step: w.step, cancelled: true}, nil
	}
	if err != nil {
		return waitResult{}, f.failToRead(w.step, err)
	}
	timedOut := reply.State != wire.QueueAwaitStateDone
	return waitResult{name: w.name, step: w.step, value: reply.Value, timedOut: timedOut}, nil
}

// endWait returns a wait's result in its turn, if it has one, and then lets calls begin again.
func (f *Flow) endWait(w *flowWait, result waitResult, err error) (waitResult, error) {
	if err != nil {
		return result, err
	}
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	if w.answered {
		f.order.placeListed(&w.journaledCall)
	}
	f.order.take(&w.journaledCall)
	f.waiting = slices.DeleteFunc(f.waiting, func(step string) bool { return step == w.step })
	f.order.leave(&w.journaledCall)
	if result.cancelled {
		return result, f.noteStoredCancel(result.step, false)
	}
	return result, f.checkEnd()
}
