package queue

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

const pauseMax = bounds.QueuePauseMsMax * time.Millisecond

type pauseCmd struct {
	Route string        `arg:"" help:"queue://realm/area/resource"`
	Group arg.Bytes     `placeholder:"GROUP" help:"Pause only this group. It need not have a job."`
	For   time.Duration `placeholder:"DURATION" help:"Resume automatically after this time, from 1ms to 365d."`
	Until *string       `placeholder:"TIME" help:"Resume automatically at this time, in RFC 3339 (YYYY-MM-DDThh:mm:ssZ)."`
}

// Help is the long help text.
func (*pauseCmd) Help() string {
	return `Running jobs, sending and expiry continue. Without a time the pause lasts until "fitz queue resume". Pausing again
replaces the time. "fitz queue groups" lists the paused groups.

` + policyHelp
}

// Run stops the deliveries of a queue or a group.
func (c *pauseCmd) Run(a *cli.App) error {
	o, err := c.options(a)
	if err := cmp.Or(arg.CheckRoute(&route.Queue, c.Route), err); err != nil {
		return err
	}
	return changeQueue(a, groupObject(c.Route, o.Group), func(ctx context.Context, queue *fitz.QueueClient) error {
		return queue.Pause(ctx, c.Route, &o)
	})
}

func (c *pauseCmd) options(a *cli.App) (o fitz.QueuePauseOptions, err error) {
	if o.Group, err = jobflags.CheckGroup(c.Group); err != nil {
		return o, err
	}
	switch timed := a.Given["for"]; {
	case timed && c.Until != nil:
		err = cli.Usage("--for and --until cannot be used together")
	case timed:
		o.Duration = new(time.Duration)
		*o.Duration, err = pauseDuration("--for", c.For, pauseMax)
	case c.Until != nil:
		if o.Until, err = arg.TimeAhead("--until", *c.Until, pauseMax); err == nil && time.Until(o.Until) <= 0 {
			err = cli.Usage("--until must be in the future, at most %s ahead, not %q", arg.FormatDuration(pauseMax), *c.Until)
		}
	}
	return o, err
}

// pauseDuration checks the length of a pause, and rounds it up to whole milliseconds.
func pauseDuration(flag string, d, most time.Duration) (time.Duration, error) {
	if d <= 0 || d > most {
		return 0, cli.Usage("%s must be 1ms to %s, not %s", flag, arg.FormatDuration(most), arg.FormatDuration(d))
	}
	return arg.Milliseconds(flag, d, most)
}

// groupObject names a queue, and one of its groups unless that is empty.
func groupObject(queue, group string) map[string]any {
	return withJobOptions(map[string]any{"route": queue}, group, "", 0)
}

type resumeCmd struct {
	Route string    `arg:"" help:"queue://realm/area/resource"`
	Group arg.Bytes `placeholder:"GROUP" help:"Resume this group instead of the queue."`
}

// Help is the long help text.
func (*resumeCmd) Help() string {
	return "It also ends a pause that a worker asked for. Resuming a queue leaves its paused groups paused.\n\n" + policyHelp
}

// Run ends a pause.
func (c *resumeCmd) Run(a *cli.App) error {
	group, err := jobflags.CheckGroup(c.Group)
	if err := cmp.Or(arg.CheckRoute(&route.Queue, c.Route), err); err != nil {
		return err
	}
	return changeQueue(a, groupObject(c.Route, group), func(ctx context.Context, queue *fitz.QueueClient) error {
		unpaused := knownUnpaused(ctx, queue, c.Route, group)
		switch err := queue.Resume(ctx, c.Route, &fitz.QueueResumeOptions{Group: group}); {
		case err != nil:
			return err
		case unpaused && group == "":
			a.Note("%s was not paused", c.Route)
		case unpaused:
			a.Note("the group %q of %s was not paused", group, c.Route)
		}
		notePauses(ctx, a, queue, c.Route)
		return nil
	})
}

// knownUnpaused reports whether the broker shows that a group, or for "" the queue, is not paused. A failed read
// must not prevent the resume, which reports its own error.
func knownUnpaused(ctx context.Context, queue *fitz.QueueClient, queueRoute, group string) bool {
	if group == "" {
		info, err := queue.Info(ctx, queueRoute, nil)
		return err == nil && info.Gate != fitz.QueueGatePaused
	}
	stopped, err := queue.StoppedGroups(ctx, queueRoute, nil)
	paused := func(g fitz.QueueStoppedGroup) bool { return g.Group == group && g.Paused }
	return err == nil && !stopped.Truncated && !slices.ContainsFunc(stopped.Groups, paused)
}

