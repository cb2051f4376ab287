package load

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/model"
)

// expandSets replaces every include with the fields of its set, so that rules and printers see ordinary fields.
func (l *loader) expandSets(spec *model.Spec) {
	e := expansion{loader: l, spec: spec, sets: map[string]*model.FieldSet{}, used: map[string]bool{}}
	for _, d := range spec.Domains {
		for _, set := range d.Sets {
			e.declare(set)
		}
	}
	for _, d := range spec.Domains {
		for _, s := range d.Structs {
			s.Fields = e.expand(d.Name+"."+s.Name, s.Fields, model.Flagged)
		}
		for _, u := range d.Unions {
			for _, v := range u.Variants {
				v.Fields = e.expand(d.Name+"."+u.Name+"."+v.Name, v.Fields, model.Flagged)
			}
		}
		for _, op := range d.Operations {
			op.Request = e.expand(d.Name+"."+op.Name, op.Request, model.TailFlagged)
			op.Reply = e.expand(d.Name+"."+op.Name+".reply", op.Reply, model.TailFlagged)
		}
		for _, m := range d.Messages {
			m.Fields = e.expand(d.Name+"."+m.Name, m.Fields, model.TailFlagged)
		}
		for _, s := range d.StoredFields {
			s.Fields = e.expand(d.Name+"."+s.Name, s.Fields, model.TailFlagged)
		}
	}
	for _, envelope := range spec.Wire.Envelopes {
		envelope.Fields = e.expand("envelope."+envelope.Name, envelope.Fields, model.TailFlagged)
	}
	e.expandAdmin()
	for name, set := range e.sets {
		if !e.used[name] {
			l.list.Add(set.Pos, FieldSet, fmt.Sprintf("nothing includes the field set %s", name), "include it or remove it")
		}
	}
}

// expansion is the state of expandSets.
type expansion struct {
	*loader
	spec *model.Spec
	sets map[string]*model.FieldSet
	used map[string]bool
}

func isInclude(f *model.Field) bool { return f.Set != "" && f.Name == "" }

func (e expansion) declare(set *model.FieldSet) {
	if e.sets[set.Name] != nil {
		e.list.Add(set.Pos, FieldSet, fmt.Sprintf("another domain has a field set %s", set.Name), "rename one of the two")
		return
	}
	e.sets[set.Name] = set
	for _, f := range set.Fields {
		switch {
		case isInclude(f):
			e.list.Add(f.Pos, FieldSet, fmt.Sprintf("the field set %s includes another", set.Name),
				"include both where they are used")
		case f.Needs != "" && f.Presence.Kind != model.Flagged:
			e.list.Add(f.Pos, FieldSet, fmt.Sprintf("the field %s needs a capability but has no flag", f.Name),
				"give it presence: flag")
		}
	}
	set.Fields = slices.DeleteFunc(set.Fields, isInclude)
}

// fieldsOf returns the fields of an included set, and reports an unknown one.
func (e expansion) fieldsOf(name string, pos model.Pos) []*model.Field {
	set := e.sets[name]
	if set == nil {
		e.list.Add(pos, FieldSet, fmt.Sprintf("there is no field set %s", name), "correct the name or add the set")
		return nil
	}
	e.used[name] = true
	return set.Fields
}

// expand returns the fields of the record at a path without includes. Those of a set that need a capability get the
// given presence, unless the include has its own.
func (e expansion) expand(path string, fields []*model.Field, later model.PresenceKind) []*model.Field {
	var out, additions []*model.Field
	for _, f := range fields {
		if !isInclude(f) {
			out = append(out, f)
			continue
		}
		if set := e.sets[f.Set]; set != nil {
			set.IncludedBy = append(set.IncludedBy, path)
		}
		for _, shared := range e.fieldsOf(f.Set, f.Pos) {
			own := copyField(shared)
			own.Set, own.Nullable = f.Set, own.Nullable || f.Nullable
			switch k := e.spec.Capability(own.Needs); {
			case f.FromFormat > 0 && (k == nil || k.Format < f.FromFormat):
			case own.Needs == "":
				out = append(out, own)
			default:
				own.Presence.Kind = cmp.Or(f.Presence.Kind, later)
				additions = append(additions, own)
			}
		}
	}
	for _, f := range additions {
		out = insertByCapability(e.spec, out, f)
	}
	return out
}

// copyField also copies the numbers that resolveDefaults changes, because each domain has its own enumerations.
func copyField(f *model.Field) *model.Field {
	own := *f
	for _, n := range []**model.Number{&own.Default, &own.Const} {
		if *n != nil {
			number := **n
			*n = &number
		}
	}
	return &own
}

// insertByCapability appends a field, but in front of the trailing fields that need a higher bit. Each release takes
// higher bits than the one before, so what one release has placed stays where it is.
func insertByCapability(spec *model.Spec, fields []*model.Field, f *model.Field) []*model.Field {
	bit := func(f *model.Field) int {
		if k := spec.Capability(f.Needs); k != nil {
			return k.Bit
		}
		return -1
	}
	at := len(fields)
	for at > 0 && bit(fields[at-1]) > bit(f) {
		at--
	}
	return slices.Insert(fields, at, f)
}
