package queue

import (
	"context"
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

// addFailures adds a job's failed attempts and steps, unless the client may not read them.
func (j *jobArgs) addFailures(ctx context.Context, queue *fitz.QueueClient, f *output.Facts, r fitz.QueueJobRecord) error {
	if r.State == fitz.QueueJobStateUnknown {
		return nil
	}
	failures, err := queue.Failures(ctx, j.Route, j.ID, nil)
	switch fitz.CodeOf(err) {
	case fitz.CodeQueueMessageNotFound, fitz.CodeQueueUnauthorized:
		return nil
	}
	if err == nil && len(failures) == 0 && r.Attempts > 0 {
		f.Line("failures", "not stored: storage was full, queue_failure_bytes_max was reached, or they preceded an upgrade")
	}
	var objects []any
	for _, failure := range failures {
		objects = append(objects, failureObject(failure))
		f.Object["failures"] = objects
		f.Line("failure", failureText(failure))
		f.Lines("  caused by", failure.Causes)
		f.Lines("  trace", failure.Trace)
	}
	return err
}

func failureObject(failure fitz.QueueJobFailure) map[string]any {
	f := output.Facts{Object: map[string]any{"failed_at": timeText(failure.FailedAt), "attempt": failure.Attempt, "reason": failure.Reason}}
	addIfSet(&f, "service", failure.Service)
	addIfSet(&f, "address", failure.Address)
	addIfSet(&f, "causes", failure.Causes)
	addIfSet(&f, "trace", failure.Trace)
	return f.Object
}

func failureText(failure fitz.QueueJobFailure) string {
	text := fmt.Sprintf("attempt %d at %s", failure.Attempt, timeText(failure.FailedAt))
	if worker := strings.TrimSpace(failure.Service + " " + failure.Address); worker != "" {
		text += " on " + worker
	}
	return strings.TrimSuffix(text+": "+failure.Reason, ": ")
}

// withCauses returns an error and its causes in one line.
func withCauses(reason, causes string) string {
	if causes == "" {
		return reason
	}
	return strings.TrimSpace(reason + " (caused by " + strings.ReplaceAll(causes, "\n", "; ") + ")")
}
