package load

import (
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
			s.Fields = e.expand(s.Fields, model.Flagged)
		}
		for _, u := range d.Unions {
			for _, v := range u.Variants {
				v.Fields = e.expand(v.Fields, model.Flagged)
			}
		}
		for _, fields := range d.Layouts() {
			*fields = e.expand(*fields, model.TailFlagged)
		}
	}
	for _, envelope := range spec.Wire.Envelopes {
		envelope.Fields = e.expand(envelope.Fields, model.TailFlagged)
	}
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

// expand returns the fields without includes. Those of a set that need a capability get the given presence.
func (e expansion) expand(fields []*model.Field, later model.PresenceKind) []*model.Field {
	var out, additions []*model.Field
	for _, f := range fields {
		if !isInclude(f) {
			out = append(out, f)
			continue
		}
		set := e.sets[f.Set]
		if set == nil {
			e.list.Add(f.Pos, FieldSet, fmt.Sprintf("there is no field set %s", f.Set), "correct the name or add the set")
			continue
		}
		e.used[set.Name] = true
		for _, shared := range set.Fields {
			own := copyField(shared)
			own.Set = set.Name
			if own.Needs == "" {
				out = append(out, own)
				continue
			}
			own.Presence.Kind = later
			additions = append(additions, own)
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
