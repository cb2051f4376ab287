//lint:file-ignore SA1019 These tests keep the deprecated calls working.

package tests

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const childJobs = "queue://r/a/children"

// failingLog fails its test with each record.
type failingLog struct{ t *testing.T }

func (l failingLog) Write(record []byte) (int, error) {
	l.t.Errorf("logged: %s", record)
	return len(record), nil
}

// withoutWarnings fails the test if the client logs a warning or an error.
func withoutWarnings(t *testing.T) fitz.Option {
	return fitz.WithLogger(slog.New(slog.NewTextHandler(failingLog{t}, &slog.HandlerOptions{Level: slog.LevelWarn})))
}

func returning[V any](value V) func(context.Context) (V, error) {
	return func(context.Context) (V, error) { return value, nil }
}

func signalJob(t *testing.T, q *fitz.QueueClient, id uint64, name, value string) {
	t.Helper()
	_, err := q.SetStep(t.Context(), jobs, id, name, []byte(value), nil)
	must(t, err)
}

// wantSuspended checks that a job waits for a step after a virtual minute, without a failed attempt.
func wantSuspended(t *testing.T, q *fitz.QueueClient, id uint64, name string) {
	t.Helper()
	time.Sleep(time.Minute)
	if r := recordOf(t, q, id); r.State != fitz.QueueJobStateBlocked || r.AwaitedStep != name || r.LastError != "" {
		t.Fatalf("not suspended at %q: %+v", name, r)
	}
}

// returnSignal is a handler whose result is the signal "go".
func returnSignal(ctx context.Context, m *fitz.QueueMessage) error {
	value, _, err := m.Wait(ctx, "go", 0)
	if err != nil {
		return err
	}
	return m.SetResult(value)
}

// parents and children share one slot and have one attempt each. Every checkpoint runs once.
func TestFlowsRunInOneSlotWithOneAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t), withoutWarnings(t))
		q := c.Queue()
		keepRecords(t, q)
		var charges, packed atomic.Int64
		consume(t, c, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			if len(m.Body) > 0 {
				packed.Add(1)
				return m.SetResult(bytes.ToUpper(m.Body))
			}
			_, charged := m.Step(ctx, "charge", func(context.Context) ([]byte, error) {
				charges.Add(1)
				return nil, nil // an empty value is a value
			})
			parcels := []fitz.QueueEntry{{Body: []byte("a")}, {Body: []byte("b")}}
			_, sent := q.SendMany(ctx, jobs, parcels, &fitz.SendManyOptions{Parent: m.AsParent("pack")})
			_, _, waited := m.Wait(ctx, "pack", 0)
			if err := errors.Join(charged, sent, waited, m.Sleep(ctx, "rest", 10*time.Minute)); err != nil {
				return err
			}
			answer, ok, err := m.Wait(ctx, "approval", 10*time.Minute)
			for job, listed := range m.Results(ctx, "pack") {
				answer, err = append(answer, job.Result...), errors.Join(err, listed)
			}
			return errors.Join(err, m.SetResult(fmt.Appendf(answer, " %v", ok)))
		})
		approved, ignored := sendJob(t, q, &fitz.SendOptions{MaxAttempts: 1}), sendJob(t, q, &fitz.SendOptions{MaxAttempts: 1})
		signalJob(t, q, approved, "approval", "yes")
		wantSuspended(t, q, approved, "rest")
		time.Sleep(10 * time.Minute) // virtual
		wantResult(t, q, approved, "yesAB true")
		wantSuspended(t, q, ignored, "approval")
		time.Sleep(10 * time.Minute)
		wantResult(t, q, ignored, "AB false")
		if charges.Load() != 2 || packed.Load() != 4 {
			t.Errorf("%d charges, %d parcels", charges.Load(), packed.Load())
		}
	})
}

