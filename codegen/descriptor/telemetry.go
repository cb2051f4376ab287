package descriptor

import (
	"math"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/codegen/model"
)

// ClientSpan is the kind of a span for which the specification names no other.
const ClientSpan = "client"

// Span describes what telemetry records of one operation.
type Span struct {
	Operation   string
	Type        string // such as send; empty if it moves no messages
	Kind        string // such as producer
	RouteInName bool
	Batch       bool   // it has a message count
	Counter     string // the metric that adds up its messages, if any
}

// Spans returns the operations that differ from a plain client span, sorted by name.
func (p *Protocol) Spans() []Span {
	t := &p.SDK.Telemetry
	names := slices.Concat(keysOf(t.OperationTypes), keysOf(t.SpanKinds), t.RouteInName, t.Batches)
	slices.Sort(names)
	var spans []Span
	for _, name := range slices.Compact(names) {
		span := Span{
			Operation: name, Type: valueOr(t.OperationTypes, name, ""), Kind: valueOr(t.SpanKinds, name, ClientSpan),
			RouteInName: slices.Contains(t.RouteInName, name), Batch: slices.Contains(t.Batches, name),
		}
		for _, metric := range t.Metrics {
			if slices.Contains(metric.Counts, span.Type) {
				span.Counter = metric.Text
			}
		}
		spans = append(spans, span)
	}
	return spans
}

// Instrument is a metric as an SDK creates it.
type Instrument struct{ Name, Unit, Description string }

// Instruments returns the metrics of a kind, such as counter, that the SDK of a language emits.
func (p *Protocol) Instruments(language, kind string) []Instrument {
	var all []Instrument
	for _, metric := range p.SDK.Telemetry.Metrics {
		if metric.Kind == kind && (!metric.Partial || slices.Contains(metric.SDKs, language)) {
			all = append(all, InstrumentOf(metric))
		}
	}
	return all
}

// InstrumentOf describes a metric. A plain number gets no unit, because some exporters add the unit 1 to the name.
func InstrumentOf(metric *model.TelemetryName) Instrument {
	instrument := Instrument{Name: metric.Text, Description: Sentence(metric.Doc)}
	if metric.Unit != "1" {
		instrument.Unit = metric.Unit
	}
	return instrument
}

// checkTelemetry rejects what the schema cannot: unknown operations, ambiguous entries and unordered buckets.
func (p *Protocol) checkTelemetry() error {
	t, known := &p.SDK.Telemetry, p.OperationNames()
	for _, list := range [][]string{keysOf(t.OperationTypes), keysOf(t.SpanKinds), t.RouteInName, t.Batches} {
		for i, name := range list {
			if !slices.ContainsFunc(known, func(op *model.TelemetryName) bool { return op.Text == name }) {
				return Errorf(p.SDK.Pos, "telemetry names the operation %s, which does not exist", name)
			}
			if slices.Contains(list[:i], name) {
				return Errorf(p.SDK.Pos, "telemetry lists the operation %s twice", name)
			}
		}
	}
	var counted []string
	for _, metric := range t.Metrics {
		for _, operationType := range metric.Counts {
			if metric.Kind != "counter" || slices.Contains(counted, operationType) {
				return Errorf(metric.Pos, "%s is not the one counter of %s operations", metric.Text, operationType)
			}
			counted = append(counted, operationType)
		}
	}
	previous := 0.0
	for _, text := range t.Buckets {
		limit, err := strconv.ParseFloat(text, 64)
		if err != nil || limit <= previous || math.IsInf(limit, 0) {
			return Errorf(p.SDK.Pos, "the telemetry bucket %s must be a decimal number above %v", text, previous)
		}
		previous = limit
	}
	return nil
}

func keysOf(pairs []model.KeyValue) (keys []string) {
	for _, pair := range pairs {
		keys = append(keys, pair.Key)
	}
	return keys
}

func valueOr(pairs []model.KeyValue, key, otherwise string) string {
	if i := slices.IndexFunc(pairs, func(pair model.KeyValue) bool { return pair.Key == key }); i >= 0 {
		return pairs[i].Value
	}
	return otherwise
}
