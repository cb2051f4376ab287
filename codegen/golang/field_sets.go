package golang

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
)

// fieldSetFiles generates package fieldset, through which a new option or setting reaches the broker's rows and replies.
func fieldSetFiles(p *descriptor.Protocol) ([]output.File, error) {
	if len(p.StoredSets) == 0 {
		return nil, nil
	}
	g := newLines(p, fieldSetPath)
	for _, set := range p.StoredSets {
		g.setStruct(set)
		g.setCheck(set)
		for _, r := range set.Records {
			g.setCopies(set, r)
		}
	}
	entry, send := p.CommitSend()
	if enqueue := p.Operation("queue", "enqueue"); entry != nil && enqueue != nil {
		for _, r := range []*descriptor.Record{enqueue.Request, entry, send} {
			g.entryOf(r, entry)
		}
	}
	file, err := g.render("fieldset.go")
	return []output.File{file}, err
}

// keepsFlag reports whether the struct of a set needs a flag for a field, because absent differs from zero.
func keepsFlag(f *descriptor.Field) bool {
	return f.Nullable || f.Default != nil && f.Default.Value != 0
}

// hasValue returns the condition that a field of the set s has a value.
func (g *lines) hasValue(f *descriptor.Field) string {
	switch name := g.fieldName(f); {
	case keepsFlag(f):
		return "s.Has" + name
	case f.Kind == descriptor.Boolean:
		return "s." + name
	case f.Kind == descriptor.Text:
		return "s." + name + ` != ""`
	default:
		return "s." + name + " != 0"
	}
}

func (g *lines) setStruct(set *descriptor.StoredSet) {
	g.P("\n// %s are the fields of the set %s. The zero value has none.", g.exported(set.Name), set.Name)
	g.P("type %s struct {", g.exported(set.Name))
	for _, f := range set.Fields {
		g.comment(descriptor.Sentence(f.Doc))
		g.P("%s %s", g.fieldName(f), g.wireType(f))
		if keepsFlag(f) {
			g.P("Has%s bool", g.fieldName(f))
		}
	}
	g.P("}")
}

// setCheck generates the check of the limits that a codec would enforce.
func (g *lines) setCheck(set *descriptor.StoredSet) {
	g.P("\n// Check returns an error for the first field that is out of its range.")
	g.P("func (s *%s) Check() error {", g.exported(set.Name))
	for _, f := range set.Fields {
		value := "s." + g.fieldName(f)
		reject := func(condition, form string) {
			g.P("if %s && (%s) {\nreturn %s(%q)\n}", g.hasValue(f), condition, g.use("errors", "New"), f.Name+" must be "+form)
		}
		if f.Min != nil && !f.Min.Adjustable() && (f.Signed || f.Min.Value > 0) {
			reject(value+" < "+f.Min.Literal(), "at least "+f.Min.Literal())
		}
		if most := f.Ceiling(); most != nil && !most.Adjustable() {
			reject(value+" > "+most.Literal(), "at most "+most.Literal())
		}
		if f.Kind == descriptor.Text && f.Bound != nil && !f.Adjustable() {
			reject(fmt.Sprintf("len(%s) > %d || !%s(%[1]s)", value, f.Bound.Default, g.use("unicode/utf8", "ValidString")),
				fmt.Sprintf("UTF-8 of at most %d bytes", f.Bound.Default))
		}
	}
	g.P("return nil\n}")
}

// placeOf returns a record's field with the name and type of a set's field, and the expression of the struct that has
// it in m. That may be a struct which is always present, as the policy in the reply of INFO.
func (g *lines) placeOf(r *descriptor.Record, f *descriptor.Field) (holder string, own *descriptor.Field) {
	if own := r.Value(f.Name); own != nil && own.Type == f.Type {
		return "m", own
	}
	for _, part := range r.Fields {
		if part.Kind == descriptor.Structure && !part.Optional() {
			if _, own := g.placeOf(part.Record, f); own != nil && own.Owner == part.Record {
				return "m." + g.fieldName(part), own
			}
		}
	}
	return "", nil
}