// notePauses names the pauses and holds that remain after a command that should let jobs run.
func notePauses(ctx context.Context, a *cli.App, queue *fitz.QueueClient, queueRoute string) {
	info, err := queue.Info(ctx, queueRoute, nil)
	if err != nil { // the change is made, and may not have needed read permission
		return
	}
	if info.Gate == fitz.QueueGatePaused {
		a.Note(`%s is still paused; "fitz queue resume" without --group ends that`, queueRoute)
	}
	if count := orZero(info.PausedGroups); count > 0 {
		a.Note(`%s still has %s; see "fitz queue groups"`, queueRoute, display.Counted(count, "paused group"))
	}
	if count := orZero(info.DeadHeldGroups); count > 0 {
		a.Note(`%s still has %s behind a dead letter; see "fitz queue groups"`, queueRoute, display.Counted(count, "group"))
	}
}

type groupsCmd struct {
	Route   string `arg:"" help:"queue://realm/area/resource"`
	Largest int    `placeholder:"N" help:"List only the N groups with the most waiting jobs, from 1 to 1024."`
}

// Help is the long help text.
func (*groupsCmd) Help() string {
	return `The groups that are paused or held by a dead letter come first. A second table has the ten groups with the most waiting
jobs, which are those that are neither running nor dead. With --json, those are listed only with --largest.
The exit code is 1 if more groups are stopped than the broker lists.

"fitz queue resume --group" ends a pause, and "fitz queue dead retry" or "drop" the hold of a dead letter.
"fitz queue peek --group" lists the jobs of any group. The command needs read permission on the queue.`
}

// Run lists the stopped groups and the largest ones.
func (c *groupsCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Queue, c.Route); err != nil {
		return err
	}
	if a.Given["largest"] && (c.Largest < 1 || c.Largest > bounds.QueueBatchMax) {
		return cli.Usage("--largest must be from 1 to %d, not %d", bounds.QueueBatchMax, c.Largest)
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		if c.Largest == 0 {
			if err := c.listStopped(ctx, a, client.Queue()); err != nil || a.JSON {
				return err
			}
		}
		return c.listLargest(ctx, a, client.Queue())
	})
}

func (c *groupsCmd) listStopped(ctx context.Context, a *cli.App, queue *fitz.QueueClient) error {
	stopped, err := queue.StoppedGroups(ctx, c.Route, nil)
	if err != nil {
		return err
	}
	t := output.NewTable(a, "GROUP", "PAUSED UNTIL", "DEAD LETTER")
	for _, g := range stopped.Groups {
		if err := c.addRow(t, g); err != nil {
			return err
		}
	}
	if err := t.End(nil); err != nil || !stopped.Truncated {
		return err
	}
	return fmt.Errorf(`more than these %d groups are stopped; "fitz queue info" counts them`, len(stopped.Groups))
}

// listLargest prints the largest groups. As the second table, they are left out if there are none.
func (c *groupsCmd) listLargest(ctx context.Context, a *cli.App, queue *fitz.QueueClient) error {
	largest, err := queue.LargestGroups(ctx, c.Route, &fitz.QueueLargestGroupsOptions{Limit: uint32(c.Largest)})
	if err != nil {
		return err
	}
	if c.Largest == 0 {
		if len(largest.Groups) == 0 {
			return nil
		}
		if err := a.Print(""); err != nil {
			return err
		}
	}
	t := output.NewTable(a, "LARGEST GROUP", "WAITING")
	for _, g := range largest.Groups {
		object := groupObject(c.Route, g.Group)
		object["waiting"] = g.Waiting
		if err := t.Add(object, g.Group, g.Waiting); err != nil {
			return err
		}
	}
	return t.End(nil)
}

func (c *groupsCmd) addRow(t *output.Table, g fitz.QueueStoppedGroup) error {
	object, until, dead := groupObject(c.Route, g.Group), "-", "-"
	object["paused"] = g.Paused
	if !g.PausedUntil.IsZero() {
		until = timeText(g.PausedUntil)
		object["paused_until"] = until
	} else if g.Paused {
		until = "resumed"
	}
	if g.DeadLetter != nil {
		dead = strconv.FormatUint(*g.DeadLetter, 10)
		object["dead_letter"] = dead
	}
	return t.Add(object, g.Group, until, dead)
}
