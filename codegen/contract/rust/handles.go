package rust

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
)

// handles adds the struct whose methods return the SDK's typed handles.
func (f *file) handles(c *contract.Contract) {
	f.usesTyped, f.usesContract = true, true
	f.P(`
/// Makes the contract's typed handles. Making one sends nothing, and a clone is cheap.
#[derive(Clone, Debug)]`)
	f.open("pub struct " + handlesName(c))
	f.P("    client: fitzwire::Client,\n}\n")
	f.implement("", handlesName(c))
	f.P(`    /// Returns the contract on a client's connection.
    pub fn new(client: &fitzwire::Client) -> Self {
        let client = client.clone();
        Self { client }
    }`)
	for _, e := range c.Entries {
		f.handle(e)
		if e.HasWildcardHandle() {
			f.P("")
			f.comment("    ///", "", "Returns [`Self::"+methodName(e)+"`] with a wildcard for each parameter, for readers.")
			f.signature(wildcardName(e), nil, f.handleType(e))
			f.fixedRoute(e, e.Route.Selector())
		}
	}
	f.P("}")
}

func (f *file) handleType(e *contract.Entry) rustType {
	name := "typed::Queue"
	switch e.Kind {
	case contract.Stream:
		name = "typed::Stream"
	case contract.Key:
		name = "typed::Kv"
	case contract.Call:
		name = "typed::Call"
	case contract.Notices:
		name = "typed::Notice"
	}
	if e.Result == nil {
		return generic(name, f.typeOf(e.Payload))
	}
	return generic(name, f.typeOf(e.Payload), f.typeOf(e.Result))
}

// handle adds an entry's method. It returns a Result only if a parameter is a free string.
func (f *file) handle(e *contract.Entry) {
	var parameters []string
	var free []*contract.Parameter
	for _, p := range e.Route.Parameters {
		typ := "&str"
		if p.Enum != nil {
			typ = typeName(p.Enum)
		} else {
			free = append(free, p)
		}
		parameters = append(parameters, variableName(p.Name)+": "+typ)
	}
	handle := f.handleType(e)
	result, returned := handle, f.construct(e, "route")
	notes := []string{"Returns the handle of " + codeSpan(e.Route.Text) + "."}
	if e.Kind == contract.Consumer {
		notes = append(notes, "Its workers log a warning until `fitz contract apply` has created the consumer.")
	}
	if len(free) > 0 {
		result, returned = generic("Result", handle, generic("fitzwire::Error")), "let handle = "+returned+";\n        Ok(handle)"
		notes = append(notes, "# Errors", "`config.invalid` if a parameter is empty or contains `/` or `*`.")
	}

	f.P("")
	f.comment("    ///", e.Description, notes...)
	f.signature(methodName(e), parameters, result)
	if e.Kind == contract.Consumer { // its route has no parameters
		f.letRoute("", quote(e.Route.Text))
		f.P("        let handle = %s;\n        handle.with_consumer_check()\n    }", returned)
		return
	}
	if len(parameters) == 0 {
		f.fixedRoute(e, e.Route.Text)
		return
	}
	for _, p := range free {
		f.P("%s", call(2, "typed::segment", "?;", quote(p.Name), variableName(p.Name)))
	}
	f.letRoute("format!", quote(e.Route.Fill(func(p *contract.Parameter) string { return "{" + variableName(p.Name) + "}" })))
	f.P("        %s\n    }", returned)
}

// fixedRoute adds the body of a method without parameters.
func (f *file) fixedRoute(e *contract.Entry, route string) {
	route = quote(route)
	if len(arguments(e, route)) > callWidth {
		f.letRoute("", route)
		route = "route"
	}
	f.P("        %s\n    }", f.construct(e, route))
}

// construct returns the expression that makes an entry's handle.
func (f *file) construct(e *contract.Entry, route string) string {
	constructor := "::with_codec("
	if e.Result != nil {
		constructor = "::with_codecs("
	}
	return f.handleType(e).name + constructor + arguments(e, route) + ")"
}

// arguments returns the arguments of a handle's constructor.
func arguments(e *contract.Entry, route string) string {
	list := "&self.client, " + route + ", contract::Json"
	if e.Result != nil {
		list += ", contract::Json"
	}
	return list
}

// codeSpan returns a route as code in Markdown, or as plain text if it would end the span.
func codeSpan(route string) string {
	if strings.Contains(route, "`") {
		return plainWord(route)
	}
	return "`" + route + "`"
}
