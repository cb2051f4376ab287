package queue

import (
	"context"
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// This file describes steps and their jobs, for "queue steps" and for a job's record.

func stepObject(step fitz.QueueStep) map[string]any {
	object := map[string]any{
		"name": step.Name, "state": step.State, "awaited": step.Awaited, "timed_out": step.TimedOut,
		"jobs": step.Jobs, "completed": step.Completed, "failed": step.Failed, "allow_failure": step.AllowFailure,
		"closed": step.Closed, "cancelled": step.Cancelled,
	}
	if f := step.Failure; f != nil {
		object["failure"] = map[string]any{
			"error_type": f.ErrorType, "reason": f.Reason, "timed_out": f.TimedOut, "still_running": f.StillRunning,
			"abandoned": f.Abandoned, "ran_for_ms": f.RanFor.Milliseconds(),
		}
	}
	if len(step.Any) > 0 {
		object["any"] = step.Any
	}
	if !step.Deadline.IsZero() {
		object["deadline"] = timeText(step.Deadline)
	}
	if !step.CreatedAt.IsZero() {
		object["created_at"] = timeText(step.CreatedAt)
	}
	if !step.DoneAt.IsZero() {
		object["done_at"] = timeText(step.DoneAt)
	}
	if step.Value != nil {
		payload.WithBytes(object, "value", step.Value)
	}
	return object
}

// stepDetails returns what a step's name, state and value leave out, which may be nothing.
func stepDetails(step fitz.QueueStep) string {
	var details []string
	addIf := func(applies bool, detail string) {
		if applies {
			details = append(details, detail)
		}
	}
	addIf(step.Awaited, "awaited")
	addIf(step.Jobs > 0, fmt.Sprintf("%d of %s completed", step.Completed, display.Counted(uint64(step.Jobs), "job")))
	addIf(step.Failed > 0, fmt.Sprint(step.Failed, " failed"))
	addIf(step.AllowFailure, "failures allowed")
	addIf(len(step.Any) > 0, "for one of "+strings.Join(step.Any, ", "))
	switch f := step.Failure; {
	case step.Cancelled:
		details = append(details, "cancelled")
	case f != nil:
		details = append(details, "failed: "+strings.TrimPrefix(f.ErrorType+": "+f.Reason, ": "))
	case step.TimedOut:
		details = append(details, "timed out")
	}
	addIf(step.Failure != nil && step.Failure.StillRunning, "its function was still running")
	addIf(step.State == fitz.QueueStepStateOpen && !step.Deadline.IsZero(), "until "+timeText(step.Deadline))
	return strings.Join(details, ", ")
}

func stepJobObject(job fitz.QueueStepJob) map[string]any {
	object := messageObject(job.Route, job.ID)
	object["state"] = job.State
	if job.LastError != "" {
		object["last_error"] = job.LastError
	}
	if len(job.Result) > 0 {
		payload.WithBytes(object, "result", job.Result)
	}
	return object
}

// addFlow adds a job's parent, its steps and the job that it waits for.
func (j *jobArgs) addFlow(ctx context.Context, a *cli.App, queue *fitz.QueueClient, f *output.Facts, r fitz.QueueJobRecord) error {
	if p := r.Parent; p != nil {
		parent := messageObject(p.Route, p.ID)
		parent["step"] = p.Step
		f.Object["parent"] = parent
		f.Line("parent", fmt.Sprintf("%s#%d/%s", p.Route, p.ID, p.Step))
	}
	addIfSet(f, "depth", orZero(r.Depth))
	addIfSet(f, "awaited_step", r.AwaitedStep)
	if _, finished := finishedCodes[r.State]; finished && r.State != fitz.QueueJobStateDead && !r.HistoryKept {
		return nil // its steps are gone
	}
	switch err := j.addSteps(ctx, queue, f, r.HistoryKept); fitz.CodeOf(err) {
	case fitz.CodeQueueMessageNotFound: // the job has finished meanwhile
	case fitz.CodeQueueUnauthorized:
		if r.AwaitedStep != "" {
			a.Note("what job %d waits for is not shown in full: %v", j.ID, err)
		}
	default:
		return err
	}
	return nil
}

// addSteps adds the steps without their values, which may total megabytes.
func (j *jobArgs) addSteps(ctx context.Context, queue *fitz.QueueClient, f *output.Facts, finished bool) error {
	var objects []any
	var awaited fitz.QueueStep
	for step, err := range queue.Steps(ctx, j.Route, j.ID, &fitz.QueueStepsOptions{Finished: finished, OmitValues: true}) {
		if err != nil {
			return err
		}
		objects = append(objects, stepObject(step))
		f.Object["steps"] = objects
		f.Line("step", strings.TrimSuffix(fmt.Sprintf("%s: %s, %s", step.Name, step.State, stepDetails(step)), ", "))
		if step.Awaited {
			awaited = step
		}
	}
	if finished || awaited.Jobs == 0 || awaited.State == fitz.QueueStepStateDone {
		return nil
	}
	return j.addAwaitedJob(ctx, queue, f, awaited)
}

// addAwaitedJob adds the first job that has broken a step, or that keeps it open.
func (j *jobArgs) addAwaitedJob(ctx context.Context, queue *fitz.QueueClient, f *output.Facts, step fitz.QueueStep) error {
	for job, err := range queue.StepJobs(ctx, j.Route, j.ID, step.Name, nil) {
		if err != nil {
			return err
		}
		failed := job.State == fitz.QueueJobStateDead || job.State == fitz.QueueJobStateCancelled
		if job.State != fitz.QueueJobStateCompleted && failed == (step.State == fitz.QueueStepStateBroken) {
			f.Object["waits_for"] = stepJobObject(job)
			f.Line("waits_for", fmt.Sprintf("%s#%d, which is %s", job.Route, job.ID, job.State))
			break
		}
	}
	return nil
}
