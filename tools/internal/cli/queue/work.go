package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/internal/job"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/supervise"
)

type workCmd struct {
	Selector      string                    `arg:"" help:"queue://realm/area/resource, where * matches one segment and ** any number."`
	Command       []string                  `arg:"" completes:"commands" help:"Command to run for each message, after --."`
	Concurrency   int                       `placeholder:"N" default:"${queue_concurrency}" help:"Maximum number of concurrent commands (default ${queue_concurrency})."`
	Timeout       time.Duration             `placeholder:"DURATION" help:"Kill a command that runs longer, and count that as a failed attempt."`
	RejectOn      []int                     `name:"reject-on" placeholder:"STATUS" help:"Make the message a dead letter at once if the command exits with one of these statuses."`
	UndecodableOn []int                     `name:"undecodable-on" placeholder:"STATUS" help:"These statuses mean that the command cannot decode the body. The message is retried, so that a newer worker can take it, and without a limit of attempts becomes a dead letter after an hour."`
	PauseOn       []int                     `name:"pause-on" placeholder:"STATUS" help:"These statuses mean that another service asks for a pause, as with a 429. The job uses no attempt, and its group, or the queue if it has none, is paused."`
	PauseFor      time.Duration             `name:"pause-for" default:"10s" placeholder:"DURATION" help:"The length of that pause, from 1ms to 1d (default 10s)."`
	Result        bool                      `help:"Store the standard output of a command that succeeds as the job's result."`
	ResultMax     string                    `name:"result-max" placeholder:"SIZE" help:"With --result, make a job a dead letter if its output is longer than this (default 16MiB, which is also the most)."`
	NoTraces      bool                      `name:"no-traces" help:"Do not store a failed command's standard error as the failure's trace. The reason still has its end."`
	Attachments   supervise.AttachmentsFlag `embed:""`

	resultBytes int
}

// Help is the long help text.
func (*workCmd) Help() string {
	return `The command gets the body on standard input, and FITZ_ROUTE, FITZ_MESSAGE_ID, FITZ_ATTEMPT (from 1) and FITZ_MAX_ATTEMPTS
(0 without a limit) in its environment, as well as FITZ_GROUP, FITZ_UNIQUE (empty without one) and FITZ_PRIORITY.
Exit status 0 completes the message. Any other causes a redelivery with exponential backoff, and the broker records the
status and the end of standard error as the reason. It also keeps up to 8 KiB (queue_trace_bytes_max) from the start and
the end of standard error as the failure's trace, which only consumers and operators can read.

Each header is a variable too, in upper case and with _ for other characters than letters and digits: fitz-offset is
FITZ_HEADER_FITZ_OFFSET. A value with NUL is left out with a warning. So are names that collide, except one in lower case with
hyphens.

A command that has run for a second survives lost connections and broker restarts. If the broker stays unreachable until
the reservation expires, or if fitz is killed, the command and its children are killed. The message is then redelivered
with the same ID, so the work may be done twice.

"fitz queue get" and "fitz queue wait" print the result of --result, which lasts for a day, or for the job's or the queue's
--keep-finished. Output above 16 MiB (queue_value_bytes_max), or above --result-max, makes the job a dead letter, because a
retry would repeat the work and fail again.

To send the job's successor with its own unique key, give "fitz queue send" or the line of "fitz commit" the flag --replace.
Without it the send would be a duplicate of the running job, so it fails.

` + supervise.ConnectionHelp + `

` + supervise.AttachmentsHelp + "\n\n" + supervise.WorkerHelp
}

// Run handles messages until it is interrupted.
func (c *workCmd) Run(a *cli.App) error {
	a.StdoutTaken = true
	if err := arg.CheckSelector(&route.Queue, c.Selector); err != nil {
		return err
	}
	if c.Concurrency < 1 || c.Concurrency > bounds.QueueBatchMax {
		return cli.Usage("--concurrency must be from 1 to %d", bounds.QueueBatchMax)
	}
	if c.Timeout < 0 {
		return cli.Usage("--timeout must not be negative")
	}
	for _, status := range c.RejectOn {
		if status < 1 || int64(status) > job.CodeMax() {
			return cli.Usage("--reject-on must be an exit status from 1 to %d, not %d", job.CodeMax(), status)
		}
	}
	for _, status := range c.UndecodableOn {
		if status < 1 || int64(status) > job.CodeMax() || slices.Contains(c.RejectOn, status) {
			return cli.Usage("--undecodable-on must be an exit status from 1 to %d that is not in --reject-on, not %d",
				job.CodeMax(), status)
		}
	}
	if err := cmp.Or(c.checkPause(a), c.checkResultMax()); err != nil {
		return err
	}
	a.Environ = withoutHeaders(a.Environ)
	return supervise.Work(a, c.Command, c.consume)
}

// checkResultMax sets the size of the longest result.
func (c *workCmd) checkResultMax() error {
	c.resultBytes = bounds.QueueValueBytesMax
	if c.ResultMax == "" {
		return nil
	}
	switch size, err := input.Size(c.ResultMax); {
	case !c.Result:
		return cli.Usage("--result-max needs --result")
	case err != nil:
		return cli.Usage("--result-max: %v", err)
	case size < 1 || size > bounds.QueueValueBytesMax:
		return cli.Usage("--result-max must be from 1 byte to 16MiB (queue_value_bytes_max)")
	default:
		c.resultBytes = int(size)
		return nil
	}
}

