package view

import (
	"context"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/flowmap"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// readValue reads the row of a step that has a value or a failure. For any other it returns the zero row.
func (x flowSource) readValue(l flowmap.Link) (row rows.Step, err error) {
	var withValue *flow.Step
	x.family.Do(func() {
		if s := x.node(l.Ref).Step(l.Step); s != nil && (s.HasValue || s.Failed) {
			withValue = s
		}
	})
	if withValue != nil {
		row, _, err = x.family.ReadStep(withValue)
	}
	return row, err
}

// addValues gives a job's steps the starts of their values, or their failures.
func (x flowSource) addValues(ctx context.Context, job flowmap.Ref, steps []adminapi.FlowStep) error {
	for i := 0; i < len(steps) && ctx.Err() == nil; i++ {
		row, err := x.readValue(flowmap.Link{Ref: job, Step: steps[i].Name})
		if err != nil {
			return err
		}
		addValue(&steps[i], x.family, &row)
	}
	return ctx.Err()
}

// startOf returns at most maxBytes of a value, and of a large one at most queue_result_bytes_max. The start of a file
// that cannot be read is empty, so that the job can still be shown. The store logs that.
func startOf(f *state.Family, v rows.Value, maxBytes int) []byte {
	if v.File.Present() && maxBytes > 0 {
		v.Inline, _, _ = f.Store.ReadStart(context.Background(), v.File)
	}
	return v.Inline[:min(len(v.Inline), maxBytes, bounds.QueueResultBytesMax)]
}

func addValue(step *adminapi.FlowStep, f *state.Family, row *rows.Step) {
	if row.Failed {
		step.Failure = failureText(row)
	} else {
		step.Value, step.ValueSize = domain.Excerpt(startOf(f, row.Content(), excerptBytes), excerptBytes), uint64(row.Content().Size())
	}
}

func failureText(row *rows.Step) string {
	failure, _ := row.Failure() // reading has checked it
	return rows.FailureText(failure)
}
