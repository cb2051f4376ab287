package view

import (
	"context"
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/flowmap"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/adminapi"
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
		addValue(&steps[i], &row)
	}
	return ctx.Err()
}

func addValue(step *adminapi.FlowStep, row *rows.Step) {
	if row.Failed {
		step.Failure = failureText(row)
	} else {
		step.Value, step.ValueSize = domain.Excerpt(row.Value, excerptBytes), uint64(len(row.Value))
	}
}

func failureText(row *rows.Step) string {
	failure, _ := row.Failure() // reading has checked it
	return strings.TrimPrefix(failure.ErrorType+": "+failure.Reason, ": ")
}
