package dotnet

import (
	"fmt"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// methods writes the printed methods of the clients of all domains, and their results.
func (f *file) methods() error {
	for _, op := range f.Methods() {
		f.result(op)
		f.P("")
		f.P("public partial class %sClient", source.Pascal(op.Domain.Name))
		f.P("{")
		f.method(op)
		f.P("}")
	}
	return nil
}

func publicType(field *descriptor.Field) string {
	if field.Milliseconds() > 0 {
		return "TimeSpan"
	}
	return typeOf(field)
}

// converted is an expression that puts the field of r into a format, unless it is absent.
func converted(field *descriptor.Field, format string) string {
	name := source.Pascal(field.Name)
	if field.Optional() {
		return fmt.Sprintf("r.%s is { } some%[1]s ? %s : null", name, fmt.Sprintf(format, "some"+name))
	}
	return fmt.Sprintf(format, "r."+name)
}

func (f *file) result(op *descriptor.Operation) {
	if op.Method.Result == "" {
		return
	}
	f.P("")
	f.summary("", op.ResultComment())
	f.P("public sealed record %s", source.Pascal(op.Method.Result))
	f.P("{")
	for i, field := range op.Reply.Values() {
		typ := "required " + publicType(field)
		if field.Optional() {
			typ = publicType(field) + "?"
		}
		f.blank(i)
		f.summary("    ", field.MethodComment())
		f.P("    public %s %s { get; init; }", typ, source.Pascal(field.Name))
	}
	f.P("}")
}

func (f *file) method(op *descriptor.Operation) {
	fields, operation := op.Request.Values(), "Wire.Operations."+source.Pascal(op.Domain.Full(op.Name))
	task, keep, parameters := "Task", "", ""
	if op.Method.Result != "" {
		task, keep = "Task<"+source.Pascal(op.Method.Result)+">", "Wire."+typeName(op.Reply)+" r = "
	}
	f.summary("    ", descriptor.Sentence(op.Doc), op.Refusals())
	for _, field := range fields {
		parameters += publicType(field) + " " + local(field.Name) + ", "
		f.P(`    /// <param name="%s">%s</param>`, source.Camel(field.Name), escaped(field.MethodComment()))
	}
	f.P(`    /// <param name="cancellationToken">Gives the call up.</param>`)
	f.P("    public virtual %s %sAsync(%sCancellationToken cancellationToken = default) =>", task, source.Pascal(op.SDKName), parameters)
	f.P("        Engine.OperationAsync(%s, %s, async () =>", operation, local(fields[0].Name))
	f.P("        {")
	f.P("            var v = new Wire.%s", typeName(op.Request))
	f.P("            {")
	for _, field := range fields {
		value := local(field.Name)
		if ms := field.Milliseconds(); ms > 0 {
			value = fmt.Sprintf("Units.Of<%s>(nameof(%s), %[2]s, %d)", typeOf(field), value, ms)
		}
		f.P("                %s = %s,", source.Pascal(field.Name), value)
	}
	f.P("            };")
	f.P("            %sawait Engine.ExchangeAsync(%s, v, cancellationToken);", keep, operation)
	if op.Method.Result != "" {
		f.P("            return new %s", source.Pascal(op.Method.Result))
		f.P("            {")
		for _, field := range op.Reply.Values() {
			value := "r." + source.Pascal(field.Name)
			if ms := field.Milliseconds(); ms > 0 {
				value = converted(field, fmt.Sprintf("Units.Time(%%s, %d)", ms))
			}
			f.P("                %s = %s,", source.Pascal(field.Name), value)
		}
		f.P("            };")
	}
	f.P("        });")
}

// textForms returns the formats that read a field from a text, and that write it as one.
func textForms(field *descriptor.Field) (parse, show string) {
	const culture = "System.Globalization.CultureInfo.InvariantCulture"
	switch {
	case field.Milliseconds() > 0:
		return "TimeSpan.FromMilliseconds(double.Parse(v[%d], " + culture + "))", "%s.TotalMilliseconds.ToString(" + culture + ")"
	case field.Kind == descriptor.Number:
		return typeOf(field) + ".Parse(v[%d], " + culture + ")", "%s.ToString(" + culture + ")"
	case field.Kind == descriptor.Boolean:
		return "bool.Parse(v[%d])", `%s ? "true" : "false"`
	case field.Kind == descriptor.Blob:
		return "System.Text.Encoding.UTF8.GetBytes(v[%d])", "System.Text.Encoding.UTF8.GetString(%s)"
	}
	return "v[%d]", "%s"
}

// calls writes the function by which the driver calls the printed methods.
func (f *file) calls() error {
	f.P("")
	f.summary("", "The methods that are printed from the specification.")
	f.P("public static class Methods")
	f.P("{")
	f.summary("    ", source.CallComment)
	f.P("    public static async Task<string?[]> CallAsync(")
	f.P("        FitzClient client, string name, string[] v, CancellationToken cancellationToken)")
	f.P("    {")
	for _, op := range f.Methods() {
		arguments, keep := "", ""
		for i, field := range op.Request.Values() {
			parse, _ := textForms(field)
			arguments += fmt.Sprintf(parse, i) + ", "
		}
		if op.Method.Result != "" {
			keep = source.Pascal(op.Method.Result) + " r = "
		}
		f.P("        if (name == %s)", quoted(op.Text()))
		f.P("        {")
		f.P("            %sawait client.%s.%sAsync(%scancellationToken).ConfigureAwait(false);", keep,
			source.Pascal(op.Domain.Name), source.Pascal(op.SDKName), arguments)
		f.P("            return")
		f.P("            [")
		for _, field := range op.Reply.Values() {
			_, show := textForms(field)
			f.P("                %s,", converted(field, show))
		}
		f.P("            ];")
		f.P("        }")
	}
	f.P(`        throw new ArgumentException($"there is no method {name}", nameof(name));`)
	f.P("    }")
	f.P("}")
	return nil
}
