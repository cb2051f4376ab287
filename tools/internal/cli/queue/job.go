package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// Exit codes of "queue wait".
const (
	exitDead      = 3
	exitCancelled = 4
	exitTimedOut  = 124 // as timeout(1)
)

// jobArgs name a job whose record is printed.
type jobArgs struct {
	Route  string              `arg:"" help:"queue://realm/area/resource"`
	ID     uint64              `arg:"" name:"id" help:"The message ID, as \"send --json\" and \"peek\" print it."`
	Output payload.OutputFlags `embed:""`
}

const recordHelp = `The state is ready, delayed, blocked, running, dead, completed, cancelled or unknown. A job that has finished is known
for its own or its queue's --keep-finished, otherwise for a day if it has a result, and while it is among the tenant's latest
endings. --raw prints only the result. If the job had a result that is not kept, the command fails with queue.result_dropped and
exit code 1.
A waiting job has a line "waiting for" for each cause, with its end if that is known. A dead letter is superseded if
` + supersededMeans + `.
A job in a flow also shows its parent, its steps and the first job that it waits for; see "fitz queue steps".
Until it has finished, it also shows a request of "fitz queue cancel --graceful", and how often its flow has restarted.
A finished job has its steps and failures only if its queue had --keep-history.
A job that has failed shows its first failure and the latest four, each with its worker, causes and stack trace.
The command needs await or write permission on the queue, and shows steps and failures only with consume permission.`

// show prints a record.
func (j *jobArgs) show(ctx context.Context, a *cli.App, queue *fitz.QueueClient, r fitz.QueueJobRecord) error {
	if j.Output.Raw {
		return payload.NewPrinter(a, j.Output).Show(nil, "result", "", r.Result)
	}
	f := output.Facts{Object: map[string]any{"route": j.Route}}
	f.Add("id", strconv.FormatUint(j.ID, 10))
	f.Add("state", r.State)
	addJobWaits(&f, r.Waits)
	if r.Superseded {
		f.Object["superseded"] = true
		f.Line("superseded", supersededMeans+", so only a retry by ID requeues this one")
	}
	if r.CancelRequested {
		f.Object["cancel_requested"] = true
		f.Line("cancel", "requested, so the job ends as cancelled after its clean-up")
	}
	addIfSet(&f, "restarts", r.Restarts)
	if r.State != fitz.QueueJobStateUnknown {
		f.Add("attempts", r.Attempts)
	}
	addIfSet(&f, "max_attempts", r.MaxAttempts)
	addIfSet(&f, "priority", r.Priority)
	addIfSet(&f, "group", r.Group)
	addIfSet(&f, "unique", r.Unique)
	addIfSet(&f, "sent_at", timeText(r.SentAt))
	addIfSet(&f, "ready_at", timeText(r.ReadyAt))
	addIfSet(&f, "expires_at", timeText(r.ExpiresAt))
	addIfSet(&f, "finished_at", timeText(r.FinishedAt))
	addIfSet(&f, "last_error", r.LastError)
	addIfSet(&f, "progress", r.Progress)
	addIfSet(&f, "history_kept", r.HistoryKept)
	addIfSet(&f, "history_dropped", r.HistoryDropped)
	if len(r.Result) > 0 {
		payload.WithBytes(f.Object, "result", r.Result)
		word := func(data []byte) string { return j.Output.Encoding.Word(string(data)) }
		f.Line("result", shortValue(r.Result, word, "--raw"))
	}
	if err := j.addFlow(ctx, a, queue, &f, r); err != nil {
		return err
	}
	if err := j.addFailures(ctx, queue, &f, r); err != nil {
		return err
	}
	return f.Print(a)
}

func addIfSet[T comparable](f *output.Facts, name string, value T) {
	if value != *new(T) {
		f.Add(name, value)
	}
}

// timeText returns a time in RFC 3339, or the empty string for the zero time.
func timeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// unknown ends a command whose job is unknown. The record has been printed, so --json gets no
// second object.
func (j *jobArgs) unknown(a *cli.App) error {
	a.Note("job %d is unknown: it never existed, or has finished without a record (see --keep-finished)", j.ID)
	return cli.Exit(cli.ExitFailure)
}

// explainDroppedResult adds the remedy to the error of a result that is gone.
func explainDroppedResult(err error) error {
	if errors.Is(err, fitz.ErrQueueResultDropped) {
		return fmt.Errorf("%w (the result is gone; --keep-finished of the send or the queue says how long results last)", err)
	}
	return err
}

type getCmd struct {
	Route    string              `arg:"" help:"queue://realm/area/resource"`
	ID       *uint64             `arg:"" optional:"" name:"id" help:"The message ID, as \"send --json\" and \"peek\" print it."`
	Unique   arg.Bytes           `placeholder:"KEY" help:"Instead of an ID: the newest unfinished job with this unique key, or else the newest dead letter with it that is not superseded."`
	Finished bool                `help:"With --unique, and without such a job: the newest completed or cancelled job with the key that --keep-history has kept."`
	Body     bool                `help:"Print only the job's body. A finished job has one if its queue had --keep-history. It needs consume permission."`
	Output   payload.OutputFlags `embed:""`
}

// Help is the long help text.
func (*getCmd) Help() string { return recordHelp + " The exit code is 1 if the job is unknown." }

