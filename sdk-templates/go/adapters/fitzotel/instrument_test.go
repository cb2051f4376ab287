package fitzotel_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitzotel"
	"github.com/fitzwire/fitz/sdk-templates/go/adapters/internal/adaptertest"
)

const (
	orders   = "queue://acme/shop/orders"
	invoices = "queue://acme/shop/invoices"
	prices   = "rpc://acme/shop/prices"
	events   = "stream://acme/shop/events"
)

var (
	check = adaptertest.Check
	quiet = fitz.WithLogger(slog.New(slog.DiscardHandler))
)

// recorder is the OpenTelemetry SDK, with exporters in memory.
type recorder struct {
	spans   *tracetest.SpanRecorder
	metrics *sdkmetric.ManualReader
	tracers *sdktrace.TracerProvider
}

func newRecorder() recorder {
	spans := tracetest.NewSpanRecorder()
	return recorder{spans, sdkmetric.NewManualReader(), sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))}
}

func (r recorder) instrument(more ...fitzotel.Option) fitz.Option {
	meters := sdkmetric.NewMeterProvider(sdkmetric.WithReader(r.metrics))
	return fitzotel.Instrument(append(more, fitzotel.WithTracerProvider(r.tracers), fitzotel.WithMeterProvider(meters))...)
}

// paths returns each ended span with its kind, after its ancestors.
func (r recorder) paths() (paths []string) {
	byID := map[trace.SpanID]sdktrace.ReadOnlySpan{}
	for _, span := range r.spans.Ended() {
		byID[span.SpanContext().SpanID()] = span
	}
	for _, span := range byID {
		path := fmt.Sprintf("%s (%s)", span.Name(), span.SpanKind())
		for span = byID[span.Parent().SpanID()]; span != nil; span = byID[span.Parent().SpanID()] {
			path = span.Name() + " > " + path
		}
		paths = append(paths, strings.NewReplacer("fitz.", "", "queue://acme/shop/", "").Replace(path))
	}
	slices.Sort(paths)
	return paths
}

// counts returns the sum of each counter, and the number of samples of each histogram by its labels.
func (r recorder) counts(t *testing.T) map[string]int64 {
	var all metricdata.ResourceMetrics
	check(t, r.metrics.Collect(t.Context(), &all))
	counts := map[string]int64{}
	for _, m := range all.ScopeMetrics[0].Metrics {
		switch data := m.Data.(type) {
		case metricdata.Sum[int64]:
			for _, point := range data.DataPoints {
				counts[m.Name] += point.Value
			}
		case metricdata.Histogram[float64]:
			for _, point := range data.DataPoints {
				counts[m.Name+" "+point.Attributes.Encoded(attribute.DefaultEncoder())] = int64(point.Count)
			}
		}
	}
	return counts
}

func send(ctx context.Context, t *testing.T, client *fitz.Client) {
	t.Helper()
	_, err := client.Queue().Send(ctx, orders, nil, nil)
	check(t, err)
}

func consume(t *testing.T, client *fitz.Client, handler fitz.QueueHandler) {
	t.Helper()
	_, err := client.Queue().Consume(t.Context(), orders, handler, nil)
	check(t, err)
}

func failFirstAttempt(_ context.Context, m *fitz.QueueMessage) error {
	if m.Attempt == 1 {
		return errors.New("out of stock")
	}
	return nil
}

// passTime lets the bubble's clock run.
func passTime(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func TestOneTraceRunsThroughARetryACallAndAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, ctx := newRecorder(), t.Context()
		broker, instrument := fitztest.Start(t), r.instrument()
		producer, worker := broker.Connect(instrument), broker.Connect(instrument, quiet)
		tracer := r.tracers.Tracer("test")
		_, err := worker.RPC().Serve(ctx, prices, func(ctx context.Context, _ *fitz.RPCRequest) ([]byte, error) {
			_, err := worker.Stream().Append(ctx, events, nil, fitz.StreamEntry{})
			return nil, err
		}, nil)
		check(t, err)
		_, err = worker.Stream().Consume(ctx, events, invoices, func(ctx context.Context, _ *fitz.QueueMessage) error {
			_, span := tracer.Start(ctx, "invoice")
			span.End()
			return nil
		}, nil)
		check(t, err)
		consume(t, worker, func(ctx context.Context, m *fitz.QueueMessage) error {
			if err := failFirstAttempt(ctx, m); err != nil {
				return err
			}
			_, err := worker.RPC().Call(ctx, prices, nil, nil)
			return err
		})
		r.spans.Reset()

		ctx, checkout := tracer.Start(ctx, "checkout")
		send(ctx, t, producer)
		checkout.End()
		passTime(time.Minute)
		const job = "checkout > queue.send orders > queue.process orders"
		const call = job + " > rpc.call"
		want := []string{
			"checkout (internal)",
			"checkout > queue.send orders (producer)",
			job + " (consumer)",
			job + " (consumer)",
			call + " (client)",
			call + " > rpc.process (server)",
			call + " > rpc.process > stream.append (producer)",
			call + " > rpc.process > stream.append > queue.process invoices (consumer)",
			call + " > rpc.process > stream.append > queue.process invoices > invoice (internal)",
		}
		if got := r.paths(); !slices.Equal(got, want) {
			t.Errorf("got\n%s", strings.Join(got, "\n"))
		}
		for _, span := range r.spans.Ended() {
			if span.SpanContext().TraceID() != checkout.SpanContext().TraceID() {
				t.Errorf("%s is in another trace", span.Name())
			}
		}
	})
}

