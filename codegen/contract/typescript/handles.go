package typescript

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/internal/script"
)

const classStart = ` {
  readonly #client: fitz.Client;

  constructor(client: fitz.Client) {
    this.#client = client;
  }`

// handles declares a class with a method for each entry, and the function that makes it.
func (m *module) handles() []string {
	if len(m.Entries) == 0 {
		return nil
	}
	name := className(m.Contract)
	members := []string{comment("", "The contract's handles. Making one sends nothing.") + "export class " + name + classStart}
	for _, e := range m.Entries {
		members = append(members, m.method(e, false))
		if e.HasWildcardHandle() {
			members = append(members, m.method(e, true))
		}
	}
	function := fmt.Sprintf("export function %s(client: fitz.Client): %s {\n%sreturn new %[2]s(client);\n}",
		variable(m.Name), name, step)
	return []string{strings.Join(members, "\n\n") + "\n}", documented("", function, "Returns the contract's handles.")}
}

// method declares the method of an entry. With wildcards, its handle has * for each parameter.
func (m *module) method(e *contract.Entry, wildcards bool) string {
	name, route, use := methodName(e), e.Route.Text, "The handle of `%s`."
	var parameters, body []string
	arguments := []string{"this.#client", "route", codecName(e.Payload)}
	if wildcards {
		name, route, use = anyName(e), e.Route.Selector(), "The handle of `%s` with a wildcard for each parameter, for readers."
	}
	if wildcards || len(e.Route.Parameters) == 0 {
		arguments[1] = quote(route)
	} else {
		values := []string{quote(route)}
		for _, p := range e.Route.Parameters {
			t := script.TypeOf(p)
			parameters = append(parameters, variable(p.Name)+": "+annotation(t))
			values = append(values, "["+variable(p.Name)+", "+m.codecOf(t)+"]")
		}
		body = append(body, script.Flat(step+step, "const route = "+m.prelude.Use("$route")+"(", values, ");"))
	}

	handle, payloads := script.Handle(e.Kind), []string{typeName(e.Payload)}
	if e.Result != nil {
		payloads, arguments = append(payloads, typeName(e.Result)), append(arguments, codecName(e.Result))
	}
	if e.Kind == contract.Consumer {
		body = append(body, list(step+step, "const queue = typed.typedQueue(", arguments, ");"),
			step+step+"return queue.withConsumerCheck();")
	} else {
		body = append(body, list(step+step, "return typed.typed"+handle+"(", arguments, ");"))
	}

	signature := script.Flat(step, name+"(", parameters, script.Flat("", "): typed.Typed"+handle+"<", payloads, "> {"))
	code := signature + "\n" + strings.Join(body, "\n") + "\n" + step + "}"
	return documented(step, code, e.Description, fmt.Sprintf(use, e.Route.Text)+script.Note(e))
}
