package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
)

type peekCmd struct {
	Route  string  `arg:"" help:"queue://realm/area/resource"`
	Count  uint    `placeholder:"N" help:"At most N messages. Without it, or with 0, all of them."`
	State  *string `enum:"ready,delayed,reserved,dead" placeholder:"STATE" help:"Only messages that are ready, delayed, reserved or dead."`
	Output output  `embed:""`
}

// Help is the long help text.
func (*peekCmd) Help() string {
	return `Each line has a message's ID, state and body, in the order of sending. --json adds its attempts, times, headers and
last error. Nothing is reserved or removed. The command needs write permission on the queue.`
}

// Run prints messages.
func (c *peekCmd) Run(a *app) error {
	if err := checkRoute(&route.Queue, c.Route); err != nil {
		return err
	}
	var options fitz.PeekOptions
	if c.State != nil {
		options.State = fitz.QueueMessageState(*c.State)
	}
	return a.read(func(ctx context.Context, client *fitz.Client) error {
		p, queue := a.printer(c.Output), client.Queue()
		return upTo(c.Count, queue.Peek(ctx, c.Route, &options), func(m fitz.QueueMessageInfo) (err error) {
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
	Route string `arg:"" help:"queue://realm/area/resource"`
	ID    uint64 `arg:"" name:"id" help:"The message ID, as \"send --json\" and \"peek\" print it."`
}

// Help is the long help text.
func (*queueCancelCmd) Help() string {
	return `The exit code is 1 if the message does not exist, is reserved or is a dead letter.`
}

// Run removes a waiting message.
func (c *queueCancelCmd) Run(a *app) error {
	if err := checkRoute(&route.Queue, c.Route); err != nil {
		return err
	}
	return a.change(func(ctx context.Context, client *fitz.Client) error {
		if err := client.Queue().Cancel(ctx, c.Route, c.ID, nil); err != nil {
			return err
		}
		return a.done(messageObject(c.Route, c.ID))
	})
}
