package oracle

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// method is an operation whose method is printed in every SDK.
type method struct {
	name           string // in SDKs
	request, reply *message
	errors         []string
}

// Methods returns examples for every printed method, as the variable $methods of scenarios has them.
func (s *Spec) Methods() []any {
	var all []any
	for _, m := range s.methods {
		request, full := s.example(m.request), s.example(m.reply)
		values := texts(m.request, request)
		unset, bare := maps.Clone(request), maps.Clone(full)
		for name, value := range unset {
			if _, is := value.(bool); is {
				unset[name] = false
			}
		}
		for _, f := range m.reply.layout.fields {
			if f.presence == when {
				bare[f.whenName] = false
				delete(bare, f.name)
			}
		}
		var refusals []any
		for _, name := range m.errors {
			e, _ := s.Error(name)
			refusals = append(refusals, map[string]any{"code": e.Text, "number": uint64(e.Number), "class": e.Class, "retry": e.Retry})
		}
		all = append(all, map[string]any{
			"name": m.name, "message": m.request.name, "values": values,
			"refusals": refusals, "invalid": invalid(m.request, values),
			"calls": []any{m.call(request, full), m.call(unset, bare)},
		})
	}
	return all
}

// call returns a request and its reply, as they are on the wire and as a driver has them.
func (m method) call(request, reply map[string]any) map[string]any {
	return map[string]any{"request": request, "values": texts(m.request, request), "reply": reply, "result": texts(m.reply, reply)}
}

// arguments returns the fields of a message that a method has.
func arguments(m *message) []*field {
	return slices.DeleteFunc(slices.Clone(m.layout.fields), func(f *field) bool { return f.fixed })
}

// example returns a value with every field, none of them the zero of its type. Its bytes are text.
func (s *Spec) example(m *message) map[string]any {
	v := (&maker{s: s}).full(m.layout, m.domain)
	for i, f := range arguments(m) {
		switch f.kind {
		case bytesKind:
			v[f.name] = []byte(sampleText(f, i))
		case boolKind:
			v[f.name] = true
		}
	}
	return v
}

// unitMs are the units of times.
var unitMs = map[string]uint64{"s": uint64(time.Second.Milliseconds()), "ms": 1}

// texts returns the fields of a value as a driver reads and writes them.
func texts(m *message, v map[string]any) []any {
	out := []any{}
	for _, f := range arguments(m) {
		switch value := v[f.name].(type) {
		case nil:
			out = append(out, nil)
		case []byte:
			out = append(out, string(value))
		case uint64:
			out = append(out, fmt.Sprint(value*max(unitMs[f.unit], 1)))
		default:
			out = append(out, fmt.Sprint(value))
		}
	}
	return out
}

// invalid returns lists of arguments that a method must refuse, each with one that is wrong.
func invalid(m *message, good []any) (out []any) {
	for i, f := range arguments(m) {
		add := func(bad any) { out = append(out, slices.Replace(slices.Clone(good), i, i+1, any(fmt.Sprint(bad)))) }
		unit := unitMs[f.unit]
		if i == 0 {
			add(m.domain.scheme.name + "://")
		}
		if unit > 1 {
			add((f.min+1)*unit - 1) // no whole unit
		}
		if unit > 0 && f.width < widths["u64"] {
			add((1<<(8*f.width) + f.min) * unit) // a valid time if it is cut to the width of the field
		}
		if f.ranged && f.max < 1<<(8*min(f.width, widths["u32"]))-1 { // one more fits the type of the argument
			add((f.max + 1) * max(unit, 1))
		}
		if i > 0 && f.bound != nil && !f.cuts {
			add(strings.Repeat("x", int(f.bound.value)+1))
		}
		if f.min > 0 || f.nonzero {
			add((max(f.min, 1) - 1) * max(unit, 1))
		}
	}
	return out
}
