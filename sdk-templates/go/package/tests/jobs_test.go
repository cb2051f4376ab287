package tests

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const jobs = "queue://r/a/jobs"

var discardLog = fitz.WithLogger(slog.New(slog.DiscardHandler))

func sendJobs(t *testing.T, q *fitz.QueueClient, count int) {
	t.Helper()
	if _, err := q.SendMany(t.Context(), jobs, make([]fitz.QueueEntry, count), nil); err != nil {
		t.Fatal(err)
	}
}

func consume(t *testing.T, c *fitz.Client, o *fitz.ConsumeOptions, handler fitz.QueueHandler) *fitz.QueueConsumer {
	t.Helper()
	k, err := c.Queue().Consume(t.Context(), jobs, handler, o)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func drain(t *testing.T, k *fitz.QueueConsumer) {
	t.Helper()
	if err := k.Drain(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func peek(t *testing.T, q *fitz.QueueClient, route string) (all []fitz.QueueMessageInfo) {
	t.Helper()
	for m, err := range q.Peek(t.Context(), route, nil) {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, m)
	}
	return all
}

// a long job runs once, although a rival waits for it, and its success reaches a later broker.
func TestKeptHandlerOutlastsCutsAndRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t, fitztest.WithPersistentData())
		c := connect(t, broker)
		sendJobs(t, c.Queue(), 1)
		finish := make(chan struct{})
		k := consume(t, c, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			select {
			case <-finish:
			case <-ctx.Done():
				t.Errorf("cancelled: %v", context.Cause(ctx))
			}
			return nil
		})
		consume(t, connect(t, broker), nil, func(context.Context, *fitz.QueueMessage) error {
			t.Error("the job was delivered again")
			return nil
		})
		graceful := func() {
			began := time.Now()
			broker.Shutdown(t.Context())
			if took := time.Since(began); took >= time.Second {
				t.Errorf("the workers delayed the shutdown by %v", took)
			}
			time.Sleep(35 * time.Second) // longer than a reservation without the grace
			broker.Restart()
		}
		time.Sleep(2 * time.Second)
		for _, fault := range []func(){broker.Network().Cut, broker.Restart, graceful} {
			fault()
			time.Sleep(2 * time.Minute)
		}
		broker.Stop()
		close(finish)
		time.Sleep(time.Minute)
		broker.Restart()
		time.Sleep(10 * time.Second)
		if left := peek(t, c.Queue(), jobs); len(left) > 0 {
			t.Errorf("not completed: %+v", left)
		}
		drain(t, k)
	})
}

// while the broker is away, a handler is cancelled before its stored reservation can expire.
func TestKeptHandlerIsCancelledAtItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t)
		c := connect(t, broker)
		sendJobs(t, c.Queue(), 1)
		began, ran := time.Now(), make(chan time.Duration)
		consume(t, c, &fitz.ConsumeOptions{Reservation: time.Hour}, func(ctx context.Context, _ *fitz.QueueMessage) error {
			<-ctx.Done()
			ran <- time.Since(began)
			return ctx.Err()
		})
		time.Sleep(2 * time.Second)
		broker.Network().Refuse(true) // a broker that stops sends GOAWAY, and may still answer the KEEP that follows it
		broker.Network().Cut()
		if got, want := <-ran, time.Hour-fitz.DefaultLostMarginMax; got != want {
			t.Errorf("cancelled after %v, want %v", got, want)
		}
	})
}

// a drain waits for a broker that is away only for the request timeout, and reports the lost outcome.
func TestDrainAbandonsOutcomes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker, abandoned := fitztest.Start(t), make(chan fitz.Event, 1)
		c := connect(t, broker, fitz.WithHooks(fitz.Hooks{Event: func(e fitz.Event) {
			if e.Name == fitz.EventQueueRequestFailed {
				abandoned <- e
			}
		}}))
		sendJobs(t, c.Queue(), 1)
		k := consume(t, c, nil, func(context.Context, *fitz.QueueMessage) error {
			time.Sleep(5 * time.Second)
			return nil
		})
		time.Sleep(2 * time.Second)
		broker.Stop()
		began := time.Now()
		drain(t, k)
		if got, want := time.Since(began), 3*time.Second+fitz.DefaultRequestTimeout; got != want {
			t.Errorf("drained after %v, want %v", got, want)
		}
		wantCode(t, (<-abandoned).Err, fitz.ErrRequestTimeout)
	})
}

