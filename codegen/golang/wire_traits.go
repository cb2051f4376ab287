package golang

import (
	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// traits writes a method of MessageType for each trait of a request. The broker and the Go SDK share them.
func (g printer) traits() {
	for _, t := range []struct {
		name, method, doc string
		plain             bool
	}{
		{"priority", "Priority", "an SDK gives a request a window of its own (W-57)", false},
		{"may_overtake", "MayOvertake", "the broker may answer a request ahead of earlier ones (W-85)", false},
		{"waits_for_writer", "WaitsForWriter", "a request parks while its route has another writer (K-36)", false},
		{"waits_for_data", "WaitsForData", "a request may park while there is nothing to read", false},
		{"delays_drain", "DelaysDrain", "a client that drains or leaves a session waits for the reply (W-67)", true},
	} {
		var others []jen.Code
		for r := range g.All() {
			if r.Part != descriptor.RequestPart || r.Operation.Twin {
				continue
			}
			for _, trait := range r.Operation.Traits() {
				if trait.Name == t.name {
					others = append(others, jen.Id(g.typeNumber(r)))
				}
			}
		}
		g.f.Add(doc(t.method + " reports whether " + t.doc + "."))
		g.f.Func().Params(jen.Id("t").Id("MessageType")).Id(t.method).Params().Bool().BlockFunc(func(b *jen.Group) {
			if len(others) > 0 {
				b.Switch(jen.Id("t")).Block(jen.Case(others...).Block(jen.Return(jen.Lit(!t.plain))))
			}
			b.Return(jen.Lit(t.plain))
		})
		g.f.Line()
	}
}
