package fitzotel

import (
	"context"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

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

// countMessages adds the messages of an operation or a handler to its counter, if it has one.
func (m *metrics) countMessages(ctx context.Context, op fitz.Operation, messages int, err error) {
	if name := conventions.Spans[op.Name].Counter; name != "" && messages > 0 {
		m.counters[name].Add(context.WithoutCancel(ctx), int64(messages), metric.WithAttributes(labelsOf(op, err)...))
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
