package rust

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// writeLater writes the function that writes the later fields of a list's item.
func (f *file) writeLater(item *descriptor.Record) {
	all := item.Carriers()
	if len(all) == 0 {
		return
	}
	f.P("")
	f.P("    fn write_later(&self, w: &mut Writer) {")
	for _, carrier := range all {
		f.P("        if let Some(v) = %s::of(0, self) {", typeName(carrier.Elem.Record))
		f.P("            v.write(w);")
		f.P("        }")
	}
	f.P("    }")
}

// laterFields writes what moves later fields between the items of a domain's lists and their carriers.
func (f *file) laterFields(d *descriptor.Domain) {
	for _, item := range d.Records {
		for _, carrier := range item.Carriers() {
			f.P("")
			f.P("impl %s for %s {", f.use("base::codec", "Later"), typeName(carrier.Elem.Record))
			f.P("    type Item = %s;", typeName(item))
			f.P("")
			f.extract(carrier, item)
			f.P("")
			f.P("    fn index(&self) -> u32 {")
			f.P("        self.index")
			f.P("    }")
			f.P("")
			f.merge(carrier, item)
			f.P("}")
		}
	}
}

// holderPattern returns the pattern that matches the items of one type, and binds them to v if they
// have any of the carrier's fields.
func holderPattern(item *descriptor.Record, h descriptor.Holder) string {
	binding := "v"
	if len(h.Has) == 0 {
		binding = "_"
	}
	if h.Form == nil {
		return binding
	}
	return fmt.Sprintf("%s::%s(%s)", typeName(item), variant(h.Form.Name), binding)
}

// extract writes the function that makes a carrier's element of an item.
func (f *file) extract(carrier *descriptor.Field, item *descriptor.Record) {
	f.P("    fn of(index: u32, item: &%s) -> Option<Self> {", typeName(item))
	f.P("        match item {")
	for _, h := range carrier.Holders() {
		if len(h.Has) == 0 {
			f.P("            %s => None,", holderPattern(item, h))
			continue
		}
		f.P("            %s => (%s).then(|| Self {", holderPattern(item, h), join(h.Has, "v.%s.is_some()", " || "))
		f.P("                index,")
		for _, field := range h.Has {
			f.P("                %s: v.%[1]s.clone(),", member(field.Name))
		}
		f.P("                ..Self::default()")
		f.P("            }),")
	}
	f.P("        }")
	f.P("    }")
}

// merge writes the function that moves the fields of a carrier's element into an item.
func (f *file) merge(carrier *descriptor.Field, item *descriptor.Record) {
	f.P("    fn merge(self, item: &mut %s) -> bool {", typeName(item))
	f.P("        match item {")
	for _, h := range carrier.Holders() {
		f.P("            %s => {", holderPattern(item, h))
		for _, field := range h.Has {
			f.P("                v.%s = self.%[1]s;", member(field.Name))
		}
		f.P("                %s", cmp.Or(join(h.Lacks, "self.%s.is_none()", " && "), "true"))
		f.P("            }")
	}
	f.P("        }")
	f.P("    }")
}

// join formats each field's name and joins the results.
func join(fields []*descriptor.Field, format, separator string) string {
	var terms []string
	for _, field := range fields {
		terms = append(terms, fmt.Sprintf(format, member(field.Name)))
	}
	return strings.Join(terms, separator)
}
