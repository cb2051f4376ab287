package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
)

// This file has the commands that change a waiting job.

const waitingHelp = `The exit code is 1 if the job is running, is a dead letter or does not exist. The command needs write permission on
the queue.`

// changeQueue makes a request without a result, and with --json prints an object.
func changeQueue(a *cli.App, object map[string]any, request func(context.Context, *fitz.QueueClient) error) error {
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		if err := request(ctx, client.Queue()); err != nil {
			return err
		}
		return a.PrintDone(object)
	})
}

// waitingJob names the job that a command changes.
type waitingJob struct {
	Route string `arg:"" help:"queue://realm/area/resource"`
	ID    uint64 `arg:"" name:"id" help:"The message ID, as \"send --json\" and \"peek\" print it."`
}

func (j waitingJob) change(a *cli.App, request func(context.Context, *fitz.QueueClient) error) error {
	if err := arg.CheckRoute(&route.Queue, j.Route); err != nil {
		return err
	}
	return changeQueue(a, messageObject(j.Route, j.ID), request)
}

type runNowCmd struct {
	Route   string    `arg:"" help:"queue://realm/area/resource"`
	ID      *uint64   `arg:"" optional:"" name:"id" help:"The message ID, as \"send --json\" and \"peek\" print it."`
	All     bool      `help:"Instead of an ID: every job that waits out a backoff or snooze. Jobs that were sent with a delay or rescheduled keep their time."`
	Group   arg.Bytes `placeholder:"GROUP" help:"With --all, only the jobs of this group."`
	EndWait bool      `help:"For a suspended job: end its sleep, or let its wait time out. Its flow continues as after that timeout, which may cancel an order."`

	ForgetJournal bool `help:"Delete the journal of the job's flow, so that changed code continues it unchecked. An effect, such as a payment, may then repeat."`
	Yes           bool `help:"Confirm --all --forget-journal. Without this flag that command only prints what it would do."`
}

// Help is the long help text.
func (*runNowCmd) Help() string {
	return `A job keeps its attempts, and still waits for its group, a pause and the queue's limits. With an ID, standard error
says what the job still waits for, and --json has that as "waits". With --all it names the queue's pauses and limits, if you have read
permission. For dead letters use "fitz queue dead retry".

--forget-journal is the last resort for a flow that has diverged: its code does not repeat the calls of its earlier runs. Prefer to
roll back, or to correct the code. Finished steps keep their values, but a renamed step runs again and repeats its effect. With --all
it applies to every flow of the queue or group that is not running, diverged or not, and needs --yes. Suspended jobs and dead letters
lose their journals too, and otherwise stay as they are.

` + waitingHelp
}

// Run makes jobs due.
func (c *runNowCmd) Run(a *cli.App) error {
	if c.Group.Given && !c.All {
		return cli.Usage("--group needs --all")
	}
	if c.EndWait && c.All {
		return cli.Usage("--end-wait needs an ID, because a sleep cannot be told from a wait for an approval")
	}
	if c.Yes && (!c.All || !c.ForgetJournal) {
		return cli.Usage("--yes is only for --all with --forget-journal")
	}
	group, err := jobflags.CheckGroup(c.Group)
	choiceErr := arg.ExactlyOne("an ID or --all", c.ID != nil, c.All)
	if err := cmp.Or(arg.CheckRoute(&route.Queue, c.Route), choiceErr, err); err != nil {
		return err
	}
	run := func(ctx context.Context, client *fitz.Client) error {
		switch {
		case !c.All:
			return c.runOne(ctx, a, client.Queue())
		case c.ForgetJournal && !c.Yes:
			return c.preview(ctx, a, client.Queue(), group)
		}
		return c.runAll(ctx, a, client.Queue(), group)
	}
	switch {
	case !c.ForgetJournal:
		return a.RunChange(run)
	case c.All && !c.Yes:
		return a.RunRead(a.Removing(run))
	}
	return a.RunChange(a.Removing(run))
}

func (c *runNowCmd) runOne(ctx context.Context, a *cli.App, queue *fitz.QueueClient) error {
	o := &fitz.QueueRescheduleOptions{EndWait: c.EndWait, ForgetJournal: c.ForgetJournal}
	if err := queue.Reschedule(ctx, c.Route, *c.ID, o); err != nil {
		if !c.EndWait && errors.Is(err, fitz.ErrQueueMessageNotWaiting) && strings.Contains(err.Error(), "waits for its step") {
			return fmt.Errorf("%w; if that step is a sleep or has a timeout, --end-wait ends it", err)
		}
		return err
	}
	object := messageObject(c.Route, *c.ID)
	if c.ForgetJournal {
		a.WithFamily(object)["forgotten"] = true
		a.Note("job %d %s has no journal now; %s", *c.ID, a.InFamily(), mayRepeat)
	}
	return a.PrintDone(withWaits(object, noteJobWaits(ctx, a, queue, waitingJob{c.Route, *c.ID})))
}

