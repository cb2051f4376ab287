package dotnet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// carriedField pairs a later field of an item with its place in the carrier's element.
type carriedField struct{ item, element *descriptor.Field }

// itemRecords returns the types that the items of a list can have.
func itemRecords(list *descriptor.Field) []*descriptor.Record {
	item := list.Elem.Record
	if item.Part != descriptor.UnionPart {
		return []*descriptor.Record{item}
	}
	var records []*descriptor.Record
	for _, form := range item.Forms {
		records = append(records, form.Record)
	}
	return records
}

// carried returns the fields of a carrier that a type of item has, and those that it lacks.
func carried(carrier *descriptor.Field, item *descriptor.Record) (has []carriedField, lacks []*descriptor.Field) {
	for _, field := range carrier.Elem.Record.Fields[1:] {
		same := func(later *descriptor.Field) bool { return later.Name == field.Name && later.Needs == carrier.Needs }
		if i := slices.IndexFunc(item.Later, same); i >= 0 {
			has = append(has, carriedField{item.Later[i], field})
		} else {
			lacks = append(lacks, field)
		}
	}
	return has, lacks
}

// splitCarrier writes the statement that collects a carrier from the items of its list.
func (f *file) splitCarrier(carrier *descriptor.Field) {
	element := carrier.Elem.Record
	f.P("        var %s = Writer.Split(%s, (item, index) => item switch", written(carrier), written(carrier.Extends))
	f.P("        {")
	for _, item := range itemRecords(carrier.Extends) {
		has, _ := carried(carrier, item)
		if len(has) == 0 {
			continue
		}
		var set []string
		values := []string{wireProperty(element.Fields[0]) + " = index"}
		for _, field := range has {
			set = append(set, "one."+wireProperty(field.item)+" is not null")
			values = append(values, wireProperty(field.element)+" = one."+wireProperty(field.item))
		}
		f.P("            %s one when %s =>", typeName(item), strings.Join(set, " || "))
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
	for _, item := range itemRecords(carrier.Extends) {
		has, lacks := carried(carrier, item)
		var unset, values []string
		for _, field := range lacks {
			unset = append(unset, "later."+wireProperty(field)+" is null")
		}
		for _, field := range has {
			values = append(values, wireProperty(field.item)+" = later."+wireProperty(field.element))
		}
		guard, merged := "", "one"
		if len(unset) > 0 {
			guard = " when " + strings.Join(unset, " && ")
		}
		if len(values) > 0 {
			merged = fmt.Sprintf("one with { %s }", strings.Join(values, ", "))
		}
		f.P("                    %s one%s => %s,", typeName(item), guard, merged)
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
