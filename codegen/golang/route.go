package golang

import (
	"fmt"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
)

// routeFiles makes package route: the grammar of each scheme as values of package pattern.
func routeFiles(p *descriptor.Protocol) ([]output.File, error) {
	g := newPrinter(p, routePath, "route.go")
	g.f.PackageComment("// Package route holds the grammar of the routes of each domain (routes.md). The values are read only.")
	g.f.Add(doc("The grammars."))
	g.f.Var().DefsFunc(func(v *jen.Group) {
		for _, s := range p.Routes.Schemes {
			v.Add(doc(g.schemeDoc(s)))
			v.Id(g.exported(s.Name)).Op("=").Qual(patternPath, "Grammar").Values(g.grammar(s)...)
		}
	})
	g.f.Line()
	g.f.Add(doc("ByScheme are the grammars by the scheme of their routes."))
	g.f.Var().Id("ByScheme").Op("=").Map(jen.String()).Op("*").Qual(patternPath, "Grammar").ValuesFunc(func(v *jen.Group) {
		for _, s := range p.Routes.Schemes {
			v.Line().Lit(s.Name).Op(":").Op("&").Id(g.exported(s.Name))
		}
		v.Line()
	})
	g.f.Line()
	g.f.Add(doc("Grammars lists them in the order of the specification."))
	g.f.Var().Id("Grammars").Op("=").Index(jen.Op("...")).Op("*").Qual(patternPath, "Grammar").ValuesFunc(func(v *jen.Group) {
		for _, s := range p.Routes.Schemes {
			v.Op("&").Id(g.exported(s.Name))
		}
	})
	return renderAll(g)
}

func (g printer) schemeDoc(s *model.Scheme) string {
	text := fmt.Sprintf("%s: routes of 1 to route_segments_max segments", g.exported(s.Name))
	if s.Depth > 0 {
		text = fmt.Sprintf("%s: routes of %d segments", g.exported(s.Name), s.Depth)
	}
	return descriptor.Sentence(text) + " " + clauses(s.Clauses...)
}

func (g printer) grammar(s *model.Scheme) []jen.Code {
	bound := func(name string) jen.Code { return jen.Qual(boundsPath, g.exported(name)) }
	p := &pairs{}
	p.text("Scheme", s.Name)
	p.add("Depth", jen.Lit(s.Depth))
	p.add("MaxBytes", bound(g.Routes.Bytes))
	p.add("MaxSegments", bound(g.Routes.Segments))
	if len(s.Reserved) > 0 {
		p.add("Reserved", literals(s.Reserved))
		p.add("ReservedFrom", jen.Lit(s.ReservedFrom))
	}
	if len(s.Shapes) > 0 {
		p.add("Shapes", literals(s.Shapes))
	}
	p.flag("AllowSchemeless", s.Schemeless)
	p.add("ContainmentSegmentsMax", bound(g.Routes.ContainmentSegments))
	p.add("ContainmentStatesMax", bound(g.Routes.ContainmentStates))
	return p.block()
}

// literals is a slice of texts.
func literals(texts []string) jen.Code {
	return jen.Index().String().ValuesFunc(func(v *jen.Group) {
		for _, t := range texts {
			v.Lit(t)
		}
	})
}
