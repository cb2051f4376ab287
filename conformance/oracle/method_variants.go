package oracle

import (
	"maps"
	"reflect"
	"slices"
)

// exchange is one call of a method: its request, and the reply or the pages.
type exchange struct {
	request Value
	replies []Value
}

// exchanges returns the calls that show a method's fields: absent, set, and at the edges of their types.
func (m method) exchanges(s *Spec) []exchange {
	request, reply := s.example(m.request), s.example(m.reply)
	var all []exchange
	for i, variant := range m.requests(request) {
		all = append(all, exchange{variant, m.replies(reply, i)})
	}
	least, last := bare(m.inputs(), request, keepLists), bare(m.reply.layout, reply, keepLists)
	for _, variant := range edgeVariants(m.inputs(), request) {
		all = append(all, exchange{variant, []Value{last}})
	}
	for _, variant := range laterVariants(m.inputs(), request, least) {
		all = append(all, exchange{variant, []Value{last}})
	}
	for _, variant := range slices.Concat(edgeVariants(m.reply.layout, reply), laterVariants(m.reply.layout, reply, last)) {
		all = append(all, exchange{least, []Value{m.lastPage(variant)}})
	}
	return all
}

// lastPage returns a reply after which a listing ends.
func (m method) lastPage(reply Value) Value {
	if m.paged.by == "" {
		return reply
	}
	reply = maps.Clone(reply)
	delete(reply, m.paged.next)
	if m.paged.more != "" {
		reply[m.paged.more] = false
	}
	return reply
}

// edges replace the value of a field with one that is easily lost on the way. They return nil for other fields.
var edges = []func(*field) any{
	func(f *field) any {
		return map[kind]any{signedKind: f.signedEnds().least, realKind: f.reals.least}[f.kind]
	},
	func(f *field) any {
		return map[kind]any{signedKind: f.signedEnds().most, realKind: f.reals.most}[f.kind]
	},
	func(f *field) any {
		if !f.nullable {
			return nil
		}
		return f.zero()
	},
}

// edgeVariants returns a full value with every signed or real number at its least, at its most, and with every nullable field
// false, zero or empty. It leaves out a variant for which the layout has no field.
func edgeVariants(l *layout, full Value) (out []Value) {
	for _, edge := range edges {
		if variant := atEdge(l, full, edge); !reflect.DeepEqual(variant, full) {
			out = append(out, variant)
		}
	}
	return out
}

func atEdge(l *layout, v Value, edge func(*field) any) Value {
	out := maps.Clone(v)
	for _, f := range l.values() {
		if value, set := v[f.name]; set {
			out[f.name] = valueAtEdge(f, value, edge)
		}
	}
	return out
}

func valueAtEdge(f *field, value any, edge func(*field) any) any {
	// SDKs show the zero of such an option as absent.
	other := edge(f)
	if isZero := other == any(int64(0)) || other == any(0.0); other != nil && (!isZero || f.presence == always || !f.zeroMeansAbsent()) {
		return other
	}
	switch value := value.(type) {
	case Value:
		return atEdge(f.part, value, edge)
	case []any:
		items := []any{}
		for _, item := range value {
			items = append(items, valueAtEdge(f.elem, item, edge))
		}
		return items
	}
	return value
}

// laterVariants returns, for each later field of a record's lists, a least value in which only the second of three items
// has that field.
func laterVariants(l *layout, full, least Value) (out []Value) {
	for _, list := range l.values() {
		for _, form := range list.forms() {
			if len(form.later) == 0 || list.bound != nil && list.bound.value < 3 {
				continue
			}
			item, plain := full[list.name].([]any)[0].(Value), least[list.name].([]any)[0].(Value)
			for _, f := range slices.DeleteFunc(slices.Clone(form.later), (*field).filledBySDK) {
				for _, value := range f.settings(item[f.name]) {
					out = append(out, with(least, list.name, []any{plain, with(plain, f.name, value), plain}))
				}
			}
		}
	}
	return out
}

// settings returns the values with which an option is tried alone: a sample, and zero if that is a value of its own.
func (f *field) settings(sample any) []any {
	if zero := f.zero(); zero != nil && !f.zeroMeansAbsent() {
		return []any{sample, zero}
	}
	return []any{sample}
}

// invalidSigned returns the values next to a signed field's range that fit its type, and zero if that is invalid.
func (f *field) invalidSigned() (out []any) {
	var values []int64
	if f.allowed.least > f.signedType().least {
		values = append(values, f.allowed.least-1)
	}
	if f.allowed.most < f.signedType().most {
		values = append(values, f.allowed.most+1)
	}
	if f.rejectsZero() && !slices.Contains(values, 0) {
		values = append(values, 0)
	}
	for _, n := range values {
		if n != 0 || f.sendsZero() {
			out = append(out, n)
		}
	}
	return out
}

// sendsZero reports whether an invalid zero counts as a value. Otherwise it leaves an option unset.
func (f *field) sendsZero() bool { return f.presence == always || f.nullable }
