package fitzotel

import (
	"context"
	"strings"
	"sync"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitzotel/conventions"
)

var system = attribute.String(fitz.AttributeSystem, fitz.TelemetrySystem)

// metrics has the instruments by their names.
type metrics struct {
	histograms map[string]metric.Float64Histogram
	counters   map[string]metric.Int64Counter
}

// newMetrics creates the instruments. Errors go to OpenTelemetry's handler; a meter returns a usable instrument anyway.
func newMetrics(meter metric.Meter) metrics {
	m := metrics{map[string]metric.Float64Histogram{}, map[string]metric.Int64Counter{}}
	var err error
	for name, i := range conventions.Histograms {
		m.histograms[name], err = meter.Float64Histogram(name, metric.WithDescription(i.Description),
			metric.WithUnit(i.Unit), metric.WithExplicitBucketBoundaries(conventions.Buckets...))
		if err != nil {
			otel.Handle(err)
		}
	}
	for name, i := range conventions.Counters {
		m.counters[name], err = meter.Int64Counter(name, metric.WithDescription(i.Description), metric.WithUnit(i.Unit))
		if err != nil {
			otel.Handle(err)
		}
	}
	return m
}

// otherRoutes stands for the routes that metrics do not name.
const otherRoutes = "_OTHER"

// metricRoutes limits the routes that metrics name, because each adds time series that are never removed.
type metricRoutes struct {
	mu    sync.Mutex
	named map[string]bool
}

// admit returns the route if it has a slot or gets one, and otherwise otherRoutes.
func (r *metricRoutes) admit(route string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.named[route] {
		return route
	}
	if len(r.named) >= bounds.SDKMetricRoutesMax || len(route) > bounds.RouteBytesMax {
		return otherRoutes
	}
	route = strings.Clone(route) // it may be part of a large message
	r.named[route] = true
	return route
}

// metricLabels returns the attributes of an operation's metrics. They have the route if the span's name does.
func (i *instrumentation) metricLabels(op fitz.Operation, failure error) metric.MeasurementOption {
	labels := labelsOf(op, failure)
	if i.namesRoute(op) {
		labels = append(labels, attribute.String(fitz.AttributeDestination, i.routes.admit(routeOf(op))))
	}
	return metric.WithAttributes(labels...)
}

// countMessages adds the messages of an operation or a handler to its counter, if it has one.
func (i *instrumentation) countMessages(ctx context.Context, op fitz.Operation, messages int, err error) {
	if name := conventions.Spans[op.Name].Counter; name != "" && messages > 0 {
		i.counters[name].Add(context.WithoutCancel(ctx), int64(messages), i.metricLabels(op, err))
	}
}

// countByQueue adds the messages of an operation to its counter. Received jobs count for their own queues, and not for
// the selector.
func (i *instrumentation) countByQueue(ctx context.Context, op fitz.Operation, err error) {
	routes := op.ReceivedRoutes()
	if len(routes) == 0 {
		i.countMessages(ctx, op, op.Messages(), err)
		return
	}
	counts := map[string]int{}
	for _, route := range routes {
		counts[route]++
	}
	for route, count := range counts {
		op.Route = route
		i.countMessages(ctx, op, count, err)
	}
}

// count adds an event to its counter, if it has one.
func (m *metrics) count(e fitz.Event) {
	ctx, labels := context.Background(), metric.WithAttributes(system)
	switch e.Name {
	case fitz.EventConnected:
		if e.Count > 1 {
			m.counters[fitz.MetricReconnects].Add(ctx, 1, labels)
		}
	case fitz.EventLeaseRenewed:
		m.counters[fitz.MetricLeaseRenewals].Add(ctx, 1, labels)
	case fitz.EventLeaseLost:
		m.counters[fitz.MetricLeaseLost].Add(ctx, 1, labels)
	case fitz.EventSubscriptionLost:
		m.counters[fitz.MetricSubscriptionDropped].Add(ctx, int64(e.Count), labels)
	}
}
