package golang

import (
	"fmt"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/contract"
)

// handles has the SDK's typed handle for each kind of entry.
var handles = map[contract.EntryKind]string{
	contract.Queue:    "Queue",
	contract.Consumer: "Queue",
	contract.Stream:   "Stream",
	contract.Key:      "KV",
	contract.Call:     "Call",
	contract.Notices:  "Notice",
}

func addHandles(f *jen.File, c *contract.Contract) {
	client := jen.Id("client").Op("*").Id("fitz").Dot("Client")
	addDoc(f, comment("Handles returns a typed handle for each route of the contract. Making a handle sends nothing."))
	f.Type().Id("Handles").Struct(client)
	addDoc(f, "New returns the contract's handles for a client.")
	f.Func().Id("New").Params(client).Op("*").Id("Handles").Block(
		jen.Return(jen.Op("&").Id("Handles").Values(jen.Id("client").Op(":").Id("client"))),
	)
	for _, e := range c.Entries {
		var parameters []jen.Code
		for _, p := range e.Route.Parameters {
			parameters = append(parameters, jen.Id(parameterName(p)).Add(parameterType(p)))
		}
		summary := fmt.Sprintf("%s returns the handle of %s.", methodName(e), e.Route.Text)
		if e.Kind == contract.Consumer {
			summary += fmt.Sprintf(" It receives the records of %s once fitz contract apply has run.", e.Of.Route.Selector())
		}
		addDoc(f, comment(summary, e.Description))
		f.Add(method(e, methodName(e), parameters, routeExpression(e.Route)))
		if e.HasWildcardHandle() {
			selector := e.Route.Selector()
			addDoc(f, comment(fmt.Sprintf("%s returns a handle for readers of %s.", wildcardMethodName(e), selector)))
			f.Add(method(e, wildcardMethodName(e), nil, jen.Lit(selector)))
		}
	}
}

func parameterType(p *contract.Parameter) jen.Code {
	if p.Enum != nil {
		return goType(p.Enum)
	}
	return jen.String()
}

// method declares a method of Handles that returns an entry's handle for a route.
func method(e *contract.Entry, name string, parameters []jen.Code, route jen.Code) jen.Code {
	handle, types := handles[e.Kind], []jen.Code{goType(e.Payload)}
	if e.Result != nil {
		types = append(types, goType(e.Result))
		if e.Kind != contract.Call {
			handle = "ResultQueue"
		}
	}
	made := jen.Id("typed").Dot("New"+handle).Types(types...).Call(jen.Id("h").Dot("client"), route)
	if e.Kind == contract.Consumer {
		made.Dot("WithConsumerCheck").Call()
	}
	return jen.Func().Params(jen.Id("h").Op("*").Id("Handles")).Id(name).Params(parameters...).
		Op("*").Id("typed").Dot(handle).Types(types...).Block(jen.Return(made))
}

// routeExpression joins a route's literal text and its checked parameters.
func routeExpression(r contract.Route) jen.Code {
	expression, text := jen.Null(), r.Scheme+":/"
	for i, s := range r.Segments {
		text += "/"
		if s.Parameter == nil {
			text += s.Text
			continue
		}
		expression.Lit(text).Op("+").Id("segment").Call(jen.Lit(s.Parameter.Name), jen.Id(parameterName(s.Parameter)))
		if i == len(r.Segments)-1 {
			return expression
		}
		expression.Op("+")
		text = ""
	}
	return expression.Lit(text)
}
