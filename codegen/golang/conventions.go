package golang

import (
	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/output"
)

// conventionsPath is in the module of the OpenTelemetry adapter, so that the tables always have the adapter's version.
const conventionsPath = generatedPath + "fitzotel/conventions"

// conventionFiles generates the tables of spans and metrics for the OpenTelemetry adapter.
func conventionFiles(p *descriptor.Protocol) ([]output.File, error) {
	g := newPrinter(p, conventionsPath, "conventions.go")
	f := g.f
	f.PackageComment("// Package conventions has the spans and metrics that fitzotel emits. It is no supported API.")
	f.Add(doc("Span describes what is recorded of one operation."))
	f.Type().Id("Span").Struct(
		jen.List(jen.Id("Type"), jen.Id("Kind")).String(),
		jen.Id("RouteInName").Bool(),
		jen.Id("Batch").Bool().Comment("it has a message count"),
		jen.Id("Counter").String().Comment("the metric that adds up its messages, if any"),
	)
	f.Add(doc("Spans has the operations that differ from a plain client span."))
	f.Var().Id("Spans").Op("=").Map(jen.String()).Id("Span").Values(jen.DictFunc(func(rows jen.Dict) {
		for _, s := range p.Spans() {
			rows[jen.Lit(s.Operation)] = jen.Values(
				jen.Lit(s.Type), jen.Lit(s.Kind), jen.Lit(s.RouteInName), jen.Lit(s.Batch), jen.Lit(s.Counter))
		}
	}))
	f.Add(doc("Instrument describes a metric."))
	f.Type().Id("Instrument").Struct(jen.List(jen.Id("Unit"), jen.Id("Description")).String())
	for _, table := range []struct{ name, kind string }{{"Histograms", "histogram"}, {"Counters", "counter"}} {
		f.Add(doc(table.name + " has each " + table.kind + " by its name."))
		f.Var().Id(table.name).Op("=").Map(jen.String()).Id("Instrument").Values(jen.DictFunc(func(rows jen.Dict) {
			for _, i := range p.Instruments("go", table.kind) {
				rows[jen.Lit(i.Name)] = jen.Values(jen.Lit(i.Unit), jen.Lit(i.Description))
			}
		}))
	}
	f.Add(doc("Buckets are the limits of the histograms' buckets, in seconds."))
	f.Var().Id("Buckets").Op("=").Index().Float64().ValuesFunc(func(limits *jen.Group) {
		for _, limit := range p.SDK.Telemetry.Buckets {
			limits.Op(limit)
		}
	})
	return renderAll(g)
}
