package tests

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// handlerTime is how long a close waits for cancelled work.
const handlerTime = bounds.SDKCloseTimeoutMs * time.Millisecond / 4

// warningLog keeps a client's warnings and errors.
type warningLog struct {
	mu      sync.Mutex
	records []string
}

func (l *warningLog) Write(record []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.records = append(l.records, string(record))
	return len(record), nil
}

func (l *warningLog) option() fitz.Option {
	return fitz.WithLogger(slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelWarn})))
}

// want checks that there is one record for each text, which contains it.
func (l *warningLog) want(t *testing.T, texts ...string) {
	t.Helper()
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.EqualFunc(l.records, texts, strings.Contains) {
		t.Errorf("logged %q, want %q", l.records, texts)
	}
}

// leadership is a way to work under a lease or a held key, whose ttl is a second. It waits for the previous holder.
type leadership struct {
	route string
	lost  error
	run   func(ctx context.Context, c *fitz.Client, work func(context.Context) error) error
}

var leaderships = map[string]leadership{
	"Run": {route, fitz.ErrLeaseLost, func(ctx context.Context, c *fitz.Client, work func(context.Context) error) error {
		return c.Lease().Run(ctx, route, time.Second, nil, func(ctx context.Context, _ *fitz.Lease) error { return work(ctx) })
	}},
	"Lease.Context": {route, fitz.ErrLeaseLost, func(ctx context.Context, c *fitz.Client, work func(context.Context) error) error {
		lease, err := c.Lease().Acquire(ctx, route, time.Second, nil)
		if err != nil {
			return err
		}
		defer lease.Release(ctx)
		working, stop := lease.Context(ctx)
		defer stop()
		return errors.Join(work(working), lease.Err())
	}},
	"HeldKey.Context": {keyspace, fitz.ErrKVHoldLost, func(ctx context.Context, c *fitz.Client, work func(context.Context) error) error {
		held, err := c.KV().Hold(ctx, keyspace, "leader", nil, time.Second, nil)
		if err != nil {
			return err
		}
		defer held.Release(ctx)
		working, stop := held.Context(ctx)
		defer stop()
		return errors.Join(work(working), held.Err())
	}},
}

// shutdowns are the ways to end a client.
var shutdowns = map[string]func(context.Context, *fitz.Client) error{
	"Close": func(_ context.Context, c *fitz.Client) error { return c.Close() },
	"Drain": func(ctx context.Context, c *fitz.Client) error { return c.Drain(ctx) },
}

// eachShutdown runs a test in a bubble for each leadership and shutdown.
func eachShutdown(t *testing.T, test func(*testing.T, leadership, func(context.Context, *fitz.Client) error)) {
	for name, l := range leaderships {
		for how, shutdown := range shutdowns {
			t.Run(name+"/"+how, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { test(t, l, shutdown) })
			})
		}
	}
}

// start runs work in the background, and returns when that has begun or waits for its turn.
func (l leadership) start(t *testing.T, c *fitz.Client, work func(context.Context) error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- l.run(t.Context(), c, work) }()
	synctest.Wait()
	return result
}

// successor waits for its turn in another client, and returns a function that checks how long that has taken.
func (l leadership) successor(t *testing.T, b *fitztest.Broker) (wantAfter func(time.Duration)) {
	began, took := time.Now(), time.Duration(0)
	result := l.start(t, connect(t, b), func(context.Context) error {
		took = time.Since(began)
		return nil
	})
	return func(want time.Duration) {
		t.Helper()
		if err := <-result; err != nil || took != want {
			t.Errorf("the successor began after %v, want %v: %v", took, want, err)
		}
	}
}

