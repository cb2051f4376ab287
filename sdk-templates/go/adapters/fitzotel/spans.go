package fitzotel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitzotel/conventions"
)

var kinds = map[string]trace.SpanKind{
	"": trace.SpanKindClient, "client": trace.SpanKindClient, "server": trace.SpanKindServer,
	"producer": trace.SpanKindProducer, "consumer": trace.SpanKindConsumer,
}

// begin starts the span of an operation that the program has called. Of the SDK's own it only counts the messages.
func (i *instrumentation) begin(ctx context.Context, op fitz.Operation) (context.Context, func(error)) {
	if op.Background {
		return ctx, func(err error) { i.countMessages(ctx, op, op.Messages(), err) }
	}
	ctx, span, end := i.start(ctx, op, fitz.MetricOperationDuration)
	return ctx, func(err error) {
		if conventions.Spans[op.Name].Batch {
			span.SetAttributes(attribute.Int(fitz.AttributeBatchCount, op.Messages()))
		}
		for _, headers := range op.ReceivedHeaders() {
			if link := i.linkTo(headers); link.SpanContext.IsValid() {
				span.AddLink(link)
			}
		}
		i.countByQueue(ctx, op, err)
		end(err)
	}
}

// process starts the span of a handler, as a child of the sender's span. A job's span also links to it.
func (i *instrumentation) process(ctx context.Context, info fitz.ProcessInfo) (context.Context, func(error)) {
	ctx = i.currentPropagator().Extract(ctx, propagation.MapCarrier(info.Headers))
	op := fitz.Operation{Name: info.Name, Route: info.Route, Server: info.Server}
	var options []trace.SpanStartOption
	if info.Name == fitz.OpQueueProcess {
		options = append(options, trace.WithAttributes(
			attribute.String(fitz.AttributeMessageID, strconv.FormatUint(info.MessageID, 10)),
			attribute.Int64(fitz.AttributeAttempt, int64(info.Attempt))))
		if link := i.linkTo(info.Headers); link.SpanContext.IsValid() {
			options = append(options, trace.WithLinks(link))
		}
	}
	ctx, _, end := i.start(ctx, op, fitz.MetricProcessDuration, options...)
	return ctx, func(err error) {
		i.countMessages(ctx, op, 1, err)
		end(err)
	}
}

// step starts the span of one try of a step's function. It has no metric, because the names of steps contain IDs.
func (i *instrumentation) step(ctx context.Context, info fitz.StepInfo) (context.Context, func(error)) {
	ctx, span := i.tracer.Start(ctx, fitz.SpanPrefix+fitz.OpQueueStep, trace.WithSpanKind(trace.SpanKindInternal),
		trace.WithAttributes(system,
			attribute.String(fitz.AttributeOperation, fitz.OpQueueStep),
			attribute.String(fitz.AttributeDestination, info.Route),
			attribute.String(fitz.AttributeMessageID, strconv.FormatUint(info.MessageID, 10)),
			attribute.String(fitz.AttributeStepName, info.Step),
			attribute.Int(fitz.AttributeStepTry, info.Try)))
	return ctx, func(err error) { endSpan(span, err) }
}

// endSpan ends a span with the error of its work, which may be nil.
func endSpan(span trace.Span, err error) {
	if err != nil {
		span.SetAttributes(attribute.String(fitz.AttributeErrorType, errorType(err)))
		// Sprint survives a nil pointer, and exporters reject a batch with invalid UTF-8.
		span.SetStatus(codes.Error, strings.ToValidUTF8(fmt.Sprint(err), "\uFFFD"))
	}
	span.End()
}

// linkTo returns a link to the span that sent these headers. It is invalid if they have no trace context.
func (i *instrumentation) linkTo(headers map[string]string) trace.Link {
	return trace.LinkFromContext(i.currentPropagator().Extract(context.Background(), propagation.MapCarrier(headers)))
}

// start starts a span, and returns it with the function that ends it and records its duration in a histogram.
func (i *instrumentation) start(
	ctx context.Context, op fitz.Operation, histogram string, options ...trace.SpanStartOption,
) (context.Context, trace.Span, func(error)) {
	rule, name := conventions.Spans[op.Name], fitz.SpanPrefix+op.Name
	attributes, began := labelsOf(op, nil), time.Now()
	if route := routeOf(op); route != "" {
		attributes = append(attributes, attribute.String(fitz.AttributeDestination, route))
		if i.namesRoute(op) {
			name += " " + route
		}
	}
	options = append(options, trace.WithSpanKind(kinds[rule.Kind]), trace.WithAttributes(attributes...))
	ctx, span := i.tracer.Start(ctx, name, options...)
	return ctx, span, func(err error) {
		endSpan(span, err)
		i.histograms[histogram].Record(context.WithoutCancel(ctx), time.Since(began).Seconds(), i.metricLabels(op, err))
	}
}

// namesRoute reports whether an operation's route is in its span's name and in its metrics.
func (i *instrumentation) namesRoute(op fitz.Operation) bool {
	return conventions.Spans[op.Name].RouteInName && !i.omitRouteInSpanNames && op.Route != ""
}

// routeOf returns an operation's route as valid UTF-8, which exporters require.
func routeOf(op fitz.Operation) string { return strings.ToValidUTF8(op.Route, "\uFFFD") }

// labelsOf returns the attributes that a span shares with its metrics.
func labelsOf(op fitz.Operation, failure error) []attribute.KeyValue {
	labels := []attribute.KeyValue{system, attribute.String(fitz.AttributeOperation, op.Name)}
	if rule := conventions.Spans[op.Name]; rule.Type != "" {
		labels = append(labels, attribute.String(fitz.AttributeOperationType, rule.Type))
	}
	if failure != nil {
		labels = append(labels, attribute.String(fitz.AttributeErrorType, errorType(failure)))
	}
	first, _, _ := strings.Cut(op.Server, ",") // of a cluster's addresses
	host, digits, _ := net.SplitHostPort(first)
	port, err := strconv.Atoi(digits)
	if err != nil { // the path of a Unix socket
		return append(labels, attribute.String(fitz.AttributeServerAddress, first))
	}
	return append(labels, attribute.String(fitz.AttributeServerAddress, host), attribute.Int(fitz.AttributeServerPort, port))
}

// errorType returns an error's code, or else its Go type.
func errorType(err error) string {
	switch code := fitz.CodeOf(err); {
	case code != "":
		return string(code)
	case errors.Is(err, context.Canceled):
		return "cancelled"
	case errors.Is(err, context.DeadlineExceeded):
		return "deadline_exceeded"
	}
	return fmt.Sprintf("%T", err)
}
