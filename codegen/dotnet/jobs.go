package dotnet

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// jobs writes what the outbox and the commit builder need of a queue entry, so that neither lists its fields.
func (f *file) jobs() error {
	entry := f.Part("queue", "entry")
	if entry == nil {
		return nil
	}
	f.P("")
	f.P("internal static class Jobs")
	f.P("{")
	f.summary("    ", "Returns the bytes of the strings, byte arrays and lists that an entry holds.")
	f.P("    public static int Bytes(Wire.%s v) =>", typeName(entry))
	f.P("        %s;", heldBytes(entry, "v"))
	if _, send := f.CommitSend(); send != nil {
		f.P("")
		f.summary("    ", "Returns the part of a commit that sends an entry.")
		f.P("    public static Wire.%s Part(string route, Wire.%s v) => new()", typeName(send), typeName(entry))
		f.P("    {")
		f.P("        Route = route,")
		for _, field := range copiedFields(entry, send, "v") {
			f.P("        %s,", field)
		}
		f.P("    };")
	}
	f.P("}")
	return nil
}

// heldBytes returns the expression for the variable-size content of the wire record x.
func heldBytes(r *descriptor.Record, x string) string {
	var terms []string
	for _, field := range r.Values() {
		value := x + "." + wireProperty(field)
		some := strings.ReplaceAll(x, ".", "_") + variable(field)
		switch {
		case fieldBytes(field, value) == "":
		case field.Optional():
			terms = append(terms, fmt.Sprintf("(%s is { } %s ? %s : 0)", value, some, fieldBytes(field, some)))
		default:
			terms = append(terms, fieldBytes(field, value))
		}
	}
	return strings.Join(terms, " + ")
}

// fieldBytes is heldBytes for one value. It is empty for a value of a fixed size.
func fieldBytes(field *descriptor.Field, x string) string {
	switch field.Kind {
	case descriptor.Text, descriptor.Route:
		return "Texts.Bytes(" + x + ")"
	case descriptor.Blob:
		return x + ".Length"
	case descriptor.Structure:
		return heldBytes(field.Record, x)
	case descriptor.List:
		if each := fieldBytes(field.Elem, "item"); each != "" {
			return fmt.Sprintf("%s.Sum(item => %s)", x, each)
		}
		return fmt.Sprintf("(%s.Count * %d)", x, field.Elem.Smallest)
	}
	return ""
}

// copiedFields returns the initializers that give a record the values of x, a wire record of another domain.
func copiedFields(from, to *descriptor.Record, x string) (initializers []string) {
	for _, field := range from.Values() {
		target := to.Value(field.Name)
		value := x + "." + wireProperty(field)
		present := value
		if field.Optional() {
			present = strings.ReplaceAll(x, ".", "_") + variable(field)
		}
		converted := copied(field, target, present)
		switch {
		case converted == present:
		case field.Optional():
			value = fmt.Sprintf("%s is { } %s ? %s : null", value, present, converted)
		default:
			value = converted
		}
		initializers = append(initializers, wireProperty(target)+" = "+value)
	}
	return initializers
}

// copied converts the value x of a field to the type of another, since each domain has its own structs and enumerations.
func copied(from, to *descriptor.Field, x string) string {
	switch {
	case typeOf(from) == typeOf(to):
		return x
	case from.Kind == descriptor.Enumeration:
		return "(Wire." + typeOf(to) + ")" + x
	case from.Kind == descriptor.List:
		return fmt.Sprintf("%s.Select(item => %s).ToArray()", x, copied(from.Elem, to.Elem, "item"))
	}
	return fmt.Sprintf("new Wire.%s { %s }", typeOf(to), strings.Join(copiedFields(from.Record, to.Record, x), ", "))
}