// Run prints a job's record.
func (c *getCmd) Run(a *cli.App) error {
	unique, err := jobflags.CheckName("--unique", c.Unique, bounds.QueueUniqueBytesMax)
	choiceErr := arg.ExactlyOne("an ID or --unique", c.ID != nil, c.Unique.Given)
	if err := cmp.Or(arg.CheckRoute(&route.Queue, c.Route), choiceErr, err); err != nil {
		return err
	}
	if c.Finished && !c.Unique.Given {
		return cli.Usage("--finished needs --unique; an ID finds a finished job without it")
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		if c.Unique.Given {
			return c.getUnique(ctx, a, client.Queue(), unique)
		}
		r, err := client.Queue().Wait(ctx, c.Route, *c.ID, 0, nil) // unlike Get, it knows the latest endings
		job := jobArgs{c.Route, *c.ID, c.Output}
		if c.Body && errors.Is(err, fitz.ErrQueueResultDropped) {
			return c.showBody(ctx, a, client.Queue(), job.ID, true)
		}
		if err != nil {
			return explainDroppedResult(err)
		}
		if err := c.show(ctx, a, client.Queue(), job, r); err != nil || r.State != fitz.QueueJobStateUnknown {
			return err
		}
		return job.unknown(a)
	})
}

// show prints a job's record, or with --body its body.
func (c *getCmd) show(ctx context.Context, a *cli.App, queue *fitz.QueueClient, job jobArgs, r fitz.QueueJobRecord) error {
	if !c.Body {
		return job.show(ctx, a, queue, r)
	}
	return c.showBody(ctx, a, queue, job.ID, r.HistoryKept || r.HistoryDropped)
}

func (c *getCmd) showBody(ctx context.Context, a *cli.App, queue *fitz.QueueClient, id uint64, finished bool) error {
	body, err := queue.ReadBody(ctx, c.Route, id, &fitz.QueueReadBodyOptions{Finished: finished})
	if err != nil {
		return withHistoryHint(err, c.Route)
	}
	return payload.NewPrinter(a, c.Output).Show(messageObject(c.Route, id), "body", "", body)
}

func (c *getCmd) getUnique(ctx context.Context, a *cli.App, queue *fitz.QueueClient, key string) error {
	r, err := queue.GetUnique(ctx, c.Route, key, &fitz.QueueGetUniqueOptions{Finished: c.Finished})
	if err != nil {
		return explainDroppedResult(err)
	}
	if r.State != fitz.QueueJobStateUnknown {
		return c.show(ctx, a, queue, jobArgs{c.Route, r.ID, c.Output}, r)
	}
	if c.Finished {
		a.Note("no job has the unique key %q; a finished job is found only if its queue had --keep-history, and while its record stays", key)
	} else {
		a.Note("no unfinished job or dead letter has the unique key %q; a dead letter that is older than a completed job with "+
			"the key is known only by its ID, and so is a finished job without --finished and its queue's --keep-history", key)
	}
	return cmp.Or(a.PrintDone(map[string]any{"route": c.Route, "state": r.State, "unique": key}), cli.Exit(cli.ExitFailure))
}

type waitCmd struct {
	Job     jobArgs       `embed:""`
	Timeout time.Duration `placeholder:"DURATION" help:"Stop waiting after this time. Without it, or with 0, there is no limit."`
}

// Help is the long help text.
func (*waitCmd) Help() string {
	return `Exit codes: 0 the job is completed, 1 it is unknown, its result is gone or the request was rejected, 3 it is a dead letter,
4 it was cancelled, 124 --timeout has passed. The record is printed as by "fitz queue get". The wait outlasts restarts and failovers of the broker.

` + recordHelp
}

// Run prints a job's record once it has finished.
func (c *waitCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Queue, c.Job.Route); err != nil {
		return err
	}
	timeout, err := arg.Milliseconds("--timeout", c.Timeout, jobflags.KeepMax)
	if err != nil {
		return err
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		r, err := c.wait(ctx, client.Queue(), timeout)
		if err != nil {
			return explainDroppedResult(err)
		}
		if err := c.Job.show(ctx, a, client.Queue(), r); err != nil {
			return err
		}
		switch code, finished := finishedCodes[r.State]; {
		case !finished:
			a.Note("job %d is still %s after %v", c.Job.ID, r.State, c.Timeout)
			return cli.Exit(exitTimedOut)
		case r.State == fitz.QueueJobStateUnknown:
			return c.Job.unknown(a)
		case code != cli.ExitOK:
			a.Note("job %d is %s", c.Job.ID, r.State)
			return cli.Exit(code)
		}
		return nil
	})
}

// finishedCodes has the exit code of each state that ends a wait.
var finishedCodes = map[fitz.QueueJobState]int{
	fitz.QueueJobStateCompleted: cli.ExitOK, fitz.QueueJobStateUnknown: cli.ExitFailure,
	fitz.QueueJobStateDead: exitDead, fitz.QueueJobStateCancelled: exitCancelled,
}

// wait returns the record at the job's end or after the timeout, which may take several of the
// broker's longest waits. An outage at the end of one of them does not end the command.
func (c *waitCmd) wait(
	ctx context.Context, queue *fitz.QueueClient, timeout time.Duration,
) (fitz.QueueJobRecord, error) {
	const longest = bounds.QueueJobWaitMsMax * time.Millisecond
	for began, left := time.Now(), timeout; ; left = max(timeout-time.Since(began), 0).Truncate(time.Millisecond) {
		last := timeout > 0 && left <= longest
		if !last {
			left = longest
		}
		r, err := queue.Wait(ctx, c.Job.Route, c.Job.ID, left, nil)
		if _, finished := finishedCodes[r.State]; finished || last || err != nil && !errors.Is(err, fitz.ErrRequestTimeout) {
			return r, err
		}
	}
}
