package golang

import (
	"slices"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
)

// plainFiles prints the table from which fitz request calls operations by name.
func plainFiles(p *descriptor.Protocol) ([]output.File, error) {
	g := sdkGen{newPrinter(p, sdkNamesPath, "plain.go")}
	g.f.Add(doc("PlainOperations returns the operations that one request and its reply complete, in the order of the specification."))
	g.f.Func().Id("PlainOperations").Params().Index().Id("PlainOperation").Block(
		jen.Return(jen.Index().Id("PlainOperation").ValuesFunc(func(rows *jen.Group) {
			for _, d := range p.Domains {
				for _, op := range d.Operations {
					if isPlain(op) {
						rows.Line().Values(g.plainOperation(op))
					}
				}
			}
			rows.Line()
		})))
	return renderAll(g.printer)
}

// isPlain reports whether an operation has exactly one reply, which holds no secret, and neither makes nor ends a
// registration.
func isPlain(op *descriptor.Operation) bool {
	feed := op.Domain.Feed()
	registration := op.Registers != "" || feed != nil && feed.Unsubscribe == op || op.Access != nil && op.Access.Level == "serve"
	return op.HasOneReply() && !registration &&
		!slices.ContainsFunc(op.Reply.Fields, func(f *descriptor.Field) bool { return f.Role == "secret" })
}

func (g sdkGen) plainOperation(op *descriptor.Operation) jen.Dict {
	defaults := jen.Dict{}
	for _, f := range op.Request.Fields {
		if f.Presence.Kind != model.Tail || f.Default == nil || f.Default.Value == 0 {
			continue
		}
		value := f.Default.Literal()
		if f.Kind == descriptor.Boolean {
			value = "true"
		}
		defaults[jen.Id(g.fieldName(f))] = jen.Op(value)
	}
	return jen.Dict{
		jen.Id("Operation"): jen.Op("&").Id(g.operationName(op) + "Operation"),
		jen.Id("Refusals"):  jen.Lit(op.Refusals()),
		jen.Id("Request"):   jen.Op("&").Add(wireType(g.typeName(op.Request))).Values(defaults),
		jen.Id("Reply"):     jen.New(wireType(g.typeName(op.Reply))),
	}
}
