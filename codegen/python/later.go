package python

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// A list's item has its later fields as attributes. On the wire they travel in a carrier, which the codec builds from the
// items and merges into them.

// holder is a class of items, with the later fields that it shares with a carrier.
type holder struct {
	class  *descriptor.Record
	fields []*descriptor.Field
}

// carried returns the later fields in a carrier's element, which follow its index.
func carried(carrier *descriptor.Field) []*descriptor.Field { return carrier.Elem.Record.Fields[1:] }

// holders returns the struct of a carrier's list, or the variants of its union that have any of the carrier's fields.
func holders(carrier *descriptor.Field) (all []holder) {
	item := carrier.Extends.Elem.Record
	if item.Part != descriptor.UnionPart {
		return []holder{{item, carried(carrier)}}
	}
	for _, form := range item.Forms {
		fields := slices.DeleteFunc(slices.Clone(carried(carrier)), func(field *descriptor.Field) bool {
			return !slices.ContainsFunc(form.Record.Later, func(later *descriptor.Field) bool {
				return later.Name == field.Name && later.Needs == carrier.Needs
			})
		})
		if len(fields) > 0 {
			all = append(all, holder{form.Record, fields})
		}
	}
	return all
}

// isForm is the condition that an item is of one variant.
func (f *file) isForm(item string, form *descriptor.Record) string {
	return fmt.Sprintf("isinstance(%s, %s)", item, f.of(form.Domain, typeName(form)))
}

// collect writes the statements that build a carrier from the items of its list.
func (f *file) collect(carrier *descriptor.Field) {
	element := f.of(carrier.Elem.Record.Domain, typeName(carrier.Elem.Record))
	f.P("    %s: list[%s] | None = []", variable(carrier), element)
	f.P("    for index, item in enumerate(%s):", attribute(carrier.Extends))
	for _, h := range holders(carrier) {
		var set, arguments []string
		for _, field := range h.fields {
			set = append(set, "item."+local(field.Name)+" is not None")
			arguments = append(arguments, fmt.Sprintf("%s=item.%[1]s", local(field.Name)))
		}
		condition := strings.Join(set, " or ")
		if h.class != carrier.Extends.Elem.Record {
			condition = f.isForm("item", h.class) + " and (" + condition + ")"
		}
		f.P("        if %s:", condition)
		f.P("            %s.append(%s(index=index, %s))", variable(carrier), element, strings.Join(arguments, ", "))
	}
	f.P("    %s = %[1]s or None", variable(carrier))
}

// merge writes the statements that read a carrier and put its values into the items of its list.
func (f *file) merge(carrier *descriptor.Field) {
	f.P("    if r.more and r.flag():")
	f.P("        for later, item in r.later(%s, lambda: %s):", variable(carrier.Extends), f.reading(carrier))
	if carrier.Extends.Elem.Record.Part != descriptor.UnionPart {
		f.assignLater("            ", carrier, carried(carrier))
		return
	}
	keyword := "if"
	for _, h := range holders(carrier) {
		f.P("            %s %s:", keyword, f.isForm("item", h.class))
		f.assignLater("                ", carrier, h.fields)
		keyword = "elif"
	}
	f.P("            else:")
	f.assignLater("                ", carrier, nil)
}

// assignLater writes the statements that copy the fields which an item has, and reject the carrier's other ones.
func (f *file) assignLater(indent string, carrier *descriptor.Field, fields []*descriptor.Field) {
	for _, field := range carried(carrier) {
		if slices.Contains(fields, field) {
			f.P("%sitem.%s = later.%[2]s", indent, local(field.Name))
		} else {
			f.P("%sr.absent(later.%s)", indent, local(field.Name))
		}
	}
}
