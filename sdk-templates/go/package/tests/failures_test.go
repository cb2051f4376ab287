package tests

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

// tracedError prints its trace for %+v, as the errors of github.com/pkg/errors do.
type tracedError struct{ trace string }

func (tracedError) Error() string { return "traced" }

func (e tracedError) Format(s fmt.State, _ rune) {
	if s.Flag('+') {
		fmt.Fprint(s, e.trace)
	} else {
		fmt.Fprint(s, e.Error())
	}
}

type cyclicError struct{ next error }

func (*cyclicError) Error() string   { return "cyclic" }
func (e *cyclicError) Unwrap() error { return e.next }

// endlessError is not comparable, and wraps another of its kind.
type endlessError []int

func (endlessError) Error() string { return "endless" }
func (endlessError) Unwrap() error { return endlessError{} }

// firstFailure returns the first failure of a job, once its handler has run.
func firstFailure(t *testing.T, c *fitz.Client, id uint64) fitz.QueueJobFailure {
	t.Helper()
	synctest.Wait()
	failures, err := c.Queue().Failures(t.Context(), jobs, id, nil)
	if err != nil || len(failures) == 0 {
		t.Fatal(failures, err)
	}
	return failures[0]
}

// failureOf lets a handler fail a job's only attempt.
func failureOf(t *testing.T, o *fitz.ConsumeOptions, handler fitz.QueueHandler) (failure fitz.QueueJobFailure) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t), discardLog)
		id := sendJob(t, c.Queue(), &fitz.SendOptions{MaxAttempts: 1})
		consume(t, c, o, handler)
		failure = firstFailure(t, c, id)
		if last := wantJobs(t, c, 1)[0].LastError; last != failure.Reason {
			t.Errorf("the last error is %q, and the reason %q", last, failure.Reason)
		}
	})
	return failure
}

func failingWith(err error) fitz.QueueHandler {
	return func(context.Context, *fitz.QueueMessage) error { return err }
}