// L-108: the last write takes longer than the ttl, so the holder must still be renewed.
func TestShutdownReleasesWhenTheHolderHasReturned(t *testing.T) {
	eachShutdown(t, func(t *testing.T, l leadership, shutdown func(context.Context, *fitz.Client) error) {
		b := fitztest.Start(t)
		c := connect(t, b, withoutWarnings(t), fitz.WithLimits(fitz.Limits{CloseTimeout: time.Minute}))
		led := l.start(t, c, func(ctx context.Context) error {
			<-ctx.Done()
			if cause := context.Cause(ctx); !errors.Is(cause, l.lost) || !errors.Is(cause, fitz.ErrConnClosed) {
				t.Errorf("cancelled with %v", cause)
			}
			pass(5 * time.Second)
			return nil
		})
		wantSuccessorAfter := l.successor(t, b)
		must(t, shutdown(t.Context(), c))
		wantCode(t, <-led, l.lost)
		wantSuccessorAfter(5 * time.Second)
	})
}

// L-108
func TestShutdownReleasesAndWarnsWhenItsTimeIsUp(t *testing.T) {
	eachShutdown(t, func(t *testing.T, l leadership, shutdown func(context.Context, *fitz.Client) error) {
		b, log, stuck := fitztest.Start(t), new(warningLog), make(chan error)
		c := connect(t, b, log.option())
		led := l.start(t, c, func(context.Context) error { return <-stuck })
		wantSuccessorAfter := l.successor(t, b)
		must(t, shutdown(t.Context(), c))
		if strings.HasSuffix(t.Name(), "/Drain") {
			wantSuccessorAfter(20 * time.Second)
		} else {
			wantSuccessorAfter(handlerTime)
		}
		log.want(t, `its holder has not returned" route=`+l.route)
		close(stuck)
		wantCode(t, <-led, l.lost)
	})
}

// L-108: the caller's own lease is kept for as long as another holder works.
func TestShutdownFromAHolderWaitsOnlyForTheOthers(t *testing.T) {
	for how, shutdown := range shutdowns {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, l := fitztest.Start(t), leaderships["Run"]
				c := connect(t, b, withoutWarnings(t))
				other := leaderships["HeldKey.Context"].start(t, c, func(ctx context.Context) error {
					<-ctx.Done()
					pass(handlerTime / 2)
					return nil
				})
				err := l.run(t.Context(), c, func(ctx context.Context) error {
					wantSuccessorAfter := l.successor(t, b)
					defer wantSuccessorAfter(handlerTime / 2)
					return c.Lease().Run(ctx, route+"-nested", time.Second, nil, func(ctx context.Context, _ *fitz.Lease) error {
						if err := shutdown(ctx, c); err != nil {
							t.Error(err)
						}
						return nil
					})
				})
				wantCode(t, err, fitz.ErrLeaseLost)
				wantCode(t, <-other, fitz.ErrKVHoldLost)
			})
		})
	}
}

// L-108
func TestDrainFindsItsCallerByTheContext(t *testing.T) {
	for name, l := range leaderships {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, began := connect(t, fitztest.Start(t), withoutWarnings(t)), time.Now()
				drained := make(chan error, 1)
				err := l.run(t.Context(), c, func(ctx context.Context) error {
					go func() { drained <- c.Drain(ctx) }()
					return <-drained
				})
				if !errors.Is(err, l.lost) || errors.Is(err, context.Canceled) || time.Since(began) != 0 {
					t.Errorf("%v after %v", err, time.Since(began))
				}
			})
		})
	}
}

// L-108: main takes a handle's Context, defers its cancel function, starts the work and drains.
func TestDrainGivesItsCallersHandleTheCloseTimeout(t *testing.T) {
	drains := map[string]func(outer, working context.Context, c *fitz.Client) error{
		"no deadline": func(outer, _ context.Context, c *fitz.Client) error { return c.Drain(outer) },
		"deadline": func(outer, _ context.Context, c *fitz.Client) error {
			limited, cancel := context.WithTimeout(outer, time.Minute)
			defer cancel()
			return c.Drain(limited)
		},
	}
	for _, name := range []string{"Lease.Context", "HeldKey.Context"} {
		for how, drain := range drains {
			t.Run(name+"/"+how, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b, l, log := fitztest.Start(t), leaderships[name], new(warningLog)
					c := connect(t, b, log.option())
					err := l.run(t.Context(), c, func(working context.Context) error {
						defer l.successor(t, b)(bounds.SDKCloseTimeoutMs * time.Millisecond)
						must(t, drain(t.Context(), working, c))
						return nil
					})
					wantCode(t, err, l.lost)
					log.want(t, `its holder has not returned" route=`+l.route)
				})
			})
		}
	}
}

