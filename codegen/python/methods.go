package python

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// methods writes for each domain the class with its printed methods, which the client of the domain extends.
func (f *file) methods() error {
	f.P("")
	f.P("if %s:", f.use("typing", "TYPE_CHECKING"))
	f.P("    from .._engine import Engine")
	f.P("")
	f.P("__all__ = [")
	for _, op := range f.Methods() {
		if op.Method.Result != "" {
			f.P("    %s,", quoted(source.Pascal(op.Method.Result)))
		}
	}
	f.P("]")
	for _, d := range f.Domains {
		if len(d.Methods()) == 0 {
			continue
		}
		for _, op := range d.Methods() {
			f.result(op)
		}
		f.section()
		f.P("class %sMethods:", source.Pascal(d.Name))
		f.docstring("    ", "The operations of "+d.Name+" that are one request and its reply.")
		f.P("")
		f.P("    def __init__(self, engine: Engine) -> None:")
		f.P("        self._engine = engine")
		for _, op := range d.Methods() {
			f.method(op)
		}
	}
	return nil
}

func (f *file) publicType(field *descriptor.Field) string {
	typ := f.typeOf(field)
	if field.Milliseconds() > 0 {
		typ = f.use(".._clock", "Seconds")
	}
	if field.Optional() {
		typ += " | None"
	}
	return typ
}

// converted is an expression that puts the field of r into a format, unless it is absent.
func converted(field *descriptor.Field, format string) string {
	value := "r." + local(field.Name)
	if field.Optional() {
		return "None if " + value + " is None else " + fmt.Sprintf(format, value)
	}
	return fmt.Sprintf(format, value)
}

func (f *file) result(op *descriptor.Operation) {
	if op.Method.Result == "" {
		return
	}
	f.section()
	f.P("@%s(frozen=True, slots=True, kw_only=True)", f.use("dataclasses", "dataclass"))
	f.P("class %s:", source.Pascal(op.Method.Result))
	f.docstring("    ", op.ResultComment())
	f.P("")
	for _, field := range op.Reply.Values() {
		f.P("    %s: %s", local(field.Name), f.publicType(field))
		f.docstring("    ", field.MethodComment())
	}
}

func (f *file) method(op *descriptor.Operation) {
	fields := op.Request.Values()
	parameters, doc := []string{"self"}, []string{descriptor.Sentence(op.Doc), op.Refusals()}
	for i, field := range fields {
		if i == 1 {
			parameters = append(parameters, "*")
		}
		parameters = append(parameters, local(field.Name)+": "+f.publicType(field))
		doc = append(doc, local(field.Name)+": "+field.MethodComment())
	}
	operation, result, keep := f.of(op.Domain, constant(op.Domain.Full(op.Name))), "None", ""
	if op.Method.Result != "" {
		result, keep = source.Pascal(op.Method.Result), "r = "
	}
	f.P("")
	f.P("    async def %s(%s) -> %s:", local(op.SDKName), strings.Join(parameters, ", "), result)
	f.docstring("        ", doc...)
	f.P("")
	f.P("        async def _run() -> %s:", result)
	f.P("            v = %s(", f.of(op.Domain, typeName(op.Request)))
	for _, field := range fields {
		value := local(field.Name)
		if ms := field.Milliseconds(); ms > 0 {
			value = fmt.Sprintf("%s(%s, %s, %d)", f.use(".._options", "whole_units"), quoted(value), value, ms)
		}
		f.P("                %s=%s,", local(field.Name), value)
	}
	f.P("            )")
	f.P("            %sawait self._engine.exchange(%s, v)", keep, operation)
	if op.Method.Result != "" {
		f.P("            return %s(", result)
		for _, field := range op.Reply.Values() {
			value := "r." + local(field.Name)
			if field.Unit == "ms" {
				value = converted(field, "%s / 1000")
			}
			f.P("                %s=%s,", local(field.Name), value)
		}
		f.P("            )")
	}
	f.P("")
	f.P("        return await self._engine.operation(%s, %s, _run())", operation, local(fields[0].Name))
}

// textForms returns the formats that read a field from a text, and that write it as one.
func textForms(field *descriptor.Field) (parse, show string) {
	switch {
	case field.Milliseconds() > 0:
		return "int(v[%d]) / 1000", "str(round(%s * 1000))"
	case field.Kind == descriptor.Number:
		return "int(v[%d])", "str(%s)"
	case field.Kind == descriptor.Boolean:
		return `v[%d] == "true"`, "str(%s).lower()"
	case field.Kind == descriptor.Blob:
		return "v[%d].encode()", "%s.decode()"
	}
	return "v[%d]", "%s"
}

// calls writes the function by which the driver calls the printed methods.
func (f *file) calls() error {
	f.section()
	f.P("async def call_method(client: %s, name: str, v: list[str]) -> list[str | None]:", f.use(".._client", "Client"))
	f.docstring("    ", source.CallComment)
	for _, op := range f.Methods() {
		var arguments []string
		for i, field := range op.Request.Values() {
			parse, _ := textForms(field)
			arguments = append(arguments, local(field.Name)+"="+fmt.Sprintf(parse, i))
		}
		f.P("    if name == %s:", quoted(op.Text()))
		f.P("        r = await client.%s.%s(%s)", local(op.Domain.Name), local(op.SDKName), strings.Join(arguments, ", "))
		f.P("        return [")
		for _, field := range op.Reply.Values() {
			_, show := textForms(field)
			f.P("            %s,", converted(field, show))
		}
		f.P("        ]")
	}
	f.P(`    raise ValueError(f"there is no method {name}")`)
	return nil
}
