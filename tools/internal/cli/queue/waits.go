package queue

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

// This file says why a job waits.

// waitWords complete "waiting for" for each known cause.
var waitWords = map[string]string{
	"delay":        "the end of its delay",
	"backoff":      "its next attempt after a failure",
	"diverged":     "code that repeats its flow's earlier calls, as its last error explains",
	"room":         "room for its next step or its result, as its last error explains",
	"step":         "a step of its flow",
	"dead_letter":  "a correction, retry or drop of the dead letter that holds its group",
	"group":        "an earlier job of its group",
	"unique_key":   "the job that it has replaced",
	"group_paused": "the end of its group's pause",
	"group_rate":   "its group's rate limit",
	"failover":     "handlers that may still run from before a failover or crash",
	"paused":       "the end of its queue's pause",
	"concurrency":  "a free slot under its queue's concurrency limit",
	"rate":         "its queue's rate limit",
	"no_worker":    "a worker, because none is asking for jobs",
	"stranded":     "a worker that can take its large body or attachment",
	"backlog":      "a free worker, because all are busy",
}

// waitText describes one cause, so that it can follow "waiting for". An unknown cause keeps its name.
func waitText(wait fitz.QueueJobWait, now time.Time) string {
	text, known := waitWords[wait.Cause]
	if !known {
		text = wait.Cause
	}
	if wait.HeldBy != nil {
		text += fmt.Sprintf(" (job %d)", *wait.HeldBy)
	}
	if !wait.NotBefore.IsZero() {
		text += ", until " + timeAndDistance(wait.NotBefore, now)
	}
	return text
}

// timeAndDistance returns a time, and how far ahead it is if that is a second or more.
func timeAndDistance(t, now time.Time) string {
	if left := t.Sub(now); left >= time.Second {
		return fmt.Sprintf("%s (in %s)", timeText(t), display.Age(left.Round(time.Second).Seconds()))
	}
	return timeText(t)
}

// withWaits adds a job's causes to its JSON object, if it has any.
func withWaits(object map[string]any, waits []fitz.QueueJobWait) map[string]any {
	var causes []any
	for _, wait := range waits {
		cause := map[string]any{"cause": wait.Cause}
		if wait.HeldBy != nil {
			cause["held_by"] = strconv.FormatUint(*wait.HeldBy, 10)
		}
		if !wait.NotBefore.IsZero() {
			cause["not_before"] = timeText(wait.NotBefore)
		}
		causes = append(causes, cause)
	}
	if len(causes) > 0 {
		object["waits"] = causes
	}
	return object
}

// addJobWaits adds a line for each cause for which a job waits.
func addJobWaits(f *output.Facts, waits []fitz.QueueJobWait) {
	withWaits(f.Object, waits)
	for _, wait := range waits {
		f.Line("waiting_for", waitText(wait, time.Now()))
	}
}

// noteJobWaits says what a job that was made due still waits for, and returns the causes.
func noteJobWaits(ctx context.Context, a *cli.App, queue *fitz.QueueClient, job waitingJob) []fitz.QueueJobWait {
	r, err := queue.Get(ctx, job.Route, job.ID, nil)
	if err != nil { // the change is made, so the command must not fail
		a.Note("job %d is due, but whether it still waits is unknown: %v", job.ID, err)
	}
	for _, wait := range r.Waits {
		a.Note("job %d is still waiting for %s", job.ID, waitText(wait, time.Now()))
	}
	return r.Waits
}

// noteLimits names the rate and concurrency limits that still apply to a queue's due jobs.
func noteLimits(ctx context.Context, a *cli.App, queue *fitz.QueueClient, queueRoute string) {
	info, err := queue.Info(ctx, queueRoute, nil)
	if err != nil { // the change is made, and did not need read permission
		return
	}
	if count := orZero(info.RateLimitedGroups); count > 0 {
		a.Note("%s still has %s waiting for the group rate limit", queueRoute, display.Counted(count, "group"))
	} else if orZero(info.GroupRate) > 0 && info.Blocked > 0 { // the count may omit groups whose first job has failed
		a.Note("%s still has %s, which may be waiting for the group rate limit", queueRoute, display.Counted(info.Blocked, "blocked job"))
	}
	if info.Ready == 0 {
		return
	}
	if info.Policy.Rate > 0 {
		a.Note("the rate limit of %s still applies to its %s", queueRoute, display.Counted(info.Ready, "ready job"))
	}
	if info.Gate == fitz.QueueGateConcurrency {
		a.Note("%s is at its concurrency limit, with %s", queueRoute, display.Counted(info.Ready, "ready job"))
	}
}
