package tests

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

const seriesKey = "nightly"

// successor is the next job of a series. Its delay keeps it from running during a test.
var successor = fitz.QueueEntry{Unique: seriesKey, Delay: time.Hour}

// inSeries runs a handler for one job with the unique key seriesKey, and returns how many jobs the queue has afterwards.
func inSeries(t *testing.T, handler func(context.Context, *fitz.Client, *fitz.QueueMessage) error) (left int) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t), discardLog)
		sendJob(t, c.Queue(), &fitz.SendOptions{Unique: seriesKey})
		ended := make(chan error, 1)
		k := consume(t, c, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			ended <- handler(ctx, c, m)
			return nil
		})
		must(t, <-ended)
		drain(t, k)
		info, err := c.Queue().Info(t.Context(), jobs, nil)
		must(t, err)
		left = int(info.Ready + info.Delayed)
	})
	return left
}

//
func TestHandlerCannotSendItsOwnUniqueKey(t *testing.T) {
	batch := []fitz.QueueEntry{{Delay: time.Hour}, successor}
	commit := new(fitz.Commit).Send(jobs, batch[0]).Send(jobs, batch[1])
	send := func(ctx context.Context, c *fitz.Client, _ *fitz.QueueMessage) error {
		return ignore(c.Queue().Send(ctx, jobs, nil, &fitz.SendOptions{Unique: seriesKey}))
	}
	for name, try := range map[string]func(context.Context, *fitz.Client, *fitz.QueueMessage) error{
		"send": send,
		"typed submit": func(ctx context.Context, c *fitz.Client, _ *fitz.QueueMessage) error {
			return ignore(typed.NewQueue[int](c, jobs).Submit(ctx, 1, &fitz.QueueSubmitOptions{Unique: seriesKey}))
		},
		"batch": func(ctx context.Context, c *fitz.Client, _ *fitz.QueueMessage) error {
			return ignore(c.Queue().SendMany(ctx, jobs, batch, nil))
		},
		"outbox": func(ctx context.Context, c *fitz.Client, _ *fitz.QueueMessage) error {
			return ignore(c.Queue().Outbox(jobs, nil).PutEntry(ctx, successor))
		},
		"commit": func(ctx context.Context, c *fitz.Client, _ *fitz.QueueMessage) error {
			return ignore(c.Commit(context.WithoutCancel(ctx), commit))
		},
		"commit of another job": func(ctx context.Context, c *fitz.Client, _ *fitz.QueueMessage) error {
			const other = "queue://r/a/other"
			if _, err := c.Queue().Send(ctx, other, nil, nil); err != nil {
				return err
			}
			received, err := c.Queue().Receive(ctx, other, nil)
			if err != nil {
				return err
			}
			return ignore(received[0].Commit(ctx, commit))
		},
		"step": func(ctx context.Context, c *fitz.Client, m *fitz.QueueMessage) (sendErr error) {
			err := m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
				return flow.Step(ctx, "next", func(ctx context.Context) error {
					sendErr = send(ctx, c, m)
					return nil
				}, nil)
			})
			return errors.Join(err, sendErr)
		},
	} {
		left := inSeries(t, func(ctx context.Context, c *fitz.Client, m *fitz.QueueMessage) error {
			err := try(ctx, c, m)
			if !errors.Is(err, fitz.ErrJobOwnKey) || !strings.Contains(err.Error(), "commit that completes the job") {
				t.Errorf("%s: %v", name, err)
			}
			return nil
		})
		if left != 0 {
			t.Errorf("%s has stored %d jobs", name, left)
		}
	}
}

//
func TestOtherSendsOfAHandlerAreNotRejected(t *testing.T) {
	send := func(ctx context.Context, c *fitz.Client, route string, entry fitz.QueueEntry) error {
		return ignore(c.Queue().SendMany(ctx, route, []fitz.QueueEntry{entry}, nil))
	}
	for name, test := range map[string]struct {
		left    int
		handler func(context.Context, *fitz.Client, *fitz.QueueMessage) error
	}{
		"completing commit": {1, func(ctx context.Context, _ *fitz.Client, m *fitz.QueueMessage) error {
			return ignore(m.Commit(ctx, new(fitz.Commit).Send(jobs, successor)))
		}},
		"after the completion": {1, func(ctx context.Context, c *fitz.Client, m *fitz.QueueMessage) error {
			return errors.Join(m.Complete(ctx), send(context.WithoutCancel(ctx), c, jobs, successor))
		}},
		"replace": {1, func(ctx context.Context, c *fitz.Client, _ *fitz.QueueMessage) error {
			return send(ctx, c, jobs, fitz.QueueEntry{Unique: seriesKey, Delay: time.Hour, Replace: true})
		}},
		"another key": {1, func(ctx context.Context, c *fitz.Client, _ *fitz.QueueMessage) error {
			return send(ctx, c, jobs, fitz.QueueEntry{Unique: "weekly", Delay: time.Hour})
		}},
		"another queue": {0, func(ctx context.Context, c *fitz.Client, _ *fitz.QueueMessage) error {
			return send(ctx, c, "queue://r/a/other", successor)
		}},
		"another context": {0, func(_ context.Context, c *fitz.Client, _ *fitz.QueueMessage) error {
			return send(context.Background(), c, jobs, successor)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if left := inSeries(t, test.handler); left != test.left {
				t.Errorf("%d jobs are left, want %d", left, test.left)
			}
		})
	}
}

//
func TestHandlerForwardsItsUniqueKeyToAnotherBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := connect(t, fitztest.Start(t)), connect(t, fitztest.Start(t))
		sendJob(t, near.Queue(), &fitz.SendOptions{Unique: seriesKey})
		consume(t, near, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			return ignore(far.Queue().Send(ctx, m.Route, m.Body, &fitz.SendOptions{Unique: m.Unique}))
		})
		synctest.Wait()
		wantJobs(t, far, 1)
	})
}
