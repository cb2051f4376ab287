package rust

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// methods writes the printed methods of the clients of all domains, and their results.
func (f *file) methods() error {
	for _, op := range f.Methods() {
		f.result(op)
		f.P("")
		f.P("impl crate::%sClient {", source.Pascal(op.Domain.Name))
		f.method(op)
		f.P("}")
	}
	return nil
}

const durationType = "std::time::Duration"

func (f *file) result(op *descriptor.Operation) {
	if op.Method.Result == "" {
		return
	}
	f.P("")
	f.comment("", op.ResultComment())
	f.P("#[derive(Clone, Debug, PartialEq, Eq)]")
	f.P("#[non_exhaustive]")
	f.P("pub struct %s {", source.Pascal(op.Method.Result))
	for _, field := range op.Reply.Values() {
		typ := f.typeOf(field)
		if field.Milliseconds() > 0 {
			typ = durationType
		}
		if field.Optional() {
			typ = "Option<" + typ + ">"
		}
		f.comment("    ", field.MethodComment())
		f.P("    pub %s: %s,", local(field.Name), typ)
	}
	f.P("}")
}

// parameter returns the type of a parameter, and its value in the request.
func (f *file) parameter(field *descriptor.Field) (typ, value string) {
	name := local(field.Name)
	switch ms := field.Milliseconds(); {
	case ms > 0:
		return durationType, fmt.Sprintf("%s: crate::options::units(%s, %[1]s, %[3]d)?", name, quoted(name), ms)
	case field.Kind == descriptor.Number || field.Kind == descriptor.Boolean:
		return f.typeOf(field), name
	case field.Kind == descriptor.Blob:
		return "impl Into<Vec<u8>>", name + ": " + name + ".into()"
	}
	return "impl AsRef<str>", name + ": " + name + ".as_ref().to_owned()"
}

func (f *file) method(op *descriptor.Operation) {
	fields, result := op.Request.Values(), "()"
	if op.Method.Result != "" {
		result = source.Pascal(op.Method.Result)
	}
	f.comment("    ", descriptor.Sentence(op.Doc))
	parameters, values := "&self", []string{}
	for _, field := range fields {
		typ, value := f.parameter(field)
		parameters, values = parameters+", "+local(field.Name)+": "+typ, append(values, value)
		f.P("    ///")
		f.comment("    ", local(field.Name)+": "+field.MethodComment())
	}
	f.P("    ///\n    /// # Errors\n    ///")
	f.comment("    ", "What the request has failed with. "+op.Refusals())
	f.P("    pub async fn %s(%s) -> Result<%s, crate::Error> {", local(op.SDKName), parameters, result)
	f.P("        let w = self.0.core();")
	f.P("        w.operation(%s::%s, %s.as_ref(), async {", f.use("generated::names", "operation"),
		constant(op.Domain.Full(op.SDKName)), local(fields[0].Name))
	f.P("            let v = %s { %s };", f.of(op.Domain, typeName(op.Request)), strings.Join(values, ", "))
	if op.Method.Result == "" {
		f.P("            w.exchange(&v).await.map(drop)")
	} else {
		f.P("            let r = w.exchange(&v).await?;")
		f.P("            Ok(%s {", result)
		for _, field := range op.Reply.Values() {
			value := "r." + local(field.Name)
			if ms := field.Milliseconds(); ms > 0 && field.Optional() {
				value = fmt.Sprintf("%s.map(|n| crate::options::time(n, %d))", value, ms)
			} else if ms > 0 {
				value = fmt.Sprintf("crate::options::time(%s, %d)", value, ms)
			}
			f.P("                %s: %s,", local(field.Name), value)
		}
		f.P("            })")
	}
	f.P("        })")
	f.P("        .await")
	f.P("    }")
}

// textForms returns the formats that read a field from a text, and that write it as one.
func textForms(field *descriptor.Field) (parse, show string) {
	const parsed = "v[%d].parse().map_err(invalid)?"
	switch {
	case field.Milliseconds() > 0:
		return durationType + "::from_millis(" + parsed + ")", "%s.as_millis().to_string()"
	case field.Kind == descriptor.Number || field.Kind == descriptor.Boolean:
		return parsed, "%s.to_string()"
	case field.Kind == descriptor.Blob:
		return "v[%d]", "String::from_utf8_lossy(&%s).into_owned()"
	}
	return "v[%d]", "%s.to_string()"
}

// calls writes the function by which the driver calls the printed methods.
func (f *file) calls() error {
	f.P("")
	f.comment("", source.CallComment)
	f.P("pub async fn call_method(client: &crate::Client, name: &str, v: &[&str]) -> Result<Vec<Option<String>>, %s> {",
		f.use("error", "Error"))
	for _, op := range f.Methods() {
		arguments, keep := []string{}, ""
		for i, field := range op.Request.Values() {
			parse, _ := textForms(field)
			arguments = append(arguments, fmt.Sprintf(parse, i))
		}
		if op.Method.Result != "" {
			keep = "let r = "
		}
		f.P("    if name == %s && v.len() == %d {", quoted(op.Text()), len(arguments))
		f.P("        %sclient.%s().%s(%s).await?;", keep, local(op.Domain.Name), local(op.SDKName), strings.Join(arguments, ", "))
		f.P("        return Ok(vec![")
		for _, field := range op.Reply.Values() {
			if _, show := textForms(field); field.Optional() {
				f.P("            r.%s.map(|v| %s),", local(field.Name), fmt.Sprintf(show, "v"))
			} else {
				f.P("            Some(%s),", fmt.Sprintf(show, "r."+local(field.Name)))
			}
		}
		f.P("        ]);")
		f.P("    }")
	}
	f.P(`    Err(%s(format!("there is no method {name} with {} arguments", v.len())))`, f.use("error", "invalid"))
	f.P("}")
	return nil
}
