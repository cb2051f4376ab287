package fitz

import (
	"context"
	"iter"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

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
