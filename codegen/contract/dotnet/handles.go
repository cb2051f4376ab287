package dotnet

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
)

// handles adds the class whose methods return the SDK's typed handles.
func (f *file) handles(c *contract.Contract) {
	const codec = `    /// <summary>Returns the codec that the handles use for one of the contract's types.</summary>
    public static $ICodec<T> Codec<T>() => ContractJson.Codec<T>();`
	f.P("")
	if len(c.Entries) == 0 {
		f.summary("", c.Description, "Provides the codec of the contract "+c.Name+".")
		f.code("public static class %s\n{\n"+codec+"\n}", handlesName(c))
		return
	}
	f.summary("", c.Description, "Makes the typed handles of the contract "+c.Name+". Making one sends nothing.")
	f.code("public sealed class %s($FitzClient client)\n{", handlesName(c))
	f.code("    private readonly $FitzClient _client = client;\n\n" + codec)
	for _, e := range c.Entries {
		f.handle(c, e)
		if e.HasWildcardHandle() {
			f.P("")
			f.summary("    ", "Returns the handle of "+e.Route.Selector()+", for readers.")
			f.P("    public %s %s() =>", f.handleType(e), wildcardName(c, e))
			f.construct(e, quote(e.Route.Selector()))
		}
	}
	f.P("}")
}

func (f *file) handleType(e *contract.Entry) string {
	name := "$TypedQueue"
	switch e.Kind {
	case contract.Stream:
		name = "$TypedStream"
	case contract.Key:
		name = "$TypedKv"
	case contract.Call:
		name = "$TypedCall"
	case contract.Notices:
		name = "$TypedNotice"
	}
	if e.Result == nil {
		return f.resolve(name) + "<" + typeName(e.Payload) + ">"
	}
	return f.resolve(name) + "<" + typeName(e.Payload) + ", " + typeName(e.Result) + ">"
}

// handle adds an entry's method.
func (f *file) handle(c *contract.Contract, e *contract.Entry) {
	var parameters []string
	free := false
	for _, p := range e.Route.Parameters {
		if p.Enum != nil {
			parameters = append(parameters, typeName(p.Enum)+" "+parameterName(p))
		} else {
			parameters = append(parameters, "string "+parameterName(p))
			free = true
		}
	}
	note := "Returns the handle of " + e.Route.Text + "."
	if e.Kind == contract.Consumer {
		note += ` The queue stays empty until "fitz contract apply" has created the consumer.`
	}
	f.P("")
	f.summary("    ", e.Description, note)
	if free {
		f.hasFreeParameter = true
		f.code(`    /// <exception cref="$FitzException">config.invalid: a parameter is empty or contains / or *.</exception>`)
	}
	f.P("    public %s %s(%s) =>", f.handleType(e), methodName(c, e.Name), strings.Join(parameters, ", "))
	f.construct(e, routeExpression(e.Route))
}

// routeExpression returns the expression that checks the parameters and puts them into the route.
func routeExpression(r contract.Route) string {
	if len(r.Parameters) == 0 {
		return quote(r.Text)
	}
	parts := make([]string, len(r.Segments))
	for i, s := range r.Segments {
		switch p := s.Parameter; {
		case p == nil:
			parts[i] = escapeString(s.Text)
		case p.Enum != nil:
			parts[i] = "{ContractEnum<" + typeName(p.Enum) + ">.Segment(" + quote(p.Name) + ", " + parameterName(p) + ")}"
		default:
			parts[i] = "{ContractRoute.Segment(" + quote(p.Name) + ", " + parameterName(p) + ")}"
		}
	}
	return `$"` + r.Scheme + "://" + strings.Join(parts, "/") + `"`
}

// construct adds the body of a method, which makes the handle.
func (f *file) construct(e *contract.Entry, route string) {
	args := []string{"_client", route, "Codec<" + typeName(e.Payload) + ">()"}
	if e.Result != nil {
		args = append(args, "Codec<"+typeName(e.Result)+">()")
	}
	call := "        new(" + strings.Join(args, ", ") + ")"
	if len(call+";") > width {
		call = "        new(\n            " + strings.Join(args, ",\n            ") + ")"
	}
	if e.Kind == contract.Consumer {
		call += "\n        {\n            ConsumerCheck = true,\n        }"
	}
	f.P("%s;", call)
}
