package httpapi

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// value returns the kind, limits and children of a field, or of the items of the list with that name.
func (x *mapper) value(f *descriptor.Field, name string) *Member {
	m := &Member{}
	m.limitTo(f.Bound)
	switch f.Kind {
	case descriptor.Number:
		m.setNumber(f)
	case descriptor.Real:
		m.Kind = httpshape.Real
		m.Least, m.Most = f.RealRange()
		if f.Max != nil {
			m.limitTo(f.Max.Bound)
		}
	case descriptor.Boolean:
		m.Kind = httpshape.Bool
	case descriptor.UUID:
		m.Kind = httpshape.UUID
	case descriptor.Text:
		m.Kind = httpshape.String
		m.KeepsEnd = x.isRequest && slices.Contains(x.section.CutMiddle, m.Limit)
		m.Cut = m.KeepsEnd || x.isRequest && slices.Contains(x.section.Cut, m.Limit)
	case descriptor.Blob:
		m.Kind = httpshape.Bytes
	case descriptor.Route:
		m.Kind, m.Scheme = httpshape.Kind(f.Type), x.endpoint.Domain.Scheme
	case descriptor.Enumeration:
		m.Kind = httpshape.Enum
		m.Closed = slices.Contains(x.section.ClosedEnums, f.Enum.Name)
		for _, v := range f.Enum.Values {
			m.Children = append(m.Children, &Member{Member: httpshape.Member{Name: v.Name, Number: v.Value}, Closed: m.Closed})
		}
	case descriptor.Structure:
		m.Kind, m.Title, m.Children = httpshape.Object, f.Record.Name, x.object(f.Record, name, nil)
	case descriptor.Choice:
		m.Kind, m.Title, m.Children = httpshape.Union, f.Record.Name, x.variants(f.Record, name)
	case descriptor.List:
		x.setList(m, f, name)
	}
	return m
}

func (x *mapper) variants(union *descriptor.Record, parent string) (members []*Member) {
	for _, form := range union.Forms {
		k := x.keyOf(parent, form.Name)
		name := cmp.Or(k.of(x.Rename), form.Name)
		members = append(members, &Member{
			Member: httpshape.Member{Name: name, Kind: httpshape.Object, Number: form.Value},
			Doc:    cmp.Or(k.of(x.Describe), form.Doc), Title: name, Form: form,
			Children: x.object(form.Record, form.Name, nil),
		})
	}
	return members
}

func (x *mapper) setList(m *Member, f *descriptor.Field, name string) {
	if !f.IsMap() {
		m.setItem(x.value(f.Elem, name))
		return
	}
	m.Kind = httpshape.Map
	if f.Bytes != nil {
		m.MaxBytes = int(f.Bytes.Default)
	}
	for _, part := range f.Elem.Record.Values() {
		child := x.value(part, part.Name)
		child.Name = part.Name
		m.Children = append(m.Children, child)
	}
}

func (m *Member) setItem(item *Member) {
	m.Kind, m.Children, m.Members = httpshape.Array, []*Member{item}, []httpshape.Member{item.Member}
}

func (m *Member) limitTo(b *model.Bound) {
	if b != nil {
		m.Max, m.Limit = uint64(b.Default), b.Name
	}
}

func (m *Member) setNumber(f *descriptor.Field) {
	m.Max = math.MaxUint64 >> (64 - f.Bits)
	switch {
	case f.Signed:
		m.Max >>= 1
		m.Min = -int64(m.Max) - 1
	case f.Nonzero:
		m.Min = 1
	}
	if f.Min != nil {
		m.Min = int64(f.Min.Value)
	}
	if f.Max != nil && !f.Max.Negative { // the wire codec checks a negative one
		m.Max = f.Max.Value
		m.limitTo(f.Max.Bound)
	}
	switch {
	case f.Format == "unix_ms" && !f.Signed:
		m.Kind = httpshape.Time
	case f.Milliseconds() > 0 && !f.Signed:
		m.Kind, m.Unit = httpshape.Duration, uint64(f.Milliseconds())
	case f.Bits == 64:
		m.Kind = httpshape.Long
	default:
		m.Kind = httpshape.Integer
	}
}

func (x *mapper) added(a *model.AddedMember) *Member {
	m := &Member{Doc: a.Doc, Added: true}
	m.Name, m.Kind, m.Required, m.OmitZero = a.Name, httpshape.Kind(a.Type), a.Required, !a.Required && !x.isRequest
	switch a.Type {
	case "strings":
		m.setItem(&Member{Member: httpshape.Member{Kind: httpshape.String}})
	case "duration":
		m.Unit, m.Max = 1, math.MaxUint64
	case "count":
		m.Kind, m.Min, m.Max = httpshape.Integer, 1, math.MaxInt32
	case "long":
		m.Max = math.MaxUint64
	case "route", "selector":
		m.Scheme = x.endpoint.Domain.Scheme
	}
	if a.Bound != "" && x.spec.Bound(a.Bound) == nil {
		x.fail("there is no bound %s", a.Bound)
	}
	m.limitTo(x.spec.Bound(a.Bound))
	return m
}

// spell returns a field's number as a request would have it, without quotes.
func (m *Member) spell(n *descriptor.Limit) string {
	switch m.Kind {
	case httpshape.Bool:
		return strconv.FormatBool(n.Value != 0)
	case httpshape.Duration:
		return httpshape.Seconds(n.Value * m.Unit)
	}
	for _, value := range m.Children {
		if value.Number == n.Value {
			return value.Name
		}
	}
	return n.Literal()
}
