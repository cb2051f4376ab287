package python

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/internal/script"
)

// handles declares a class with a method for each entry, for the async and for the blocking client.
func (m *module) handles() []string {
	if len(m.Entries) == 0 {
		return nil
	}
	async, blocking := classNames(m.Contract)
	return []string{
		m.class(async, "fitzwire.Client", "fitzwire.typed", "The contract's handles. Making one sends nothing."),
		m.class(blocking, "fitzwire.sync.Client", "fitzwire.typed.sync", "The contract's handles for the blocking client."),
	}
}

// class declares the class for one client, whose typed handles are in the package typed.
func (m *module) class(name, client, typed, doc string) string {
	lines := slices.Concat([]string{"class " + name + ":"}, docstring(step, doc), []string{
		"",
		step + "def __init__(self, client: " + client + ") -> None:",
		step + step + "self._client = client",
	})
	for _, e := range m.Entries {
		lines = append(lines, "", m.method(e, typed, false))
		if e.HasWildcardHandle() {
			lines = append(lines, "", m.method(e, typed, true))
		}
	}
	return block(lines...)
}

// method declares the method of an entry. With wildcards, its handle has * for each parameter.
func (m *module) method(e *contract.Entry, typed string, wildcards bool) string {
	name, route, use := methodName(e), e.Route.Text, "The handle of `%s`."
	parameters, arguments, body := []string{"self"}, []string{"self._client", "route"}, []string(nil)
	if wildcards {
		name, route, use = anyName(e), e.Route.Selector(), "The handle of `%s`, for readers."
	}
	if wildcards || len(e.Route.Parameters) == 0 {
		arguments[1] = quote(route)
	} else {
		values := []string{quote(route)}
		for _, p := range e.Route.Parameters {
			t := script.TypeOf(p)
			parameters = append(parameters, parameterName(p)+": "+annotation(t))
			values = append(values, "("+parameterName(p)+", "+m.codecOf(t)+")")
		}
		body = append(body, list(step+step, "route = "+m.prelude.Use("_route")+"(", values, ")"))
	}

	handle, payloads := typed+"."+script.Handle(e.Kind), []string{typeName(e.Payload)}
	arguments = append(arguments, codecName(e.Payload))
	if e.Result != nil {
		payloads, arguments = append(payloads, typeName(e.Result)), append(arguments, codecName(e.Result))
	} else if e.Kind.Scheme() == "queue" {
		payloads = append(payloads, "None")
	}
	if e.Kind.Scheme() == "queue" || e.Kind == contract.Stream {
		parameters = append(parameters, "*", "reject_undecodable: bool = False")
		arguments = append(arguments, "reject_undecodable=reject_undecodable")
	}
	result := script.Flat("", handle+"[", payloads, "]")
	if e.Payload.Kind == contract.Enum || e.Result != nil && e.Result.Kind == contract.Enum {
		handle = result // a type checker would infer str for a Literal
	}
	if e.Kind == contract.Consumer {
		body = append(body, list(step+step, "queue = "+handle+"(", arguments, ")"), step+step+"return queue.with_consumer_check()")
	} else {
		body = append(body, list(step+step, "return "+handle+"(", arguments, ")"))
	}

	signature := list(step, "def "+name+"(", parameters, ") -> "+result+":")
	return block(signature, block(docstring(step+step, e.Description, fmt.Sprintf(use, route)+script.Note(e))...), block(body...))
}
