package golang

import (
	"slices"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// beyondFormat generates the check of capabilities against the data format of a cluster.
func (g printer) beyondFormat() {
	g.f.Add(doc("Beyond returns those of the capabilities that a broker cannot store in a data format."))
	g.f.Func().Params(jen.Id("c").Id("Capabilities")).Id("Beyond").Params(jen.Id("format").Uint64()).Id("Capabilities").
		BlockFunc(func(b *jen.Group) {
			b.Var().Id("later").Id("Capabilities")
			for _, k := range g.Wire.Capabilities {
				if k.Format > 0 {
					b.If(jen.Id("format").Op("<").Lit(k.Format)).Block(jen.Id("later").Op("|=").Id(g.capabilityName(k)))
				}
			}
			b.Return(jen.Id("c").Op("&").Id("later"))
		})
	g.f.Line()
}

// storedMethods generates what the broker needs to know about a struct of stored fields.
func (g printer) storedMethods(r *descriptor.Record) {
	if r.Domain == nil || !slices.Contains(r.Domain.StoredFields, r) {
		return
	}
	g.f.Add(doc("Needs returns the capabilities of the present fields. It is 0 if a row need not have this part."))
	g.f.Func().Params(self("m", g.typeName(r))).Id("Needs").Params().Params(jen.Id("needs").Id("Capabilities")).
		BlockFunc(func(b *jen.Group) {
			for _, f := range r.Fields {
				b.If(g.present(f)).Block(jen.Id("needs").Op("|=").Id("Cap" + g.exported(f.Needs)))
			}
			b.Return(jen.Id("needs"))
		})
	g.f.Line()
	size := jen.Lit(0)
	for _, f := range r.Fields {
		if f.Kind == descriptor.Text {
			size.Op("+").Len(jen.Id("m").Dot(g.fieldName(f)))
		}
	}
	g.f.Add(doc("StringBytes returns the length of all its strings."))
	g.f.Func().Params(self("m", g.typeName(r))).Id("StringBytes").Params().Int().Block(jen.Return(size))
	g.f.Line()
}
