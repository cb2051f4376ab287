package rust

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
)

// sendPart writes the function that makes a commit's part of a queue's entry, so that the commit builder lists no option of a message.
func (f *file) sendPart() error {
	entry, part := f.Part("queue", "entry"), f.Part("commit", "part")
	if entry == nil || part == nil {
		return nil
	}
	i := slices.IndexFunc(part.Forms, func(form *descriptor.Form) bool { return form.Name == "send" })
	if i < 0 {
		return descriptor.Errorf(part.Pos, "the Rust SDK needs a part send")
	}
	send := part.Forms[i].Record
	fields, err := copiedFields(entry, send, "entry")
	if err != nil {
		return err
	}
	f.P("")
	f.P("/// Returns the part of a commit that sends an entry, without its route.")
	f.P("pub(crate) fn send_part(entry: %s) -> %s {", wire(entry), wire(send))
	f.P("    %s {", wire(send))
	for _, field := range fields {
		f.P("        %s", field)
	}
	f.P("    }")
	f.P("}")
	return nil
}

// copiedFields returns the inside of a literal of one record that has every field of x, a value of another.
func copiedFields(from, to *descriptor.Record, x string) (fields []string, err error) {
	targets := to.Values()
	for _, field := range from.Values() {
		i := slices.IndexFunc(targets, func(other *descriptor.Field) bool {
			return other.Name == field.Name && other.Type == field.Type && other.Unit == field.Unit && other.Optional() == field.Optional()
		})
		if i < 0 {
			return nil, descriptor.Errorf(field.Pos, "%s needs the same field %s, because a commit sends entries", to.Path, field.Name)
		}
		value := x + "." + member(field.Name)
		present := value
		if field.Optional() {
			present = "one"
		}
		converted, err := copied(field, targets[i], present)
		switch {
		case err != nil:
			return nil, err
		case converted == present:
		case field.Optional():
			value += ".map(|one| " + converted + ")"
		default:
			value = converted
		}
		fields = append(fields, member(field.Name)+": "+value+",")
	}
	return append(fields, "..Default::default()"), nil
}

// copied returns the expression that converts x to the type of the same name in another domain.
func copied(from, to *descriptor.Field, x string) (string, error) {
	switch {
	case from.Kind == descriptor.List:
		item, err := copied(from.Elem, to.Elem, "one")
		if item == "one" {
			return x, err
		}
		return fmt.Sprintf("%s.into_iter().map(|one| %s).collect()", x, item), err
	case from.Record != to.Record:
		fields, err := copiedFields(from.Record, to.Record, x)
		return fmt.Sprintf("%s { %s }", wire(to.Record), strings.Join(fields, " ")), err
	case from.Enum != to.Enum:
		var arms []string
		for _, v := range from.Enum.Values {
			if !to.Enum.Closed || !slices.ContainsFunc(to.Enum.Values, func(other *model.EnumValue) bool { return other.Name == v.Name }) {
				return "", descriptor.Errorf(to.Enum.Pos, "%s must be closed and have the value %s, because a commit sends entries", to.Enum.Name, v.Name)
			}
			arms = append(arms, fmt.Sprintf("%s::%s => %s::%[2]s", wireEnum(from.Enum), variant(v.Name), wireEnum(to.Enum)))
		}
		return fmt.Sprintf("match %s { %s }", x, strings.Join(arms, ", ")), nil
	}
	return x, nil
}