func (c *runNowCmd) runAll(ctx context.Context, a *cli.App, queue *fitz.QueueClient, group string) error {
	count, err := queue.RetryNow(ctx, c.Route, &fitz.QueueRetryNowOptions{Group: group, ForgetJournal: c.ForgetJournal})
	if err != nil {
		return err
	}
	object := groupObject(c.Route, group)
	object["count"] = count
	text := "ended the backoff of " + display.Counted(count, "job") + " in " + display.Text(c.Route)
	if c.ForgetJournal {
		a.WithFamily(object)["forgotten"] = true
		text = "deleted " + c.journals(a, group) + ", so that " + mayRepeat + "\n" + text
	}
	notePauses(ctx, a, queue, c.Route)
	noteLimits(ctx, a, queue, c.Route)
	return a.PrintEither(object, text)
}

// mayRepeat is the risk of --forget-journal.
const mayRepeat = "changed code continues unchecked, and may repeat an effect"

// journals describes what --all --forget-journal deletes.
func (c *runNowCmd) journals(a *cli.App, group string) string {
	where := display.Text(c.Route)
	if group != "" {
		where = "the group " + display.Text(group) + " of " + where
	}
	return "the journal of every flow that is not running in " + where + " " + a.InFamily()
}

// preview prints what --all --forget-journal would do.
func (c *runNowCmd) preview(ctx context.Context, a *cli.App, queue *fitz.QueueClient, group string) error {
	object := a.WithFamily(groupObject(c.Route, group))
	object["forgotten"] = false
	if info, err := queue.Info(ctx, c.Route, nil); err == nil { // the command does not need read permission
		object["diverged"] = orZero(info.Diverged)
		a.Note("%s has %s", c.Route, display.Counted(orZero(info.Diverged), "diverged job"))
	}
	return a.PrintEither(object, "would delete "+c.journals(a, group)+", so that "+mayRepeat+"; add --yes to confirm")
}

type rescheduleCmd struct {
	Job   waitingJob    `embed:""`
	Delay time.Duration `placeholder:"DURATION" help:"Time from now until the job is due."`
	At    *string       `placeholder:"TIME" help:"When the job is due, in RFC 3339 (YYYY-MM-DDThh:mm:ssZ). A past time means now."`
}

// Help is the long help text.
func (*rescheduleCmd) Help() string {
	return "The time replaces the job's delay, backoff or snooze, and must be before its expiry. " + waitingHelp
}

// Run gives a job another time.
func (c *rescheduleCmd) Run(a *cli.App) (err error) {
	if err := arg.ExactlyOne("--delay or --at", a.Given["delay"], c.At != nil); err != nil {
		return err
	}
	var o fitz.QueueRescheduleOptions
	if c.At != nil {
		o.RunAt, err = arg.TimeAhead("--at", *c.At, jobflags.DelayMax)
	} else {
		o.Delay, err = arg.Milliseconds("--delay", c.Delay, backoffMax)
	}
	if err != nil {
		return err
	}
	return c.Job.change(a, func(ctx context.Context, queue *fitz.QueueClient) error {
		err := queue.Reschedule(ctx, c.Job.Route, c.Job.ID, &o)
		if err == nil {
			notePauses(ctx, a, queue, c.Job.Route)
		}
		return err
	})
}

type setPriorityCmd struct {
	Job      waitingJob `embed:""`
	Priority int        `required:"" placeholder:"N" help:"From -100 to 100. Higher ones are delivered first. Write a negative one as --priority=-5."`
}

// Help is the long help text.
func (*setPriorityCmd) Help() string { return "No job overtakes another of its group. " + waitingHelp }

// Run gives a job another priority.
func (c *setPriorityCmd) Run(a *cli.App) error {
	if err := jobflags.CheckPriority(c.Priority); err != nil {
		return err
	}
	return c.Job.change(a, func(ctx context.Context, queue *fitz.QueueClient) error {
		return queue.SetPriority(ctx, c.Job.Route, c.Job.ID, int32(c.Priority), nil)
	})
}

type deadLetterCmd struct {
	Job    waitingJob `embed:""`
	Reason arg.Bytes  `placeholder:"TEXT" help:"The dead letter's last error."`
}

// Help is the long help text.
func (*deadLetterCmd) Help() string {
	return `Unlike a cancelled job, it can be brought back with "fitz queue dead retry", and then waits for the rest of a delay that its
send or a reschedule chose. Its group continues, unless the queue has --hold-on-dead.

` + waitingHelp
}

// Run makes a job a dead letter.
func (c *deadLetterCmd) Run(a *cli.App) error {
	reason, err := jobflags.CheckName("--reason", c.Reason, bounds.QueueReasonBytesMax)
	if err != nil {
		return err
	}
	return c.Job.change(a, func(ctx context.Context, queue *fitz.QueueClient) error {
		return queue.DeadLetter(ctx, c.Job.Route, c.Job.ID, &fitz.QueueDeadLetterOptions{Reason: reason})
	})
}
