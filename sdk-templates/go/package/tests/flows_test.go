package tests

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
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

// inFlow returns a handler that runs body as its job's flow.
func inFlow(body func(context.Context, *fitz.Flow, *fitz.QueueMessage) error) fitz.QueueHandler {
	return func(ctx context.Context, m *fitz.QueueMessage) error {
		return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error { return body(ctx, flow, m) })
	}
}

func parentOf(m *fitz.QueueMessage, step string) *fitz.QueueParent {
	return &fitz.QueueParent{Route: m.Route, ID: m.ID, Step: step}
}

// returnSignal is a handler whose result is the signal "go".
func returnSignal(ctx context.Context, m *fitz.QueueMessage) error {
	return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
		signal, err := fitz.Wait[[]byte](ctx, flow, "go", 0)
		if err != nil {
			return err
		}
		return m.SetResult(signal.Value)
	})
}

// parents and children share one slot and have one attempt each. Every checkpoint runs once.
func TestFlowsRunInOneSlotWithOneAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t), withoutWarnings(t))
		q := c.Queue()
		keepRecords(t, q)
		var charges, packed atomic.Int64
		order := inFlow(func(ctx context.Context, flow *fitz.Flow, m *fitz.QueueMessage) error {
			_, charged := fitz.Step(ctx, flow, "charge", func(context.Context) ([]byte, error) {
				charges.Add(1)
				return nil, nil // an empty value is a value
			}, nil)
			sent := flow.Send(ctx, "pack", func(ctx context.Context, parent *fitz.QueueParent) error {
				parcels := []fitz.QueueEntry{{Body: []byte("a")}, {Body: []byte("b")}}
				_, err := q.SendMany(ctx, jobs, parcels, &fitz.SendManyOptions{Parent: parent})
				return err
			})
			_, waited := flow.Wait(ctx, "pack", 0)
			slept := flow.Sleep(ctx, "rest", 10*time.Minute)
			approval, approved := fitz.Wait[[]byte](ctx, flow, "approval", 10*time.Minute)
			parcels, listed := fitz.Results[[]byte](ctx, flow, "pack")
			if err := errors.Join(charged, sent, waited, slept, approved, listed); err != nil {
				return err
			}
			answer := []byte("no")
			if approval != nil {
				answer = approval.Value
			}
			for _, parcel := range parcels {
				answer = append(answer, *parcel.Result...)
			}
			return m.SetResult(answer)
		})
		consume(t, c, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			if len(m.Body) == 0 {
				return order(ctx, m)
			}
			packed.Add(1)
			return m.SetResult(bytes.ToUpper(m.Body))
		})
		approved, ignored := sendJob(t, q, &fitz.SendOptions{MaxAttempts: 1}), sendJob(t, q, &fitz.SendOptions{MaxAttempts: 1})
		_, err := q.Signal(t.Context(), jobs, approved, "approval", []byte("yes"), nil)
		must(t, err)
		wantSuspended(t, q, approved, "rest")
		time.Sleep(10 * time.Minute) // virtual
		wantResult(t, q, approved, "yesAB")
		wantSuspended(t, q, ignored, "approval")
		time.Sleep(10 * time.Minute)
		wantResult(t, q, ignored, "noAB")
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
			if err := returnSignal(ctx, m); !errors.Is(err, fitz.ErrJobSuspended) || context.Cause(ctx) != err {
				t.Errorf("%v, and the context has %v", err, context.Cause(ctx))
			}
			ctx = context.WithoutCancel(ctx)
			_, committed := m.Commit(ctx, nil)
			for i, err := range []error{committed, m.Complete(ctx), m.Snooze(ctx, 0)} {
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
			nap := func(ctx context.Context, flow *fitz.Flow) error { return flow.Sleep(ctx, "go", time.Millisecond) }
			if err := m.Flow(ctx, nap); err != nil {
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

// the worker learns of the cancellation only from its wait.
func TestWaitOfACancelledJobFreesItsGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c, grouped := connect(t, b), &fitz.SendOptions{Group: "g"}
		b.Network().Drop(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeQueueRecall})
		first, second := sendJob(t, c.Queue(), grouped), sendJob(t, c.Queue(), grouped)
		slept, next := make(chan error, 1), make(chan uint64, 1)
		consume(t, c, nil, inFlow(func(ctx context.Context, flow *fitz.Flow, m *fitz.QueueMessage) error {
			if m.ID != first {
				next <- m.ID
				return nil
			}
			cancelled := c.Queue().Cancel(ctx, jobs, first, &fitz.QueueCancelOptions{Force: true})
			slept <- errors.Join(cancelled, flow.Sleep(ctx, "go", time.Hour))
			return nil
		}))
		wantCode(t, <-slept, fitz.ErrJobSuspended)
		synctest.Wait()
		if len(next) == 0 || <-next != second {
			t.Error("the group's next job has not followed at once")
		}
	})
}

// the options survive when a batch or a commit travels as an upload.
func TestLargeSendsKeepTheirPlaceInAFlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), connect(t, fitztest.Start(t))
		q, entry := c.Queue(), fitz.QueueEntry{Body: make([]byte, 30_000)}
		sendJob(t, q, nil)
		m := receiveJob(t, q)
		_, err := q.Send(ctx, childJobs, make([]byte, 100_000), &fitz.SendOptions{Parent: parentOf(m, "body")})
		must(t, err)
		entries := slices.Repeat([]fitz.QueueEntry{entry}, 4)
		_, err = q.SendMany(ctx, childJobs, entries, &fitz.SendManyOptions{Parent: parentOf(m, "batch")})
		must(t, err)
		child := &fitz.CommitSendOptions{Parent: parentOf(m, "commit")}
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
			var text string
			err := m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
				title, stepped := fitz.Step(ctx, flow, "title", returning("squares"), nil)
				sent := flow.Send(ctx, "all", func(ctx context.Context, parent *fitz.QueueParent) error {
					_, err := squares.SendMany(ctx, numbers, &fitz.SendManyOptions{Parent: parent, AllowFailure: true})
					return err
				})
				_, waited := flow.Wait(ctx, "all", 0)
				answer, err := fitz.Wait[approval](ctx, flow, "approval", 0)
				if err != nil {
					return err
				}
				text = title
				for job, listed := range squares.Results(ctx, m, "all") {
					text, err = text+" "+job.LastError, errors.Join(err, listed)
					if job.Result != nil {
						text += fmt.Sprint(*job.Result)
					}
				}
				text += " " + answer.Value.By
				return errors.Join(stepped, sent, waited, err)
			})
			return text, err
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
		consume(t, c, nil, inFlow(func(ctx context.Context, flow *fitz.Flow, m *fitz.QueueMessage) error {
			slept := errors.Join(flow.Sleep(ctx, "until", time.Until(deadline)), flow.Sleep(ctx, "more", time.Second))
			signal, err := flow.Wait(ctx, "late", time.Until(deadline))
			return errors.Join(slept, err, m.SetResult(fmt.Append(nil, signal != nil)))
		}))
		wantResult(t, c.Queue(), sendJob(t, c.Queue(), nil), "false")
	})
}
