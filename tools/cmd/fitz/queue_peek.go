package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
)

type peekCmd struct {
	Route  string  `arg:"" help:"queue://realm/area/resource"`
	Count  uint    `placeholder:"N" help:"At most N messages. Without it, or with 0, all of them."`
	State  *string `enum:"ready,delayed,blocked,reserved,dead" placeholder:"STATE" help:"Only messages that are ready, delayed, blocked, reserved or dead."`
	Output output  `embed:""`
}

// Help is the long help text.
func (*peekCmd) Help() string {
	return `Each line has a message's ID, state and body, in the order of sending. --json adds its attempts, times, headers and
last error. A blocked message waits for another with its group or unique key. Nothing is reserved or removed.
The command needs write permission on the queue.`
}

// Run prints messages.
func (c *peekCmd) Run(a *app) error {
	if err := checkRoute(&route.Queue, c.Route); err != nil {
		return err
	}
	return a.read(func(ctx context.Context, client *fitz.Client) error {
		p, queue := a.printer(c.Output), client.Queue()
		return upTo(c.Count, c.messages(ctx, queue), func(m fitz.QueueMessageInfo) (err error) {
			if len(m.Body) < int(m.Size) {
				m.Body, err = queue.ReadBody(ctx, c.Route, m.ID, nil)
			}
			switch {
			case errors.Is(err, fitz.ErrQueueMessageNotFound): // it was completed meanwhile
				return nil
			case err != nil:
				return err
			}
			return p.show(infoObject(c.Route, m), "body", fmt.Sprint(m.ID, " ", m.State), m.Body)
		})
	})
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
	options := fitz.PeekOptions{State: wanted}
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
	object := messageObject(route, m.ID)
	object["state"], object["attempts"], object["headers"] = m.State, m.Attempts, m.Headers
	object["sent_at"] = m.SentAt.UTC().Format(time.RFC3339Nano)
	if !m.ReadyAt.IsZero() {
		object["ready_at"] = m.ReadyAt.UTC().Format(time.RFC3339Nano)
	}
	if m.LastError != "" {
		object["last_error"] = m.LastError
	}
	return object
}

type queueCancelCmd struct {
	Route    string `arg:"" help:"queue://realm/area/resource"`
	ID       uint64 `arg:"" name:"id" help:"The message ID, as \"send --json\" and \"peek\" print it."`
	Force    bool   `help:"Also remove a message that is reserved. Its handler is cancelled at once."`
	FreeSlot bool   `help:"Free its group, unique key and concurrency slot at once, even if its handler may still run. This also applies to a job that is already cancelled, and without --force to one whose worker has lost its session."`
}

// Help is the long help text.
func (*queueCancelCmd) Help() string {
	return `The exit code is 1 if the message does not exist, is a dead letter, or is reserved and --force is not given.`
}

// Run removes a message.
func (c *queueCancelCmd) Run(a *app) error {
	if err := checkRoute(&route.Queue, c.Route); err != nil {
		return err
	}
	return a.change(a.removing(func(ctx context.Context, client *fitz.Client) error {
		options := &fitz.QueueCancelOptions{Force: c.Force, FreeSlot: c.FreeSlot}
		if err := client.Queue().Cancel(ctx, c.Route, c.ID, options); err != nil {
			return err
		}
		return a.removed(fmt.Sprintf("cancelled message %d of %s", c.ID, c.Route), messageObject(c.Route, c.ID))
	}))
}
