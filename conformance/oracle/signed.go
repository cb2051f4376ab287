package oracle

import (
	"encoding/json"
	"math"
	"strconv"
)

// signedWidths are the bytes of signed integers.
var signedWidths = map[string]int{"i32": 4, "i64": 8}

// interval is the values from least to most, both included.
type interval struct{ least, most int64 }

func (i interval) has(n int64) bool { return i.least <= n && n <= i.most }

// signedType returns every value of a signed field's type.
func (f *field) signedType() interval {
	unused := 64 - 8*f.width
	return interval{math.MinInt64 >> unused, math.MaxInt64 >> unused}
}

// signedRanges reads the limits and the default of a signed field.
func (l *loader) signedRanges(f *field, n node) {
	if limit := n.get("min"); limit.has() {
		f.allowed.least = l.signedValue(limit)
	}
	if limit := n.get("max"); limit.has() {
		f.allowed.most = l.signedValue(limit)
	}
	if d := n.get("default"); d.has() {
		f.hasFallback, f.fallback = true, uint64(l.signedValue(d))
	}
}

// signedValue reads a number or the name of a bound.
func (l *loader) signedValue(n node) int64 {
	if b := l.spec.bounds[n.str()]; b != nil {
		return b.value
	}
	v, err := strconv.ParseInt(n.str(), 10, 64)
	if err != nil {
		n.fail("%q is not a signed integer", n.str())
	}
	return v
}

func (r *reader) signed(f *field, path string) int64 {
	at, unused := r.off, 64-8*f.width
	n := int64(r.integer(f.width, at, path, f)) << unused >> unused
	switch {
	case !r.ok():
		return 0
	case f.nonzero && n == 0:
		r.fail(Zero, at, path, f)
	case !f.allowed.has(n):
		r.over(OutOfRange, at, path, f)
	}
	r.name(at, path, f.typ, strconv.FormatInt(n, 10))
	return n
}

// signedInteger converts a whole number of any Go type, or a decimal string.
func (f *field) signedInteger(v any) (int64, bool) {
	switch n := v.(type) {
	case int64:
		return n, true
	case int32:
		return int64(n), true
	case int:
		return int64(n), true
	case float64:
		return int64(n), n == math.Trunc(n) && math.Abs(n) < 1<<53
	case json.Number:
		return f.signedInteger(n.String())
	case string:
		value, err := strconv.ParseInt(n, 10, 64)
		return value, err == nil
	}
	n, ok := f.integer(v)
	return int64(n), ok && n <= math.MaxInt64
}

// signedSample returns a valid value other than zero and the default, which is negative if the field allows that.
func (f *field) signedSample(index int) int64 {
	near := min(max(-int64(index+2), f.allowed.least), f.allowed.most)
	for _, n := range []int64{near, near + 1, near - 1, near + 2} {
		if f.allowed.has(n) && n != 0 && (!f.hasFallback || n != int64(f.fallback)) {
			return n
		}
	}
	return near
}

// signedEnds returns the smallest and the largest valid value of a field.
func (f *field) signedEnds() interval {
	ends := f.allowed
	if f.nonzero && ends.least == 0 {
		ends.least = 1
	}
	if f.nonzero && ends.most == 0 {
		ends.most = -1
	}
	return ends
}

// signedEdges makes the vectors of a signed field at and beyond its limits, and on both sides of the sign.
func (k *maker) signedEdges(src source, sp spot, id func(string) string) {
	f := sp.f
	try := func(word string, n int64) {
		switch v := sp.put(forced{n}); {
		case f.nonzero && n == 0:
			k.value(src, id(word), v, nil, Zero)
		case !f.allowed.has(n):
			k.value(src, id(word), v, nil, OutOfRange)
		default:
			k.value(src, id(word), v, src.m.clauses)
		}
	}
	try("min", f.signedEnds().least)
	try("max", f.signedEnds().most)
	if f.allowed.least > f.signedType().least {
		try("below", f.allowed.least-1)
	}
	if f.allowed.most < f.signedType().most {
		try("above", f.allowed.most+1)
	}
	try("zero", 0)
	try("minus-one", -1)
	try("type-min", f.signedType().least)
	try("type-max", f.signedType().most)
}
