// Command oteldriver is the conformance driver of the Go SDK with the feature opentelemetry. It records through fitzotel
// and OpenTelemetry's SDK, on which the usual driver cannot depend.
package main

import (
	"context"
	"log"
	"os"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/cmd/fitz-driver/driver"
	"github.com/fitzwire/fitz/generated/go/fitzotel"
	"github.com/fitzwire/fitz/internal/testenv/settle"
)

func main() {
	in, err := settle.Stdin()
	if err != nil {
		log.Fatal(err)
	}
	os.Exit(driver.RunRecording(in, os.Stdout, os.Stderr, newRecorder()))
}

type object = map[string]any

type recorder struct {
	spans   *tracetest.SpanRecorder
	metrics *sdkmetric.ManualReader
	options []fitzotel.Option
}

func newRecorder() recorder {
	spans := tracetest.NewSpanRecorder()
	metrics := sdkmetric.NewManualReader(sdkmetric.WithTemporalitySelector(sdkmetric.DeltaTemporalitySelector))
	return recorder{spans, metrics, []fitzotel.Option{
		fitzotel.WithTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))),
		fitzotel.WithMeterProvider(sdkmetric.NewMeterProvider(sdkmetric.WithReader(metrics))),
	}}
}

// Instrument is part of driver.Recorder. Each client gets its own option, and so its own sdk_metric_routes_max routes.
func (r recorder) Instrument() fitz.Option { return fitzotel.Instrument(r.options...) }

// Read is part of driver.Recorder.
func (r recorder) Read(ctx context.Context) (object, error) {
	spans, points := []object{}, []object{}
	for _, span := range r.spans.Ended() {
		spans = append(spans, describeSpan(span))
	}
	r.spans.Reset()
	var collected metricdata.ResourceMetrics
	err := r.metrics.Collect(ctx, &collected)
	for _, scope := range collected.ScopeMetrics {
		for _, m := range scope.Metrics {
			points = append(points, describePoints(m)...)
		}
	}
	return object{"spans": spans, "metrics": points}, err
}

func describeSpan(span sdktrace.ReadOnlySpan) object {
	links := []string{}
	for _, link := range span.Links() {
		links = append(links, link.SpanContext.SpanID().String())
	}
	return object{
		"name": span.Name(), "kind": span.SpanKind().String(), "failed": span.Status().Code == codes.Error,
		"id": span.SpanContext().SpanID().String(), "parent": span.Parent().SpanID().String(), "links": links,
		"attributes": valuesOf(span.Attributes()),
	}
}

func describePoints(m metricdata.Metrics) (points []object) {
	add := func(attributes attribute.Set, value any, buckets []float64) {
		points = append(points, object{
			"name": m.Name, "unit": m.Unit, "description": m.Description,
			"attributes": valuesOf(attributes.ToSlice()), "value": value, "buckets": buckets,
		})
	}
	switch data := m.Data.(type) {
	case metricdata.Sum[int64]:
		for _, point := range data.DataPoints {
			add(point.Attributes, point.Value, nil)
		}
	case metricdata.Histogram[float64]:
		for _, point := range data.DataPoints {
			add(point.Attributes, point.Count, point.Bounds)
		}
	}
	return points
}

func valuesOf(attributes []attribute.KeyValue) object {
	values := object{}
	for _, one := range attributes {
		values[string(one.Key)] = one.Value.AsInterface()
	}
	return values
}
