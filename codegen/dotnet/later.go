package dotnet

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// splitCarrier writes the statement that collects a carrier from the items of its list.
func (f *file) splitCarrier(carrier *descriptor.Field) {
	element := carrier.Elem.Record
	f.P("        var %s = Writer.Split(%s, (item, index) => item switch", written(carrier), written(carrier.Extends))
	f.P("        {")
	for _, h := range carrier.Extended() {
		var set []string
		values := []string{wireProperty(element.Fields[0]) + " = index"}
		for _, field := range h.Has {
			set = append(set, "one."+wireProperty(field)+" is not null")
			values = append(values, wireProperty(element.Find(field.Name))+" = one."+wireProperty(field))
		}
		f.P("            %s one when %s =>", typeName(h.Record), strings.Join(set, " || "))
		f.P("                new %s { %s },", typeName(element), strings.Join(values, ", "))
	}
	f.P("            _ => null,")
	f.P("        });")
}

// mergeCarrier writes the statement that reads a carrier and puts its values into the items of its list.
func (f *file) mergeCarrier(carrier *descriptor.Field, present string) {
	list, element := variable(carrier.Extends), carrier.Elem.Record
	f.P("        if (%s)", present)
	f.P("        {")
	f.P("            %s = r.Merge(", list)
	f.P("                %s,", list)
	f.P("                r => %s,", f.reading(carrier))
	f.P("                later => later.%s,", wireProperty(element.Fields[0]))
	f.P("                (item, later) => item switch")
	f.P("                {")
	for _, h := range carrier.Holders() {
		var unset, values []string
		for _, field := range h.Lacks {
			unset = append(unset, "later."+wireProperty(field)+" is null")
		}
		for _, field := range h.Has {
			values = append(values, wireProperty(field)+" = later."+wireProperty(element.Find(field.Name)))
		}
		guard, merged := "", "one"
		if len(unset) > 0 {
			guard = " when " + strings.Join(unset, " && ")
		}
		if len(values) > 0 {
			merged = fmt.Sprintf("one with { %s }", strings.Join(values, ", "))
		}
		f.P("                    %s one%s => %s,", typeName(h.Record), guard, merged)
	}
	f.P("                    _ => null,")
	f.P("                });")
	f.P("        }")
}

// itemNeed returns the condition under which the items of a request's list need a capability.
func itemNeed(need descriptor.Need) string {
	item := need.List.Elem.Record
	if need.Form != nil {
		item = need.Form.Record
	}
	pattern := "Wire." + typeName(item)
	if need.Field != nil {
		pattern += fmt.Sprintf(" { %s: not null }", member(need.Field.Name, typeName(item)))
	}
	items := "request." + wireProperty(need.List)
	if need.List.Optional() {
		items = "(" + items + " ?? [])"
	}
	return fmt.Sprintf("%s.Any(item => item is %s)", items, pattern)
}
