package golang

import (
	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/output"
)

// methodFiles prints the methods of the clients of all domains, and the function by which the driver calls them.
func methodFiles(p *descriptor.Protocol) ([]output.File, error) {
	methods, calls := sdkGen{newPrinter(p, sdkPath, "methods.go")}, sdkGen{newPrinter(p, driverPath+"/methods", "call.go")}
	for _, op := range p.Methods() {
		methods.result(op)
		methods.method(op)
	}
	calls.calls()
	return renderAll(methods.printer, calls.printer)
}

func (g sdkGen) publicType(f *descriptor.Field) *jen.Statement {
	if f.Milliseconds() > 0 {
		return jen.Qual("time", "Duration")
	}
	return g.goType(f, false)
}

func (g sdkGen) result(op *descriptor.Operation) {
	if op.Method.Result == "" {
		return
	}
	name := g.exported(op.Method.Result)
	g.f.Add(doc(name + " is " + descriptor.Lower(op.ResultComment()) + "."))
	g.f.Type().Id(name).StructFunc(func(s *jen.Group) {
		for _, f := range op.Reply.Values() {
			s.Id(g.fieldName(f)).Add(g.publicType(f)).Comment(remark(f.MethodComment()))
		}
	})
}

func (g sdkGen) method(op *descriptor.Operation) {
	name, fields := g.exported(op.SDKName), op.Request.Values()
	operation, subject := jen.Qual(sdkNamesPath, g.operationName(op)+"Operation"), jen.Id(g.local(fields[0].Name))
	text, parameters := []string{name + ": " + descriptor.Lower(op.Doc) + ". " + op.Refusals()}, []jen.Code{ctxParam()}
	for _, f := range fields {
		text = append(text, g.local(f.Name)+": "+f.MethodComment())
		parameters = append(parameters, jen.Id(g.local(f.Name)).Add(g.publicType(f)))
	}
	var result, empty, value jen.Code
	keep := jen.List(jen.Id("_"), jen.Err()).Op("=")
	if typ := g.exported(op.Method.Result); typ != "" {
		values := jen.Dict{}
		for _, f := range op.Reply.Values() {
			from := jen.Id("r").Dot(g.fieldName(f))
			if ms := f.Milliseconds(); ms > 0 {
				from = jen.Qual(sdkNamesPath, "Time").Call(from, jen.Lit(ms))
			}
			values[jen.Id(g.fieldName(f))] = from
		}
		result, empty, value = jen.Id("_").Id(typ), jen.Id(typ).Values(), jen.Id(typ).Values(values)
		keep = jen.List(jen.Id("r"), jen.Err()).Op(":=")
	}
	client := func() *jen.Statement { return jen.Id("c").Dot("client") }
	g.f.Line()
	g.f.Add(doc(text...))
	g.f.Func().Params(self("c", g.exported(op.Domain.Name)+"Client")).Id(name).Params(parameters...).
		Params(result, jen.Err().Error()).BlockFunc(func(b *jen.Group) {
		b.List(jen.Id("ctx"), jen.Id("endSpan")).Op(":=").Add(client()).Dot("begin").
			Call(jen.Id("ctx"), jen.Op("&").Add(operation), subject)
		b.Defer().Func().Params().Block(jen.Id("endSpan").Call(jen.Err())).Call()
		b.Var().Id("v").Add(wireType(g.typeName(op.Request)))
		for _, f := range fields {
			to, from := jen.Id("v").Dot(g.fieldName(f)), g.local(f.Name)
			if f.Milliseconds() == 0 {
				b.Add(to).Op("=").Id(from)
				continue
			}
			b.List(to, jen.Err()).Op("=").Qual(sdkNamesPath, "Units").Types(g.goType(f, false)).
				Call(jen.Lit(from), jen.Id(from), jen.Lit(f.Milliseconds()))
			b.If(jen.Err().Op("!=").Nil()).Block(
				jen.Return(empty, jen.Id("in").Call(jen.Lit(op.Text()), subject, jen.Id("invalid").Call(jen.Err()))))
		}
		b.Add(keep).Qual(sdkNamesPath, g.operationName(op)).
			Call(jen.Id("ctx"), jen.Id("anySession").Values(client()), jen.Op("&").Id("v"))
		b.Return(value, jen.Err())
	})
	g.f.Line()
}

func (g sdkGen) calls() {
	g.f.PackageComment("// Package methods lets the conformance driver call the methods that are printed from the specification.")
	g.f.Add(doc("Call calls a method by its name. Arguments and results are texts, as the driver protocol has them."))
	g.f.Func().Id("Call").
		Params(ctxParam(), jen.Id("c").Op("*").Qual(sdkPath, "Client"), jen.Id("name").String(), jen.Id("v").Index().String()).
		Params(jen.Index().Any(), jen.Error()).BlockFunc(func(b *jen.Group) {
		for _, op := range g.Methods() {
			b.If(jen.Id("name").Op("==").Lit(op.Text()).Op("&&").Len(jen.Id("v")).Op("==").Lit(len(op.Request.Values()))).
				BlockFunc(func(b *jen.Group) { g.call(b, op) })
		}
		b.Return(jen.Nil(), jen.Qual("fmt", "Errorf").
			Call(jen.Lit("there is no method %s with %d arguments"), jen.Id("name"), jen.Len(jen.Id("v"))))
	})
}

// call writes the call of one method.
func (g sdkGen) call(b *jen.Group, op *descriptor.Operation) {
	arguments := []jen.Code{jen.Id("ctx")}
	for i, f := range op.Request.Values() {
		value := jen.Id("v").Index(jen.Lit(i))
		switch name := "arg" + g.fieldName(f); f.Kind {
		case descriptor.Blob:
			value = jen.Index().Byte().Call(value)
		case descriptor.Number, descriptor.Boolean:
			b.Var().Id(name).Add(g.publicType(f))
			b.If(jen.List(jen.Id("_"), jen.Err()).Op(":=").Qual("fmt", "Sscan").Call(value, jen.Op("&").Id(name)),
				jen.Err().Op("!=").Nil()).Block(jen.Return(jen.Nil(), jen.Err()))
			if value = jen.Id(name); f.Milliseconds() > 0 {
				value.Op("*").Qual("time", "Millisecond")
			}
		}
		arguments = append(arguments, value)
	}
	call := jen.Id("c").Dot(g.exported(op.Domain.Name)).Call().Dot(g.exported(op.SDKName)).Call(arguments...)
	if op.Method.Result == "" {
		b.Return(jen.Index().Any().Values(), call)
		return
	}
	b.List(jen.Id("r"), jen.Err()).Op(":=").Add(call)
	b.Id("out").Op(":=").Make(jen.Index().Any(), jen.Lit(len(op.Reply.Values())))
	for i, f := range op.Reply.Values() {
		value := jen.Id("r").Dot(g.fieldName(f))
		if f.Milliseconds() > 0 {
			value.Dot("Milliseconds").Call()
		} else if f.Kind == descriptor.Blob {
			value = jen.String().Call(value)
		}
		set := jen.Id("out").Index(jen.Lit(i)).Op("=").Qual("fmt", "Sprint").Call(value)
		if f.When != nil {
			set = jen.If(jen.Id("r").Dot(g.fieldName(f.When))).Block(set)
		}
		b.Add(set)
	}
	b.Return(jen.Id("out"), jen.Err())
}
