package typescript

import "strings"

// conventions writes the tables of spans and metrics for the OpenTelemetry adapter.
func (f *file) conventions() error {
	f.P("")
	f.P("/** What is recorded of one operation. */")
	f.P("export interface SpanRule {")
	f.P("  readonly type: string;")
	f.P("  readonly kind: 'client' | 'producer' | 'consumer' | 'server';")
	f.P("  readonly routeInName: boolean;")
	f.P("  /** Whether it has a message count. */")
	f.P("  readonly batch: boolean;")
	f.P("  /** The metric that adds up its messages, or empty. */")
	f.P("  readonly counter: string;")
	f.P("}")
	f.P("")
	f.P("/** The operations that differ from a plain client span. */")
	f.P("export const spanRules: Readonly<Record<string, SpanRule>> = {")
	for _, s := range f.Spans() {
		f.P("  %s: { type: %s, kind: %s, routeInName: %t, batch: %t, counter: %s },",
			quoted(s.Operation), quoted(s.Type), quoted(s.Kind), s.RouteInName, s.Batch, quoted(s.Counter))
	}
	f.P("};")
	for _, kind := range []string{"histogram", "counter"} {
		f.P("")
		f.P("/** Each %s that the SDK emits. */", kind)
		f.P("export const %ss: readonly { name: string; unit: string; description: string }[] = [", kind)
		for _, i := range f.Instruments("typescript", kind) {
			f.P("  { name: %s, unit: %s, description: %s },", quoted(i.Name), quoted(i.Unit), quoted(i.Description))
		}
		f.P("];")
	}
	f.P("")
	f.P("/** The limits of the histograms' buckets, in seconds. */")
	f.P("export const buckets: readonly number[] = [%s];", strings.Join(f.SDK.Telemetry.Buckets, ", "))
	return nil
}
