package typescript

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// calls writes the function by which the driver calls the generated methods.
func (f *file) calls() error {
	f.P("")
	f.P("type Values = Readonly<Record<string, unknown>>;")
	f.P("")
	f.doc("", source.CallComment)
	f.P("export async function callNamed(client: %s, name: string, v: Values, signal: AbortSignal): Promise<unknown> {",
		f.useType("../client.js", "Client"))
	for _, m := range f.Methods() {
		f.P("  if (name === %s) {", quoted(m.Text()))
		f.call(m)
		f.P("  }")
	}
	f.P("  throw new RangeError(`there is no method ${name}`);")
	f.P("}")
	f.subscriptions()
	for _, t := range f.PublicTypes() {
		if t.Record != nil && t.Sent {
			f.P("")
			f.doc("", "Reads a "+source.Pascal(t.Name)+" from the form that the driver protocol gives it.")
			f.P("export function parse%s(v: Values): %s {", source.Pascal(t.Name), f.structType(t, asInput))
			f.P("  return { %s};", f.parseFields(t.Fields))
			f.P("}")
		}
		if t.Record != nil && t.Received {
			f.showStruct(t)
		}
	}
	return nil
}

// subscriptions writes the table by which the driver opens the generated subscriptions.
func (f *file) subscriptions() {
	f.P("")
	f.doc("", "Opens a generated subscription. Its items have the form that the driver protocol gives them.")
	f.P("export interface NamedSubscription {")
	f.P("  open(client: %s, selector: string, options: %s): Promise<AsyncIterable<{ readonly kind: 'notice' } | %s>>;",
		f.useType("../client.js", "Client"), f.useType(optionsModule, "SubscribeOptions"),
		f.useType("../core/subscription.js", "NoticeGap"))
	f.P("  show(item: { readonly kind: 'notice' }): unknown;")
	f.P("}")
	f.P("")
	f.doc("", "The generated subscriptions by name, for the conformance driver.")
	f.P("export const namedSubscriptions: Readonly<Record<string, NamedSubscription>> = {")
	for _, s := range f.Subscriptions() {
		f.P("  %s: {", quoted(s.Text()))
		f.P("    open: (client, selector, options) => %s.%s(selector, options),", f.accessor(s.Domain), methodName(s.Operation))
		f.P("    show: show%s,", source.Pascal(s.Item.Name))
		f.P("  },")
	}
	f.P("};")
}

// accessor is the expression for a domain's client. Every domain but lease is an import of its own.
func (f *file) accessor(d *descriptor.Domain) string {
	if d.Name == "lease" {
		return "client.lease"
	}
	return f.importAs("", entryModule(d), variable(d.Name), "$"+source.Camel(d.Name)) + "(client)"
}

func (f *file) call(m *descriptor.Method) {
	var arguments []string
	for _, v := range m.Arguments {
		arguments = append(arguments, f.parse(v, "v["+quoted(v.Name)+"]"))
	}
	arguments = append(arguments, "{ "+f.parseFields(m.Options)+"signal }")
	call := fmt.Sprintf("%s.%s(%s)", f.accessor(m.Domain), methodName(m.Operation), strings.Join(arguments, ", "))
	switch {
	case m.Pager != nil:
		f.P("    const all: unknown[] = [];")
		f.P("    for await (const one of %s) all.push(%s);", call, f.show(m.Output(), "one"))
		f.P("    return all;")
	case m.Result != nil:
		f.P("    return show%s(await %s);", source.Pascal(m.Result.Name), call)
	case m.Returns != nil:
		f.P("    const r = await %s;", call)
		f.P("    return %s;", f.showField(m.Returns, "r"))
	default:
		f.P("    await %s;", call)
		f.P("    return null;")
	}
}

// parseFields returns the properties of an object literal for those values of v that are present.
func (f *file) parseFields(values []*descriptor.Value) (properties string) {
	for _, v := range values {
		property := publicName(v) + ": " + f.parse(v, "v["+quoted(v.Name)+"]")
		if v.Omittable {
			property = fmt.Sprintf("...(Object.hasOwn(v, %s) ? { %s } : {})", quoted(v.Name), property)
		}
		properties += property + ", "
	}
	return properties
}

// parse returns the expression that reads a public value from its form in the driver protocol.
func (f *file) parse(v *descriptor.Value, x string) string {
	switch v.Shape {
	case descriptor.Integer:
		if v.Bits == 64 {
			return "BigInt(String(" + x + "))"
		}
		return "Number(" + x + ")"
	case descriptor.Duration, descriptor.Float:
		return "Number(" + x + ")"
	case descriptor.Bool, descriptor.Switch:
		return x + " === 'true'"
	case descriptor.Bytes:
		return "new TextEncoder().encode(String(" + x + "))"
	case descriptor.Instant:
		return "new Date(Number(" + x + "))"
	case descriptor.Struct:
		return fmt.Sprintf("parse%s(%s as Values)", source.Pascal(v.Type.Name), x)
	case descriptor.Sequence:
		return fmt.Sprintf("(%s as unknown[]).map((one) => %s)", x, f.parse(v.Elem, "one"))
	}
	return x + " as " + f.publicType(v, asInput)
}

func (f *file) showStruct(t *descriptor.Type) {
	typ := f.structType(t, asOutput)
	if inner, ok := strings.CutPrefix(typ, "Required<"); ok { // a struct inside another one is not Required
		typ = strings.TrimSuffix(inner, ">")
	}
	f.P("")
	f.P("function show%s(r: %s): unknown {", source.Pascal(t.Name), typ)
	f.P("  return {")
	for _, v := range t.Fields {
		f.P("    %s: %s,", v.Name, f.showField(v, "r."+publicName(v)))
	}
	f.P("  };")
	f.P("}")
}

func (f *file) showField(v *descriptor.Value, x string) string {
	if v.Nullable || v.Omittable {
		return fmt.Sprintf("%s === undefined ? null : %s", x, f.show(v, x))
	}
	return f.show(v, x)
}

// show is the opposite of parse.
func (f *file) show(v *descriptor.Value, x string) string {
	switch v.Shape {
	case descriptor.Bytes:
		return "new TextDecoder().decode(" + x + ")"
	case descriptor.Instant:
		return "String(" + x + ".getTime())"
	case descriptor.Struct:
		return fmt.Sprintf("show%s(%s)", source.Pascal(v.Type.Name), x)
	case descriptor.Sequence:
		return fmt.Sprintf("%s.map((one) => %s)", x, f.show(v.Elem, "one"))
	case descriptor.Map:
		return x
	}
	return "String(" + x + ")"
}
