package python

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// conventions writes the tables of spans and metrics for the OpenTelemetry adapter.
func (f *file) conventions() {
	truth := map[bool]string{true: "True", false: "False"}
	f.section()
	f.P("class SpanRule(%s):", f.use("typing", "NamedTuple"))
	f.docstring("    ", "What is recorded of one operation. The defaults describe a plain client span.")
	f.P("")
	f.P(`    type: str = ""`)
	f.P("    kind: str = %s", quoted(descriptor.ClientSpan))
	f.P("    route_in_name: bool = False")
	f.P("    batch: bool = False")
	f.P(`    counter: str = ""`)
	f.docstring("    ", "The metric that adds up its messages, if any.")
	f.section()
	f.P("%s = {", f.final("SPAN_RULES"))
	for _, s := range f.Spans() {
		f.P("    %s: SpanRule(%s, %s, %s, %s, %s),",
			quoted(s.Operation), quoted(s.Type), quoted(s.Kind), truth[s.RouteInName], truth[s.Batch], quoted(s.Counter))
	}
	f.P("}")
	f.docstring("", "The operations that differ from a plain client span.")
	for _, kind := range []string{"histogram", "counter"} {
		f.P("")
		f.P("%s = (", f.final(constant(kind+"s")))
		for _, i := range f.Instruments("python", kind) {
			f.P("    (%s, %s, %s),", quoted(i.Name), quoted(i.Unit), quoted(i.Description))
		}
		f.P(")")
		f.docstring("", "The name, unit and description of each "+kind+" that the SDK emits.")
	}
	f.P("")
	f.P("%s = [%s]", f.final("BUCKETS"), strings.Join(f.SDK.Telemetry.Buckets, ", "))
	f.docstring("", "The limits of the histograms' buckets, in seconds.")
}
