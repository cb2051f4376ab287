package typescript

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// carried returns the fields of a carrier's elements without the index.
func carried(carrier *descriptor.Field) []*descriptor.Field { return carrier.Elem.Record.Fields[1:] }

// laterField returns the later field of an item that a carrier's field stands for, or nil.
func laterField(item *descriptor.Record, field, carrier *descriptor.Field) *descriptor.Field {
	for _, later := range item.Later {
		if later.Name == field.Name && later.Needs == carrier.Needs {
			return later
		}
	}
	return nil
}

func isForm(form *descriptor.Form) string { return "item.kind === " + quoted(source.Camel(form.Name)) }

// buildCarrier writes the statement that collects the later fields of a list's items.
func (f *file) buildCarrier(carrier *descriptor.Field) {
	item := carrier.Extends.Elem.Record
	f.P("  const %s = %s(v.%s, (item) => ({", decoded(carrier), f.use("../base/later.js", "carry"), property(carrier.Extends))
	for _, field := range carried(carrier) {
		value := "undefined"
		if later := laterField(item, field, carrier); later != nil {
			value = "item." + property(later)
		}
		for _, form := range slices.Backward(item.Forms) {
			if later := laterField(form.Record, field, carrier); later != nil {
				value = fmt.Sprintf("%s ? item.%s : %s", isForm(form), property(later), value)
			}
		}
		f.P("    %s: %s,", property(field), value)
	}
	f.P("  }));")
}

// mergeCarrier writes the statement that puts the values of a carrier, which was read last, into their items.
func (f *file) mergeCarrier(carrier *descriptor.Field) {
	item := carrier.Extends.Elem.Record
	f.P("  %s(r, %s, %s, (item, later) => {", f.use("../base/later.js", "merge"), decoded(carrier.Extends), decoded(carrier))
	if item.Part != descriptor.UnionPart {
		f.P("    return %s;", merged(item, carrier))
		f.P("  });")
		return
	}
	f.P("    switch (item.kind) {")
	for _, form := range item.Forms {
		f.P("      case %s:", quoted(source.Camel(form.Name)))
		f.P("        return %s;", merged(form.Record, carrier))
	}
	f.P("    }")
	f.P("  });")
}

// merged is the expression for an item with its later fields. It is undefined if a field is set that the item lacks.
func merged(item *descriptor.Record, carrier *descriptor.Field) string {
	var properties, unset []string
	for _, field := range carried(carrier) {
		if later := laterField(item, field, carrier); later != nil {
			properties = append(properties, property(later)+": later."+property(field))
		} else {
			unset = append(unset, "later."+property(field)+" === undefined")
		}
	}
	value := "item"
	if len(properties) > 0 {
		value = "{ ...item, " + strings.Join(properties, ", ") + " }"
	}
	if len(unset) > 0 {
		value = strings.Join(unset, " && ") + " ? " + value + " : undefined"
	}
	return value
}
