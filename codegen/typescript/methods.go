package typescript

import (
	"fmt"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// methods writes for each domain the class with its printed methods, which the client of the domain extends.
func (f *file) methods() error {
	for _, d := range f.Domains {
		if len(d.Methods()) == 0 {
			continue
		}
		for _, op := range d.Methods() {
			if fields := op.Request.Values()[1:]; len(fields) > 0 {
				f.publicInterface(optionsName(op)+" extends CallOptions", "The arguments of "+op.Text()+".", fields)
			}
			if op.Method.Result != "" {
				f.publicInterface(source.Pascal(op.Method.Result), op.ResultComment(), op.Reply.Values())
			}
		}
		f.P("")
		f.doc("", "The operations of "+d.Name+" that are one request and its reply.")
		f.P("export class %sMethods {", source.Pascal(d.Name))
		f.P("  readonly #client: %s;", f.useType("../client.js", "Client"))
		f.P("")
		f.P("  /** @internal */")
		f.P("  constructor(client: Client) {")
		f.P("    this.#client = client;")
		f.P("  }")
		for _, op := range d.Methods() {
			f.method(op)
		}
		f.P("}")
	}
	return nil
}

func optionsName(op *descriptor.Operation) string {
	return source.Pascal(op.Domain.Full(op.SDKName)) + "Options"
}

// publicName is the name of a field of a method.
func publicName(field *descriptor.Field) string {
	if field.Milliseconds() > 0 {
		return source.Camel(field.Name) + "Ms"
	}
	return source.Camel(field.Name)
}

func (f *file) publicType(field *descriptor.Field) string {
	if field.Milliseconds() > 0 {
		return "number"
	}
	return f.typeOf(field)
}

func (f *file) publicInterface(name, doc string, fields []*descriptor.Field) {
	f.P("")
	f.doc("", doc)
	f.P("export interface %s {", name)
	for _, field := range fields {
		typ := f.publicType(field)
		if field.Optional() {
			typ += " | undefined"
		}
		f.doc("  ", field.MethodComment())
		f.P("  readonly %s: %s;", publicName(field), typ)
	}
	f.P("}")
}

func (f *file) method(op *descriptor.Operation) {
	fields := op.Request.Values()
	subject, operation := local(fields[0].Name), f.use(module(op.Domain), local(op.Domain.Full(op.Name)))
	options, result, keep := f.useType("../client.js", "CallOptions")+" = {}", "void", ""
	if len(fields) > 1 {
		options = optionsName(op)
	}
	if op.Method.Result != "" {
		result, keep = source.Pascal(op.Method.Result), "const r = "
	}
	f.P("")
	f.doc("  ", descriptor.Sentence(op.Doc), op.Refusals())
	f.P("  %s(%s: string, options: %s): Promise<%s> {", source.Camel(op.SDKName), subject, options, result)
	f.P("    return this.#client.operation(%s, %s, async () => {", operation, subject)
	f.P("      const v = {")
	f.P("        %s: %s,", source.Camel(fields[0].Name), subject)
	for _, field := range fields[1:] {
		value := "options." + publicName(field)
		if ms := field.Milliseconds(); ms > 0 {
			value = fmt.Sprintf("%s(%s, %s, %d)", f.use("../options.js", "units"), quoted(publicName(field)), value, ms)
			if f.typeOf(field) == "bigint" {
				value = "BigInt(" + value + ")"
			}
		}
		f.P("        %s: %s,", source.Camel(field.Name), value)
	}
	f.P("      };")
	f.P("      %sawait this.#client.exchange(%s, v, options.signal);", keep, operation)
	if op.Method.Result != "" {
		f.P("      return {")
		for _, field := range op.Reply.Values() {
			value := "r." + source.Camel(field.Name)
			if ms := field.Milliseconds(); ms > 0 && field.Optional() {
				value = fmt.Sprintf("%s === undefined ? undefined : Number(%[1]s) * %d", value, ms)
			} else if ms > 0 {
				value = fmt.Sprintf("Number(%s) * %d", value, ms)
			}
			f.P("        %s: %s,", publicName(field), value)
		}
		f.P("      };")
	}
	f.P("    });")
	f.P("  }")
}

// parsers read a text as a value of a type.
var parsers = map[string]string{
	"string": "String(v[%d])", "number": "Number(v[%d])", "bigint": "BigInt(String(v[%d]))", "boolean": "v[%d] === 'true'",
	"Uint8Array": "new TextEncoder().encode(v[%d])",
}

// calls writes the function by which the driver calls the printed methods.
func (f *file) calls() error {
	f.P("")
	f.doc("", source.CallComment)
	f.P("export async function callMethod(")
	f.P("  client: %s,", f.useType("../client.js", "Client"))
	f.P("  name: string,")
	f.P("  v: readonly string[],")
	f.P("  signal: AbortSignal,")
	f.P("): Promise<(string | undefined)[]> {")
	for _, op := range f.Methods() {
		options, keep := "", ""
		for i, field := range op.Request.Values()[1:] {
			options += publicName(field) + ": " + fmt.Sprintf(parsers[f.publicType(field)], i+1) + ", "
		}
		if op.Method.Result != "" {
			keep = "const r = "
		}
		f.P("  if (name === %s) {", quoted(op.Text()))
		f.P("    %sawait client.%s.%s(String(v[0]), { %ssignal });", keep, source.Camel(op.Domain.Name), source.Camel(op.SDKName), options)
		f.P("    return [")
		for _, field := range op.Reply.Values() {
			if field.Kind == descriptor.Blob {
				f.P("      r.%s && new TextDecoder().decode(r.%[1]s),", publicName(field))
			} else {
				f.P("      r.%s?.toString(),", publicName(field))
			}
		}
		f.P("    ];")
		f.P("  }")
	}
	f.P("  throw new RangeError(`there is no method ${name}`);")
	f.P("}")
	return nil
}
