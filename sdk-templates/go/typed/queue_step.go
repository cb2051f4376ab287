package typed

import (
	"context"
	"fmt"
	"iter"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// SetStep signals a job with a value in JSON, as fitz.QueueClient.SetStep does with bytes. The first value stays, and
// the reply says whether there was one.
func (s sender[T]) SetStep(
	ctx context.Context, id uint64, name string, value any, o *fitz.QueueSetStepOptions,
) (fitz.QueueStepValue, error) {
	body, err := encode(JSON[any]{}, value, aboutStep(fitz.OpQueueSetStep, s.route, name))
	if err != nil {
		return fitz.QueueStepValue{}, err
	}
	return s.client.Queue().SetStep(ctx, s.route, id, name, body, o)
}

// Signal sends a signal with a value in JSON, as fitz.QueueClient.Signal does with bytes. Each signal goes to one wait
// with that name, in the order of sending.
func (s sender[T]) Signal(
	ctx context.Context, id uint64, name string, value any, o *fitz.QueueSignalOptions,
) (fitz.QueueSignalReceipt, error) {
	body, err := encode(JSON[any]{}, value, aboutStep(fitz.OpQueueSignal, s.route, name))
	if err != nil {
		return fitz.QueueSignalReceipt{}, err
	}
	return s.client.Queue().Signal(ctx, s.route, id, name, body, o)
}

func aboutStep(op, route, name string) subject {
	return subject{op, route, fmt.Sprintf("step %q", name)}
}

// StepJob is one of a step's jobs with its decoded result.
type StepJob[R any] struct {
	// Result is nil unless the job was completed with a result.
	Result *R
	fitz.QueueStepJob
}

// Results is fitz.QueueMessage.Results for a step whose jobs are in this queue. parent is the job that has the step. If
// a result does not decode, Results yields the rest of its job with payload.invalid, and the loop may continue.
func (q *ResultQueue[T, R]) Results(
	ctx context.Context, parent *fitz.QueueMessage, name string,
) iter.Seq2[StepJob[R], error] {
	return func(yield func(StepJob[R], error) bool) {
		for one, err := range parent.Results(ctx, name) {
			job := StepJob[R]{QueueStepJob: one}
			if err == nil {
				about := subject{fitz.OpQueueStepJobs, one.Route, fmt.Sprintf("step %q: result of job %d", name, one.ID)}
				job.Result, err = q.decodeResult(one.State, one.Result, about)
			}
			if !yield(job, err) {
				return
			}
		}
	}
}
