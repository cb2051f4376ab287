package fitz

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var (
	errFlowNeedsHandler = errors.New("a flow needs a handler: use Consume, not Receive")

	errFlowReturned error = local(sdk.CodeHandleStale, "the flow's function has returned", nil)
)

// Flow is one run of a job's flow, which QueueMessage.Flow opens. Its calls are its methods and the functions Step,
// Wait, WaitUntil, First, FirstUntil and Results, which have a value.
//
// Each call has a name of up to 128 bytes (queue_step_name_bytes_max), under which its result is stored. Names are
// counted, so that loops work: the second use of "mail" is the step "mail#2". Steps may run in several goroutines, but
// only the goroutine that opened the flow may repeat a name. Results are returned one at a time, and in the same order
// in every run, so a race of steps keeps its winner.
//
// The broker keeps a journal of the calls. Nothing new happens until a run has repeated every call of the earlier runs.
// A run that does not has diverged, and its job is delayed until the code is rolled back or corrected. A changed
// handler says what it means with Patched, Removed and the option Added.
type Flow struct {
	*flowRun
	// shield is set in the view that Shielded returns.
	shield bool
}

// flowRun is the state of a run, which a Flow shares with its shielded view.
type flowRun struct {
	job    *job
	queue  *QueueClient
	opener string                    // the ID of the goroutine that runs the body
	listed map[string]wire.QueueStep // the job's steps when the scope opened

	positions  map[string]int // of the listed steps, from 1
	generation uint64         // of the listing, which a restart increments; 0 if the broker has shown none
	graceful   flowCancel

	given   context.Context // to QueueMessage.Flow
	ctx     context.Context // of requests; its end cancels the running functions
	cancel  context.CancelCauseFunc
	active  context.Context // ends when no further try may begin
	stop    context.CancelFunc
	storing chan struct{} // holds something while failures are stored

	// The gate counts the calls for which a wait and the end of the scope hold back. Its lock guards the rest, and may
	// be held while taking the consumer's.
	gate      stepGate
	names     flowNames
	functions map[string]bool         // the IDs of the goroutines that run a function of a step or send
	waiting   []string                // the steps of the waits that have not returned a result
	patches   map[string]*patchAnswer // by name
	unstored  []*stepFailure          // in the order of their returning
	failures  int                     // how many have been added to unstored
	cause     error                   // that has ended the scope
	crash     *crash                  // the first panic or exit of a function
	overdue   Timer                   // cancels the running functions after that end
	returned  bool                    // the body has
	succeeded bool                    // it has returned nil, and the scope had not ended
	swallowed int                     // calls that have failed because the scope has ended
	unwinding bool                    // the body is left by a panic, because it ignores those errors

	handedOver bool                           // the scope has ended because its worker is stopping
	readAhead  map[string][]wire.QueueStepJob // the children of closed steps, until Results asks for them

	calls         int         // how many steps and sends have begun
	beforeFailure int         // how many had begun when the handler last got a failure or cancelled a call
	running       []*flowCall // for which a function may hold back, in the order of their beginning

	newFailures failureHold
	journal     flowJournal
	order       flowOrder
}

