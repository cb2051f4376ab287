package golang

import (
	"fmt"
	"strings"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
)

const (
	prometheusPath = "github.com/prometheus/client_golang/prometheus"
	promautoPath   = prometheusPath + "/promauto"
)

// metricsFiles makes package metrics: one struct of collectors for each group.
func metricsFiles(p *descriptor.Protocol) ([]output.File, error) {
	g := newPrinter(p, metricsPath, "metrics.go")
	g.f.PackageComment("// Package metrics holds the collectors of the broker, one struct for each domain or layer. Labels never hold owners or session numbers, and routes only under a limit.")
	for _, group := range p.Metrics {
		g.metricGroup(group)
	}
	return renderAll(g)
}

func (g printer) metricGroup(group *model.MetricGroup) {
	typ := g.exported(group.Name)
	g.f.Add(doc(fmt.Sprintf("%s are the collectors of the group %s.", typ, group.Name)))
	g.f.Type().Id(typ).StructFunc(func(s *jen.Group) {
		for _, m := range group.Metrics {
			s.Add(doc(g.metricDoc(group, m)))
			s.Id(g.metricField(group, m)).Add(metricType(m))
		}
	})
	g.f.Line()
	g.f.Add(doc(fmt.Sprintf("New%s makes the collectors and registers them; with a nil Registerer they are not registered. It panics when one of them is registered already.", typ)))
	p := &pairs{}
	for _, m := range group.Metrics {
		p.add(g.metricField(group, m), newMetric(m))
	}
	g.f.Func().Id("New"+typ).Params(jen.Id("reg").Qual(prometheusPath, "Registerer")).Op("*").Id(typ).Block(
		jen.Id("factory").Op(":=").Qual(promautoPath, "With").Call(jen.Id("reg")),
		jen.Return(jen.Op("&").Id(typ).Values(p.block()...)),
	)
	g.f.Line()
}

// metricField is the metric without the prefixes that its struct implies.
func (g printer) metricField(group *model.MetricGroup, m *model.Metric) string {
	name := strings.TrimPrefix(m.Name, g.Spec.Protocol+"_")
	return g.exported(strings.TrimPrefix(name, group.Name+"_"))
}

func (g printer) metricDoc(group *model.MetricGroup, m *model.Metric) string {
	text := fmt.Sprintf("%s is %s: %s", g.metricField(group, m), m.Name, descriptor.Lower(m.Doc))
	if len(m.Labels) > 0 {
		text += "; labels: " + strings.Join(m.Labels, ", ")
	}
	return descriptor.Sentence(text)
}

func metricType(m *model.Metric) jen.Code {
	name := descriptor.Capital(m.Type)
	if len(m.Labels) > 0 {
		return jen.Op("*").Qual(prometheusPath, name+"Vec")
	}
	return jen.Qual(prometheusPath, name)
}

func newMetric(m *model.Metric) jen.Code {
	name := descriptor.Capital(m.Type)
	opts := &pairs{}
	opts.text("Name", m.Name)
	opts.text("Help", m.Doc)
	if len(m.Buckets) > 0 {
		opts.add("Buckets", jen.Index().Float64().ValuesFunc(func(v *jen.Group) {
			for _, b := range m.Buckets {
				v.Lit(b)
			}
		}))
	}
	args := []jen.Code{jen.Qual(prometheusPath, name+"Opts").Values(opts.line()...)}
	if len(m.Labels) > 0 {
		name += "Vec"
		args = append(args, literals(m.Labels))
	}
	return jen.Id("factory").Dot("New" + name).Call(args...)
}
