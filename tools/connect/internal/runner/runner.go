// Package runner runs connectors. A runner competes for the lease of every definition in KV, and moves the messages of
// those that it wins.
//
// Each connector has a client of its own. A sync therefore covers, and reports the loss of, only that connector's
// messages.
package runner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

const (
	// ConnectorsMax limits the connectors of a family.
	ConnectorsMax = 256
	// LeaseTTL is how long a runner that has gone silent keeps its connectors.
	LeaseTTL = 10 * time.Second
	// DrainTimeout limits the wait for messages in flight when a connector is changed, removed or shut down.
	// A sink that is kind.Patient adds its patience.
	DrainTimeout = 20 * time.Second

	foreignTimeout = 30 * time.Second // of opening a connection, sending a message or acknowledging a batch
	backoffFirst   = 100 * time.Millisecond
	backoffMax     = 30 * time.Second
)

// Runner runs the connectors of one family.
type Runner struct {
	File    *config.Runner
	Kinds   []kind.Kind
	Log     *slog.Logger
	Connect func(context.Context, ...fitz.Option) (*fitz.Client, error)

	id     string
	mu     sync.Mutex
	active map[string]*report // of the connectors whose lease it holds
}

// Run runs connectors until ctx ends, and then drains them. It fails if the broker denies access to the definitions,
// or if a fixed JWT has expired.
func (r *Runner) Run(ctx context.Context) error {
	host, _ := os.Hostname() // only for display
	r.id = fmt.Sprintf("%s/%d", host, os.Getpid())
	r.File.Watch(clock.System(), r.Log)
	client, err := r.connectFirst(ctx)
	if err != nil || client == nil {
		return err
	}
	defer client.Close()
	r.Log.Info("runner started", "runner", r.id)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	known := map[string]*connector{}
	for delay := (backoff{}); ; {
		err := r.follow(ctx, client, known, &running)
		if ctx.Err() != nil {
			return nil
		}
		if fitz.ClassOf(err) == fitz.ClassUnauthorized {
			return err
		}
		if errors.Is(err, fitz.ErrConnClosed) {
			_ = client.Close() // which waits for the final status
			return client.Status().Reason
		}
		r.Log.Warn("cannot read the definitions", "error", r.loggable(err))
		delay.wait(ctx)
	}
}

// connectFirst waits for the broker, and says so. It returns no client if ctx ends first.
func (r *Runner) connectFirst(ctx context.Context) (*fitz.Client, error) {
	for delay := (backoff{}); ; delay.wait(ctx) {
		client, err := r.Connect(ctx, fitz.WithOwnerID(r.id))
		switch code := fitz.CodeOf(err); {
		case err == nil || code == fitz.CodeConfigInvalid || code == fitz.CodeAuthRejected:
			return client, err
		case ctx.Err() != nil:
			return nil, nil
		}
		r.Log.Warn("waiting for the broker", "error", r.loggable(err))
	}
}

// follow starts and drains connectors as their definitions change.
func (r *Runner) follow(ctx context.Context, client *fitz.Client, known map[string]*connector, running *sync.WaitGroup) error {
	first := true
	for changes, err := range client.KV().WatchPrefix(ctx, connectors.Definitions, "") {
		if err != nil {
			return err
		}
		if first { // it lists all definitions, and some may have been removed since an earlier watch
			changes, first = append(removedSince(known, changes), changes...), false
		}
		for _, change := range changes {
			old := known[change.Key]
			if old != nil && !change.Deleted && old.text == string(change.Value) {
				continue
			}
			if old != nil {
				old.drain()
				delete(known, change.Key)
			}
			switch {
			case change.Deleted:
			case !connectors.ValidName(change.Key) || len(known) == ConnectorsMax:
				r.Log.Warn("definition ignored: its name is invalid, or there are too many", "key", display.Text(connectors.Cut(change.Key, 100)))
			default:
				c := newConnector(ctx, r, change.Key, string(change.Value))
				known[change.Key] = c
				running.Go(c.run)
			}
		}
	}
	return ctx.Err()
}

func removedSince(known map[string]*connector, all []fitz.KVChange) (removed []fitz.KVChange) {
	present := map[string]bool{}
	for _, change := range all {
		present[change.Key] = true
	}
	for name := range known {
		if !present[name] {
			removed = append(removed, fitz.KVChange{Key: name, Deleted: true})
		}
	}
	return removed
}

// loggable returns an error as one line without secrets. It may quote a foreign server.
func (r *Runner) loggable(err error) string {
	return display.Text(connectors.Cut(r.File.WithoutSecrets(ExplainDenial(err).Error()), 2000))
}

// ExplainDenial adds the permission that connectors need to an error that denies access to KV. A wildcard that covers
// all other realms does not cover theirs, which the broker's error does not say.
func ExplainDenial(err error) error {
	if !errors.Is(err, fitz.ErrKVUnauthorized) {
		return err
	}
	return fmt.Errorf("%w; with protect_connectors, only a permission that names the realm writes there, such as kv://%s/**",
		err, connectors.Realm)
}

// backoff is a delay that doubles up to backoffMax, of which a random 50 to 100% is used.
type backoff struct{ last time.Duration }

func (b *backoff) next() time.Duration {
	b.last = min(max(2*b.last, backoffFirst), backoffMax)
	return b.last/2 + rand.N(b.last/2)
}

func (b *backoff) wait(ctx context.Context) { pause(ctx, b.next()) }

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// both returns a context that ends with either of two, and has the cause of the first only.
func both(a, b context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(a)
	forget := context.AfterFunc(b, cancel)
	return ctx, func() {
		forget()
		cancel()
	}
}
