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
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
)

type cancelCmd struct {
	Route    string    `arg:"" help:"queue://realm/area/resource"`
	ID       *uint64   `arg:"" optional:"" name:"id" help:"The message ID, as \"send --json\" and \"peek\" print it."`
	Unique   arg.Bytes `placeholder:"KEY" help:"Instead of an ID: the jobs with this unique key."`
	Group    arg.Bytes `placeholder:"GROUP" help:"Instead of an ID: all jobs of this group."`
	Graceful bool      `xor:"force,slot" help:"Let the job's flow run its clean-up first, after that of its children. It needs an ID, and applies to a job in any state."`
	Force    bool      `xor:"force" help:"Also remove a message that is reserved. Its handler is cancelled at once."`
	FreeSlot bool      `xor:"slot" help:"Free its group, unique key and concurrency slot at once, even if its handler may still run. This also applies to a job that is already cancelled, and without --force to one whose worker has lost its session."`
}

// Help is the long help text.
func (*cancelCmd) Help() string {
	return `The exit code is 1 if the message does not exist, is a dead letter, or is reserved and --force is not given.

With --group, dead letters stay, and without --force so do running jobs. Standard error, or "count" with --json, says how many
jobs were cancelled, and the exit code is 0 even for none.

Without --graceful no code of the job runs again. With it, the command returns once the request is on the broker's disk.
Standard error, or "state" with --json, says whether the job is cancelled or still cleans up, and "fitz queue wait" waits for
its end. A running job needs no --force, and a dead letter is requeued for its clean-up.`
}

// Run removes jobs.
func (c *cancelCmd) Run(a *cli.App) error {
	unique, uniqueErr := jobflags.CheckName("--unique", c.Unique, bounds.QueueUniqueBytesMax)
	group, groupErr := jobflags.CheckGroup(c.Group)
	choiceErr := arg.ExactlyOne("an ID, --unique or --group", c.ID != nil, c.Unique.Given, c.Group.Given)
	if err := cmp.Or(arg.CheckRoute(&route.Queue, c.Route), choiceErr, uniqueErr, groupErr); err != nil {
		return err
	}
	if c.Graceful && c.ID == nil {
		return cli.Usage("--graceful needs an ID")
	}
	return a.RunChange(a.Removing(func(ctx context.Context, client *fitz.Client) error {
		switch {
		case c.Graceful:
			return c.cancelGracefully(ctx, a, client.Queue(), *c.ID)
		case c.Unique.Given:
			return c.cancelUnique(ctx, a, client.Queue(), unique)
		case c.Group.Given:
			return c.cancelGroup(ctx, a, client.Queue(), group)
		}
		options := &fitz.QueueCancelOptions{Force: c.Force, FreeSlot: c.FreeSlot}
		if err := client.Queue().Cancel(ctx, c.Route, *c.ID, options); err != nil {
			return err
		}
		return a.PrintRemoved(fmt.Sprintf("cancelled message %d of %s", *c.ID, c.Route), messageObject(c.Route, *c.ID))
	}))
}

// cancelGracefully requests a graceful cancel, and says what has become of the job.
func (c *cancelCmd) cancelGracefully(ctx context.Context, a *cli.App, queue *fitz.QueueClient, id uint64) error {
	if err := queue.Cancel(ctx, c.Route, id, &fitz.QueueCancelOptions{Graceful: true}); err != nil {
		return err
	}
	message, object := fmt.Sprintf("message %d of %s", id, c.Route), messageObject(c.Route, id)
	r, err := queue.Wait(ctx, c.Route, id, 0, nil) // unlike Get, it knows the latest endings
	if err != nil {                                // the change is made, so the command must not fail
		a.Note("whether job %d still cleans up is unknown: %v", id, err)
		return a.PrintRemoved("requested the cancel of "+message, object)
	}
	object["state"] = r.State
	switch r.State {
	case fitz.QueueJobStateCancelled:
		return a.PrintRemoved("cancelled "+message, object)
	case fitz.QueueJobStateCompleted, fitz.QueueJobStateDead, fitz.QueueJobStateUnknown:
		a.Note("job %d is now %s", id, r.State)
	default:
		a.Note(`job %d cleans up first; "fitz queue wait" waits for its end`, id)
	}
	return a.PrintRemoved("requested the cancel of "+message, object)
}

func (c *cancelCmd) cancelUnique(ctx context.Context, a *cli.App, queue *fitz.QueueClient, key string) error {
	options := &fitz.QueueCancelUniqueOptions{Force: c.Force, FreeSlots: c.FreeSlot}
	count, err := queue.CancelUnique(ctx, c.Route, key, options)
	if err != nil {
		return err
	}
	if count == 0 && !c.FreeSlot { // which may have freed the slot of a job that was cancelled earlier
		text := fmt.Sprintf("no waiting job has the unique key %q; a running one needs --force", key)
		if c.Force {
			text = fmt.Sprintf("no unfinished job has the unique key %q", key)
		}
		return &fitz.Error{Code: fitz.CodeQueueMessageNotFound, Text: text}
	}
	return a.PrintRemoved(fmt.Sprintf("cancelled %s with the unique key %q of %s", display.Counted(count, "job"), key, c.Route),
		map[string]any{"route": c.Route, "unique": key, "count": count})
}

func (c *cancelCmd) cancelGroup(ctx context.Context, a *cli.App, queue *fitz.QueueClient, group string) error {
	options := &fitz.QueueCancelGroupOptions{Force: c.Force, FreeSlots: c.FreeSlot}
	count, err := queue.CancelGroup(ctx, c.Route, group, options)
	if err != nil {
		return err
	}
	return a.PrintRemoved(fmt.Sprintf("cancelled %s in the group %q of %s", display.Counted(count, "job"), group, c.Route),
		map[string]any{"route": c.Route, "group": group, "count": count})
}
