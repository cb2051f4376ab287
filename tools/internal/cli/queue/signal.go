package queue

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net/url"
	"strconv"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

type signalCmd struct {
	Route    string           `arg:"" help:"queue://realm/area/resource"`
	ID       uint64           `arg:"" name:"id" help:"The message ID, as \"send --json\" and \"peek\" print it."`
	Name     arg.Bytes        `arg:"" help:"The name of the step."`
	Value    arg.Bytes        `arg:"" optional:"" help:"The value, or - for standard input. The default is empty."`
	Encoding payload.Encoding `embed:""`
	Next     bool             `xor:"kind" help:"Send another signal if the step has one or has timed out, for a flow that waits several times under this name."`
	Exact    bool             `xor:"kind" help:"Answer only the wait with this very name, and fail if it has ended. The signal does not outlast a restart of the flow."`
	Key      arg.Bytes        `placeholder:"KEY" help:"With --next or --exact, an idempotency key. A signal with the same name and key is sent only once."`
	Replace  bool             `xor:"kind" help:"Correct the step's value, or give a value to a step that has failed, through the admin interface."`
	Admin    cli.AdminFlags   `embed:""`
}

// Help is the long help text.
func (*signalCmd) Help() string {
	return `A job that waits or sleeps under this name continues. A signal may also precede the wait. A value holds at most
16 MiB (queue_value_bytes_max), or 16 KiB with --replace. A flow reads JSON, or else plain text.

A step keeps its first value. The exit code is 0 when this value is on the broker's disk, so the command is safe to
repeat. It is 1 if another value was stored first, if the wait has timed out, or if the job has finished or does not
exist. --json prints the stored value. The command needs consume permission on the queue.

With --next the signal goes to the first of the steps NAME, NAME#2, NAME#3 and so on that is still open, and the
command prints that step. It is safe to repeat only with --key.

With --exact the signal answers one wait, such as approval-7 or approval#2. The command fails with queue.wait_ended if that
wait has timed out, was cancelled or has another signal. It too is safe to repeat only with --key.

--replace corrects a value that the handler cannot use, or a stored failure, unless the job is running. Finished steps
do not run again. Retry the job afterwards if it is a dead letter. ` + cli.AdminTokenHelp
}

// Run stores the value of a step.
func (c *signalCmd) Run(a *cli.App) error {
	name, err := jobflags.CheckStep(c.Name)
	key, keyErr := jobflags.CheckName("--key", c.Key, bounds.QueueKeyBytesMax)
	if err := cmp.Or(arg.CheckRoute(&route.Queue, c.Route), err, keyErr); err != nil {
		return err
	}
	if c.Key.Given && !c.Next && !c.Exact {
		return cli.Usage("--key needs --next or --exact")
	}
	most := bounds.QueueValueBytesMax
	if c.Replace {
		most = bounds.QueueResultBytesMax
	}
	value, err := payload.Read(a, "value", c.Value, c.Encoding, most)
	if errors.Is(err, payload.ErrTooLarge) { // without the advice for bodies
		return cli.Usage("value: at most %d %w", most, payload.ErrTooLarge)
	}
	if err != nil {
		return err
	}
	if c.Replace {
		return c.replace(a, name, value)
	}
	if c.Next || c.Exact {
		return c.send(a, name, key, value)
	}
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		stored, err := client.Queue().SetStep(ctx, c.Route, c.ID, name, value, nil)
		if err != nil {
			return err
		}
		object := payload.WithBytes(messageObject(c.Route, c.ID), "value", stored.Value)
		object["name"], object["duplicate"], object["timed_out"] = name, stored.Duplicate, stored.TimedOut
		switch {
		case stored.TimedOut:
			a.Note("step %q of job %d has timed out or failed, so the value is not stored; --next sends it to a later wait", name, c.ID)
		case !bytes.Equal(stored.Value, value):
			a.Note("step %q of job %d keeps another value, which was stored first: %q; --replace corrects it, and --next sends another",
				name, c.ID, shortValue(stored.Value, c.Encoding.Encode, "--json"))
		case stored.Duplicate:
			a.Note("step %q of job %d already has this value; --next sends another signal", name, c.ID)
			return a.PrintDone(object)
		default:
			return a.PrintDone(object)
		}
		return cmp.Or(a.PrintDone(object), cli.Exit(cli.ExitFailure))
	})
}

// send sends a signal to the job's next wait with the name, or with --exact to that very wait.
func (c *signalCmd) send(a *cli.App, name, key string, value []byte) error {
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		receipt, err := client.Queue().Signal(ctx, c.Route, c.ID, name, value, &fitz.QueueSignalOptions{Key: key, Exact: c.Exact})
		if err != nil {
			return err
		}
		object := messageObject(c.Route, c.ID)
		object["name"], object["step"], object["duplicate"] = name, receipt.Step, receipt.Duplicate
		return a.PrintEither(object, display.Text(receipt.Step))
	})
}

// replace overwrites the value of a step.
func (c *signalCmd) replace(a *cli.App, name string, value []byte) error {
	query := url.Values{"route": {c.Route}, "id": {strconv.FormatUint(c.ID, 10)}, "step": {name}, "replace": {"true"}}
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		answer, err := k.RequestWithBody(ctx, settings.AdminPathQueueSignal, query, bytes.NewReader(value))
		if err != nil {
			return err
		}
		if err := k.DecodeResponse(settings.AdminPathQueueSignal, answer, &adminapi.Changed{}); err != nil {
			return err
		}
		object := payload.WithBytes(messageObject(c.Route, c.ID), "value", value)
		object["name"], object["duplicate"], object["timed_out"] = name, false, false
		return a.PrintDone(object)
	})
}
