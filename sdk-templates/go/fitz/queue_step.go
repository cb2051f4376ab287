//go:build withmethods

package fitz

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// AsParent returns the option Parent of a send, whose jobs then become this job's step of that name. If the step
// exists, the send stores nothing, so a handler that runs again sends no job twice. AsParent makes no request.
//
// While a step with another name is interrupted (see Step), AsParent cancels the handler's context, so that a send with
// that context fails.
//
// Deprecated: Use Flow with Flow.Send.
func (m *QueueMessage) AsParent(name string) *QueueParent {
	if d := m.delivery; d != nil {
		if err := d.rejectAfterScope(); err != nil {
			d.job.cancel(err)
		}
		d.inHandler(func(j *job) {
			if err := j.rejectStep(name); err != nil {
				j.cancel(err)
			}
		})
		return &QueueParent{Route: d.route, ID: d.id, Step: name}
	}
	return &QueueParent{Route: m.Route, ID: m.ID, Step: name}
}

// Step is a checkpoint. It returns the stored value of the job's step. If there is none, it first calls run and stores
// its value, which outlasts retries, suspensions and restarts. An error of run is returned and stores nothing.
//
// run is called at least once: a crash before its value is durable repeats it. The value is stored even if ctx is
// cancelled meanwhile, unless run can have noticed that and returned early (see QueueHandler).
//
// Step fails with handle.stale if the delivery already has an outcome, with conn.unsupported if the broker lacks the
// capability flows, and with config.invalid if the step has jobs or has timed out. A value above 16 MiB
// (queue_value_bytes_max), or above 16 KiB without the capability job_history, is config.invalid too. A step beyond
// queue_steps_max is queue.bad_request. If a handler returns one of these two errors, its job becomes a dead letter,
// because a retry would repeat the work and fail again.
//
// In a handler, Step resends the value across any outage until the handler is cancelled. If a request of Step, Wait or
// Sleep fails with a transient error or because the handler is cancelled, that step is interrupted: it has not failed.
// Until a call with its name succeeds, calls with other names fail with handle.stale. After such a failure the handler
// can choose no outcome, and its job is redelivered 5 seconds after it returns, without using an attempt. The same
// follows at once if a value above 16 KiB cannot be fetched, except that attachment.corrupt makes a dead letter.
//
// Deprecated: Use Flow with Flow.Step, or with the function Step for a value. They also store a failure that the
// handler acts on, and count repeated names.
func (m *QueueMessage) Step(
	ctx context.Context, name string, run func(context.Context) ([]byte, error),
) ([]byte, error) {
	d, err := m.deliveryForStep(sdk.OpQueueSetStep, name)
	if err != nil {
		return nil, err
	}
	if run == nil {
		return nil, d.invalidStep(name, "needs a function")
	}
	gate := d.gate()
	if err := gate.beginStep(ctx); err != nil {
		return nil, d.noteInterruption(name, err)
	}
	defer func() { gate.endStep(err) }()
	value, err := d.checkpoint(context.WithValue(ctx, insideStep{gate}, true), name, run)
	if err == nil {
		d.noteResult(name)
	}
	return value, err
}

// beginStep counts a step, once no wait is in flight.
func (g *stepGate) beginStep(ctx context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.until(ctx, func() bool { return g.waits == 0 }); err != nil {
		return err
	}
	g.steps++
	return nil
}

func (g *stepGate) endStep(err error) {
	g.update(func() {
		g.steps--
		if err != nil {
			g.failure = &err
		}
	})
}

