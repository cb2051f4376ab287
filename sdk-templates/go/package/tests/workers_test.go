package tests

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// logBook collects the warnings and errors of a client.
type logBook struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBook) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logBook) option() fitz.Option { return fitz.WithLogger(slog.New(slog.NewTextHandler(l, nil))) }

func (l *logBook) want(t *testing.T, count int, text string) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if got := strings.Count(l.text.String(), text); got != count {
		t.Errorf("%q is logged %d times, want %d:\n%s", text, got, count, l.text.String())
	}
}

func wantJobs(t *testing.T, c *fitz.Client, count int) []fitz.QueueMessageInfo {
	t.Helper()
	left := peek(t, c.Queue(), jobs)
	if len(left) != count {
		t.Fatalf("the queue has %d messages, want %d", len(left), count)
	}
	return left
}

// returnOnCancel is a handler that stops when it is cancelled, and reports no error.
func returnOnCancel(ctx context.Context, _ *fitz.QueueMessage) error {
	<-ctx.Done()
	return nil
}

// every way to notice a cancellation keeps the job, and only those do.
func TestReturnAfterCancellation(t *testing.T) {
	const late = 2 * time.Second
	for name, test := range map[string]struct {
		work    func(context.Context)
		trusted bool
		left    int
	}{
		"Done":  {work: func(ctx context.Context) { <-ctx.Done() }, left: 1},
		"Err":   {work: func(ctx context.Context) { pass(late); _ = ctx.Err() }, left: 1},
		"Cause": {work: func(ctx context.Context) { pass(late); _ = context.Cause(ctx) }, left: 1},
		"derived": {left: 1, work: func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, time.Hour)
			defer cancel()
			<-ctx.Done()
		}},
		"Err before":       {work: func(ctx context.Context) { _ = ctx.Err(); pass(late) }},
		"unaware":          {work: func(context.Context) { pass(late) }},
		"unaware overdue":  {work: func(context.Context) { pass(time.Minute) }},
		"CompleteOnReturn": {work: func(ctx context.Context) { <-ctx.Done() }, trusted: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log logBook
				c := connect(t, fitztest.Start(t), log.option())
				sendJobs(t, c.Queue(), 1)
				o := &fitz.ConsumeOptions{Timeout: time.Second, CompleteOnReturn: test.trusted}
				k := consume(t, c, o, func(ctx context.Context, _ *fitz.QueueMessage) error {
					test.work(ctx)
					return nil
				})
				synctest.Wait()
				drain(t, k)
				wantJobs(t, c, test.left)
				must(t, c.Close())
				log.want(t, test.left, "was interrupted")
			})
		})
	}
}

func TestClosingReleasesUnconfirmedJobsAndLogsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBook
		broker := fitztest.Start(t)
		c := connect(t, broker, log.option())
		sendJobs(t, c.Queue(), 8)
		consume(t, c, &fitz.ConsumeOptions{Concurrency: 8}, returnOnCancel)
		synctest.Wait()
		must(t, c.Close())
		log.want(t, 1, "was interrupted")
		for _, m := range wantJobs(t, connect(t, broker), 8) {
			if m.Attempts != 0 {
				t.Errorf("%+v", m)
			}
		}
	})
}

func TestRepeatedlyUnconfirmedJobBecomesADeadLetter(t *testing.T) {
	for _, lingers := range []time.Duration{0, 2 * fitz.DefaultQueueTimeoutGrace} {
		synctest.Test(t, func(t *testing.T) {
			c := connect(t, fitztest.Start(t), discardLog)
			sendJobs(t, c.Queue(), 1)
			consume(t, c, &fitz.ConsumeOptions{Timeout: time.Second}, func(ctx context.Context, _ *fitz.QueueMessage) error {
				<-ctx.Done()
				pass(lingers)
				return nil
			})
			pass(2 * time.Minute)
			if m := wantJobs(t, c, 1)[0]; m.State != fitz.QueueMessageStateDead || m.Attempts != bounds.QueueUnconfirmedMax {
				t.Errorf("lingering for %v: %+v", lingers, m)
			}
		})
	}
}