// however a handler fails, its message is retried with a valid reason, and the next one is handled.
func TestEveryFailureIsARetry(t *testing.T) {
	long := "x" + strings.Repeat("é", bounds.QueueReasonBytesMax)
	for want, fail := range map[string]func() error{
		"bad \uFFFD byte":                   func() error { return errors.New("bad \xff byte") },
		long[:bounds.QueueReasonBytesMax-1]: func() error { return errors.New(long) },
		"the handler crashed: boom":         func() error { panic("boom") },
		"the handler crashed":               func() error { runtime.Goexit(); return nil },
		"<nil>":                             func() error { return (*fitz.Error)(nil) },
	} {
		synctest.Test(t, func(t *testing.T) {
			c := connect(t, fitztest.Start(t), discardLog)
			sendJobs(t, c.Queue(), 2)
			consume(t, c, &fitz.ConsumeOptions{Prefetch: 1}, func(context.Context, *fitz.QueueMessage) error { return fail() })
			time.Sleep(100 * time.Millisecond) // less than the first backoff
			left := peek(t, c.Queue(), jobs)
			for _, m := range left {
				if m.State != fitz.QueueMessageStateDelayed || m.Attempts != 1 || m.LastError != want || !utf8.ValidString(want) {
					t.Errorf("%+v, want the reason %q", m, want)
				}
			}
			if len(left) != 2 {
				t.Errorf("%d messages are left", len(left))
			}
		})
	}
}

// an outcome that a cancelled handler chose is not replaced by its result.
func TestOutcomeOfACancelledHandlerCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t))
		sendJobs(t, c.Queue(), 1)
		k := consume(t, c, &fitz.ConsumeOptions{Timeout: time.Second}, func(ctx context.Context, m *fitz.QueueMessage) error {
			<-ctx.Done()
			_ = m.Reject(ctx, "too slow")
			return nil
		})
		synctest.Wait()
		drain(t, k)
		if left := peek(t, c.Queue(), jobs); len(left) != 1 || left[0].State != fitz.QueueMessageStateDead {
			t.Errorf("%+v", left)
		}
	})
}

// a handler that ignores Close does not let its reservation expire, which would use an attempt.
func TestClosedConsumerReleasesAStuckJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t))
		sendJobs(t, c.Queue(), 1)
		stuck := make(chan struct{})
		defer close(stuck)
		k := consume(t, c, nil, func(context.Context, *fitz.QueueMessage) error {
			<-stuck
			return nil
		})
		time.Sleep(2 * time.Second)
		_ = k.Close()
		time.Sleep(time.Minute)
		if left := peek(t, c.Queue(), jobs); len(left) != 1 || left[0].State != fitz.QueueMessageStateReady || left[0].Attempts != 0 {
			t.Errorf("%+v", left)
		}
	})
}

// outcomes that are ready together are split so that each SETTLE fits a record.
func TestLongReasonsAreSplitAcrossRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 200
		broker := fitztest.Start(t)
		c := connect(t, broker, discardLog)
		sendJobs(t, c.Queue(), count)
		reason := strings.Repeat("x", bounds.QueueReasonBytesMax)
		k := consume(t, c, &fitz.ConsumeOptions{Concurrency: count}, func(context.Context, *fitz.QueueMessage) error {
			time.Sleep(5 * time.Second)
			return errors.New(reason)
		})
		time.Sleep(2 * time.Second)
		broker.Network().Refuse(true) // the outcomes gather until the next session
		broker.Network().Cut()
		time.Sleep(5 * time.Second)
		broker.Network().Refuse(false)
		drain(t, k)
		retried := 0
		for _, m := range peek(t, c.Queue(), jobs) {
			if m.LastError == reason {
				retried++
			}
		}
		if requests := broker.Network().Passed(fitztest.ToBroker, wire.TypeQueueSettle); retried != count || requests != 4 {
			t.Errorf("%d of %d were retried, in %d requests", retried, count, requests)
		}
	})
}
