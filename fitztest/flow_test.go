package fitztest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

const flowJobs = "queue://kit/flow/jobs"

// startFlow sends a job, whose handler runs body and has the result that body returns.
func startFlow(
	t *testing.T, body func(context.Context, *fitz.Client, *fitz.QueueMessage, *fitz.Flow) (string, error),
) (*fitz.Client, uint64) {
	t.Helper()
	client := fitztest.Start(t).Connect(fitz.WithLogger(slog.New(slog.DiscardHandler)))
	_, consumed := client.Queue().Consume(t.Context(), flowJobs, func(ctx context.Context, m *fitz.QueueMessage) error {
		return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
			result, err := body(ctx, client, m, flow)
			if err != nil {
				return err
			}
			return m.SetResult([]byte(result))
		})
	}, nil)
	id, sent := client.Queue().Send(t.Context(), flowJobs, nil, &fitz.SendOptions{Delay: time.Hour})
	if err := errors.Join(consumed, sent); err != nil {
		t.Fatal(err)
	}
	return client, id
}

// the job has no keep_finished, and each of the times is longer than the kit's timeout.
func TestRunFlowSkipsTimesAndSendsSignals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, id := startFlow(t, func(ctx context.Context, c *fitz.Client, m *fitz.QueueMessage, flow *fitz.Flow) (string, error) {
			if len(m.Body) > 0 {
				return "packed", flow.Sleep(ctx, "glue", 2*time.Hour)
			}
			sent := flow.Send(ctx, "pack", func(ctx context.Context, parent *fitz.QueueParent) error {
				_, err := c.Queue().Send(ctx, flowJobs, []byte("child"), &fitz.SendOptions{Parent: parent, Delay: time.Hour})
				return err
			})
			packed, err := flow.First(ctx, []string{"pack", "cancel"}, time.Hour)
			if err := errors.Join(sent, err); err != nil {
				return "", err
			}
			seen := fmt.Sprint(packed)
			for range 3 {
				paid, err := fitz.First[int](ctx, flow, []string{"paid", "cancel"}, time.Hour)
				if err != nil {
					return "", err
				}
				seen += fmt.Sprint(" ", paid)
			}
			return seen, nil
		})
		options := &fitztest.FlowOptions{Signals: map[string][]any{"paid": {1, 2}}, Until: "paid#2"}
		if r := fitztest.RunFlow(t, client, flowJobs, id, options); r.AwaitedStep != "first:cancel#3" {
			t.Fatalf("%+v", r)
		}
		r := fitztest.RunFlow(t, client, flowJobs, id, &fitztest.FlowOptions{Signals: map[string][]any{"paid": {[]byte("3")}}})
		if want := "&{pack {}} &{paid 1} &{paid 3} <nil>"; string(r.Result) != want {
			t.Errorf("%+v, want the result %q", r, want)
		}
	})
}

// fatalRecorder keeps the message of Fatalf.
type fatalRecorder struct {
	testing.TB
	message chan string
}

func (r fatalRecorder) Fatalf(format string, args ...any) {
	r.message <- fmt.Sprintf(format, args...)
	runtime.Goexit()
}

//
func TestRunFlowSaysWhereAFlowIsStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, id := startFlow(t, func(ctx context.Context, _ *fitz.Client, m *fitz.QueueMessage, flow *fitz.Flow) (string, error) {
			if m.LastError == "" {
				return "", errors.New("a blip")
			}
			_, err := flow.Wait(ctx, "approval", 0)
			return "", err
		})
		for job, want := range map[uint64]string{
			id:     `is blocked, with the awaited step "approval" and the last error "a blip"`,
			id + 1: "the job is unknown",
		} {
			recorder := fatalRecorder{t, make(chan string)}
			go fitztest.RunFlow(recorder, client, flowJobs, job, &fitztest.FlowOptions{Timeout: time.Second})
			if got := <-recorder.message; !strings.Contains(got, want) {
				t.Errorf("%s, want %s", got, want)
			}
		}
	})
}

