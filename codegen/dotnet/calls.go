package dotnet

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// calls writes the function by which the driver calls the generated methods.
func (f *file) calls() error {
	f.P("#pragma warning disable CA1859 // every conversion returns a JsonNode, whatever its kind")
	f.P("")
	f.P("using System.Text.Json.Nodes;")
	f.P("")
	f.P("public static partial class Methods")
	f.P("{")
	f.summary("    ", source.CallComment)
	f.P("    public static async Task<JsonNode?> CallNamedAsync(")
	f.P("        FitzClient client, string name, JsonNode v, CancellationToken cancellationToken)")
	f.P("    {")
	for _, m := range f.Methods() {
		f.P("        if (name == %s)", quoted(m.Text()))
		f.P("        {")
		f.call(m)
		f.P("        }")
	}
	f.P(`        throw new ArgumentException($"there is no method {name}", nameof(name));`)
	f.P("    }")
	f.subscriptionCalls()
	f.jobOptions()
	for _, t := range f.PublicTypes() {
		name := source.Pascal(t.Name)
		if t.Enum != nil {
			f.enumWords(t)
		}
		if t.Record != nil && t.Sent {
			f.P("")
			f.P("    private static %s Parse%[1]s(JsonNode v) =>", name)
			f.P("        %s;", f.construct(t, parseField))
		}
		if t.Record != nil && t.Received {
			f.P("")
			f.P("    private static JsonNode Show(%s r) => new JsonObject", name)
			f.P("    {")
			for _, v := range t.Fields {
				f.P("        [%s] = %s,", quoted(v.Name), showField(v, "r."+f.property(v)))
			}
			f.P("    };")
		}
	}
	f.P("}")
	return nil
}

// subscriptionCalls writes how the driver opens the generated subscriptions, and shows their items.
func (f *file) subscriptionCalls() {
	f.P("")
	f.summary("    ", "Returns the method that opens a generated subscription, or null if there is none of that name.")
	f.P("    public static Func<FitzClient, string, SubscribeOptions?, CancellationToken, Task<NoticeSubscription>>?")
	f.P("        FindSubscription(string name) => name switch")
	f.P("        {")
	for _, s := range f.Subscriptions() {
		f.P("            %s => (client, selector, options, cancellationToken) =>", quoted(s.Text()))
		f.P("                client.%s.%sAsync(selector, options, cancellationToken),", accessorName(s.Domain), source.Pascal(s.SDKName))
	}
	f.P("            _ => null,")
	f.P("        };")
	f.P("")
	f.summary("    ", "Returns an item of a generated subscription in the driver protocol's form, and null for any other.")
	f.P("    public static JsonNode? ShowItem(NoticeEvent item) => item switch")
	f.P("    {")
	for _, s := range f.Subscriptions() {
		f.P("        %s one => Show(one),", source.Pascal(s.Item.Name))
	}
	f.P("        _ => null,")
	f.P("    };")
}

// jobOptions writes how the driver passes the options of an entry to an outbox or a commit.
func (f *file) jobOptions() {
	for _, t := range f.PublicTypes() {
		if t.Record == nil || t.Record != f.Part("queue", "entry") {
			continue
		}
		f.P("")
		f.summary("    ", "Returns an entry with the options that an object of the driver protocol holds.")
		f.P("    public static %s WithJobOptions(%[1]s entry, JsonNode v) => entry with", source.Pascal(t.Name))
		f.P("    {")
		for _, v := range t.Omittable() {
			given := func(x string) string { return parse(v, x) }
			f.P("        %s = %s,", f.property(v), ifPresent(v, "v["+quoted(v.Name)+"]", given, "entry."+f.property(v)))
		}
		f.P("    };")
	}
}