//
func TestSwallowedSuspensionSettlesAndRenewsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c := connect(t, b, withoutWarnings(t))
		consume(t, c, &fitz.ConsumeOptions{CompleteOnReturn: true}, func(ctx context.Context, m *fitz.QueueMessage) error {
			if err := m.Sleep(ctx, "go", time.Hour); !errors.Is(err, fitz.ErrJobSuspended) || context.Cause(ctx) != err {
				t.Errorf("%v, and the context has %v", err, context.Cause(ctx))
			}
			ctx = context.WithoutCancel(ctx)
			_, committed := m.Commit(ctx, nil)
			_, stepped := m.Step(ctx, "next", returning([]byte("x")))
			for i, err := range []error{committed, stepped, m.Complete(ctx), m.Sleep(ctx, "next", 0)} {
				if !errors.Is(err, fitz.ErrHandleStale) {
					t.Errorf("call %d: %v", i, err)
				}
			}
			time.Sleep(40 * time.Second) // virtual, and beyond the reservation
			return nil
		})
		wantSuspended(t, c.Queue(), sendJob(t, c.Queue(), nil), "go")
		for _, typ := range []wire.MessageType{wire.TypeQueueKeep, wire.TypeQueueSettle} {
			if n := b.Network().Written(fitztest.ToBroker, typ); n > 0 {
				t.Errorf("%v was sent %d times", typ, n)
			}
		}
	})
}

// the end of the earlier run neither cancels nor settles the later one.
func TestJobResumesWhileItsSuspendedHandlerUnwinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, resumed := connect(t, fitztest.Start(t), withoutWarnings(t)), make(chan struct{})
		consume(t, c, &fitz.ConsumeOptions{Concurrency: 2}, func(ctx context.Context, m *fitz.QueueMessage) error {
			if err := m.Sleep(ctx, "go", time.Millisecond); err != nil {
				<-resumed
				return errors.New("the cleanup failed")
			}
			close(resumed)
			time.Sleep(40 * time.Second) // virtual, and beyond the reservation
			return errors.Join(ctx.Err(), m.SetResult(fmt.Append(nil, m.Attempt)))
		})
		wantResult(t, c.Queue(), sendJob(t, c.Queue(), nil), "1")
	})
}

//
func TestKeepThatFollowsASuspensionIsNotReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c := connect(t, b, withoutWarnings(t))
		held := b.Network().HoldAlone(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeQueueAwaitStep})
		consume(t, c, nil, returnSignal)
		id := sendJob(t, c.Queue(), nil)
		must(t, b.Network().Await(t.Context(), fitztest.ToClient, wire.TypeQueueKeep, 1))
		synctest.Wait()
		held.Release()
		wantSuspended(t, c.Queue(), id, "go")
	})
}

// whether the request or its reply is lost, a handler that ignores the error cannot complete its job.
func TestWaitWithAnUnknownOutcomeCannotCompleteTheJob(t *testing.T) {
	for _, lost := range []fitztest.Direction{fitztest.ToBroker, fitztest.ToClient} {
		synctest.Test(t, func(t *testing.T) {
			b := fitztest.Start(t)
			c := connect(t, b, fitz.WithLimits(fitz.Limits{RequestTimeout: time.Second / 2}))
			b.Network().Drop(fitztest.Filter{Direction: lost, Type: wire.TypeQueueAwaitStep, Count: 1})
			consume(t, c, &fitz.ConsumeOptions{CompleteOnReturn: true}, func(ctx context.Context, m *fitz.QueueMessage) error {
				_ = returnSignal(ctx, m)
				return nil
			})
			id := sendJob(t, c.Queue(), nil)
			wantSuspended(t, c.Queue(), id, "go")
			signalJob(t, c.Queue(), id, "go", "on")
			wantResult(t, c.Queue(), id, "on")
		})
	}
}

//
func TestHandlerThatReturnsDuringItsWaitCannotCompleteTheJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c := connect(t, b)
		lost := b.Network().Drop(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeQueueAwaitStep})
		consume(t, c, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			go func() { _ = returnSignal(ctx, m) }()
			return lost.Await(ctx, 1)
		})
		wantSuspended(t, c.Queue(), sendJob(t, c.Queue(), nil), "go")
	})
}

//
func TestWaitOfACancelledJobFreesItsGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, q, grouped := t.Context(), connect(t, fitztest.Start(t)).Queue(), &fitz.SendOptions{Group: "g"}
		first, second := sendJob(t, q, grouped), sendJob(t, q, grouped)
		m := receiveJob(t, q)
		must(t, q.Cancel(ctx, jobs, first, &fitz.QueueCancelOptions{Force: true}))
		wantCode(t, m.Sleep(ctx, "go", time.Hour), fitz.ErrJobSuspended)
		wantCode(t, m.Complete(ctx), fitz.ErrHandleStale)
		synctest.Wait()
		if next := receiveJob(t, q); next.ID != second {
			t.Errorf("job %d follows", next.ID)
		}
	})
}

