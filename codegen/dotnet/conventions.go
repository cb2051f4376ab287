package dotnet

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// conventions writes the tables of spans and metrics.
func (f *file) conventions() error {
	optional := func(text string) string {
		if text == "" {
			return "null"
		}
		return quoted(text)
	}
	f.P("")
	f.P("/// <summary>The spans and metrics that a client emits.</summary>")
	f.P("internal static class TelemetryConventions")
	f.P("{")
	f.P("    /// <summary>What is recorded of one operation. Counter is the metric that adds up its messages.</summary>")
	f.P("    internal readonly record struct SpanRule(")
	f.P("        string? Type, System.Diagnostics.ActivityKind Kind, bool RouteInName, bool Batch, string? Counter);")
	arm := func(pattern string, s descriptor.Span) {
		f.P("        %s => new(%s, System.Diagnostics.ActivityKind.%s, %t, %t, %s),",
			pattern, optional(s.Type), source.Pascal(s.Kind), s.RouteInName, s.Batch, optional(s.Counter))
	}
	f.P("")
	f.P("    /// <summary>Returns the rule of an operation.</summary>")
	f.P("    internal static SpanRule Of(string operation) => operation switch")
	f.P("    {")
	for _, s := range f.Spans() {
		arm(quoted(s.Operation), s)
	}
	arm("_", descriptor.Span{Kind: descriptor.ClientSpan})
	f.P("    };")
	for _, kind := range []string{"histogram", "counter"} {
		f.P("")
		f.P("    /// <summary>Each %s that the SDK emits.</summary>", kind)
		f.P("    internal static (string Name, string? Unit, string Description)[] %ss =>", source.Pascal(kind))
		f.P("    [")
		for _, i := range f.Instruments("dotnet", kind) {
			f.P("        (%s, %s, %s),", quoted(i.Name), optional(i.Unit), quoted(i.Description))
		}
		f.P("    ];")
	}
	f.P("")
	f.P("    /// <summary>The limits of the histograms' buckets, in seconds.</summary>")
	f.P("    internal static double[] Buckets => [%s];", strings.Join(f.SDK.Telemetry.Buckets, ", "))
	f.P("}")
	return nil
}
