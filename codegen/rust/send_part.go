package rust

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// sendPart writes the function that makes a commit's part of a queue's entry, so that the commit builder lists no option of a message.
func (f *file) sendPart() {
	entry, send := f.CommitSend()
	if send == nil {
		return
	}
	f.P("")
	f.P("/// Returns the part of a commit that sends an entry, without its route.")
	f.P("pub(crate) fn send_part(entry: %s) -> %s {", wire(entry), wire(send))
	f.P("    %s {", wire(send))
	for _, field := range copiedFields(entry, send, "entry") {
		f.P("        %s", field)
	}
	f.P("    }")
	f.P("}")
}

// copiedFields returns the inside of a literal of one record that has every field of x, a value of another.
func copiedFields(from, to *descriptor.Record, x string) (fields []string) {
	for _, field := range from.Values() {
		value := x + "." + member(field.Name)
		present := value
		if field.Optional() {
			present = "one"
		}
		converted := copied(field, to.Value(field.Name), present)
		switch {
		case converted == present:
		case field.Optional():
			value += ".map(|one| " + converted + ")"
		default:
			value = converted
		}
		fields = append(fields, member(field.Name)+": "+value+",")
	}
	return append(fields, "..Default::default()")
}

// copied returns the expression that converts x to the type of the same name in another domain.
func copied(from, to *descriptor.Field, x string) string {
	switch {
	case from.Kind == descriptor.List:
		item := copied(from.Elem, to.Elem, "one")
		if item == "one" {
			return x
		}
		return fmt.Sprintf("%s.into_iter().map(|one| %s).collect()", x, item)
	case from.Record != to.Record:
		fields := copiedFields(from.Record, to.Record, x)
		return fmt.Sprintf("%s { %s }", wire(to.Record), strings.Join(fields, " "))
	case from.Enum != to.Enum:
		var arms []string
		for _, v := range from.Enum.Values {
			arms = append(arms, fmt.Sprintf("%s::%s => %s::%[2]s", wireEnum(from.Enum), variant(v.Name), wireEnum(to.Enum)))
		}
		return fmt.Sprintf("match %s { %s }", x, strings.Join(arms, ", "))
	}
	return x
}