//
func TestCancelledStepIsStoredUnlessItsFunctionCanHaveNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := connect(t, fitztest.Start(t)).Queue()
		sendJob(t, q, nil)
		m := receiveJob(t, q)
		for name, want := range map[string]string{"finishes": "first", "stops early": "second"} {
			ctx, cancel := context.WithCancel(t.Context())
			_, first := m.Step(ctx, name, func(ctx context.Context) ([]byte, error) {
				cancel()
				if name == "stops early" {
					<-ctx.Done()
				}
				return []byte("first"), nil
			})
			value, err := m.Step(t.Context(), name, returning([]byte("second")))
			if err != nil || string(value) != want || (first == nil) != (want == "first") {
				t.Errorf("%s: %v, and then %q, %v", name, first, value, err)
			}
		}
	})
}

//
func TestStepValueThatCannotBeStoredIsNotRetried(t *testing.T) {
	for reason, value := range map[string]any{
		"queue_value_bytes_max": strings.Repeat("x", bounds.QueueValueBytesMax), "finite": math.NaN(),
	} {
		synctest.Test(t, func(t *testing.T) {
			c := connect(t, fitztest.Start(t))
			consume(t, c, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
				_, err := typed.Step(ctx, m, "charge", returning(value))
				return err
			})
			r, err := c.Queue().Wait(t.Context(), jobs, sendJob(t, c.Queue(), nil), time.Minute, nil)
			named := strings.Contains(r.LastError, reason) && strings.Contains(r.LastError, `step "charge"`)
			if err != nil || r.State != fitz.QueueJobStateDead || r.Attempts != 1 || !named {
				t.Errorf("%+v, %v", r, err)
			}
		})
	}
}

func TestInvalidStepsLeaveTheDeliveryOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, q := t.Context(), connect(t, fitztest.Start(t)).Queue()
		sendJob(t, q, nil)
		m := receiveJob(t, q)
		_, err := q.SendMany(ctx, childJobs, nil, &fitz.SendManyOptions{Parent: m.AsParent("no jobs")})
		must(t, errors.Join(err, m.Sleep(ctx, "timed out", 0)))
		for _, name := range []string{"", "\xff", strings.Repeat("n", bounds.QueueStepNameBytesMax+1), "no jobs", "timed out"} {
			_, err := m.Step(ctx, name, func(context.Context) ([]byte, error) { return nil, errors.New("it ran") })
			wantCode(t, err, fitz.ErrConfigInvalid)
		}
		for name, duration := range map[string]time.Duration{"": 1, "\xff": 1, "long": math.MaxInt64} {
			wantCode(t, m.Sleep(ctx, name, duration), fitz.ErrConfigInvalid)
		}
		wantCode(t, new(fitz.QueueMessage).Sleep(ctx, "go", 1), fitz.ErrHandleStale)
		must(t, m.Complete(ctx))
	})
}

// the options survive when a batch or a commit travels as an upload.
func TestLargeSendsKeepTheirPlaceInAFlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), connect(t, fitztest.Start(t))
		q, entry := c.Queue(), fitz.QueueEntry{Body: make([]byte, 30_000)}
		sendJob(t, q, nil)
		m := receiveJob(t, q)
		_, err := q.Send(ctx, childJobs, make([]byte, 100_000), &fitz.SendOptions{Parent: m.AsParent("body")})
		must(t, err)
		entries := slices.Repeat([]fitz.QueueEntry{entry}, 4)
		_, err = q.SendMany(ctx, childJobs, entries, &fitz.SendManyOptions{Parent: m.AsParent("batch")})
		must(t, err)
		child := &fitz.CommitSendOptions{Parent: m.AsParent("commit")}
		ids, err := c.Commit(ctx, new(fitz.Commit).SendWith(childJobs, entry, child).SendWith(childJobs, entry, child).
			SendWith(jobs, entry, &fitz.CommitSendOptions{Parent: child.Parent, After: []int{0, 1}}))
		must(t, err)
		sizes := map[string]uint32{}
		for step, err := range q.Steps(ctx, jobs, m.ID, nil) {
			must(t, err)
			sizes[step.Name] = step.Jobs
		}
		if fmt.Sprint(sizes) != "map[batch:4 body:1 commit:3]" {
			t.Error(sizes)
		}
		wantSuspended(t, q, ids[2], "after")
	})
}