// Flow runs body as the job's flow, and returns its error. A flow can save its progress, and wait for other jobs, a
// time or a signal without occupying a worker. After each wait or retry a handler runs it again from the top, and its
// finished calls return their stored results. So put every effect, and every value that could differ between runs,
// into a step. Call Flow once in a handler, and return its error.
//
// A step that has failed returns a *StepFailed once no other step runs, and body may act on it. The function of a later
// step or send first waits for those that were running when a step failed or was cancelled, for at most an hour
// (queue_wait_join_max), so that an undo never overtakes the work that it undoes.
//
// After a graceful cancel of the job, the calls in progress or else the next one return a *FlowCancelled. body may then
// clean up with further calls. Make them on Flow.Shielded, so that a cancel which arrives meanwhile skips none.
//
// Any other error of a call means that the flow has ended, and body should return it. No further step or child begins,
// and Flow returns that error whatever body does:
//
//   - job.suspended: the job waits, has restarted, or is left to another worker (see Client.RunUntilSignal). That uses
//     no attempt and is not logged.
//   - config.invalid: the call could not be replayed. The job becomes a dead letter whose reason says what to write.
//     If the run has diverged from the journal, the job is delayed instead, without using an attempt.
//   - A transient error, such as an outage or a full queue: the job is redelivered without using an attempt.
//   - A failed fetch of a value above 16 KiB: likewise, but attachment.corrupt makes the job a dead letter.
//   - payload.invalid: a stored value does not decode. That fails the attempt, as does a panic in a step's function.
//   - The cause of the cancellation of ctx, or handle.stale once the delivery has an outcome.
//
// Steps that still run get 30 seconds to finish (queue_failure_join_max), or an hour in a stopping worker
// (queue_wait_join_max), and are then cancelled. body cannot cancel them sooner, so an errgroup that reacts to the
// error loses no work. After 1,024 ignored errors (flow_swallowed_errors_max), a call ends body or its own goroutine
// instead of returning.
//
// If body returns nil without waiting for a step, and that step fails or has not begun, the job is still completed.
// The step is then reported like a handler's failure, unless body has cancelled it.
//
// Flow fails with config.invalid after Receive. A program that receives its jobs uses QueueClient.Steps, SetStep and
// AwaitStep instead.
func (m *QueueMessage) Flow(ctx context.Context, body func(ctx context.Context, flow *Flow) error) (err error) {
	f, err := m.openFlow(ctx)
	if err != nil {
		return err
	}
	defer context.AfterFunc(f.job.ctx, func() { f.cancel(context.Cause(f.job.ctx)) })()
	defer f.cancel(errFlowReturned)
	err = errCrashed // unless body returns
	defer func() {
		f.gate.mu.Lock()
		unwinding := f.unwinding
		f.gate.mu.Unlock()
		if unwinding {
			_ = recover() // the panic of admit
		}
		err = f.close(err)
	}()
	if body == nil {
		return f.reject("", "needs a function")
	}
	if err := f.listSteps(); err != nil {
		return err
	}
	return body(f.ctx, f)
}

// openFlow returns the scope of a delivery that has had none.
func (m *QueueMessage) openFlow(ctx context.Context) (*Flow, error) {
	d := m.delivery
	if d == nil {
		return nil, in(sdk.OpQueueProcess, m.Route, errNotDelivered)
	}
	if d.job == nil {
		return nil, in(sdk.OpQueueProcess, d.route, invalid(errFlowNeedsHandler))
	}
	f := &Flow{flowRun: &flowRun{
		job: d.job, queue: serviceOf[*QueueClient](d.session.engine), opener: goroutineID(),
		listed: map[string]wire.QueueStep{}, storing: make(chan struct{}, 1), functions: map[string]bool{},
		positions: map[string]int{}, given: ctx, graceful: flowCancel{due: make(chan struct{})},
	}}
	f.newFailures = failureHold{flow: f, busy: map[*flowCall]bool{}}
	f.order.flow = f
	f.ctx, f.cancel = context.WithCancelCause(ctx)
	f.active, f.stop = context.WithCancel(f.ctx)
	if err := d.job.claimScope(f); err != nil {
		f.cancel(err)
		return nil, err
	}
	return f, nil
}

// close follows the end of the body, and returns the error that leaves the scope.
func (f *Flow) close(err error) error {
	failure := err
	if f.isOwnCancel(err) { // it ends the job as a return does
		failure = nil
	}
	f.gate.mu.Lock()
	f.returned = true
	f.stop()
	f.order.noteAwaited()
	if err == nil && len(f.waiting) > 0 {
		_ = f.rejectLocked(f.waiting[0], sdk.MessageFlowUnfinishedWait) // it is the cause
	}
	settledByBody := f.cause == nil && f.job.unlessSettled(func() {}) != nil && f.ctx.Err() == nil
	if f.journal.unreached.all > 0 && !settledByBody && f.checkEnd() == nil {
		f.checkReplayed(failure)
	}
	f.succeeded = err == nil && f.cause == nil
	failures := f.failures
	limit, limitName := f.joinLimit()
	f.gate.mu.Unlock()
	if failure == nil && !settledByBody {
		err = cmp.Or(f.storeFailures(failures), err)
	}
	if f.gate.close(f.ctx, f.job.consumer.engine, limit) {
		f.job.warnOfOverdueStep(limitName)
	}
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	stopTimer(f.overdue)
	stopTimer(f.order.timer)
	if !settledByBody && f.checkEnd() != nil {
		f.reportLateRejection()
		return f.cause
	}
	return f.job.withOriginalErrors(err)
}