func TestPollsAndRenewalsMakeNoSpans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, broker := newRecorder(), fitztest.Start(t, fitztest.WithPersistentData())
		client := broker.Connect(r.instrument(), quiet)
		lease, err := client.Lease().Acquire(t.Context(), "lease://acme/shop/leader", 10*time.Second, nil)
		check(t, err)
		r.spans.Reset()
		consume(t, client, func(context.Context, *fitz.QueueMessage) error {
			<-time.After(time.Minute) // which renews the reservation
			return nil
		})
		for range 4 {
			send(t.Context(), t, client)
		}
		passTime(10 * time.Minute)
		check(t, lease.Err())
		broker.Restart()
		passTime(time.Minute)
		if paths := r.paths(); len(paths) != 8 {
			t.Errorf("got\n%s", strings.Join(paths, "\n"))
		}
		counts := r.counts(t)
		if counts[fitz.MetricLeaseRenewals] < 60 || counts[fitz.MetricLeaseLost] != 1 || counts[fitz.MetricReconnects] != 1 {
			t.Errorf("%v", counts)
		}
	})
}

func TestAttributesFollowTheMessagingConventions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, broker := newRecorder(), fitztest.Start(t)
		client := broker.Connect(r.instrument(), quiet)
		id, err := client.Queue().Send(t.Context(), orders, nil, nil)
		check(t, err)
		consume(t, client, failFirstAttempt)
		passTime(time.Minute)
		_, err = client.RPC().Call(t.Context(), prices, nil, nil)

		_, address, _ := strings.Cut(broker.URL(), "://")
		host, port, _ := strings.Cut(address, ":")
		common := "messaging.system=fitz,server.address=" + host + ",server.port=" + port
		const (
			queue   = "messaging.destination.name=" + orders + ","
			sent    = "messaging.operation.name=queue.send,messaging.operation.type=send,"
			process = "messaging.operation.name=queue.process,messaging.operation.type=process,"
			failed  = "error.type=*errors.errorString,"
		)
		called := "error.type=" + string(fitz.CodeOf(err)) + ",messaging.operation.name=rpc.call,"
		want := map[string]int64{
			"messaging.client.operation.duration " + queue + sent + common:    1,
			"messaging.client.operation.duration " + called + common:          1,
			"messaging.process.duration " + failed + queue + process + common: 1,
			"messaging.process.duration " + queue + process + common:          1,
			"messaging.client.sent.messages":                                  1,
			"messaging.client.consumed.messages":                              2,
		}
		if got := r.counts(t); !maps.Equal(got, want) {
			t.Errorf("got  %v\nwant %v", got, want)
		}
		span := r.spans.Ended()[1]
		set := attribute.NewSet(span.Attributes()...)
		wantSpan := fmt.Sprintf("%smessaging.destination.name=%s,messaging.fitz.message.attempt=1,messaging.message.id=%d,%s%s",
			failed, orders, id, process, common)
		if got := set.Encoded(attribute.DefaultEncoder()); got != wantSpan || span.Status().Code != codes.Error {
			t.Errorf("%v\ngot  %s\nwant %s", span.Status(), got, wantSpan)
		}
	})
}

