package rust

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// elements returns the structs of the carriers that hold the later fields of a struct or union.
func elements(item *descriptor.Record) (all []*descriptor.Record) {
	for _, r := range item.Domain.Records {
		for _, field := range r.Fields {
			if field.Extends != nil && field.Extends.Elem.Record == item && !slices.Contains(all, field.Elem.Record) {
				all = append(all, field.Elem.Record)
			}
		}
	}
	return all
}

// writeLater writes the function that writes the later fields of a list's item.
func (f *file) writeLater(item *descriptor.Record) {
	all := elements(item)
	if len(all) == 0 {
		return
	}
	f.P("")
	f.P("    fn write_later(&self, w: &mut Writer) {")
	for _, element := range all {
		f.P("        if let Some(v) = %s::of(0, self) {", typeName(element))
		f.P("            v.write(w);")
		f.P("        }")
	}
	f.P("    }")
}

// laterFields writes what moves later fields between the items of a domain's lists and their carriers.
func (f *file) laterFields(d *descriptor.Domain) {
	for _, item := range d.Records {
		for _, element := range elements(item) {
			f.P("")
			f.P("impl %s for %s {", f.use("base::codec", "Later"), typeName(element))
			f.P("    type Item = %s;", typeName(item))
			f.P("")
			f.extract(element, item)
			f.P("")
			f.P("    fn index(&self) -> u32 {")
			f.P("        self.index")
			f.P("    }")
			f.P("")
			f.merge(element, item)
			f.P("}")
		}
	}
}

// holder is a struct, or a variant of a union, with those fields of a carrier's element that it has and that it lacks.
type holder struct {
	pattern    string // binds it to v
	has, lacks []string
}

func holders(element, item *descriptor.Record) (all []holder) {
	add := func(pattern string, r *descriptor.Record) {
		h := holder{pattern: pattern}
		for _, field := range element.Fields[1:] { // after the index
			if slices.ContainsFunc(r.Later, func(own *descriptor.Field) bool { return own.Name == field.Name }) {
				h.has = append(h.has, member(field.Name))
			} else {
				h.lacks = append(h.lacks, member(field.Name))
			}
		}
		if len(h.has) == 0 {
			h.pattern = strings.Replace(pattern, "(v)", "(_)", 1)
		}
		all = append(all, h)
	}
	if item.Part != descriptor.UnionPart {
		add("v", item)
	}
	for _, form := range item.Forms {
		add(fmt.Sprintf("%s::%s(v)", typeName(item), variant(form.Name)), form.Record)
	}
	return all
}

// extract writes the function that makes a carrier's element of an item.
func (f *file) extract(element, item *descriptor.Record) {
	f.P("    fn of(index: u32, item: &%s) -> Option<Self> {", typeName(item))
	f.P("        match item {")
	for _, h := range holders(element, item) {
		if len(h.has) == 0 {
			f.P("            %s => None,", h.pattern)
			continue
		}
		f.P("            %s => (%s).then(|| Self {", h.pattern, join(h.has, "v.%s.is_some()", " || "))
		f.P("                index,")
		for _, name := range h.has {
			f.P("                %s: v.%[1]s.clone(),", name)
		}
		f.P("                ..Self::default()")
		f.P("            }),")
	}
	f.P("        }")
	f.P("    }")
}

// merge writes the function that moves the fields of a carrier's element into an item.
func (f *file) merge(element, item *descriptor.Record) {
	f.P("    fn merge(self, item: &mut %s) -> bool {", typeName(item))
	f.P("        match item {")
	for _, h := range holders(element, item) {
		f.P("            %s => {", h.pattern)
		for _, name := range h.has {
			f.P("                v.%s = self.%[1]s;", name)
		}
		f.P("                %s", cmp.Or(join(h.lacks, "self.%s.is_none()", " && "), "true"))
		f.P("            }")
	}
	f.P("        }")
	f.P("    }")
}

// join formats each name and joins the results.
func join(names []string, format, separator string) string {
	var terms []string
	for _, name := range names {
		terms = append(terms, fmt.Sprintf(format, name))
	}
	return strings.Join(terms, separator)
}
