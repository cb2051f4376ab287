package golang

import (
	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// traits writes a method of MessageType for each trait of a request. The broker and the Go SDK share them.
func (g printer) traits() {
	for _, t := range descriptor.TraitDefinitions {
		var others []jen.Code
		for r := range g.All() {
			if r.Part == descriptor.RequestPart && !r.Operation.Twin && t.Of(r.Operation) != t.Plain {
				others = append(others, jen.Id(g.typeNumber(r)))
			}
		}
		method := source.Pascal(t.Name)
		g.f.Add(doc(method + " reports whether " + t.Doc + "."))
		g.f.Func().Params(jen.Id("t").Id("MessageType")).Id(method).Params().Bool().BlockFunc(func(b *jen.Group) {
			if len(others) > 0 {
				b.Switch(jen.Id("t")).Block(jen.Case(others...).Block(jen.Return(jen.Lit(!t.Plain))))
			}
			b.Return(jen.Lit(t.Plain))
		})
		g.f.Line()
	}
}
