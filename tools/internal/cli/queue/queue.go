package queue

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// messageObject is a message for programs. Its id is text, because a number of 64 bits does not survive every reader of JSON.
func messageObject(route string, id uint64) map[string]any {
	return map[string]any{"route": route, "id": strconv.FormatUint(id, 10)}
}

func deliveryObject(m *fitz.QueueMessage) map[string]any {
	object := withJobOptions(messageObject(m.Route, m.ID), m.Group, m.Unique, m.Priority)
	object["attempt"] = m.Attempt
	if len(m.Headers) > 0 {
		object["headers"] = m.Headers
	}
	return payload.WithAttachment(object, m.Attachment)
}

type receiveCmd struct {
	Selector string                   `arg:"" help:"queue://realm/area/resource, where * matches one segment and ** any number."`
	Count    uint                     `default:"1" placeholder:"N" help:"At most N messages (default 1). With 0, all that are ready."`
	Wait     time.Duration            `placeholder:"DURATION" help:"How long to wait for the first message, in whole seconds."`
	Target   payload.AttachmentTarget `embed:""`
	Output   payload.OutputFlags      `embed:""`
}

// Help is the long help text.
func (*receiveCmd) Help() string {
	return `Each body is printed unchanged, followed by a newline; --json adds its route, ID, attempt, headers, group, unique key and priority. A message is completed once it is
printed. On Linux, one that is printed into a pipe is completed only when the pipe's reader has read it, and the next is received
after that. So "| head -1" takes one message, and the command does not exit before its output is read. On other systems, and
behind a program that reads ahead, give --count. Use "fitz queue work" to complete a message only after its work is done.
The exit code is 1 if no message was ready.

A message with an attachment is received only with --attachment-to, and is completed after the attachment is written. For a
message without one, no file is written.`
}

// Run prints and completes messages.
func (c *receiveCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.Queue, c.Selector); err != nil {
		return err
	}
	if err := arg.CheckSeconds("--wait", c.Wait, 0, arg.WaitMax); err != nil {
		return err
	}
	if c.Target.Given() && c.Count != 1 {
		return cli.Usage("--attachment-to takes one message, so --count must be 1")
	}
	p, err := c.Target.Prepare(a, c.Output)
	if err != nil {
		return err
	}
	unread := make(chan os.Signal, 1) // so that a closed pipe is an error, after which the message is abandoned
	signal.Notify(unread, syscall.SIGPIPE)
	defer signal.Stop(unread)
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error { return c.receive(ctx, a, p, client) })
}

func (c *receiveCmd) receive(ctx context.Context, a *cli.App, p *payload.Printer, client *fitz.Client) error {
	wait := c.Wait
	for taken := uint(0); c.Count == 0 || taken < c.Count; taken++ {
		// One at a time: others are not kept from messages that a slow or closed pipe will not take.
		messages, err := client.Queue().Receive(ctx, c.Selector, &fitz.ReceiveOptions{Wait: wait, Attachments: c.Target.Given()})
		switch {
		case err != nil:
			return err
		case len(messages) == 0 && taken == 0:
			return &fitz.Error{Code: fitz.CodeQueueMessageNotFound, Text: "no message of " + c.Selector + " is ready"}
		case len(messages) == 0:
			return nil
		}
		m := messages[0]
		if err := c.write(ctx, a, p, client, m); err != nil {
			if !cli.ReaderLeft(err) && ctx.Err() == nil || release(ctx, client, m) != nil {
				abandon(ctx, m)
			}
			return err
		}
		if err := complete(ctx, m); err != nil {
			return cli.ByOutcome(fmt.Errorf("message %d was printed, and may be redelivered: %w", m.ID, err))
		}
		wait = 0
	}
	return nil
}