//
func TestCausesAndTraceOfAHandlersError(t *testing.T) {
	a, b, cycle := errors.New("a"), errors.New("b"), &cyclicError{}
	cycle.next = &cyclicError{cycle}
	for name, test := range map[string]struct {
		err           error
		causes, trace string
	}{
		"plain":       {err: a},
		"depth first": {err: errors.Join(fmt.Errorf("x: %w", a), b), causes: "x: a\na\nb"},
		"line breaks": {err: fmt.Errorf("x: %w", errors.New("a\r\nb\nc")), causes: "a b c"},
		"final":       {err: fitz.Final(fmt.Errorf("x: %w", fitz.Final(a))), causes: "a"},
		"cycle":       {err: cycle, causes: "cyclic"},
		"endless":     {err: endlessError{}, causes: strings.Repeat("endless\n", bounds.QueueReasonBytesMax/8-1) + "endless"},
		"nil pointer": {err: (*fs.PathError)(nil)},
		"verbose":     {err: tracedError{"at \xff"}, trace: "at \uFFFD"},
		"wrapped":     {err: fmt.Errorf("x: %w", tracedError{"at y"}), causes: "traced", trace: "at y"},
	} {
		got := failureOf(t, nil, failingWith(test.err))
		if got.Reason != fmt.Sprint(test.err) || got.Causes != test.causes || got.Trace != test.trace {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

//
func TestLongCausesLeaveTheRootCause(t *testing.T) {
	long, root := errors.New(strings.Repeat("é", 600)), errors.New("connection refused")
	cut := strings.Repeat("é", 127) + "\n"
	for want, err := range map[string]error{
		cut + root.Error():                    errors.Join(long, root),
		strings.Repeat(cut, 3) + root.Error(): errors.Join(slices.Concat(copiesOf(long, 5), []error{errDeclined, root})...),
	} {
		if got := failureOf(t, nil, failingWith(err)).Causes; got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func copiesOf(err error, count int) (copies []error) {
	for range count {
		copies = append(copies, errors.New(err.Error()))
	}
	return copies
}

//
func TestCaughtStepFailureHasItsTrace(t *testing.T) {
	for name, test := range map[string]struct {
		options       fitz.ConsumeOptions
		causes, trace string
	}{
		"by default": {causes: "traced", trace: "at y"},
		"NoTraces":   {options: fitz.ConsumeOptions{NoTraces: true}},
	} {
		testFlow(t, func(x *flowTest) {
			consume(x.T, x.client, &test.options, func(ctx context.Context, m *fitz.QueueMessage) error {
				return m.Flow(ctx, func(ctx context.Context, f *fitz.Flow) error {
					_ = f.Step(ctx, "ship", x.effect("ship", fmt.Errorf("x: %w", tracedError{"at y"})), once)
					return f.Sleep(ctx, "nap", time.Hour)
				})
			})
			got := firstFailure(x.T, x.client, x.id)
			if !strings.HasPrefix(got.Reason, `step "ship" failed`) || got.Causes != test.causes || got.Trace != test.trace {
				x.Errorf("%s: %+v", name, got)
			}
		})
	}
}

func TestLongTraceLosesItsMiddle(t *testing.T) {
	trace := failureOf(t, nil, failingWith(tracedError{"top" + strings.Repeat("€", 9000) + "bottom"})).Trace
	start, end, _ := strings.Cut(trace, "\n...\n")
	fits := len(trace) <= bounds.QueueTraceBytesMax && len(trace) > bounds.QueueTraceBytesMax-utf8.UTFMax
	if !fits || !strings.HasPrefix(start, "top€") || !strings.HasSuffix(end, "€bottom") {
		t.Errorf("%d bytes: %s", len(trace), trace)
	}
}

func explode(context.Context) error { panic(fmt.Errorf("x: %w", errors.New("a"))) }

func TestPanicSendsItsStackUnlessTracesAreOff(t *testing.T) {
	for name, handler := range map[string]fitz.QueueHandler{
		"handler": func(ctx context.Context, _ *fitz.QueueMessage) error { return explode(ctx) },
		"step": func(ctx context.Context, m *fitz.QueueMessage) error {
			return m.Flow(ctx, func(ctx context.Context, f *fitz.Flow) error { return f.Step(ctx, "s", explode, nil) })
		},
	} {
		got := failureOf(t, nil, handler)
		if got.Causes != "a" || !strings.Contains(got.Trace, "tests.explode") {
			t.Errorf("%s: %+v", name, got)
		}
		off := failureOf(t, &fitz.ConsumeOptions{NoTraces: true}, handler)
		if off.Reason != got.Reason || off.Causes != "" || off.Trace != "" {
			t.Errorf("%s without traces: %+v", name, off)
		}
	}
}

func TestFailedStepSendsItsFunctionsError(t *testing.T) {
	charge := func(context.Context) error { return fitz.Final(fmt.Errorf("x: %w", tracedError{"at y"})) }
	got := failureOf(t, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
		return m.Flow(ctx, func(ctx context.Context, f *fitz.Flow) error { return f.Step(ctx, "s", charge, nil) })
	})
	if got.Causes != "x: traced\ntraced" || got.Trace != "at y" {
		t.Errorf("%+v", got)
	}
}

func TestUndecodableJobHasTheCodecsErrorAsItsCause(t *testing.T) {
	for _, rejects := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := connect(t, fitztest.Start(t), discardLog)
			id, q := sendJob(t, c.Queue(), nil), typed.NewQueue[order](c, jobs)
			if rejects {
				q = q.WithRejectUndecodable()
			}
			_, err := q.Consume(t.Context(), func(context.Context, order, *fitz.QueueMessage) error { return nil }, nil)
			must(t, err)
			if got := firstFailure(t, c, id); got.Causes == "" || strings.Contains(got.Causes, "payload.invalid") {
				t.Errorf("%+v", got)
			}
		})
	}
}

//
func TestManyLargeTracesAreAllSettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 500
		c := connect(t, fitztest.Start(t), discardLog)
		long := strings.Repeat("x", 2*bounds.QueueTraceBytesMax)
		var ids []uint64
		var running sync.WaitGroup
		for range count {
			ids = append(ids, sendJob(t, c.Queue(), &fitz.SendOptions{MaxAttempts: 1}))
			running.Add(1)
		}
		k := consume(t, c, &fitz.ConsumeOptions{Concurrency: count}, func(context.Context, *fitz.QueueMessage) error {
			running.Done()
			running.Wait()
			return errors.Join(errors.New(long), tracedError{long})
		})
		running.Wait()
		drain(t, k)
		for _, id := range ids {
			if got := firstFailure(t, c, id); len(got.Trace) != bounds.QueueTraceBytesMax {
				t.Fatalf("job %d has a trace of %d bytes", id, len(got.Trace))
			}
		}
	})
}
