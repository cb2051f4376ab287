package breaking

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/model"
)

// stored compares the structs that domains store. During an upgrade either build may have to load
// what the other has written, so a limit of a field may neither fall nor rise.
func (c *comparison) stored() {
	id := func(d *model.Domain) (string, int) { return d.Name, d.Number }
	for _, old := range c.old.Domains {
		was := storedStruct(old)
		if was == nil {
			continue
		}
		cur := successor(old, c.old.Domains, c.cur.Domains, id)
		x := storedComparison{c, &frame{version: c.old, domain: old}, &frame{version: c.cur, domain: cur}}
		switch is := storedStruct(cur); {
		case cur == nil:
			x.report(c.cur.Pos, "read", "ignored", "the stored domain "+old.Name+" is removed")
		case is == nil:
			x.report(cur.Pos, "read", "ignored", cur.Name+" no longer has the key stored")
		case cur.Number != old.Number:
			x.report(cur.Where("number"), "read", "ignored", "the values of "+cur.Name+" are stored under its released number")
		default:
			x.fields(is.Pos, was.Fields, is.Fields, true)
		}
	}
}

// storedFields compares the generated parts of the broker's own rows in the same way.
func (c *comparison) storedFields() {
	id := func(d *model.Domain) (string, int) { return d.Name, d.Number }
	for _, old := range c.old.Domains {
		cur := cmp.Or(successor(old, c.old.Domains, c.cur.Domains, id), &model.Domain{})
		x := storedComparison{c, &frame{version: c.old, domain: old}, &frame{version: c.cur, domain: cur}}
		for _, was := range old.StoredFields {
			is := &model.Struct{Named: model.Named{Pos: c.cur.Pos}} // a removed struct has lost all its fields
			if i := slices.IndexFunc(cur.StoredFields, func(s *model.Struct) bool { return s.Name == was.Name }); i >= 0 {
				is = cur.StoredFields[i]
			}
			x.fields(is.Pos, was.Fields, is.Fields, true)
		}
	}
}

// formats compares the data formats of capabilities, which decide what a cluster with an older node stores.
func (c *comparison) formats() {
	id := func(k *model.Capability) (string, int) { return k.Name, k.Bit }
	for _, old := range c.old.Wire.Capabilities {
		cur := successor(old, c.old.Wire.Capabilities, c.cur.Wire.Capabilities, id)
		if cur != nil && old.Format > 0 && cur.Format != old.Format {
			w := Witness{What: "the data format of " + old.Name, Released: fmt.Sprint(old.Format), Current: fmt.Sprint(cur.Format)}
			c.report(cur.Pos, Stored, OldData, w, "the capability %s needs another data format", cur.Name)
		}
	}
}

func storedStruct(d *model.Domain) *model.Struct {
	if d == nil || d.Stored == nil {
		return nil
	}
	return d.Struct(d.Stored.Struct)
}

// storedComparison compares one domain's stored struct. Its frames only resolve names.
type storedComparison struct {
	c        *comparison
	old, cur *frame
}

func (x storedComparison) report(pos model.Pos, was, is, problem string) {
	w := Witness{What: "a stored value of " + x.old.domain.Name, Released: was, Current: is}
	x.c.report(pos, Stored, OldData, w, "%s", problem)
}

// fields compares two groups by position. Only the outermost may gain fields.
func (x storedComparison) fields(pos model.Pos, old, cur []*model.Field, outermost bool) {
	was, is := group{frame: x.old, fields: old}, group{frame: x.cur, fields: cur}
	for i, before := range old {
		if i == len(cur) {
			x.report(pos, "has "+before.Name, "lacks it", "the stored field "+before.Name+" is removed")
			return
		}
		after := cur[i]
		if after.Name != before.Name && (is.index(before.Name) >= 0 || was.index(after.Name) >= 0) {
			x.report(after.Pos, before.Name, after.Name, "the stored field "+after.Name+" takes the place of "+before.Name)
			return
		}
		if a, b := was.storedForm(before), is.storedForm(after); a != b {
			x.report(after.Pos, a, b, "the stored field "+after.Name+" changes")
			return
		}
		x.types(innerType(before), innerType(after))
	}
	for _, f := range cur[len(old):] {
		if kind := f.Presence.Kind; !outermost || kind != model.Tail && kind != model.TailFlagged {
			x.report(f.Pos, "lacks "+f.Name, "needs it", "the new field "+f.Name+" is missing from stored values")
		}
	}
}