// write saves the attachment of a message if that is asked for, and prints the message. It returns when the
// output is read, and keeps the message reserved meanwhile.
func (c *receiveCmd) write(ctx context.Context, a *cli.App, p *payload.Printer, client *fitz.Client, m *fitz.QueueMessage) error {
	writing, stop := context.WithCancel(ctx)
	var keeping sync.WaitGroup
	defer keeping.Wait()
	defer stop()
	keeping.Go(func() {
		// If the reservation is lost, another consumer may get the message too, as after any lost connection.
		_ = cli.Every(writing, fitz.DefaultQueueReservation/fitz.DefaultRenewFraction, func() error {
			return m.Extend(writing, fitz.DefaultQueueReservation)
		})
	})
	if c.Target.Given() {
		if err := c.save(ctx, a, client, m); err != nil {
			return err
		}
	}
	if err := p.Show(deliveryObject(m), "body", "", m.Body); err != nil {
		return err
	}
	return output.AwaitReader(ctx, a.Stdout)
}

// release returns a message that nobody has read to its place, without using an attempt. The SDK has no method for that
// outside a consumer.
func release(ctx context.Context, client *fitz.Client, m *fitz.QueueMessage) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	request := &wire.QueueSettleRequest{Route: m.Route, Settlements: []wire.QueueSettlement{{
		MessageID: m.ID, Token: m.ReservationToken(), SentAt: uint64(m.SentAt.UnixMilli()), Outcome: wire.QueueOutcomeRelease,
	}}}
	settle := sdk.PlainOperation{Operation: &sdk.QueueSettleOperation, Request: request, Reply: new(wire.QueueSettleReply)}
	return client.Request(ctx, settle, m.Route, 0)
}

// abandon shortens the reservation of a message that was not written. On a broker without orderly_close, one with a
// group, a unique key or a concurrency limit outlasts the close, and would hold up other jobs. A snooze would move other
// messages to the queue's end.
func abandon(ctx context.Context, m *fitz.QueueMessage) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = m.Extend(ctx, time.Second) // otherwise the reservation expires at its usual time
}

// save writes the attachment of a message.
func (c *receiveCmd) save(ctx context.Context, a *cli.App, client *fitz.Client, m *fitz.QueueMessage) error {
	if m.Attachment == nil {
		a.Note("message %d has no attachment", m.ID)
		return nil
	}
	return c.Target.Save(ctx, a, client, *m.Attachment)
}

// complete completes a message. A download outlasts a lost connection, after which only a commit can do that.
func complete(ctx context.Context, m *fitz.QueueMessage) error {
	if m.Attachment == nil {
		return m.Complete(ctx)
	}
	_, err := m.Commit(ctx, nil)
	return err
}

type watchCmd struct {
	Pattern string `arg:"" help:"queue://realm/area/resource, where * matches one segment and ** any number."`
	Count   uint   `placeholder:"N" help:"Exit after N events. Without it, or with 0, run until interrupted."`
}

// Help is the long help text.
func (*watchCmd) Help() string {
	return `Nothing is printed when a message goes straight to a waiting consumer or when the backlog shrinks; see "fitz queue ls".
A line on standard error confirms the subscription, and gaps are reported as for notices.`
}

// Run prints hints.
func (c *watchCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.Queue, c.Pattern); err != nil {
		return err
	}
	return a.RunFollow(c.Count, func(ctx context.Context, client *fitz.Client) error {
		return a.Subscribe(ctx, client.Queue().Subscribe, c.Pattern, c.Count, func(n fitz.Notice) error {
			b := n.Backlog
			return a.PrintEither(map[string]any{"route": n.Route, "ready": b.Ready, "delayed": b.Delayed, "reserved": b.Reserved},
				fmt.Sprintf("%s %d ready, %d delayed, %d reserved", display.Text(n.Route), b.Ready, b.Delayed, b.Reserved))
		})
	})
}

type lsCmd struct {
	Selector string         `arg:"" optional:"" default:"queue://**" help:"queue://realm/area/resource, where * matches one segment and ** any number."`
	Rates    time.Duration  `placeholder:"DURATION" help:"Measure for this long, such as 5s, and add consumers and the messages in and out per second."`
	Admin    cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*lsCmd) Help() string {
	return `OLDEST is how long the oldest ready or blocked message has been due. A last column, HELD, appears if a queue or a group is paused,
is at its concurrency or rate limit, has jobs that are blocked by their group or unique key, or has a slot that a cancelled job or
a lost session holds. It also names the cause once jobs have waited for queue_stall_ms. The command uses the admin interface.`
}

