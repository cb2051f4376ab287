package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

type peekCmd struct {
	Route  string              `arg:"" help:"queue://realm/area/resource"`
	Count  uint                `placeholder:"N" help:"At most N messages. Without it, or with 0, all of them."`
	State  *string             `enum:"ready,delayed,blocked,reserved,dead" placeholder:"STATE" help:"Only messages that are ready, delayed, blocked, reserved or dead."`
	Group  arg.Bytes           `placeholder:"GROUP" help:"Only the jobs of this group."`
	Long   bool                `help:"Print a table with each job's attempts, priority, group, unique key and last error, instead of its body."`
	Output payload.OutputFlags `embed:""`
}

// Help is the long help text.
func (*peekCmd) Help() string {
	return `Each line has a message's ID, state and body, in the order of sending. A job's group and last error follow on
standard error, so that a script can read the rest of a line as the body. --long and --json print them on standard output, and
--json adds times and headers.

A blocked message waits for another with its group or unique key, or for a step. Nothing is reserved or removed.
A dead letter is superseded if ` + supersededMeans + `. Standard error says so, also with
--long, and --json marks each.
The command needs write permission on the queue.`
}

// Run prints messages.
func (c *peekCmd) Run(a *cli.App) error {
	_, err := jobflags.CheckGroup(c.Group)
	if err := cmp.Or(arg.CheckRoute(&route.Queue, c.Route), err); err != nil {
		return err
	}
	if c.Long && c.Output != (payload.OutputFlags{}) {
		return cli.Usage("--long prints no bodies, so it cannot be used with --raw, --hex or --base64")
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		p, queue := payload.NewPrinter(a, c.Output), client.Queue()
		if c.Long {
			return c.printTable(a, c.messages(ctx, queue))
		}
		return output.UpTo(c.Count, c.messages(ctx, queue), func(m fitz.QueueMessageInfo) (err error) {
			if len(m.Body) < int(m.Size) {
				m.Body, err = queue.ReadBody(ctx, c.Route, m.ID, nil)
			}
			switch {
			case errors.Is(err, fitz.ErrQueueMessageNotFound): // it was completed meanwhile
				return nil
			case err != nil:
				return err
			}
			err = p.Show(infoObject(c.Route, m), "body", fmt.Sprint(m.ID, " ", m.State), m.Body)
			if err == nil && !a.JSON && !c.Output.Raw {
				noteGroupAndError(a, m)
			}
			return err
		})
	})
}

func noteGroupAndError(a *cli.App, m fitz.QueueMessageInfo) {
	var details []string
	if m.Group != "" {
		details = append(details, fmt.Sprintf("group %q", m.Group))
	}
	if m.LastError != "" {
		details = append(details, fmt.Sprintf("last error %q", m.LastError))
	}
	if m.Superseded {
		details = append(details, "superseded ("+supersededMeans+")")
	}
	if len(details) > 0 {
		fmt.Fprintf(a.Stderr, "  job %d: %s\n", m.ID, strings.Join(details, ", "))
	}
}

func (c *peekCmd) printTable(a *cli.App, messages iter.Seq2[fitz.QueueMessageInfo, error]) error {
	t := output.NewTable(a, "ID", "STATE", "ATTEMPTS", "PRIORITY", "GROUP", "UNIQUE", "LAST ERROR")
	superseded := supersededIDs{}
	err := t.End(output.UpTo(c.Count, messages, func(m fitz.QueueMessageInfo) error {
		if m.Superseded {
			superseded[c.Route] = append(superseded[c.Route], fmt.Sprint(m.ID))
		}
		return t.Add(infoObject(c.Route, m), m.ID, m.State, m.Attempts, orZero(m.Priority),
			cmp.Or(m.Group, "-"), cmp.Or(m.Unique, "-"), cmp.Or(m.LastError, "-"))
	}))
	if err == nil {
		superseded.note(a)
	}
	return err
}

// stateBlocked is no state of PEEK, which reports a blocked message as delayed without a time
//
const stateBlocked fitz.QueueMessageState = "blocked"

// messages yields the messages in the chosen state, and tells blocked ones from delayed ones.
func (c *peekCmd) messages(ctx context.Context, queue *fitz.QueueClient) iter.Seq2[fitz.QueueMessageInfo, error] {
	var wanted fitz.QueueMessageState
	if c.State != nil {
		wanted = fitz.QueueMessageState(*c.State)
	}
	options := fitz.PeekOptions{State: wanted, Group: c.Group.Value}
	if wanted == stateBlocked {
		options.State = fitz.QueueMessageStateDelayed
	}
	return func(yield func(fitz.QueueMessageInfo, error) bool) {
		for m, err := range queue.Peek(ctx, c.Route, &options) {
			if m.State == fitz.QueueMessageStateDelayed && m.ReadyAt.IsZero() {
				m.State = stateBlocked
			}
			if (err != nil || wanted == "" || m.State == wanted) && !yield(m, err) {
				return
			}
		}
	}
}

func infoObject(route string, m fitz.QueueMessageInfo) map[string]any {
	object := withJobOptions(messageObject(route, m.ID), m.Group, m.Unique, orZero(m.Priority))
	object["state"], object["attempts"], object["headers"] = m.State, m.Attempts, m.Headers
	object["sent_at"] = m.SentAt.UTC().Format(time.RFC3339Nano)
	if !m.ReadyAt.IsZero() {
		object["ready_at"] = m.ReadyAt.UTC().Format(time.RFC3339Nano)
	}
	if m.LastError != "" {
		object["last_error"] = m.LastError
	}
	if m.Superseded {
		object["superseded"] = true
	}
	return object
}