func TestOverdueHandlerCanConfirmItsJob(t *testing.T) {
	commit := func(m *fitz.QueueMessage, ctx context.Context) error {
		_, err := m.Commit(context.WithoutCancel(ctx), nil)
		return err
	}
	for _, confirm := range []func(*fitz.QueueMessage, context.Context) error{(*fitz.QueueMessage).Complete, commit} {
		synctest.Test(t, func(t *testing.T) {
			c, confirmed := connect(t, fitztest.Start(t), discardLog), make(chan error, 1)
			sendJobs(t, c.Queue(), 1)
			consume(t, c, &fitz.ConsumeOptions{Timeout: time.Second}, func(ctx context.Context, m *fitz.QueueMessage) error {
				<-ctx.Done()
				pass(time.Minute)
				confirmed <- confirm(m, ctx)
				return nil
			})
			must(t, <-confirmed)
			wantJobs(t, c, 0)
		})
	}
}

// the wait for the first KEEP is not part of the handler's time limit.
func TestLongReservationIsStoredBeforeTheHandlerStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t)
		c, network := connect(t, broker), broker.Network()
		sendJobs(t, c.Queue(), 1)
		held := network.Hold(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeQueueKeep})
		var started atomic.Bool
		o := &fitz.ConsumeOptions{Reservation: 10 * time.Minute, Timeout: 31 * time.Second}
		k := consume(t, c, o, func(ctx context.Context, _ *fitz.QueueMessage) error {
			started.Store(true)
			pass(30 * time.Second)
			return ctx.Err()
		})
		pass(5 * time.Second)
		if started.Load() {
			t.Error("the handler did not wait")
		}
		held.Remove()
		drain(t, k)
		wantJobs(t, c, 0)
		if keeps := network.Passed(fitztest.ToBroker, wire.TypeQueueKeep); keeps != 4 {
			t.Errorf("%d KEEPs in 35 seconds", keeps)
		}
	})
}

func TestStallUsesAnAttemptAndRaisesTheReservation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBook
		clock, runs := fitztest.NewClock(), make(chan *fitz.QueueMessage, 1)
		c := connect(t, fitztest.Start(t), fitz.WithClock(clock), log.option())
		sendJobs(t, c.Queue(), 1)
		o := &fitz.ConsumeOptions{Reservation: 3 * time.Second}
		consume(t, c, o, func(ctx context.Context, m *fitz.QueueMessage) error {
			runs <- m
			return returnOnCancel(ctx, m)
		})
		<-runs
		clock.Jump(5 * time.Second)
		if m := <-runs; m.Attempt != 2 || m.LastError != "process stalled for 5s" {
			t.Errorf("%+v", m)
		}
		clock.Jump(5 * time.Second)
		synctest.Wait()
		if m := wantJobs(t, c, 1)[0]; m.State != fitz.QueueMessageStateReserved {
			t.Errorf("after a second stall: %+v", m)
		}
		log.want(t, 1, "reservation=10s")
	})
}

// hang starts a consumer whose handlers ignore their timeout until the test ends, and counts them.
func hang(t *testing.T, c *fitz.Client, o fitz.ConsumeOptions) *atomic.Int64 {
	var runs atomic.Int64
	o.Timeout = time.Second
	consume(t, c, &o, func(context.Context, *fitz.QueueMessage) error {
		runs.Add(1)
		<-t.Context().Done()
		return nil
	})
	return &runs
}

func TestHungJobTakesHalfOfTheSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBook
		c := connect(t, fitztest.Start(t), log.option())
		sendJobs(t, c.Queue(), 1)
		runs := hang(t, c, fitz.ConsumeOptions{Concurrency: 4})
		pass(time.Minute)
		if m := wantJobs(t, c, 1)[0]; runs.Load() != 2 || m.LastError != "earlier runs of this job have not returned" {
			t.Errorf("%d runs of %+v", runs.Load(), m)
		}
		log.want(t, 0, "is stuck")
		sendJobs(t, c.Queue(), 2)
		pass(150 * time.Second)
		log.want(t, 3, "is stuck")
	})
}

