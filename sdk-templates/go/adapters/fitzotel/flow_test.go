package fitzotel_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// every run of the parent and every child is in the sender's trace, and a suspension is no error.
func TestOneTraceRunsThroughAFlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRecorder()
		client := fitztest.Start(t).Connect(r.instrument())
		q := client.Queue()
		_, err := q.Consume(t.Context(), invoices, func(context.Context, *fitz.QueueMessage) error { return nil }, nil)
		check(t, err)
		consume(t, client, func(ctx context.Context, m *fitz.QueueMessage) error {
			return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
				one := flow.Step(ctx, "charge", func(ctx context.Context) error {
					_, err := q.Send(ctx, invoices, nil, nil)
					return err
				}, nil)
				many := flow.Send(ctx, "many", func(ctx context.Context, parent *fitz.QueueParent) error {
					_, err := q.SendMany(ctx, invoices, []fitz.QueueEntry{{}}, &fitz.SendManyOptions{Parent: parent})
					return err
				})
				committed := flow.Send(ctx, "late", func(ctx context.Context, parent *fitz.QueueParent) error {
					_, err := client.Commit(ctx, new(fitz.Commit).
						SendWith(invoices, fitz.QueueEntry{Delay: time.Second}, &fitz.CommitSendOptions{Parent: parent}))
					return err
				})
				_, waited := flow.Wait(ctx, "late", 0)
				return errors.Join(one, many, committed, waited)
			})
		})
		r.spans.Reset()

		ctx, checkout := r.tracers.Tracer("test").Start(t.Context(), "checkout")
		send(ctx, t, client)
		checkout.End()
		passTime(time.Minute)
		const job, child = "checkout > queue.send orders > queue.process orders", " > queue.process invoices (consumer)"
		want := []string{
			job + " (consumer)",
			job + " (consumer)",
			job + " > commit" + child,
			job + " > queue.send_many invoices" + child,
			job + " > step > queue.send invoices" + child,
		}
		got := slices.DeleteFunc(r.paths(), func(path string) bool { return !strings.HasSuffix(path, "(consumer)") })
		if !slices.Equal(got, want) {
			t.Errorf("got\n%s", strings.Join(got, "\n"))
		}
		for _, span := range r.spans.Ended() {
			if span.SpanContext().TraceID() != checkout.SpanContext().TraceID() || span.Status().Code == codes.Error {
				t.Errorf("%s is in another trace or has failed: %+v", span.Name(), span.Status())
			}
		}
		for series := range r.counts(t) {
			if strings.Contains(series, fitz.AttributeErrorType) {
				t.Errorf("a failure is counted: %s", series)
			}
		}
	})
}

// each try has a span below its run's, and a replayed step has none.
func TestEachTryOfAStepHasASpan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRecorder()
		client := fitztest.Start(t).Connect(r.instrument())
		outcomes := []error{errors.New("declined"), nil}
		consume(t, client, func(ctx context.Context, m *fitz.QueueMessage) error {
			return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
				charged := flow.Step(ctx, "charge", func(context.Context) (err error) {
					err, outcomes = outcomes[0], outcomes[1:]
					return err
				}, nil)
				return errors.Join(charged, flow.Sleep(ctx, "nap", time.Second))
			})
		})
		send(t.Context(), t, client)
		passTime(time.Minute)
		var got []string
		for _, span := range r.spans.Ended() {
			if span.Name() == "fitz.step" {
				labels := attribute.NewSet(span.Attributes()...)
				name, _ := labels.Value(fitz.AttributeStepName)
				try, _ := labels.Value(fitz.AttributeStepTry)
				got = append(got, fmt.Sprintf("%s %d %s", name.AsString(), try.AsInt64(), span.Status().Code))
			}
		}
		const path = "queue.send orders > queue.process orders > step (internal)"
		if !slices.Equal(got, []string{"charge 1 Error", "charge 2 Unset"}) || !slices.Contains(r.paths(), path) {
			t.Errorf("the steps are %q, among\n%s", got, strings.Join(r.paths(), "\n"))
		}
	})
}

func TestJobsOfASelectorCountForTheirQueues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const selector = "queue://acme/shop/*"
		r, ctx := newRecorder(), t.Context()
		q := fitztest.Start(t).Connect(r.instrument()).Queue()
		sendToBoth := func() {
			for _, route := range []string{orders, orders, invoices} {
				_, err := q.Send(ctx, route, nil, nil)
				check(t, err)
			}
		}
		sendToBoth()
		for left := 3; left > 0; {
			received, err := q.Receive(ctx, selector, &fitz.ReceiveOptions{Count: left})
			check(t, err)
			left -= len(received)
		}
		sendToBoth()
		_, err := q.Consume(ctx, selector, func(context.Context, *fitz.QueueMessage) error { return nil }, nil)
		check(t, err)
		synctest.Wait()

		var all metricdata.ResourceMetrics
		check(t, r.metrics.Collect(ctx, &all))
		consumed := map[string]int64{}
		for _, m := range all.ScopeMetrics[0].Metrics {
			if m.Name == fitz.MetricConsumedMessages {
				for _, point := range m.Data.(metricdata.Sum[int64]).DataPoints {
					queue, _ := point.Attributes.Value(fitz.AttributeDestination)
					consumed[queue.AsString()] += point.Value
				}
			}
		}
		if want := map[string]int64{orders: 4, invoices: 2}; !maps.Equal(consumed, want) {
			t.Errorf("consumed %v, want %v", consumed, want)
		}
	})
}
