package typescript

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

func isForm(form *descriptor.Form) string { return "item.kind === " + quoted(source.Camel(form.Name)) }

// buildCarrier writes the statement that collects the later fields of a list's items.
func (f *file) buildCarrier(carrier *descriptor.Field) {
	f.P("  const %s = %s(v.%s, (item) => ({", decoded(carrier), f.use("../base/later.js", "carry"), property(carrier.Extends))
	for _, field := range carrier.Carried() {
		value := "undefined"
		for _, h := range slices.Backward(carrier.Holders()) {
			switch later := h.Field(field); {
			case later == nil:
			case h.Form == nil:
				value = "item." + property(later)
			default:
				value = fmt.Sprintf("%s ? item.%s : %s", isForm(h.Form), property(later), value)
			}
		}
		f.P("    %s: %s,", property(field), value)
	}
	f.P("  }));")
}

// mergeCarrier writes the statement that puts the values of a carrier, which was read last, into their items.
func (f *file) mergeCarrier(carrier *descriptor.Field) {
	f.P("  %s(r, %s, %s, (item, later) => {", f.use("../base/later.js", "merge"), decoded(carrier.Extends), decoded(carrier))
	if carrier.Extends.Elem.Record.Part != descriptor.UnionPart {
		f.P("    return %s;", merged(carrier.Holders()[0], carrier))
		f.P("  });")
		return
	}
	f.P("    switch (item.kind) {")
	for _, h := range carrier.Holders() {
		f.P("      case %s:", quoted(source.Camel(h.Form.Name)))
		f.P("        return %s;", merged(h, carrier))
	}
	f.P("    }")
	f.P("  });")
}

// merged is the expression for an item with its later fields. It is undefined if a field is set that the item lacks.
func merged(h descriptor.Holder, carrier *descriptor.Field) string {
	var properties, unset []string
	for _, field := range carrier.Carried() {
		if later := h.Field(field); later != nil {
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
