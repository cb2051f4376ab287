package golang

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// hasLargeValue reports whether a field is or lists a struct that has a large value at any depth.
func hasLargeValue(f *descriptor.Field) bool {
	if f.Elem != nil {
		return hasLargeValue(f.Elem)
	}
	if f.Kind != descriptor.Structure {
		return false
	}
	_, found := f.Record.LargeValue()
	return found || slices.ContainsFunc(f.Record.Values(), hasLargeValue)
}

// valueFields returns the expression that points at the fields of a large value in the wire record x.
func (g *lines) valueFields(large descriptor.LargeValue, x string) string {
	return fmt.Sprintf("valueFields{&%s.%s, &%[1]s.%[3]s, &%[1]s.Has%[3]s}",
		x, g.fieldName(large.Inline), g.fieldName(large.File))
}

// reuseUpload writes the statement that spares the fetch of a value which the method has just uploaded.
func (g *lines) reuseUpload(m *descriptor.Method) {
	sent, sends := m.Request.LargeValue()
	received, receives := m.Reply.LargeValue()
	if sends && receives && slices.ContainsFunc(m.Arguments, func(v *descriptor.Value) bool { return v.Field == sent.Inline }) {
		g.P("%s.reuseUpload(request.%s, %s)", g.valueFields(received, "r"), g.fieldName(sent.File), g.variable(sent.Inline.Name))
	}
}

// fetchValues writes the statements that put the large values of the wire record x into their inline fields.
func (g *lines) fetchValues(r *descriptor.Record, x string) {
	if large, found := r.LargeValue(); found {
		g.P("if err := c.engine.fetchValue(ctx, e.route, %s); err != nil {\nreturn v, err\n}", g.valueFields(large, x))
		if large.Inline.Optional() {
			g.P("%s.Has%s = %[1]s.Has%[2]s || %[1]s.Has%[3]s", x, g.fieldName(large.Inline), g.fieldName(large.File))
		}
	}
	for _, f := range r.Values() {
		switch member := x + "." + g.fieldName(f); {
		case !hasLargeValue(f):
		case f.Elem != nil:
			g.P("for i := range %s {\none := &%[1]s[i]", member)
			g.fetchValues(f.Elem.Record, "one")
			g.P("}")
		default:
			g.fetchValues(f.Record, member)
		}
	}
}