// setCopies generates the copies between a set and a record that includes it.
func (g *lines) setCopies(set *descriptor.StoredSet, r *descriptor.Record) {
	name, typ := g.exported(set.Name), g.typeName(r)
	each := func(copy func(f, own *descriptor.Field, holder string)) {
		for _, f := range set.Fields {
			if holder, own := g.placeOf(r, f); own != nil {
				copy(f, own, holder)
			}
		}
		g.P("}")
	}
	g.P("\n// From%s copies the fields that m has.", typ)
	g.P("func (s *%s) From%s(m *%s) {", name, typ, g.use(wirePath, typ))
	each(func(f, own *descriptor.Field, holder string) {
		g.copyField("s", f, keepsFlag(f), holder, own, g.hasField(holder, own))
	})
	if slices.Contains(r.Domain.StoredFields, r) {
		g.P("\n// To%s overwrites the fields that m shares with the set.", typ)
		g.P("func (s *%s) To%s(m *wire.%[2]s) {", name, typ)
		each(func(f, own *descriptor.Field, _ string) {
			g.copyField("m", own, false, "s", f, "")
			g.P("m.Has%s = %s", g.fieldName(own), g.hasValue(f))
		})
		return
	}
	g.P("\n// To%s copies the fields that are set.", typ)
	g.P("func (s *%s) To%s(m *wire.%[2]s) {", name, typ)
	each(func(f, own *descriptor.Field, holder string) {
		g.copyField(holder, own, hasFlag(own), "s", f, g.hasValue(f))
	})

	if r.Part == descriptor.RequestPart || !slices.ContainsFunc(r.Fields, isLater) {
		return
	}
	g.P("\n// Restrict%s removes the trailing fields whose capability a session does not want.", typ)
	g.P("func Restrict%s(m *wire.%[1]s, wants func(wire.Capabilities) bool) {", typ)
	for _, f := range r.Fields {
		if isLater(f) {
			g.P("m.Has%s = m.Has%[1]s && wants(wire.Cap%s)", g.fieldName(f), g.exported(f.Needs))
		}
	}
	g.P("}")
}

func isLater(f *descriptor.Field) bool {
	return f.Needs != "" && f.Extends == nil && f.Presence.Kind == model.TailFlagged
}

// hasField returns the condition that a field of a wire type is present, or "" if it always is.
func (g *lines) hasField(holder string, f *descriptor.Field) string {
	if hasFlag(f) {
		return holder + ".Has" + g.fieldName(f)
	}
	return ""
}

// copyField generates the assignment of one scalar field, and with flag of its flag, under a condition that may be "".
func (g *lines) copyField(to string, target *descriptor.Field, flag bool, from string, source *descriptor.Field, condition string) {
	statement := fmt.Sprintf("%s.%s = %s", to, g.fieldName(target), g.copyValue(source, target, from+"."+g.fieldName(source)))
	if flag {
		statement += fmt.Sprintf("\n%s.Has%s = true", to, g.fieldName(target))
	}
	if condition != "" {
		statement = fmt.Sprintf("if %s {\n%s\n}", condition, statement)
	}
	g.P("%s", statement)
}

// entryOf generates the conversion of a received job to a queue's entry.
func (g *lines) entryOf(r, entry *descriptor.Record) {
	g.P("\n// EntryOf%s returns the job that v sends. Its body still aliases the request.", g.typeName(r))
	g.P("func EntryOf%s(v *wire.%[1]sView) wire.%s {\nreturn wire.%[2]s{", g.typeName(r), g.typeName(entry))
	for _, f := range entry.Values() {
		own := r.Value(f.Name)
		if own == nil || own.Type != f.Type {
			continue
		}
		value := "v." + g.fieldName(own)
		switch {
		case own.Kind == descriptor.Text || own.Kind == descriptor.Route:
			value = "string(" + value + ")"
		case own.Kind == descriptor.Blob:
		case own.Kind != descriptor.List && own.Kind != descriptor.Structure:
			value = g.copyValue(own, f, value)
		case r.Domain == entry.Domain:
			value += ".Owned()"
		default:
			value = g.copyValue(own, f, value+".Owned()")
		}
		g.P("%s: %s,", g.fieldName(f), value)
		if hasFlag(f) && hasFlag(own) {
			g.P("Has%s: v.Has%s,", g.fieldName(f), g.fieldName(own))
		}
	}
	g.P("}\n}")
}