// enumWords writes how the specification spells the values of an enumeration, which their C# names do not tell.
func (f *file) enumWords(t *descriptor.Type) {
	name := source.Pascal(t.Name)
	f.P("")
	f.P("    private static readonly Dictionary<%s, string> WordsOf%[1]s = new()", name)
	f.P("    {")
	for _, word := range t.Enum.Values {
		f.P("        [%s.%s] = %s,", name, source.Pascal(word.Name), quoted(word.Name))
	}
	f.P("    };")
}

func (f *file) call(m *descriptor.Method) {
	const indent = "            "
	var arguments, options []string
	for _, v := range m.Arguments {
		argument := parseField(v)
		if isKey(m, v) {
			argument += ".ToArray()"
		}
		arguments = append(arguments, argument)
	}
	for _, v := range m.Options {
		options = append(options, f.property(v)+" = "+parseField(v))
	}
	if m.OptionsName != "" {
		arguments = append(arguments, fmt.Sprintf("new %s { %s }", source.Pascal(m.OptionsName), strings.Join(options, ", ")))
	}
	call := fmt.Sprintf("client.%s.%sAsync(%s).ConfigureAwait(false)", accessorName(m.Domain), source.Pascal(m.SDKName),
		strings.Join(append(arguments, "cancellationToken"), ", "))
	switch {
	case m.Pager != nil:
		f.P("%sList<JsonNode?> all = [];", indent)
		f.P("%sawait foreach (var item in %s) all.Add(%s);", indent, call, show(m.Output(), "item"))
		f.P("%sreturn ShowList(all);", indent)
	case m.Result != nil:
		f.P("%sreturn Show(await %s);", indent, call)
	case m.Returns != nil:
		f.P("%svar r = await %s;", indent, call)
		if m.Returns.Nullable {
			f.P("%sreturn r is { } returned ? %s : null;", indent, show(m.Returns, "returned"))
		} else {
			f.P("%sreturn %s;", indent, show(m.Returns, "r"))
		}
	default:
		f.P("%sawait %s;", indent, call)
		f.P("%sreturn null;", indent)
	}
}

// parseField is parse for a value of the object v, which may be absent.
func parseField(v *descriptor.Value) string {
	x := "v[" + quoted(v.Name) + "]"
	if v.Omittable {
		return ifPresent(v, x, func(x string) string { return parse(v, x) }, unset(v))
	}
	return parse(v, x+"!")
}

// parse returns the expression that reads a public value from its form in the driver protocol.
func parse(v *descriptor.Value, x string) string {
	switch v.Shape {
	case descriptor.Bytes:
		return "ParseBytes(" + x + ")"
	case descriptor.Duration:
		return "Units.Time(Parse<ulong>(" + x + "), 1)"
	case descriptor.Instant:
		return "Conversions.Instant(Parse<ulong>(" + x + "))"
	case descriptor.Word:
		return fmt.Sprintf("ParseWord(WordsOf%s, %s)", valueType(v), x)
	case descriptor.Struct:
		return fmt.Sprintf("Parse%s(%s)", valueType(v), x)
	case descriptor.Sequence:
		return fmt.Sprintf("%s.AsArray().Select(item => %s).ToArray()", x, parse(v.Elem, "item!"))
	case descriptor.Map:
		return "ParseMap(" + x + ")"
	}
	return fmt.Sprintf("Parse<%s>(%s)", valueType(v), x)
}

func showField(v *descriptor.Value, x string) string {
	if v.Nullable {
		return ifPresent(v, x, func(x string) string { return show(v, x) }, "null")
	}
	return show(v, x)
}

// show is the opposite of parse.
func show(v *descriptor.Value, x string) string {
	switch v.Shape {
	case descriptor.Word:
		return fmt.Sprintf("ShowValue(WordsOf%s[%s])", valueType(v), x)
	case descriptor.Struct:
		return "Show(" + x + ")"
	case descriptor.Sequence:
		return fmt.Sprintf("ShowList(%s.Select(each => %s))", x, show(v.Elem, "each"))
	}
	return "ShowValue(" + x + ")"
}
