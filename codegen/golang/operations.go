package golang

import (
	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/output"
)

// operationFiles prints one typed function for every request of every domain, and for what a client answers to the broker.
func operationFiles(p *descriptor.Protocol) ([]output.File, error) {
	var files []printer
	for _, d := range p.Domains {
		g := sdkGen{newPrinter(p, sdkNamesPath, d.Name+"_operations.go")} // as a suffix, a name such as test or js would exclude the file
		checks := map[string]bool{}
		for _, op := range d.Operations {
			g.operation(op.Request, op.Reply, op.Text(), op.ReadOnly, g.operationDoc(op), checks)
		}
		if feed := d.Feed(); feed != nil {
			g.feed(feed)
		}
		for _, r := range d.Records {
			if m := r.Message; m != nil && m.Class == "reply" && m.Direction != "to_client" {
				g.operation(r, nil, d.Name+"."+r.Name, false, g.typeName(r)+": "+descriptor.Lower(r.Doc)+". "+clauses(r.Clauses...), checks)
			}
		}
		if len(checks) > 0 || len(d.Operations) > 0 {
			files = append(files, g.printer)
		}
	}
	return renderAll(files...)
}

// feed writes what the engine of registrations needs of a domain.
func (g sdkGen) feed(f *descriptor.Feed) {
	request := func(op *descriptor.Operation, field *descriptor.Field) jen.Code {
		value := "selector"
		if field.Kind == descriptor.Number {
			value = "id"
		}
		return jen.Return(jen.Op("&").Add(wireType(g.typeName(op.Request))).Values(jen.Dict{jen.Id(g.fieldName(field)): jen.Id(value)}))
	}
	name, selector := g.exported(f.Subscribe.Domain.Name)+"Feed", jen.Id("selector").String()
	g.f.Add(doc(name + " makes and ends the registrations of the domain."))
	g.f.Var().Id(name).Op("=").Id("Feed").Values(jen.Dict{
		jen.Id("Subscribe"):   jen.Op("&").Id(g.operationName(f.Subscribe) + "Operation"),
		jen.Id("Unsubscribe"): jen.Op("&").Id(g.operationName(f.Unsubscribe) + "Operation"),
		jen.Id("ByID"):        jen.Lit(f.ByID()),
		jen.Id("Begin"):       jen.Func().Params(selector).Id("Message").Block(request(f.Subscribe, f.Selector)),
		jen.Id("End"):         jen.Func().Params(selector, jen.Id("id").Uint64()).Id("Message").Block(request(f.Unsubscribe, f.Key)),
		jen.Id("Reply"): jen.Func().Params().Params(jen.Id("Reply"), jen.Op("*").Uint64()).Block(
			jen.Id("reply").Op(":=").New(wireType(g.typeName(f.Subscribe.Reply))),
			jen.Return(jen.Id("reply"), jen.Op("&").Id("reply").Dot(g.fieldName(f.ID)))),
	})
	g.f.Line()
}

// operationDoc says what an operation does and how it can be refused.
func (g sdkGen) operationDoc(op *descriptor.Operation) string {
	return g.operationName(op) + ": " + descriptor.Lower(op.Doc) + ". " + op.Refusals() + " " + clauses(op.Clauses...)
}

// operation writes what is known of a request, and its function. checks are the functions for routes that the file has.
func (g sdkGen) operation(request, reply *descriptor.Record, name string, readOnly bool, text string, checks map[string]bool) {
	function := g.exported(request.Domain.Full(request.Name))
	if request.Operation != nil {
		function = g.operationName(request.Operation)
	}
	var route jen.Code = jen.Lit("")
	var check jen.Code = jen.Func().Params(jen.String()).Error().Block(jen.Return(jen.Nil()))
	for _, f := range request.Fields {
		if f.Kind == descriptor.Route {
			name := "check" + g.exported(request.Domain.Name) + descriptor.Capital(f.Type)
			g.check(name, request.Domain.Scheme, f.Type, checks)
			route, check = jen.Id("request").Dot(g.fieldName(f)), jen.Id(name)
			break
		}
	}
	operation := function + "Operation"
	g.f.Add(doc(operation + " is what is known of " + function + "."))
	values := jen.Dict{
		jen.Id("Name"): jen.Lit(name), jen.Id("Domain"): jen.Lit(request.Domain.Name), jen.Id("Type"): g.typeConst(request), jen.Id("Check"): check,
	}
	if readOnly {
		values[jen.Id("ReadOnly")] = jen.True()
	}
	if op := request.Operation; op != nil && len(op.RequestNeeds()) > 0 {
		values[jen.Id("Needs")] = g.needs(op)
	}
	if op := request.Operation; op != nil && op.API != nil && op.Wait != nil && readOnly {
		values[jen.Id("Shortened")] = g.shortened(op)
	}
	g.f.Var().Id(operation).Op("=").Id("Operation").Values(values)
	g.f.Line()
	g.f.Add(doc(text))
	signature := g.f.Func().Id(escape(function, request.Name == "feed")).Params(ctxParam(), jen.Id("c").Id("Caller"), jen.Id("request").Op("*").Add(wireType(g.typeName(request))))
	exchange := func(reply jen.Code) *jen.Statement {
		return jen.Id("c").Dot("Exchange").Call(jen.Id("ctx"), jen.Op("&").Id(operation), route, jen.Id("request"), reply)
	}
	if reply == nil {
		signature.Error().Block(jen.Return(exchange(jen.Nil())))
	} else {
		signature.Params(jen.Id("reply").Add(wireType(g.typeName(reply))), jen.Err().Error()).Block(
			jen.Err().Op("=").Add(exchange(jen.Op("&").Id("reply"))), jen.Return(jen.Id("reply"), jen.Err()))
	}
	g.f.Line()
}

