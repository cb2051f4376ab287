// Package fitzotel connects a Fitz client to OpenTelemetry:
//
//	client, err := fitz.Connect(ctx, url, fitzotel.Instrument())
//
// Each operation and each handler of a job or a call gets a span and a duration, named by the messaging conventions. The
// trace context travels in the headers of jobs, stream records and calls, so a handler continues its sender's trace.
// Each try of a flow's step gets a span below its handler's. Polls and renewals make no spans. Counters report sent and
// consumed messages, reconnects, lease renewals, lost leases and dropped notifications.
package fitzotel

import (
	"context"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// scope is the instrumentation scope of all spans and metrics.
const scope = "github.com/fitzwire/fitz/generated/go/fitzotel"

// Option changes what Instrument uses. A nil argument selects the default.
type Option func(*config)

type config struct {
	tracers    trace.TracerProvider
	meters     metric.MeterProvider
	propagator propagation.TextMapPropagator

	omitRouteInSpanNames bool
}

// WithTracerProvider replaces the global tracer provider.
func WithTracerProvider(p trace.TracerProvider) Option { return func(c *config) { c.tracers = p } }

// WithMeterProvider replaces the global meter provider.
func WithMeterProvider(p metric.MeterProvider) Option { return func(c *config) { c.meters = p } }

// WithPropagator replaces the global propagator. While the program has set neither, W3C trace context is used. To send
// no headers, pass an empty propagation.NewCompositeTextMapPropagator.
func WithPropagator(p propagation.TextMapPropagator) Option {
	return func(c *config) { c.propagator = p }
}

// WithOmitRouteInSpanNames leaves the route out of every span's name, so that "fitz.queue.send queue://acme/jobs/mail"
// becomes "fitz.queue.send". The route stays an attribute of the span, but is left out of metrics too.
func WithOmitRouteInSpanNames() Option { return func(c *config) { c.omitRouteInSpanNames = true } }

// Instrument returns the option of fitz.Connect that records spans and metrics. The global providers may be set before
// or after it. The program's own fitz.WithHooks and the client's logs work as they do without it.
func Instrument(options ...Option) fitz.Option {
	var c config
	for _, option := range options {
		option(&c)
	}
	if c.tracers == nil {
		c.tracers = otel.GetTracerProvider()
	}
	if c.meters == nil {
		c.meters = otel.GetMeterProvider()
	}
	i := &instrumentation{
		config: c, tracer: c.tracers.Tracer(scope), metrics: newMetrics(c.meters.Meter(scope)),
		routes: metricRoutes{named: map[string]bool{}},
	}
	return fitz.WithInstrumentation(fitz.Hooks{
		Begin: i.begin, Process: i.process, Step: i.step, Inject: i.inject, Event: i.count,
	})
}

// instrumentation implements the hooks.
type instrumentation struct {
	config
	metrics
	tracer trace.Tracer
	routes metricRoutes
}

func (i *instrumentation) inject(ctx context.Context, headers map[string]string) {
	i.currentPropagator().Inject(ctx, propagation.MapCarrier(headers))
}

// currentPropagator returns the propagator to use. OpenTelemetry's default carries nothing, so it would end every trace
// at the broker.
func (i *instrumentation) currentPropagator() propagation.TextMapPropagator {
	if i.propagator != nil {
		return i.propagator
	}
	if global := otel.GetTextMapPropagator(); len(global.Fields()) > 0 {
		return global
	}
	return propagation.TraceContext{}
}
