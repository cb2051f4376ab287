package queue

import (
	"cmp"
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
)

type rerunCmd struct {
	Route string    `arg:"" help:"queue://realm/area/resource"`
	ID    uint64    `arg:"" name:"id" help:"The ID of the completed or cancelled job."`
	Key   arg.Bytes `placeholder:"KEY" help:"An idempotency key. Repeating the command with it within queue_key_ms sends no second job."`
}

// Help is the long help text.
func (*rerunCmd) Help() string {
	return `The job must have finished while its queue had --keep-history, and its record must not have expired. The command prints the
ID of the new job, which has the same body, headers, files, group, unique key, priority and limit of attempts. Every step
runs again, so an order is charged again. To continue a dead letter where it failed, use "fitz queue dead retry".

If an unfinished job has the unique key, nothing is sent, and that job's ID is printed. The command needs write permission on the queue.`
}

// Run sends a finished job again.
func (c *rerunCmd) Run(a *cli.App) error {
	key, err := jobflags.CheckName("--key", c.Key, bounds.QueueKeyBytesMax)
	if err := cmp.Or(arg.CheckRoute(&route.Queue, c.Route), err); err != nil {
		return err
	}
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		sent, err := client.Queue().Rerun(ctx, c.Route, c.ID, &fitz.QueueRerunOptions{Key: key})
		if err != nil {
			return withHistoryHint(err, c.Route)
		}
		if sent.Duplicate {
			a.Note("duplicate: job %d has the idempotency key or the unique key, so nothing new is stored", sent.MessageID)
		}
		if !a.JSON {
			return a.Print(fmt.Sprint(sent.MessageID))
		}
		object := messageObject(c.Route, sent.MessageID)
		object["duplicate"] = sent.Duplicate
		return a.PrintDone(object)
	})
}

// withHistoryHint names the setting in the error for a job that has finished, or may have.
func withHistoryHint(err error, queue string) error {
	if code := fitz.CodeOf(err); code != fitz.CodeQueueNoHistory && code != fitz.CodeQueueMessageNotFound {
		return err
	}
	return fmt.Errorf(`%w; jobs keep their bodies and steps if they finish after "fitz queue configure %s --keep-history"`, err, queue)
}