// needs returns the function that tells which capabilities a request of an operation needs.
func (g sdkGen) needs(op *descriptor.Operation) jen.Code {
	request := jen.Id("m").Assert(jen.Op("*").Add(wireType(g.typeName(op.Request))))
	return jen.Func().Params(jen.Id("m").Id("Message")).Params(jen.Id("needs").Add(wireType("Capabilities"))).
		BlockFunc(func(b *jen.Group) {
			perItem := map[*descriptor.Field][]jen.Code{}
			for _, need := range op.RequestNeeds() {
				add := jen.Id("needs").Op("|=").Add(wireType("Cap" + g.exported(need.Capability)))
				switch {
				case need.List != nil:
					perItem[need.List] = append(perItem[need.List], jen.If(g.itemNeeds(need)).Block(add))
				case need.Field != nil:
					b.If(request.Clone().Dot("Has" + g.fieldName(need.Field))).Block(add)
				default:
					b.Add(add)
				}
			}
			for _, f := range op.Request.Fields {
				if checks := perItem[f]; checks != nil {
					list := request.Clone().Dot(g.fieldName(f))
					item := jen.Id("item").Op(":=").Op("&").Add(list).Index(jen.Id("i"))
					b.For(jen.Id("i").Op(":=").Range().Add(list)).Block(append([]jen.Code{item}, checks...)...)
				}
			}
			b.Return(jen.Id("needs"))
		})
}

// itemNeeds is the condition that the variable item has a need.
func (g sdkGen) itemNeeds(need descriptor.Need) jen.Code {
	if need.Form == nil {
		return jen.Id("item").Dot("Has" + g.fieldName(need.Field))
	}
	condition := jen.Id("item").Dot("Kind").Op("==").Add(wireType(g.formKind(need.List.Elem.Record, need.Form)))
	if need.Field != nil {
		condition.Op("&&").Id("item").Dot(g.formName(need.Form)).Dot("Has" + g.fieldName(need.Field))
	}
	return condition
}

// check writes the function that checks the routes or selectors of a domain, once.
func (g sdkGen) check(name, scheme, kind string, checks map[string]bool) {
	if checks[name] {
		return
	}
	checks[name] = true
	g.f.Func().Id(name).Params(jen.Id("text").String()).Error().Block(
		jen.List(jen.Id("_"), jen.Err()).Op(":=").Qual(routePath, g.exported(scheme)).Dot("Parse"+descriptor.Capital(kind)).Call(jen.Id("text")),
		jen.Return(jen.Err()))
	g.f.Line()
}

// typeConst is the number of a message as a constant of package wire.
func (g sdkGen) typeConst(r *descriptor.Record) *jen.Statement {
	return jen.Qual(wirePath, g.typeNumber(r))
}

func wireType(name string) *jen.Statement { return jen.Qual(wirePath, name) }

func ctxParam() jen.Code { return jen.Id("ctx").Qual("context", "Context") }

// shortened returns the function with which a long poll that is resent asks for only the rest of its wait.
func (g sdkGen) shortened(op *descriptor.Operation) jen.Code {
	field, least := g.fieldName(op.Wait), "0"
	if op.Wait.Min != nil {
		least = op.Wait.Min.Literal()
	} else if op.Wait.Nonzero {
		least = "1"
	}
	body := []jen.Code{
		jen.Id("m").Op(":=").Op("*").Id("request").Assert(jen.Op("*").Add(wireType(g.typeName(op.Request)))),
		jen.Id("setRest").Call(jen.Op("&").Id("m").Dot(field), jen.Id("wait"), jen.Lit(int(op.Wait.Milliseconds())), jen.Id(least)),
	}
	if op.Wait.Optional() {
		body = append(body, jen.Id("m").Dot("Has"+field).Op("=").True())
	}
	if f := op.KnownFor(); f != nil {
		known := jen.Id("m").Dot(g.fieldName(f))
		body = append(body, jen.If(jen.Id("ms").Op(":=").Id("waited").Dot("Milliseconds").Call(), jen.Id("ms").Op(">").Lit(0)).Block(
			known.Clone().Op("+=").Uint64().Call(jen.Id("ms")), jen.Id("m").Dot("Has"+g.fieldName(f)).Op("=").True()))
	}
	times := jen.List(jen.Id("wait"), jen.Id("waited")).Qual("time", "Duration")
	return jen.Func().Params(jen.Id("request").Id("Message"), times).Id("Message").
		Block(append(body, jen.Return(jen.Op("&").Id("m")))...)
}
