package driver

import (
	"context"
	"encoding/hex"
	"sync"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/cmd/fitz-driver/methods"
)

func send(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	id, err := x.Queue().Send(ctx, c.Args.Route, c.Args.Bytes,
		&fitz.SendOptions{Delay: c.Args.DelayMs.duration(), Attachment: c.Args.Attachment.value()})
	return result{"message": id}, err
}

// entry returns the message that an outbox or a commit sends.
func (a *args) entry() (fitz.QueueEntry, error) {
	entry := fitz.QueueEntry{
		Body: a.Bytes, Delay: a.DelayMs.duration(), Headers: a.Headers, MaxAttempts: a.MaxAttempts,
		ExpiresAfter: a.ExpiresAfterMs.duration(),
	}
	if err := methods.SetJobOptions(&entry, a.Options); err != nil {
		return entry, mistake("options: %v", err)
	}
	return entry, nil
}

// delivery is a message with the client that has reserved it.
type delivery struct {
	*fitz.QueueMessage
	queue *fitz.QueueClient
}

// keepMessage keeps the latest delivery of a message under its id.
func (c *call) keepMessage(x *fitz.Client, m *fitz.QueueMessage) result {
	c.messages.Store(m.ID, delivery{m, x.Queue()})
	return attached(result{
		"message": m.ID, "route": m.Route, "bytes": hex.EncodeToString(m.Body), "attempt": m.Attempt,
		"sent_at_ms": m.SentAt.UnixMilli(), "headers": m.Headers, "last_error": m.LastError, "max_attempts": m.MaxAttempts,
		"group": m.Group, "unique": m.Unique, "priority": m.Priority,
	}, m.Attachment)
}

func receive(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	messages, err := x.Queue().Receive(ctx, c.Args.Selector, c.options.(*fitz.ReceiveOptions))
	items := []result{}
	for _, m := range messages {
		items = append(items, c.keepMessage(x, m))
	}
	return result{"items": items}, err
}

// onMessage makes a command of what is done to a message.
func onMessage(do func(context.Context, *fitz.QueueMessage, *args) error) func(context.Context, *call) (result, error) {
	return askMessage(func(ctx context.Context, d delivery, a *args) (result, error) {
		return nil, do(ctx, d.QueueMessage, a)
	})
}

// askMessage is onMessage for a command that has a result.
func askMessage(do func(context.Context, delivery, *args) (result, error)) func(context.Context, *call) (result, error) {
	return func(ctx context.Context, c *call) (result, error) {
		m, ok := c.messages.Load(uint64(c.Args.Message))
		if !ok {
			return nil, mistake("there is no such message: %d", c.Args.Message)
		}
		return do(ctx, m.(delivery), &c.Args)
	}
}

func extendMessage(ctx context.Context, m *fitz.QueueMessage, a *args) error {
	return m.Extend(ctx, a.ReservationMs.duration())
}

func completeMessage(ctx context.Context, m *fitz.QueueMessage, _ *args) error {
	return m.Complete(ctx)
}

func retryMessage(ctx context.Context, c *call) (result, error) {
	return onMessage(func(ctx context.Context, m *fitz.QueueMessage, a *args) error {
		return m.Retry(ctx, a.Reason, c.options.(*fitz.RetryOptions))
	})(ctx, c)
}

func rejectMessage(ctx context.Context, m *fitz.QueueMessage, a *args) error {
	return m.Reject(ctx, a.Reason)
}

func snoozeMessage(ctx context.Context, m *fitz.QueueMessage, a *args) error {
	return m.Snooze(ctx, a.DelayMs.duration())
}

func pauseMessage(ctx context.Context, c *call) (result, error) {
	return onMessage(func(ctx context.Context, m *fitz.QueueMessage, a *args) error {
		return m.Pause(ctx, a.DelayMs.duration(), c.options.(*fitz.PauseOptions))
	})(ctx, c)
}

func setResult(_ context.Context, m *fitz.QueueMessage, a *args) error {
	return m.SetResult(a.Bytes)
}

func reportProgress(ctx context.Context, m *fitz.QueueMessage, a *args) error {
	return m.Progress(ctx, a.Text)
}

// consumer is one whose handlers do what the runner asks for.
type consumer struct {
	*fitz.QueueConsumer
	handlers sync.Map // chan *args by the id of the message: how its handler ends
}

func consume(ctx context.Context, c *call, x *fitz.Client) (_ result, err error) {
	k, a := &consumer{}, &c.Args
	c.keep(k) // a handler may begin at once
	k.QueueConsumer, err = x.Queue().Consume(ctx, a.Selector, k.handler(c, x), c.options.(*fitz.ConsumeOptions))
	return nil, err
}

// handler returns a handler that reports its message, and ends as the runner asks.
func (k *consumer) handler(c *call, x *fitz.Client) fitz.QueueHandler {
	a := &c.Args
	return func(ctx context.Context, m *fitz.QueueMessage) error {
		end := make(chan *args, 1)
		k.handlers.Store(m.ID, end)
		defer k.handlers.CompareAndDelete(m.ID, end)
		c.emit(c.As, "queue.message", c.keepMessage(x, m))
		for cancelled := ctx.Done(); ; cancelled = nil {
			select {
			case how := <-end:
				_, err := how.ending()
				return err
			case <-c.context.Done():
				return c.context.Err()
			case <-cancelled:
				c.emit(c.As, "queue.cancelled", result{"message": m.ID})
				if a.Naive {
					return nil
				}
				if !a.Stuck {
					return ctx.Err()
				}
			}
		}
	}
}

func finishMessage(_ context.Context, c *call, k *consumer) (result, error) {
	end, ok := k.handlers.LoadAndDelete(uint64(c.Args.Message))
	if !ok {
		return nil, mistake("no handler of this message runs: %d", c.Args.Message)
	}
	end.(chan *args) <- &c.Args
	return nil, nil
}