// Run lists queues.
func (c *lsCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.Queue, c.Selector); err != nil {
		return err
	}
	if c.Rates < 0 {
		return cli.Usage("--rates must not be negative")
	}
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		if c.Rates > 0 {
			return c.listRates(ctx, a, k)
		}
		t := output.NewTable(a, "ROUTE", "READY", "DELAYED", "RESERVED", "DEAD", "OLDEST")
		return t.End(cli.AdminListing(ctx, k, settings.AdminPathQueues, cli.QueryOf("selector", c.Selector), func(q adminapi.Queue) error {
			return t.AddNoted(q, "HELD", heldBy(q), q.Route, q.Ready, q.Delayed, q.Reserved, q.Dead,
				display.Age(q.OldestSeconds))
		}))
	})
}

type purgeCmd struct {
	Route     string           `arg:"" help:"queue://realm/area/resource"`
	Finished  bool             `help:"Remove only the records of finished jobs. This connects as a client, and needs the grant #* instead of the admin token."`
	FreeSlots bool             `help:"Also free the groups, unique keys and concurrency slots of running and cancelled jobs at once, even if their handlers may still run."`
	Confirm   cli.Confirmation `embed:""`
	Admin     cli.AdminFlags   `embed:""`
}

// Help is the long help text.
func (*purgeCmd) Help() string {
	return "Delayed, blocked and reserved messages, dead letters and the records of finished jobs are removed too. " + cli.AdminTokenHelp
}

// Run empties a queue.
func (c *purgeCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Queue, c.Route); err != nil {
		return err
	}
	if c.Finished && c.FreeSlots {
		return cli.Usage("--free-slots cannot be combined with --finished")
	}
	if c.Finished {
		a.Admin = c.Admin
		return a.RunRead(a.Removing(func(ctx context.Context, client *fitz.Client) error {
			return c.purgeRecords(ctx, a, client.Queue())
		}))
	}
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) (err error) {
		var changed adminapi.Changed
		if c.Confirm.Yes {
			query := cli.QueryOf("route", c.Route)
			if c.FreeSlots {
				query.Set("free_slots", "true")
			}
			changed, err = k.Change(ctx, settings.AdminPathQueuePurge, query)
		} else {
			err = cli.AdminListing(ctx, k, settings.AdminPathQueues, cli.QueryOf("selector", c.Route), func(q adminapi.Queue) error {
				changed.Count += q.Ready + q.Delayed + q.Blocked + q.Reserved + q.Dead
				return nil
			})
			c.warnOfRecords(ctx, a, k)
		}
		if err != nil {
			return err
		}
		return a.PrintRemoval(c.Confirm.Yes, changed.Count, "message", c.Route)
	})
}

// warnOfRecords says so if the queue has records of finished jobs. The preview does not fail without this hint.
func (c *purgeCmd) warnOfRecords(ctx context.Context, a *cli.App, k *cli.AdminClient) {
	query := url.Values{"route": {c.Route}, "limit": {"1"}, "max_bytes": {"1"}}
	_ = cli.AdminListing(ctx, k, settings.AdminPathQueueFinished, query, func(adminapi.QueueJob) error {
		a.Note("the records and histories of its finished jobs would be removed too; --finished counts them")
		return nil
	})
}

func (c *purgeCmd) purgeRecords(ctx context.Context, a *cli.App, queues *fitz.QueueClient) error {
	info, err := queues.Info(ctx, c.Route, nil)
	count := info.Finished
	if err == nil && c.Confirm.Yes {
		count, err = queues.Purge(ctx, c.Route, &fitz.QueuePurgeOptions{FinishedOnly: true})
	}
	if err != nil {
		return err
	}
	return a.PrintRemoval(c.Confirm.Yes, count, "record", c.Route)
}

// withJobOptions adds those of a job's group, unique key and priority that it has to its object.
func withJobOptions(object map[string]any, group, unique string, priority int32) map[string]any {
	if group != "" {
		object["group"] = group
	}
	if unique != "" {
		object["unique"] = unique
	}
	if priority != 0 {
		object["priority"] = priority
	}
	return object
}