//
func TestRunFlowFailsAtARenamedStepAndContinuesAfterTheRollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var name atomic.Value
		var charges atomic.Int32
		name.Store("charge")
		order := func(ctx context.Context, _ *fitz.Client, _ *fitz.QueueMessage, flow *fitz.Flow) (string, error) {
			charge := func(context.Context) (int32, error) { return charges.Add(1), nil }
			n, err := fitz.Step(ctx, flow, name.Load().(string), charge, nil)
			return fmt.Sprint(n), errors.Join(err, flow.Sleep(ctx, "nap", time.Hour))
		}
		client, id := startFlow(t, order)
		fitztest.RunFlow(t, client, flowJobs, id, &fitztest.FlowOptions{Until: "nap"})
		name.Store("pay")
		recorder := fatalRecorder{t, make(chan string)}
		go fitztest.RunFlow(recorder, client, flowJobs, id, nil)
		got := <-recorder.message
		for _, want := range []string{"has diverged", `"charge"`, `"pay"`} {
			if !strings.Contains(got, want) {
				t.Errorf("%s, want %s", got, want)
			}
		}
		name.Store("charge")
		r := fitztest.RunFlow(t, client, flowJobs, id, &fitztest.FlowOptions{Timeout: time.Second})
		if string(r.Result) != "1" || charges.Load() != 1 {
			t.Errorf("%+v after %d charges", r, charges.Load())
		}
	})
}

//
func TestRunFlowReportsAMisspelledSignal(t *testing.T) {
	const report = `the signals ["aproved"] were not used: the flow waited for ["approved" "rejected"]`
	for _, c := range []struct {
		name    string
		timeout time.Duration // of the wait
		signals map[string][]any
		want    string // the end of the failure
	}{
		{"the wait times out", time.Hour, map[string][]any{"aproved": {1}}, report},
		{"the wait lasts", 0, map[string][]any{"aproved": {1}}, report},
		{"a branch is not taken", time.Hour, map[string][]any{"rejected": {1, 2}, "address": {1}}, "passed"},
		{"no value is given", time.Hour, map[string][]any{"address": {}}, "passed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			review := func(ctx context.Context, _ *fitz.Client, _ *fitz.QueueMessage, flow *fitz.Flow) (string, error) {
				_, err := flow.First(ctx, []string{"approved", "rejected"}, c.timeout)
				return "", err
			}
			client, id := startFlow(t, review)
			options := &fitztest.FlowOptions{Signals: c.signals, Timeout: time.Second}
			recorder := fatalRecorder{t, make(chan string)}
			go func() {
				fitztest.RunFlow(recorder, client, flowJobs, id, options)
				recorder.message <- "passed"
			}()
			if got := <-recorder.message; !strings.HasSuffix(got, c.want) {
				t.Errorf("%s: %s, want %s", c.name, got, c.want)
			}
		})
	}
}

// the job waits for the same step in each generation, and its first hour is a delay.
func TestRunFlowAdvancesTheClockAcrossRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		start := time.Now()
		var days, ticks atomic.Int64
		client, id := startFlow(t, func(ctx context.Context, _ *fitz.Client, _ *fitz.QueueMessage, flow *fitz.Flow) (string, error) {
			now, err := flow.Now(ctx)
			if err != nil {
				return "", err
			}
			days.Store(int64(now.Sub(start) / day))
			if days.Load() == 5 {
				_, err := flow.Wait(ctx, "never", 0)
				return "", err
			}
			tick, err := flow.WaitUntil(ctx, "tick", now.Add(day))
			if err != nil {
				return "", err
			}
			if tick != nil {
				ticks.Add(1)
			}
			return "", flow.Restart(ctx, "")
		})
		for _, c := range []struct {
			options fitztest.FlowOptions
			want    string
		}{
			{fitztest.FlowOptions{Advance: time.Minute}, "delayed  after 0 days and 0 ticks"},
			{fitztest.FlowOptions{Advance: 3 * day, Signals: map[string][]any{"tick": {1, 2}}}, "blocked tick after 2 days and 2 ticks"},
			{fitztest.FlowOptions{Advance: 100 * day}, "blocked never after 5 days and 2 ticks"},
		} {
			r := fitztest.RunFlow(t, client, flowJobs, id, &c.options)
			got := fmt.Sprintf("%s %s after %d days and %d ticks", r.State, r.AwaitedStep, days.Load(), ticks.Load())
			if got != c.want {
				t.Errorf("%s, want %s", got, c.want)
			}
		}
	})
}