// checkpoint returns a step's stored value, after calling run if there was none.
func (d *delivery) checkpoint(
	ctx context.Context, name string, run func(context.Context) ([]byte, error),
) ([]byte, error) {
	if err := d.admitStep(name); err != nil { // a concurrent wait has suspended the job, or was interrupted
		return nil, in(sdk.OpQueueSetStep, d.route, err)
	}
	queue := serviceOf[*QueueClient](d.session.engine)
	for step, err := range queue.Steps(ctx, d.route, d.id, &QueueStepsOptions{Name: name}) {
		switch {
		case err != nil:
			return nil, d.noteInterruption(name, err)
		case step.Value != nil:
			return step.Value, nil
		case step.TimedOut:
			return nil, d.invalidStep(name, "has timed out, so it takes no value")
		case step.Jobs > 0 || step.State != QueueStepStateOpen:
			return nil, d.invalidStep(name, "is a step of jobs, so it takes no value")
		}
	}
	if err := d.admitStep(name); err != nil { // the handler may have failed during the read
		return nil, in(sdk.OpQueueSetStep, d.route, err)
	}
	value, err := d.runStep(ctx, name, run)
	if err != nil {
		return nil, err
	}
	stored, err := d.storeStep(context.WithoutCancel(ctx), name, value)
	unstorable := isLarge(value) && isUnstorable(err) && !isFailedFetch(err)
	if CodeOf(err) == sdk.CodeQueueBadRequest || unstorable { // such as too many steps, which no retry repairs
		d.resultErr.Store(&err)
	}
	if stored.TimedOut {
		return nil, d.invalidStep(name, "has timed out, so it takes no value")
	}
	return stored.Value, d.noteInterruption(name, err)
}

// runStep calls a step's function, and returns its value if that may be stored.
func (d *delivery) runStep(ctx context.Context, name string, run func(context.Context) ([]byte, error)) ([]byte, error) {
	watched := &watchedContext{Context: ctx}
	d.inHandler(func(j *job) { j.warnOfFailedStep(name) })
	value, err := run(watched)
	unencodable, isUnencodable := errors.AsType[sdk.UnencodableValue](err)
	d.inHandler(func(j *job) { j.noteRun(name, err == nil || isUnencodable) })
	tooLarge := d.session.engine.latestSession().checkValueSize(value)
	trusted := d.job != nil && d.job.consumer.options.CompleteOnReturn
	switch {
	case err != nil && !isUnencodable:
		return nil, err
	case watched.noticed.Load() && !trusted && ctx.Err() != nil: // the value may be a placeholder
		return nil, ctx.Err()
	case isUnencodable:
		err = unencodable.Err
	case tooLarge != nil:
		err = d.invalidStep(name, tooLarge.Error())
	default:
		return value, nil
	}
	d.resultErr.Store(&err)
	return nil, err
}

// warnOfFailedStep warns if a step's function begins after that of another step has failed. The lock is held.
func (j *job) warnOfFailedStep(name string) {
	if i := slices.IndexFunc(j.failed, func(other string) bool { return other != name }); i >= 0 {
		j.warnOnce(sdk.EventQueueStepAfterFailure,
			fmt.Errorf("job %d begins its step %q after its step %q has failed", j.id, name, j.failed[i]))
	}
}

// noteRun records how a step's function has ended. That of a cancelled handler has not failed. The lock is held.
func (j *job) noteRun(name string, succeeded bool) {
	j.forgetFailure(name)
	if !succeeded && j.ctx.Err() == nil {
		j.failed = append(j.failed, name)
	}
}

func (d *delivery) invalidStep(name, why string) error {
	return in(sdk.OpQueueSetStep, d.route, invalid(fmt.Errorf("step %q %s", name, why)))
}

// Results yields the jobs of one of this job's steps with their states and results, in the order of sending. A job
// that a commit has sent with After finds the jobs before it in the step "after". For the children of a flow, use the
// function Results.
//
// A result above 16 KiB is fetched when the loop reaches it. If that fails in a handler, the handler can choose no
// outcome, and its job is redelivered without using an attempt. attachment.corrupt makes it a dead letter instead.
func (m *QueueMessage) Results(ctx context.Context, name string) iter.Seq2[QueueStepJob, error] {
	d := m.delivery
	if d == nil {
		return sequence(func(func(QueueStepJob) bool) error { return in(sdk.OpQueueStepJobs, m.Route, errNotDelivered) })
	}
	return sequence(func(yield func(QueueStepJob) bool) error {
		for job, err := range serviceOf[*QueueClient](d.session.engine).StepJobs(ctx, d.route, d.id, name, nil) {
			d.noteFailedFetch(name, err)
			if err != nil || !yield(job) {
				return err
			}
		}
		return nil
	})
}