// storedForm describes what decides a field's bytes, validity and meaning, without any names.
func (g group) storedForm(f *model.Field) string {
	encoding := func(f *model.Field) string { return slot{Field: f, in: g}.encoding() }
	parts := []string{encoding(f)}
	add := func(has bool, words ...any) {
		if has {
			parts = append(parts, fmt.Sprint(words...))
		}
	}
	number := func(n *model.Number) any {
		switch innerType(f) {
		case model.RealType:
			return g.version.Real(n, 0)
		case "i32", "i64":
			return int64(g.version.number(n, 0))
		}
		return g.version.number(n, 0)
	}
	presence := map[model.PresenceKind]string{
		model.Flagged: "flag", model.Tail: "tail", model.TailFlagged: "tail_flag", model.Rest: "rest",
		model.PresentWhen: fmt.Sprint("when ", g.condition(f.Presence)),
	}
	add(innerType(f) != f.Type, "of ", encoding(&model.Field{Type: innerType(f)}))
	add(f.Presence.Kind != model.Always, "presence ", presence[f.Presence.Kind])
	add(f.Unit != "", "in ", f.Unit)
	add(f.Format != "", "format ", f.Format)
	add(f.Nonzero, "nonzero")
	add(f.Above == "clamp" || f.Above == "cut", "above ", f.Above)
	add(f.Min != nil, "min ", number(f.Min))
	add(f.Max != nil, "max ", number(f.Max))
	add(f.Const != nil, "const ", number(f.Const))
	add(f.Default != nil, "default ", number(f.Default))
	add(f.Bound != "", "bound ", g.version.sizeLimit(f.Bound))
	add(f.Bytes != "", "bytes ", g.version.sizeLimit(f.Bytes))
	add(f.MaxBytes != "", "max_bytes ", g.version.sizeLimit(f.MaxBytes))
	return strings.Join(parts, ", ")
}

// types compares what is inside two fields of the same form.
func (x storedComparison) types(old, cur string) {
	was, is := x.old.domain, x.cur.domain
	switch {
	case was.Struct(old) != nil:
		x.fields(is.Struct(cur).Pos, was.Struct(old).Fields, is.Struct(cur).Fields, false)
	case was.Union(old) != nil:
		x.variants(was.Union(old), is.Union(cur))
	case is.Enum(cur) != nil:
		x.enums(was.Enum(old), is.Enum(cur))
	case was.Enum(old) != nil && was.Enum(old).Closed:
		x.report(cmp.Or(is.Stored, &model.Stored{Pos: is.Pos}).Pos, old, cur, "the stored enumeration "+old+" becomes a number")
	}
}

func (x storedComparison) variants(was, is *model.Union) {
	id := func(v *model.Variant) (string, uint64) { return v.Name, v.Value }
	for _, before := range was.Variants {
		after := successor(before, was.Variants, is.Variants, id)
		if after == nil || after.Value != before.Value || len(is.Variants) != len(was.Variants) {
			x.report(is.Pos, "has the released variants", "has others", "the variants of the stored union "+is.Name+" change")
			return
		}
		x.fields(after.Pos, before.Fields, after.Fields, false)
	}
}

// enums compares two enumerations. was is nil for a plain number. Only an open one may gain values.
func (x storedComparison) enums(was, is *model.Enum) {
	if was == nil {
		was = &model.Enum{}
	}
	id := func(v *model.EnumValue) (string, uint64) { return v.Name, v.Value }
	lost := slices.ContainsFunc(was.Values, func(before *model.EnumValue) bool {
		after := successor(before, was.Values, is.Values, id)
		return after == nil || after.Value != before.Value
	})
	if lost || was.Closed != is.Closed || was.Closed && len(is.Values) != len(was.Values) {
		x.report(is.Pos, "has the released values", "has others", "the values of the stored enumeration "+is.Name+" change")
	}
}