//
func TestTypedFlowDecodesStepsSignalsAndResults(t *testing.T) {
	type approval struct {
		By string `json:"by"`
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), connect(t, fitztest.Start(t))
		orders, squares := typed.NewResultQueue[[]int, string](c, jobs), typed.NewResultQueue[int, int](c, childJobs)
		_, err := squares.Consume(ctx, func(ctx context.Context, n int, m *fitz.QueueMessage) (int, error) {
			if n < 0 {
				return 0, m.Reject(ctx, "negative")
			}
			return n * n, nil
		}, nil)
		must(t, err)
		_, err = orders.Consume(ctx, func(ctx context.Context, numbers []int, m *fitz.QueueMessage) (string, error) {
			text, stepped := typed.Step(ctx, m, "title", returning("squares"))
			_, sent := squares.SendMany(ctx, numbers, &fitz.SendManyOptions{Parent: m.AsParent("all"), AllowFailure: true})
			_, _, waited := m.Wait(ctx, "all", 0)
			answer, _, err := typed.Wait[approval](ctx, m, "approval", 0)
			for job, listed := range squares.Results(ctx, m, "all") {
				text, err = text+" "+job.LastError, errors.Join(err, listed)
				if job.Result != nil {
					text += fmt.Sprint(*job.Result)
				}
			}
			return text + " " + answer.By, errors.Join(stepped, sent, waited, err)
		}, nil)
		must(t, err)
		id, err := orders.Send(ctx, []int{2, -1, 3}, nil)
		must(t, err)
		wantSuspended(t, c.Queue(), id, "approval")
		_, err = orders.SetStep(ctx, id, "approval", approval{"Ada"}, nil)
		must(t, err)
		wantResult(t, c.Queue(), id, `"squares 4 negative 9 Ada"`)

		id, err = orders.Send(ctx, nil, &fitz.SendOptions{MaxAttempts: 1})
		must(t, err)
		signalJob(t, c.Queue(), id, "approval", "yes")
		r, err := orders.Wait(ctx, id, time.Minute, nil)
		if err != nil || !strings.Contains(r.LastError, `payload.invalid: step "approval"`) {
			t.Errorf("%+v, %v", r, err)
		}
	})
}

// the time until a fixed deadline is negative in the run after it.
func TestSleepUntilADeadlineEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, deadline := connect(t, fitztest.Start(t)), time.Now().Add(time.Second)
		consume(t, c, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			slept := errors.Join(m.Sleep(ctx, "until", time.Until(deadline)), m.Sleep(ctx, "more", time.Second))
			_, ok, err := m.Wait(ctx, "late", time.Until(deadline))
			return errors.Join(slept, err, m.SetResult(fmt.Append(nil, ok)))
		})
		wantResult(t, c.Queue(), sendJob(t, c.Queue(), nil), "false")
	})
}

// the step fails once, which a suspension must not hide.
func TestWaitLetsAConcurrentStepFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t))
		var runs atomic.Int64
		consume(t, c, &fitz.ConsumeOptions{Concurrency: 2}, func(ctx context.Context, m *fitz.QueueMessage) error {
			slept := make(chan error, 1)
			time.AfterFunc(time.Second, func() { slept <- m.Sleep(ctx, "nap", time.Second) }) // virtual
			_, err := m.Step(ctx, "pay", func(ctx context.Context) ([]byte, error) {
				run := runs.Add(1)
				time.Sleep(5 * time.Second) // virtual
				if run == 1 {
					return nil, errors.New("declined")
				}
				return nil, m.Sleep(ctx, "nested", 0)
			})
			return errors.Join(err, <-slept, m.SetResult(fmt.Append(nil, runs.Load(), m.Attempt)))
		})
		wantResult(t, c.Queue(), sendJob(t, c.Queue(), nil), "2 2")
	})
}

// with the handler's context, a nested wait looks like a concurrent one.
func TestWaitDoesNotJoinItsOwnStepForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t))
		consume(t, c, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			_, err := m.Step(ctx, "outer", func(context.Context) ([]byte, error) { return nil, returnSignal(ctx, m) })
			return err
		})
		id := sendJob(t, c.Queue(), nil)
		time.Sleep(fitz.DefaultQueueWaitJoinMax) // virtual
		wantSuspended(t, c.Queue(), id, "go")
	})
}
