package oracle

import (
	"maps"
	"math"
	"slices"
)

// laterFields makes the vectors of a message's carriers. All its other vectors have items without later fields.
func (k *maker) laterFields(src source, full Value) {
	everything := full
	for _, carrier := range src.m.layout.fields {
		if carrier.extends == nil {
			continue
		}
		list := carrier.extends
		var items []any
		for _, form := range list.forms() {
			k.carrier(src, full, carrier, form)
			item := k.item(list, form, src.m.domain)
			maps.Copy(item, k.full(&layout{fields: form.later}, src.m.domain))
			items = append(items, item)
		}
		everything = with(everything, list.name, items)
	}
	if fits(src.m.layout, everything) {
		k.value(src, "all-later-fields", everything, src.m.clauses)
	}
}

// fits reports whether no list of a record has more items than its bound allows.
func fits(l *layout, v Value) bool {
	return !slices.ContainsFunc(l.fields, func(f *field) bool {
		items, _ := v[f.name].([]any)
		return f.bound != nil && int64(len(items)) > f.bound.value
	})
}

// item returns an item of a list in one of its forms, without later fields.
func (k *maker) item(list *field, form *layout, d *domain) Value {
	v := k.full(form, d)
	if list.elem.kind == unionKind {
		v[Variant] = form.name
	}
	return v
}

// carrier makes the vectors of one carrier with items of one form.
func (k *maker) carrier(src source, full Value, carrier *field, form *layout) {
	list, d := carrier.extends, src.m.domain
	own := &layout{fields: slices.DeleteFunc(slices.Clone(form.later), func(f *field) bool { return f.needs != carrier.needs })}
	prefix := carrier.name + "."
	if list.elem.kind == unionKind {
		prefix += form.name + "."
	}
	plain, values := k.item(list, form, d), k.full(own, d)
	items := func(items ...any) Value { return with(full, list.name, items) }
	add := func(word string, v Value, want ...Class) {
		clauses := src.m.clauses
		if want != nil {
			clauses = nil
		}
		if fits(src.m.layout, v) {
			k.value(src, place(prefix)+word, v, clauses, want...)
		}
	}

	sample := k.full(carrier.elem.part, d)
	for _, f := range carrier.elem.part.fields[1:] {
		if own.find(f.name) == nil {
			add("foreign-"+f.name, with(items(plain), carrier.name, []any{Value{carrierIndex: 0, f.name: sample[f.name]}}), OutOfRange)
			break
		}
	}
	if len(own.fields) == 0 {
		return
	}

	extended := maps.Clone(plain)
	maps.Copy(extended, values)
	put := func(v Value) Value { return items(v) }
	for _, lv := range k.levels(own, extended, put, prefix) {
		k.presences(src, lv)
	}
	for _, sp := range k.spots(own, extended, put, prefix) {
		k.edges(src, sp)
	}
	k.broken(src, items(extended))
	add("second-item", items(plain, extended))
	add("first-and-third-item", items(extended, plain, extended))
	alone := items(extended)
	for _, f := range src.m.layout.fields {
		if f.presence == tailFlagged {
			delete(alone, f.name)
		}
	}
	add("alone", alone)

	indexed := func(v Value, indexes ...uint64) Value {
		elements := []any{}
		for _, index := range indexes {
			elements = append(elements, with(values, carrierIndex, index))
		}
		return with(v, carrier.name, elements)
	}
	add("no-elements", indexed(items(plain)))
	add("element-without-fields", with(items(plain), carrier.name, []any{Value{carrierIndex: 0}}))
	add("index-without-items", indexed(items(), 0), OutOfRange)
	add("index-after-items", indexed(items(plain, plain), 2), OutOfRange)
	add("index-largest", indexed(items(plain), math.MaxUint32), OutOfRange)
	add("index-twice", indexed(items(plain, plain), 0, 0), OutOfRange)
	add("index-falling", indexed(items(plain, plain), 1, 0), OutOfRange)
}

// complete returns a value whose encoding has the presence byte of every carrier, so that no further byte belongs to it.
func complete(l *layout, v Value) Value {
	for _, f := range l.fields {
		if f.extends != nil {
			v = with(v, f.name, forced{})
		}
	}
	return v
}
