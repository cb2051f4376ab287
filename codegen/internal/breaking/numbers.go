package breaking

import (
	"fmt"
	"math"
	"slices"

	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/conformance/oracle"
)

// widths are the integer types with their number of bits.
var widths = map[string]int{"u8": 8, "u16": 16, "u32": 32, "u64": 64, "i32": 32, "i64": 64}

// numberSet describes the values of an integer or enumeration field. It holds each with zero added, so that signed
// numbers are ordered as unsigned ones are.
type numberSet struct {
	field    *model.Field
	enum     *model.Enum
	min, max uint64 // max is also the value at which a receiver clamps
	largest  uint64 // of the type
	zero     uint64 // half the range of a signed type
	absent   []uint64
}

func (f *frame) numbers(field *model.Field) numberSet {
	s := numberSet{field: field, enum: f.domain.Enum(field.Type)}
	typ := field.Type
	if s.enum != nil {
		typ = s.enum.Type
	}
	s.largest = math.MaxUint64 >> (64 - widths[typ])
	if typ == "i32" || typ == "i64" {
		s.zero = s.largest/2 + 1
	}
	number := func(n *model.Number, absent uint64) uint64 { return f.version.number(n, absent-s.zero) + s.zero }
	s.min, s.max = number(field.Min, 0), min(number(field.Max, s.largest), s.largest)
	s.min, s.max = number(field.Const, s.min), number(field.Const, s.max)
	if field.Default != nil {
		s.absent = []uint64{number(field.Default, 0)}
	}
	return s
}

// value is a member of the set as the field has it.
func (s numberSet) value(n uint64) any {
	if s.zero == 0 {
		return n
	}
	return int64(n - s.zero)
}

// fallback is the default of a field that has one.
func (s numberSet) fallback() any { return s.value(s.absent[0]) }

// name is the name of an enumeration value, "" if there is none.
func (s numberSet) name(n uint64) string {
	if s.enum == nil {
		return ""
	}
	if v := find(s.enum.Values, func(v *model.EnumValue) bool { return v.Value == n }); v != nil {
		return v.Name
	}
	return ""
}

// describe says what a number stands for.
func (s numberSet) describe(n uint64) string {
	if name := s.name(n); name != "" {
		return fmt.Sprintf("%d is %s", n, name)
	}
	return fmt.Sprintf("%d is unknown", n)
}

// accepts reports whether a receiver takes the number without an error.
func (s numberSet) accepts(n uint64) bool {
	known := s.enum == nil || !s.enum.Closed || s.name(n) != ""
	return known && (n != s.zero || !s.field.Nonzero) && n >= s.min && (n <= s.max || s.field.Above == "clamp")
}

// sends reports whether a sender may use the number.
func (s numberSet) sends(n uint64) bool {
	return n <= s.largest && s.accepts(n) && (s.enum == nil || s.name(n) != "")
}

// edges returns the numbers at and next to the borders of the set. Two sets that differ do so at an edge of one of them.
func (s numberSet) edges() []uint64 {
	var out []uint64
	if s.enum != nil {
		for _, v := range s.enum.Values {
			out = append(out, v.Value, v.Value+1)
		}
	}
	return append(out, s.min, s.max, s.min-1, s.max+1, s.zero, s.zero+1)
}

// ordinary returns a valid number that an encoder does not leave out as the default; the preferred one if possible.
func (s numberSet) ordinary(preferred uint64) any {
	for _, n := range append([]uint64{preferred + s.zero}, s.edges()...) {
		if s.sends(n) && !slices.Contains(s.absent, n) {
			return s.value(n)
		}
	}
	return s.value(s.min)
}

// numbers compares the values of two integer or enumeration fields of the same width.
func (c *comparison) numbers(old, cur slot) {
	was, is := old.in.numbers(old.Field), cur.in.numbers(cur.Field)
	if was.enum != nil && is.enum != nil && !c.sameNumbering(old, was, is) {
		return
	}
	for _, limit := range []*model.Number{old.Min, old.Max} {
		if limit != nil {
			c.fieldBounds[limit.Bound] = true
		}
	}
	edges := append(is.edges(), was.edges()...)
	if i := slices.IndexFunc(edges, func(n uint64) bool { return was.sends(n) && !is.accepts(n) }); i >= 0 {
		n := edges[i]
		c.reportNumber(cur, is, n, sender(old.in.dir), c.witness(old.in.frame, old.encode(was.value(n))), "no longer accepts")
	} else if cur.Above == "clamp" && is.max < was.max {
		n := is.max + 1
		w := c.witness(old.in.frame, old.encode(n)).meaning(fmt.Sprint(n, " is used"), fmt.Sprint(is.max, " is used"))
		c.reportNumber(cur, is, n, sender(old.in.dir), w, "clamps")
	}
	for _, n := range edges {
		// A released broker answers a request that is merely out of range with an ordinary error, so a wider range is fine.
		malformed := old.Const != nil || old.Nonzero && n == was.zero || was.enum != nil
		if is.sends(n) && !was.accepts(n) && (malformed || old.in.form != oracle.Request) {
			c.reportNumber(cur, is, n, receiver(old.in.dir), c.witness(cur.in.frame, cur.encode(is.value(n))), "newly allows")
			return
		}
	}
}

// reportNumber reports the number n at the line of the specification that decides about it.
func (c *comparison) reportNumber(cur slot, is numberSet, n uint64, breaks Peers, w Witness, verb string) {
	if is.enum != nil {
		pos := is.enum.Pos
		if name := is.name(n); name != "" {
			pos = is.enum.Where("values/" + name)
		}
		c.report(pos, Enum, breaks, w, "the closed enumeration %s %s the value %d", is.enum.Name, verb, n)
		return
	}
	pos, subject := cur.Pos, cur.Name
	if cur.Max != nil && n > is.min {
		pos = cur.Max.Pos
		if b := c.cur.Bound(cur.Max.Bound); b != nil && c.changed(b) {
			pos, subject = b.Where("default"), b.Name
		}
	}
	c.report(pos, Limit, breaks, w, "%s %s the value %d", subject, verb, is.value(n))
}

// sameNumbering reports whether every released value of an enumeration has kept its number.
func (c *comparison) sameNumbering(old slot, was, is numberSet) bool {
	id := func(v *model.EnumValue) (string, uint64) { return v.Name, v.Value }
	same := true
	for _, before := range was.enum.Values {
		after := successor(before, was.enum.Values, is.enum.Values, id)
		if after != nil && after.Value == before.Value {
			continue
		}
		same = false
		n := before.Value
		w := c.witness(old.in.frame, old.encode(n)).meaning(was.describe(n), is.describe(n))
		if after == nil {
			c.report(is.enum.Pos, Enum, sender(old.in.dir), w, "the value %s of %s is removed", before.Name, is.enum.Name)
		} else {
			c.report(after.Where("value"), Enum, Both, w, "the value %s changes from %d to %d", after.Name, n, after.Value)
		}
	}
	return same
}