func TestJobThatReturnsAtItsTimeoutHasAFailedSpan(t *testing.T) {
	for completes, want := range map[bool]codes.Code{false: codes.Error, true: codes.Unset} {
		synctest.Test(t, func(t *testing.T) {
			r := newRecorder()
			client := fitztest.Start(t).Connect(r.instrument(), quiet)
			send(t.Context(), t, client)
			_, err := client.Queue().Consume(t.Context(), orders, func(ctx context.Context, _ *fitz.QueueMessage) error {
				<-ctx.Done()
				return nil
			}, &fitz.ConsumeOptions{Timeout: time.Second, CompleteOnReturn: completes})
			check(t, err)
			passTime(2 * time.Second)
			if got := r.spans.Ended()[1].Status(); got.Code != want {
				t.Errorf("with CompleteOnReturn %v the span has the status %v", completes, got)
			}
		})
	}
}

func TestEmptyPropagatorSendsNoHeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		none := fitzotel.WithPropagator(propagation.NewCompositeTextMapPropagator())
		client := fitztest.Start(t).Connect(newRecorder().instrument(none))
		send(t.Context(), t, client)
		jobs, err := client.Queue().Receive(t.Context(), orders, nil)
		if err != nil || len(jobs) != 1 || len(jobs[0].Headers) > 0 {
			t.Errorf("%+v, %v", jobs, err)
		}
	})
}

func TestOwnHooksWorkAlongsideInEitherOrder(t *testing.T) {
	for _, ownFirst := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			calls := make(chan string, 100)
			scope := func(ctx context.Context, name string) (context.Context, func(error)) {
				return ctx, func(error) {
					if trace.SpanFromContext(ctx).IsRecording() {
						calls <- name
					}
				}
			}
			r := newRecorder()
			options := []fitz.Option{r.instrument(), fitz.WithHooks(fitz.Hooks{
				Begin: func(ctx context.Context, op fitz.Operation) (context.Context, func(error)) {
					return scope(ctx, op.Name)
				},
				Process: func(ctx context.Context, p fitz.ProcessInfo) (context.Context, func(error)) {
					return scope(ctx, p.Name)
				},
				Event:  func(e fitz.Event) { calls <- e.Name },
				Inject: func(_ context.Context, headers map[string]string) { headers["tenant"] = "acme" },
				Extract: func(ctx context.Context, headers map[string]string) context.Context {
					calls <- headers["tenant"]
					return ctx
				},
			})}
			if ownFirst {
				slices.Reverse(options)
			}
			client := fitztest.Start(t).Connect(options...)
			synctest.Wait()
			send(t.Context(), t, client)
			consume(t, client, func(context.Context, *fitz.QueueMessage) error { return nil })
			passTime(time.Second)
			var got []string
			for len(calls) > 0 {
				got = append(got, <-calls)
			}
			if want := []string{fitz.EventConnected, "queue.send", "acme", "queue.process"}; !slices.Equal(got, want) {
				t.Errorf("the hooks saw %q", got)
			}
			want := []string{"queue.send orders (producer)", "queue.send orders > queue.process orders (consumer)"}
			if got := r.paths(); !slices.Equal(got, want) {
				t.Errorf("spans %q", got)
			}
		})
	}
}

func TestFailingHandlerIsStillLogged(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged) // where slog.Default writes
	synctest.Test(t, func(t *testing.T) {
		client := fitztest.Start(t).Connect(newRecorder().instrument())
		send(t.Context(), t, client)
		consume(t, client, failFirstAttempt)
		passTime(time.Minute)
	})
	if !strings.Contains(logged.String(), "out of stock") {
		t.Errorf("logged %q", &logged)
	}
}

func TestSpanNamesCanLeaveOutTheRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRecorder()
		client := fitztest.Start(t).Connect(r.instrument(fitzotel.WithOmitRouteInSpanNames()))
		consume(t, client, func(context.Context, *fitz.QueueMessage) error { return nil })
		send(t.Context(), t, client)
		synctest.Wait()
		var names []string
		for _, span := range r.spans.Ended() {
			names = append(names, span.Name())
			if !slices.Contains(span.Attributes(), attribute.String(fitz.AttributeDestination, orders)) {
				t.Errorf("%s lacks the route: %v", span.Name(), span.Attributes())
			}
		}
		if slices.Sort(names); !slices.Equal(names, []string{"fitz.queue.process", "fitz.queue.send"}) {
			t.Errorf("the spans are %q", names)
		}
		if counts := fmt.Sprint(r.counts(t)); strings.Contains(counts, fitz.AttributeDestination) {
			t.Errorf("a metric has the route: %s", counts)
		}
	})
}