// The signal package cannot be used in a bubble, so the clock is manual.
func TestRunUntilSignalFailsWithAStuckConsumer(t *testing.T) {
	var log logBook
	clock, started := fitztest.NewClock(), make(chan struct{})
	c := connect(t, fitztest.Start(t), fitz.WithClock(clock), log.option())
	sendJobs(t, c.Queue(), 1)
	o := &fitz.ConsumeOptions{Timeout: time.Second, StopWhenStuck: true}
	k := consume(t, c, o, func(context.Context, *fitz.QueueMessage) error {
		close(started)
		<-t.Context().Done()
		return nil
	})
	<-started
	clock.Jump(o.Timeout + fitz.DefaultQueueTimeoutGrace)
	wantCode(t, c.RunUntilSignal(t.Context()), fitz.ErrConsumerStuck)
	wantCode(t, k.Wait(t.Context()), fitz.ErrConsumerStuck)
	log.want(t, 1, "queue consumer stopped")
}

func TestRunUntilSignalFailsWithAClosedClient(t *testing.T) {
	c := connect(t, fitztest.Start(t))
	must(t, c.Close())
	wantCode(t, c.RunUntilSignal(t.Context()), fitz.ErrConnClosed)
}

//
func TestRunningNothingUntilASignalIsLogged(t *testing.T) {
	var log logBook
	broker := fitztest.Start(t)
	idle, consuming, serving := connect(t, broker, log.option()), connect(t, broker, log.option()), connect(t, broker, log.option())
	consume(t, consuming, nil, returnOnCancel)
	answer := func(context.Context, *fitz.RPCRequest) ([]byte, error) { return nil, nil }
	_, err := serving.RPC().Serve(t.Context(), "rpc://r/a/**", answer, nil)
	must(t, err)
	ctx, stop := context.WithCancel(t.Context())
	stop()
	for _, c := range []*fitz.Client{idle, consuming, serving} {
		must(t, c.RunUntilSignal(ctx))
		log.want(t, 1, `level=WARN msg="waiting for a signal, but no consumer or RPC worker is running"`)
	}
}

func TestSlowDrainIsLogged(t *testing.T) {
	records, log := io.Pipe()
	broker, clock := fitztest.Start(t, fitztest.WithPersistentData()), fitztest.NewClock()
	c := connect(t, broker, fitz.WithClock(clock), fitz.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
	defer records.Close()
	held := broker.Network().HoldAlone(fitztest.Filter{Direction: fitztest.ToBroker, Type: wire.TypeQueueEnqueueBatch})
	putNumbers(t, c.Queue().Outbox(jobs, nil), 3)
	k := consume(t, c, nil, returnOnCancel)
	ctx, stop := context.WithCancel(t.Context())
	stop()
	ended := make(chan error, 1)
	go func() { ended <- c.RunUntilSignal(ctx) }()
	wantCode(t, k.Wait(t.Context()), fitz.ErrConnClosed) // the drain has begun
	clock.Advance(5 * time.Second)
	if line, err := bufio.NewReader(records).ReadString('\n'); !strings.Contains(line, "outbox_messages=3") {
		t.Errorf("%q, %v", line, err)
	}
	held.Remove()
	must(t, <-ended)
}

func TestServiceNameIsSentInEverySession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBook
		broker := fitztest.Start(t)
		connect(t, broker, fitz.WithServiceName("mailer"))
		connect(t, broker, fitz.WithServiceName("two\nlines"), log.option())
		synctest.Wait()
		broker.Network().Cut()
		pass(5 * time.Second)
		if names := broker.Network().Passed(fitztest.ToBroker, wire.TypeSessionMetadata); names != 2 {
			t.Errorf("%d names", names)
		}
		log.want(t, 1, "service name is ignored")
	})
}
