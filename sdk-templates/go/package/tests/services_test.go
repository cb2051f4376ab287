package tests

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// Sync fails once after a restart that may have lost a write, whichever request has made it.
func TestSyncReportsARestartAfterEveryKindOfWrite(t *testing.T) {
	const log = "stream://r/a/log"
	for name, test := range map[string]struct {
		do     func(context.Context, *fitz.Client) error
		unsure bool
	}{
		"send": {func(ctx context.Context, c *fitz.Client) error {
			return ignore(c.Queue().Send(ctx, jobs, nil, nil))
		}, true},
		"send many": {func(ctx context.Context, c *fitz.Client) error {
			return ignore(c.Queue().SendMany(ctx, jobs, make([]fitz.QueueEntry, 2), nil))
		}, true},
		"put": {func(ctx context.Context, c *fitz.Client) error {
			return c.KV().Put(ctx, keyspace, "k", nil, nil)
		}, true},
		"update": {func(ctx context.Context, c *fitz.Client) error {
			return c.KV().Update(ctx, keyspace, nil, func(tx *fitz.KVTransaction) error { return tx.Put(ctx, "k", nil) })
		}, true},
		"append": {func(ctx context.Context, c *fitz.Client) error {
			return ignore(c.Stream().Append(ctx, log, nil, fitz.StreamEntry{}))
		}, true},
		"append session": {func(ctx context.Context, c *fitz.Client) error {
			half := fitz.StreamEntry{Body: make([]byte, bounds.RecordValueMax/2)}
			return ignore(c.Stream().Append(ctx, log, nil, half, half, half))
		}, true},
		"commit": {func(ctx context.Context, c *fitz.Client) error {
			return ignore(c.Commit(ctx, new(fitz.Commit).Put(keyspace, "k", nil, nil)))
		}, true},
		"outbox": {func(ctx context.Context, c *fitz.Client) error {
			b := c.Queue().Outbox(jobs, nil)
			defer b.Drain(ctx)
			return ignore(b.Put(ctx, nil))
		}, false},
		"view": {func(ctx context.Context, c *fitz.Client) error {
			return c.KV().View(ctx, keyspace, func(*fitz.KVTransaction) error { return nil })
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				broker := fitztest.Start(t, fitztest.WithPersistentData())
				c := connect(t, broker)
				must(t, test.do(t.Context(), c))
				broker.Restart()
				synctest.Wait()
				if test.unsure {
					wantCode(t, c.Sync(t.Context(), fitz.LevelStored), fitz.ErrConnLost)
				}
				must(t, c.Sync(t.Context(), fitz.LevelStored))
			})
		})
	}
}

// Drain ends observers at once, and waits for the answer to a call.
func TestDrainEndsObserversAndAwaitsCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const work = "rpc://r/a/work"
		broker, ctx := fitztest.Start(t), t.Context()
		release := make(chan struct{})
		_, err := connect(t, broker).RPC().Serve(ctx, work, func(context.Context, *fitz.RPCRequest) ([]byte, error) {
			<-release
			return nil, nil
		}, nil)
		must(t, err)
		c := connect(t, broker)
		observer, err := c.Lease().Observe("lease://r/a/*", nil)
		must(t, err)
		must(t, observer.Ready(ctx))
		answered, drained := make(chan error, 1), make(chan error, 1)
		go func() {
			_, err := c.RPC().Call(ctx, work, nil, nil)
			answered <- err
		}()
		synctest.Wait()
		go func() { drained <- c.Drain(ctx) }()
		pass(time.Second)
		if stats := c.Stats(); len(drained) > 0 || stats.Registrations != 0 {
			t.Errorf("drained: %v, with %d registrations", len(drained) > 0, stats.Registrations)
		}
		close(release)
		must(t, <-answered)
		must(t, <-drained)
	})
}
