package golang

import (
	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// upperCapabilities is the field of a hello, or of a struct in it, that holds the bits 32 to 63.
const upperCapabilities = "more_capabilities"

// helloCapabilities writes the methods that join and split the two halves of a hello's capabilities.
func (g printer) helloCapabilities(r *descriptor.Record) {
	lower := r.Find("capabilities")
	if r.Message == nil || lower == nil || lower.Format != "capabilities" {
		return
	}
	upper, field := g.upperHalf(r)
	if field == nil {
		return // it is no hello
	}
	all := jen.Id("m").Dot("Capabilities").Op("&").Qual("math", "MaxUint32").Op("|").Id("Capabilities").Call(upper).Op("<<").Lit(32)
	set := []jen.Code{
		jen.Id("m").Dot("Capabilities").Op("=").Id("all").Op("&").Qual("math", "MaxUint32"),
		upper.Clone().Op("=").Add(g.goType(field, false)).Call(jen.Id("all").Op(">>").Lit(32)),
	}
	for _, typ := range []string{g.typeName(r), g.typeName(r) + "View"} {
		g.f.Add(doc("AllCapabilities returns the 64 bits of the hello."))
		g.f.Func().Params(self("m", typ)).Id("AllCapabilities").Params().Id("Capabilities").Block(jen.Return(all))
		g.f.Line()
	}
	g.f.Add(doc("SetCapabilities sets the 64 bits of the hello."))
	g.f.Func().Params(self("m", g.typeName(r))).Id("SetCapabilities").Params(jen.Id("all").Id("Capabilities")).Block(set...)
	g.f.Line()
}

// upperHalf returns the field with the bits 32 to 63, and its expression in the hello m. Other messages have none.
func (g printer) upperHalf(hello *descriptor.Record) (*jen.Statement, *descriptor.Field) {
	for _, f := range hello.Fields {
		if f.Name == upperCapabilities {
			return jen.Id("m").Dot(g.fieldName(f)), f
		}
		if f.Kind != descriptor.Structure {
			continue
		}
		if inner := f.Record.Find(upperCapabilities); inner != nil {
			return jen.Id("m").Dot(g.fieldName(f)).Dot(g.fieldName(inner)), inner
		}
	}
	return nil, nil
}