// checkPause checks the flags of a pause, and rounds its length.
func (c *workCmd) checkPause(a *cli.App) (err error) {
	taken := slices.Concat(c.RejectOn, c.UndecodableOn)
	for _, status := range c.PauseOn {
		if status < 1 || int64(status) > job.CodeMax() || slices.Contains(taken, status) {
			return cli.Usage("--pause-on must be an exit status from 1 to %d that no other flag names, not %d", job.CodeMax(), status)
		}
	}
	if len(c.PauseOn) == 0 && a.Given["pause-for"] {
		return cli.Usage("--pause-for needs --pause-on")
	}
	c.PauseFor, err = pauseDuration("--pause-for", c.PauseFor, bounds.QueueWorkerPauseMsMax*time.Millisecond)
	return err
}

func (c *workCmd) consume(w *supervise.Worker) error {
	w.TailBytes = reasonTailBytes
	handle := func(ctx context.Context, m *fitz.QueueMessage) error { return c.handle(ctx, w, m) }
	consumer, err := w.Client.Queue().Consume(w.Accepting, c.Selector, handle, &fitz.ConsumeOptions{
		Concurrency: c.Concurrency, Attachments: c.Attachments.Taken, NoTraces: c.NoTraces,
		CompleteOnReturn: true, // a cancelled command is killed, so exit status 0 proves that it had finished
	})
	if err != nil {
		return err
	}
	w.Log.Serving(c.Selector)
	if err := consumer.Wait(w.Accepting); !errors.Is(err, context.Canceled) {
		return err
	}
	return consumer.Drain(w.Life)
}

// reasonTailBytes is how much of standard error goes into a reason. The rest is left for how the command ended.
const reasonTailBytes = bounds.QueueReasonBytesMax - 64

// handle runs the command for one message. It applies the time limit itself, so that the reason of a timeout has the
// end of standard error too.
func (c *workCmd) handle(ctx context.Context, w *supervise.Worker, m *fitz.QueueMessage) error {
	limited := ctx
	if c.Timeout > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, c.Timeout)
		defer cancel()
	}
	output := resultBuffer{limit: c.resultBytes}
	pass := w.PrintLines
	if c.Result {
		pass = func(r io.Reader) error { return w.PrintLines(io.TeeReader(r, &output)) }
	}
	variables := append(headerVariables(w.Log, m), "FITZ_ROUTE="+m.Route,
		fmt.Sprint("FITZ_MESSAGE_ID=", m.ID),
		fmt.Sprint("FITZ_ATTEMPT=", m.Attempt), fmt.Sprint("FITZ_MAX_ATTEMPTS=", m.MaxAttempts))
	variables = append(variables, optionVariables(w.Log, m)...)
	err := w.RunAttached(limited, m.Body, m.Attachment, pass, variables...)
	object := messageObject(m.Route, m.ID)
	object["attempt"] = m.Attempt
	if err == nil && c.Result {
		if err = output.storeIn(m); errors.Is(err, fitz.ErrConfigInvalid) { // a retry would repeat the work and fail again
			return reject(ctx, w, m, object, err, err.Error())
		}
	}
	what := fmt.Sprintf("%s: message %d failed at attempt %d", m.Route, m.ID, m.Attempt)
	var failed *supervise.CommandError
	if !errors.As(err, &failed) {
		w.Log.Result(what, "handled", err, object)
		return err
	}
	if failed.Cancelled && ctx.Err() == nil {
		failed.Text = fmt.Sprint("timed out after ", c.Timeout)
	}
	if !failed.Cancelled && slices.Contains(c.RejectOn, failed.Status) {
		return reject(sdk.WithFailure(ctx, jobError{failed}), w, m, object, failed, failed.Reason())
	}
	if !failed.Cancelled && slices.Contains(c.PauseOn, failed.Status) {
		object["pause_ms"] = c.PauseFor.Milliseconds()
		w.Log.Result(fmt.Sprintf("%s: message %d asks for a pause of %s", m.Route, m.ID, arg.FormatDuration(c.PauseFor)), "", failed, object)
		return m.Pause(ctx, c.PauseFor, nil)
	}
	w.Log.Result(what, "", failed, object)
	if !failed.Cancelled && slices.Contains(c.UndecodableOn, failed.Status) {
		return m.Retry(sdk.WithFailure(ctx, jobError{failed}), failed.Reason(), &fitz.RetryOptions{Undecodable: true})
	}
	return jobError{failed}
}

// reject makes a message a dead letter with a reason, and reports the cause.
func reject(ctx context.Context, w *supervise.Worker, m *fitz.QueueMessage, object map[string]any, cause error, reason string) error {
	object["rejected"] = true
	w.Log.Result(fmt.Sprintf("%s: message %d is rejected", m.Route, m.ID), "", cause, object)
	return m.Reject(ctx, reason)
}

// jobError is a command's failure as a consumer reports it: the message is the reason, and %+v is the trace.
type jobError struct{ failed *supervise.CommandError }

func (e jobError) Error() string { return e.failed.Reason() }

// Format implements fmt.Formatter.
func (e jobError) Format(s fmt.State, _ rune) {
	if s.Flag('+') {
		fmt.Fprint(s, e.failed.Trace)
	} else {
		fmt.Fprint(s, e.Error())
	}
}
