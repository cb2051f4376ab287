package rust

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// conventions writes the tables of spans and metrics.
func (f *file) conventions() error {
	const unused = `#[cfg_attr(not(feature = "opentelemetry"), allow(dead_code))]`
	f.P("")
	f.P("/// What is recorded of one operation.")
	f.P(unused)
	f.P("pub struct SpanRule {")
	f.P("    pub operation_type: Option<&'static str>,")
	f.P("    pub kind: &'static str,")
	f.P("    pub route_in_name: bool,")
	f.P("    /// Whether it has a message count.")
	f.P("    pub batch: bool,")
	f.P("    /// The metric that adds up its messages.")
	f.P("    pub counter: Option<&'static str>,")
	f.P("}")
	optional := func(text string) string {
		if text == "" {
			return "None"
		}
		return "Some(" + quoted(text) + ")"
	}
	arm := func(pattern string, s descriptor.Span) {
		f.P("        %s => &SpanRule { operation_type: %s, kind: %s, route_in_name: %t, batch: %t, counter: %s },",
			pattern, optional(s.Type), quoted(s.Kind), s.RouteInName, s.Batch, optional(s.Counter))
	}
	f.P("")
	f.P("/// Returns the rule of an operation.")
	f.P("pub fn span_rule(operation: &str) -> &'static SpanRule {")
	f.P("    match operation {")
	for _, s := range f.Spans() {
		arm(quoted(s.Operation), s)
	}
	arm("_", descriptor.Span{Kind: descriptor.ClientSpan})
	f.P("    }")
	f.P("}")
	for _, kind := range []string{"histogram", "counter"} {
		f.P("")
		f.P("/// The name, unit and description of each %s that the SDK emits.", kind)
		f.P(unused)
		f.P("pub const %s: &[(&str, &str, &str)] = &[", constant(kind+"s"))
		for _, i := range f.Instruments("rust", kind) {
			f.P("    (%s, %s, %s),", quoted(i.Name), quoted(i.Unit), quoted(i.Description))
		}
		f.P("];")
	}
	var limits []string
	for _, limit := range f.SDK.Telemetry.Buckets {
		limits = append(limits, limit+"_f64")
	}
	f.P("")
	f.P("/// The limits of the histograms' buckets, in seconds.")
	f.P(unused)
	f.P("pub const BUCKETS: &[f64] = &[%s];", strings.Join(limits, ", "))
	return nil
}