// admit begins a call. It runs claim with the lock, unless the call may not begin, and rejects the call if claim
// returns a sentence. It returns how many failures the handler has seen.
func (f *Flow) admit(ctx context.Context, name string, claim func(inOpener bool) (sentence string)) (int, error) {
	caller := goroutineID()
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	if err := f.checkActive(); err != nil {
		waits := CodeOf(err) == sdk.CodeJobSuspended && len(f.waiting) > 0 && !f.handedOver // not a lost reservation
		if waits && caller != f.opener {
			f.warnOnce(name, sdk.MessageFlowAfterSuspension)
		}
		f.swallowed++
		if f.swallowed == 1 {
			f.reportUnseenLocked(ctx, name, nil)
		}
		if f.swallowed <= sdk.DefaultFlowSwallowedErrorsMax {
			return 0, err
		}
		if caller != f.opener || f.returned {
			runtime.Goexit()
		}
		f.unwinding = true
		panic(err)
	}
	if f.functions[caller] || ctx.Value(insideStep{&f.gate}) != nil {
		return 0, f.rejectLocked(name, sdk.MessageFlowInsideStep)
	}
	if sentence := claim(caller == f.opener); sentence != "" {
		return 0, f.rejectLocked(name, sentence)
	}
	return f.failures, nil
}

// checkDuringWait returns the sentence that rejects a call, or "". It is given the sentence of the call's name. A call
// may begin during a wait if an earlier run has made it, because goroutines are not equally fast in each run. The lock
// is held.
func (f *Flow) checkDuringWait(key callKey, sentence string) string {
	if len(f.waiting) > 0 && (sentence != "" || f.journal.entries[key] == nil) {
		return sdk.MessageFlowDuringWait
	}
	return sentence
}

// checkEnd returns the cause of the scope's end, or nil. It notices a cancellation and an outcome. The lock is held.
func (f *Flow) checkEnd() error {
	switch {
	case f.cause != nil:
	case f.job.ctx.Err() != nil:
		f.end(context.Cause(f.job.ctx))
	case f.ctx.Err() != nil && context.Cause(f.ctx) != errFlowReturned:
		f.end(context.Cause(f.ctx))
	default:
		if err := f.job.checkOpen(); err != nil {
			f.end(err)
		}
	}
	return f.cause
}

// checkActive returns why nothing may begin, or nil. The lock is held.
func (f *Flow) checkActive() error {
	if err := f.checkEnd(); err != nil || !f.returned {
		return err
	}
	return errFlowReturned
}

// inactive is checkActive without the lock.
func (f *Flow) inactive() error {
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	return f.checkActive()
}

// ended is checkEnd without the lock.
func (f *Flow) ended() error {
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	return f.checkEnd()
}

// end ends a scope that has not ended. The lock is held.
func (f *Flow) end(cause error) {
	f.cause = cause
	f.spareRunningCalls()
	f.stop()
	f.order.noteAwaited()
	if !f.returned && f.ctx.Err() == nil { // otherwise close limits the time
		limit, _ := f.joinLimit()
		f.overdue = f.job.consumer.engine.clock.AfterFunc(limit, func() { f.cancel(cause) })
	}
}

// fail ends the scope because of an error that the handler must not act on, and returns the scope's first cause.
func (f *Flow) fail(step string, err error) error {
	if code := CodeOf(err); code == sdk.CodeConfigInvalid || code == sdk.CodeQueueBadRequest {
		return f.reject(step, fmt.Sprint("is invalid: ", err))
	}
	return f.abort(step, err, f.job.interrupts(err))
}

// abort ends the scope unless it has ended, and returns its first cause. The job of an interrupted scope is snoozed.
func (f *Flow) abort(step string, cause error, interrupted bool) error {
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	if first := f.checkEnd(); first != nil {
		return first
	}
	if interrupted {
		f.job.block(step, cause)
	}
	f.end(cause)
	return cause
}

// reject ends the scope and makes the job a dead letter, unless the scope has ended. It returns the scope's first cause
//
func (f *Flow) reject(step, sentence string) error {
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	return f.rejectLocked(step, sentence)
}

func (f *Flow) rejectLocked(step, sentence string) error {
	if cause := f.checkEnd(); cause != nil {
		return cause
	}
	text := "flow: " + sentence
	if step != "" {
		text = fmt.Sprintf("step %.200q %s", step, sentence)
	}
	f.end(in(sdk.OpQueueProcess, f.job.route, local(sdk.CodeConfigInvalid, text, nil)))
	f.job.rejectFlow(fmt.Sprintf("%s: %s", sdk.CodeConfigInvalid, text))
	return f.cause
}
