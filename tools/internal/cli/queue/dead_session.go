package queue

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// This file retries and drops dead letters by ID as a client, for a user without the admin interface.

const deadChangeHelp = `The exit code is 1 if an ID is not a dead letter; the other IDs are still processed.
With IDs, and with neither an admin token nor an admin address, the command connects as a client and needs write permission on
the queue. Otherwise it uses the admin interface, and needs the admin token even on loopback.`

// usesSession reports whether the dead letters are changed as a client. An admin address rules that out, because
// --url may name another broker with the same routes.
func (d *deadArgs) usesSession(a *cli.App) bool {
	a.Admin = d.Admin
	return len(d.IDs) > 0 && !a.HasAdminToken() && input.Clean(d.Admin.URL) == ""
}

// changeEach calls change for each ID, and counts the results as the admin interface does.
func (d *deadArgs) changeEach(a *cli.App, change func(id uint64) error) (total adminapi.Changed, err error) {
	for _, id := range slices.Compact(slices.Sorted(slices.Values(d.IDs))) {
		err := change(id)
		switch code := fitz.CodeOf(err); {
		case err == nil:
			total.Count++
		case code == fitz.CodeQueueMessageNotFound, code == fitz.CodeQueueMessageNotDead: // missing reports them
		case code == fitz.CodeQueueRetryBlocked:
			total.Skipped++
			a.Note("job %d: %v", id, err)
		case total.Count > 0:
			return total, fmt.Errorf("%w (after %s)", err, display.Counted(total.Count, "dead letter"))
		default:
			return total, err
		}
	}
	return total, nil
}

// retryAsClient requeues the dead letters that are named, and looks up which of them wait for a chosen time.
func (d *deadArgs) retryAsClient(ctx context.Context, a *cli.App, queue *fitz.QueueClient) (adminapi.Changed, error) {
	var due []time.Time
	changed, err := d.changeEach(a, func(id uint64) error {
		if err := queue.RetryDead(ctx, d.Route, id, nil); err != nil {
			return err
		}
		r, _ := queue.Get(ctx, d.Route, id, nil) // the job is requeued even if this fails
		for _, wait := range r.Waits {
			if wait.Cause == "delay" {
				due = append(due, wait.NotBefore)
			}
		}
		return nil
	})
	if len(due) > 0 {
		changed.Delayed, changed.ReadyAt = uint64(len(due)), timeText(slices.MinFunc(due, time.Time.Compare))
	}
	return changed, err
}
