package oracle

import (
	"maps"
	"slices"
)

// A later field is a field of a list's items that needs a capability. The item's own encoding lacks it, so that older
// peers can still read the list. It travels in a carrier: a list at the end of the record, whose elements name an item
// by its index. Values have later fields in their items, and no carriers.

// carrierIndex is the first field of a carrier's element.
const carrierIndex = "index"

// forms returns the layouts that an item of a list can have: that of its struct, or one for each variant of its union.
func (f *field) forms() []*layout {
	if f.kind != listKind {
		return nil
	}
	if f.elem.kind == partKind {
		return []*layout{f.elem.part}
	}
	var out []*layout
	if f.elem.kind == unionKind {
		for _, v := range f.elem.union.variants {
			out = append(out, v.layout)
		}
	}
	return out
}

// layoutFor returns the layout of a value of a struct or union field, or nil if the union has no such variant.
func (f *field) layoutFor(v Value) *layout {
	if f.kind == partKind {
		return f.part
	}
	for _, variant := range f.union.variants {
		if variant.name == v[Variant] {
			return variant.layout
		}
	}
	return nil
}

// addition appends a tail field to a record, before the fields that need a higher capability bit.
func (l *loader) addition(record *layout, f *field) {
	bits := l.spec.wire.bits
	at := len(record.fields)
	for at > 0 && bits[record.fields[at-1].needs] > bits[f.needs] {
		at--
	}
	f.presence = tailFlagged
	record.fields = slices.Insert(record.fields, at, f)
}

// carriers returns the carriers of a list: one for each capability that a later field of its items needs.
func carriers(list *field) []*field {
	var out []*field
	for _, form := range list.forms() {
		for _, f := range form.later {
			at := slices.IndexFunc(out, func(c *field) bool { return c.needs == f.needs })
			if at < 0 {
				at, out = len(out), append(out, newCarrier(list, f.needs))
			}
			if element := out[at].elem.part; element.find(f.name) == nil {
				element.fields = append(element.fields, f)
			}
		}
	}
	return out
}

func newCarrier(list *field, capability string) *field {
	name, item := list.name+"_"+capability, list.elem.typ+"_"+capability
	index := &field{name: carrierIndex, typ: "u32", kind: numberKind, width: widths["u32"]}
	return &field{
		name: name, typ: "list<" + item + ">", kind: listKind, counter: widths["u32"], needs: capability,
		bound: list.bound, bytes: list.bytes, extends: list,
		elem: &field{name: name, typ: item, kind: partKind, part: &layout{name: item, fields: []*field{index}}},
	}
}

// withCarriers returns a record's value with the carriers that its items need. A carrier that the value already has
// is kept, which lets a test send a malformed one.
func withCarriers(l *layout, v Value) Value {
	for _, carrier := range l.fields {
		if carrier.extends == nil || v[carrier.name] != nil {
			continue
		}
		var elements []any
		items, _ := v[carrier.extends.name].([]any)
		for i, item := range items {
			if element := carried(carrier, item); len(element) > 0 {
				element[carrierIndex] = uint64(i)
				elements = append(elements, element)
			}
		}
		if elements != nil {
			v = with(v, carrier.name, elements)
		}
	}
	return v
}

// carried returns those fields of an item that travel in a carrier.
func carried(carrier *field, item any) Value {
	out := Value{}
	members, _ := asValue(item)
	form := carrier.extends.elem.layoutFor(members)
	if form == nil {
		return out
	}
	for _, f := range form.later {
		if value, set := members[f.name]; set && f.needs == carrier.needs {
			out[f.name] = value
		}
	}
	return out
}

// merge moves the values of a carrier, which began at an offset, into the items of its list.
func (r *reader) merge(record Value, carrier *field, at int, path string) {
	elements, _ := record[carrier.name].([]any)
	items, _ := record[carrier.extends.name].([]any)
	delete(record, carrier.name)
	next := uint64(0)
	for _, element := range elements {
		fields := element.(Value)
		index := fields[carrierIndex].(uint64)
		delete(fields, carrierIndex)
		if index < next || index >= uint64(len(items)) {
			r.over(OutOfRange, at, path, carrier)
			return
		}
		next = index + 1
		item := items[index].(Value)
		form := carrier.extends.elem.layoutFor(item)
		for name := range fields {
			if !slices.ContainsFunc(form.later, func(f *field) bool { return f.name == name && f.needs == carrier.needs }) {
				r.over(OutOfRange, at, path, carrier)
				return
			}
		}
		maps.Copy(item, fields)
	}
}
