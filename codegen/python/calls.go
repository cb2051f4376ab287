package python

import (
	"fmt"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// calls writes the function by which the driver calls the generated methods.
func (f *file) calls() error {
	json := f.use("typing", "Any")
	for _, t := range f.PublicTypes() {
		if t.Record == nil {
			continue
		}
		name := f.public(t)
		if t.Sent {
			f.section()
			f.P("def parse_%s(v: %s) -> %s:", t.Name, json, name)
			f.arguments("    ", t.Fields)
			f.P("    return %s(**given)", name)
		}
		if t.Received {
			f.section()
			f.P("def show_%s(r: %s) -> %s:", t.Name, name, json)
			f.P("    return {")
			for _, v := range t.Fields {
				f.P("        %s: %s,", quoted(v.Name), f.showField(v, "r."+local(v.Name)))
			}
			f.P("    }")
		}
	}
	f.use(".._client", "Client")
	for _, m := range f.Methods() {
		f.call(m)
	}
	f.section()
	f.P("METHODS: Final[Mapping[str, Callable[[Client, dict[str, Any]], %s[Any]]]] = {", f.use("collections.abc", "Awaitable"))
	for _, m := range f.Methods() {
		f.P("    %s: %s,", quoted(m.Text()), caller(m))
	}
	f.P("}")
	f.section()
	f.P("async def call_named(client: Client, name: str, v: dict[str, Any]) -> Any:")
	f.docstring("    ", source.CallComment)
	f.P("    if name not in METHODS:")
	f.P(`        raise ValueError(f"there is no method {name}")`)
	f.P("    return await METHODS[name](client, v)")
	f.section()
	f.P("SUBSCRIPTIONS: %s[%s[str, tuple[%s[[Client], Any], %[3]s[[Any], Any]]]] = {",
		f.use("typing", "Final"), f.use("collections.abc", "Mapping"), f.use("collections.abc", "Callable"))
	for _, s := range f.Subscriptions() {
		f.P("    %s: (lambda client: client.%s.%s, show_%s),", quoted(s.Text()), local(s.Domain.Name), local(s.SDKName), s.Item.Name)
	}
	f.P("}")
	f.docstring("", "The generated subscriptions by name: a function that returns the method, and one that shows an item.")
	return nil
}

// commandOptions writes the table by which the driver turns a command's arguments into keyword arguments.
func (f *file) commandOptions() error {
	f.section()
	f.P("def whole(value: %s) -> Any:", f.use("typing", "Any"))
	f.P("    return int(value) if isinstance(value, str) else value")
	f.section()
	f.P("OPTIONS: %s[dict[str, dict[str, tuple[str, %s[[Any], Any]]]]] = {", f.use("typing", "Final"), f.use("collections.abc", "Callable"))
	for _, t := range f.Options {
		if t.Command == "" {
			continue
		}
		f.P("    %s: {", quoted(t.Command))
		for _, o := range options(t) {
			value := "value"
			switch {
			case o.Kind.IsWhole():
				value = "whole(value)"
			case o.Kind.IsDuration():
				value = "int(value) / 1000"
			case o.Kind == descriptor.TimeOption:
				value = f.use(".._core.method", "decode_instant") + "(int(value))"
			}
			f.P("        %s: (%s, lambda value: %s),", quoted(o.DriverName()), quoted(optionName(o)), value)
		}
		f.P("    },")
	}
	f.P("}")
	f.docstring("", "For each command and argument: the option's name, and the function that decodes its value.")
	return nil
}

// caller is the name of the function that calls a method.
func caller(m *descriptor.Method) string {
	return "call_" + source.Pascal(m.Domain.Name) + "_" + m.SDKName
}

func (f *file) call(m *descriptor.Method) {
	f.section()
	f.P("async def %s(client: Client, v: dict[str, Any]) -> Any:", caller(m))
	f.arguments("    ", m.Inputs())
	call := fmt.Sprintf("client.%s.%s(**given)", local(m.Domain.Name), local(m.SDKName))
	switch {
	case m.Pager != nil:
		f.P("    return [%s async for one in %s]", f.show(m.Output(), "one"), call)
	case m.Result != nil:
		f.P("    return show_%s(await %s)", m.Result.Name, call)
	case m.Returns != nil:
		f.P("    r = await %s", call)
		f.P("    return %s", f.showField(m.Returns, "r"))
	default:
		f.P("    await %s", call)
	}
}

// arguments writes the statements that collect the values of v which are present.
func (f *file) arguments(indent string, values []*descriptor.Value) {
	f.P("%sgiven: dict[str, Any] = {}", indent)
	for _, v := range values {
		f.P("%sif %s in v:", indent, quoted(v.Name))
		f.P("%s    given[%s] = %s", indent, quoted(local(v.Name)), f.parse(v, "v["+quoted(v.Name)+"]"))
	}
}

// parse returns the expression that reads a public value from its form in the driver protocol.
func (f *file) parse(v *descriptor.Value, x string) string {
	switch v.Shape {
	case descriptor.Float:
		return "float(" + x + ")"
	case descriptor.Integer:
		return "int(" + x + ")"
	case descriptor.Bool, descriptor.Switch:
		return x + ` == "true"`
	case descriptor.Bytes:
		return x + ".encode()"
	case descriptor.Duration:
		return "int(" + x + ") / 1000"
	case descriptor.Instant:
		return fmt.Sprintf("%s(int(%s))", f.helper(".._core.method", "decode_instant"), x)
	case descriptor.Struct:
		return fmt.Sprintf("parse_%s(%s)", v.Type.Name, x)
	case descriptor.Sequence:
		return fmt.Sprintf("[%s for one in %s]", f.parse(v.Elem, "one"), x)
	}
	return x
}

func (f *file) showField(v *descriptor.Value, x string) string {
	if v.Nullable {
		return fmt.Sprintf("None if %s is None else %s", x, f.show(v, x))
	}
	return f.show(v, x)
}

// show is the opposite of parse.
func (f *file) show(v *descriptor.Value, x string) string {
	switch v.Shape {
	case descriptor.Float:
		return "str(" + x + `).removesuffix(".0")`
	case descriptor.Integer:
		return "str(" + x + ")"
	case descriptor.Bool, descriptor.Switch:
		return "str(" + x + ").lower()"
	case descriptor.Bytes:
		return x + ".decode()"
	case descriptor.Duration:
		return "str(round(" + x + " * 1000))"
	case descriptor.Instant:
		return fmt.Sprintf("str(%s(%s, %s))", f.helper(".._core.method", "encode_instant"), quoted(v.Name), x)
	case descriptor.Struct:
		return fmt.Sprintf("show_%s(%s)", v.Type.Name, x)
	case descriptor.Sequence:
		return fmt.Sprintf("[%s for one in %s]", f.show(v.Elem, "one"), x)
	case descriptor.Map:
		return "dict(" + x + ")"
	}
	return x
}
