package python

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// A list's item has its later fields as attributes. On the wire they travel in a carrier, which the codec builds from the
// items and merges into them.

// isForm is the condition that an item is of one variant.
func (f *file) isForm(item string, form *descriptor.Record) string {
	return fmt.Sprintf("isinstance(%s, %s)", item, f.of(form.Domain, typeName(form)))
}

// collect writes the statements that build a carrier from the items of its list.
func (f *file) collect(carrier *descriptor.Field) {
	element := f.of(carrier.Elem.Record.Domain, typeName(carrier.Elem.Record))
	f.P("    %s: list[%s] | None = []", variable(carrier), element)
	f.P("    for index, item in enumerate(%s):", attribute(carrier.Extends))
	for _, h := range carrier.Extended() {
		var set, arguments []string
		for _, field := range h.Has {
			set = append(set, "item."+local(field.Name)+" is not None")
			arguments = append(arguments, fmt.Sprintf("%s=item.%[1]s", local(field.Name)))
		}
		condition := strings.Join(set, " or ")
		if h.Form != nil {
			condition = f.isForm("item", h.Record) + " and (" + condition + ")"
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
		f.assignLater("            ", carrier, carrier.Holders()[0])
		return
	}
	keyword := "if"
	for _, h := range carrier.Extended() {
		f.P("            %s %s:", keyword, f.isForm("item", h.Record))
		f.assignLater("                ", carrier, h)
		keyword = "elif"
	}
	f.P("            else:")
	f.assignLater("                ", carrier, descriptor.Holder{})
}

// assignLater writes the statements that copy the fields which an item has, and reject the carrier's other ones.
func (f *file) assignLater(indent string, carrier *descriptor.Field, h descriptor.Holder) {
	for _, field := range carrier.Carried() {
		if h.Field(field) != nil {
			f.P("%sitem.%s = later.%[2]s", indent, local(field.Name))
		} else {
			f.P("%sr.absent(later.%s)", indent, local(field.Name))
		}
	}
}