// L-108: the caller only waits for a signal, so the work under its handle runs elsewhere.
func TestRunUntilSignalWaitsForTheHandleOfItsContext(t *testing.T) {
	c := connect(t, fitztest.Start(t), new(warningLog).option(), fitz.WithLimits(fitz.Limits{CloseTimeout: time.Minute}))
	held, err := c.KV().Hold(t.Context(), keyspace, "leader", nil, time.Minute, nil)
	must(t, err)
	signalled, signal := context.WithCancel(t.Context())
	leading, stop := held.Context(signalled)
	wrote := make(chan error, 1)
	go func() {
		defer stop()
		<-held.Done()
		var last fitz.Commit
		_, err := c.Commit(t.Context(), last.Check(keyspace, "leader", held.Version()).Put(keyspace, "plan", nil, nil))
		wrote <- err
	}()
	signal()
	must(t, c.RunUntilSignal(leading))
	must(t, <-wrote)
}

// L-108: a drain's deadline replaces the time of a close, and its handlers come first.
func TestDrainKeepsTheClientForALastFencedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, l := fitztest.Start(t), leaderships["Run"]
		c, led := connect(t, b, withoutWarnings(t)), make(chan error, 1)
		sendJobs(t, c.Queue(), 1)
		consume(t, c, nil, func(ctx context.Context, _ *fitz.QueueMessage) error {
			return leaderships["HeldKey.Context"].run(ctx, c, func(ctx context.Context) error {
				pass(3 * time.Second)
				return ctx.Err()
			})
		})
		go func() {
			led <- c.Lease().Run(t.Context(), route, time.Second, nil, func(ctx context.Context, lease *fitz.Lease) error {
				<-lease.Done()
				pass(7 * time.Second)
				_, err := c.Commit(context.WithoutCancel(ctx), new(fitz.Commit).Fence(lease).Put(keyspace, "last", nil, nil))
				return err
			})
		}()
		synctest.Wait()
		queued := l.start(t, c, func(context.Context) error { return errors.New("it ran") })
		wantSuccessorAfter := l.successor(t, b)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		must(t, c.Drain(ctx))
		wantCode(t, <-led, fitz.ErrLeaseLost)
		wantCode(t, <-queued, fitz.ErrConnClosed)
		wantSuccessorAfter(10 * time.Second)
		later := connect(t, b)
		wantJobs(t, later, 0)
		if _, found, err := later.KV().Get(t.Context(), keyspace, "last"); !found {
			t.Errorf("the last write is missing: %v", err)
		}
	})
}

// L-108: a real loss is reported, and leaves nothing to wait for.
func TestLossDuringAShutdownIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, losses, stuck := fitztest.Start(t), make(chan error, 2), make(chan error)
		c := connect(t, b, fitz.WithHooks(fitz.Hooks{Event: func(e fitz.Event) {
			if e.Name == fitz.EventLeaseLost {
				losses <- e.Err
			}
		}}))
		defer close(stuck)
		leaderships["Run"].start(t, c, func(ctx context.Context) error {
			<-ctx.Done()
			b.Network().Cut()
			return <-stuck
		})
		began := time.Now()
		must(t, c.Close())
		if lost, _ := errors.AsType[*fitz.LeaseLost](<-losses); lost.Reason != fitz.LeaseLostDisconnected || time.Since(began) != 0 {
			t.Errorf("%v after %v", lost, time.Since(began))
		}
	})
}
