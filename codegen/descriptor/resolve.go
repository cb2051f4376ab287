package descriptor

import (
	"math"
	"strconv"

	"github.com/fitzwire/fitz/codegen/model"
)

// Layouts resolves only the records and operations, for which the files that describe the wire are enough.
func Layouts(spec *model.Spec) (*Protocol, error) {
	p := &Protocol{Spec: spec, parts: map[string]*Record{}}
	for _, md := range spec.Domains {
		d := &Domain{Named: md.Named, Number: md.Number, Scheme: md.Scheme, Mistakes: md.Mistakes, Reasons: md.Reasons, Handler: md.Handler, spec: spec}
		p.Domains = append(p.Domains, d)
		if md.Client != nil {
			d.Client = &Client{Client: md.Client}
		}
		for _, e := range md.Enums {
			d.Enums = append(d.Enums, &Enum{Enum: e, Domain: d, Bits: widths[e.Type]})
		}
		for _, s := range md.Structs {
			p.declare(d, &Record{Part: StructPart, Doc: s.Doc, Clauses: s.Clauses, source: s.Fields, later: s.Later,
				carrier: s.Carries != "", method: s.Method}, s.Named)
		}
		for _, u := range md.Unions {
			r := &Record{Part: UnionPart, Doc: u.Doc, Clauses: u.Clauses, Tag: widths[u.Tag]}
			p.declare(d, r, u.Named)
			for _, v := range u.Variants {
				r.Forms = append(r.Forms, &Form{v.Named, v.Value, &Record{Part: StructPart, Domain: d, Name: u.Name + "_" + v.Name,
					Path: r.Path + "." + v.Name, Doc: v.Doc, Pos: v.Pos, source: v.Fields, later: v.Later}, v.Needs})
			}
		}
	}
	for i, d := range p.Domains {
		if err := p.records(d, spec.Domains[i]); err != nil {
			return nil, err
		}
		if err := p.resolveStored(d, spec.Domains[i].Stored); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// New resolves a specification that passed every rule. An error is a *findings.Finding.
func New(spec *model.Spec) (*Protocol, error) {
	p, err := Layouts(spec)
	if err != nil {
		return nil, err
	}
	if err := p.resolveMethods(); err != nil {
		return nil, err
	}
	if err := p.resolveStoredFields(); err != nil {
		return nil, err
	}
	if err := p.checkCommitSend(); err != nil {
		return nil, err
	}
	for _, d := range spec.SDK.Defaults {
		if err := p.setting(d); err != nil {
			return nil, err
		}
	}
	if err := p.resolveOptions(); err != nil {
		return nil, err
	}
	if err := p.refusals(); err != nil {
		return p, err
	}
	return p, p.checkTelemetry()
}

// setting resolves a default of clients.
func (p *Protocol) setting(md *model.Default) error {
	d := &Default{Default: md, Bound: p.Bound(md.Bound), Unit: md.Unit}
	p.Defaults = append(p.Defaults, d)
	if d.Bound != nil {
		d.Value, d.Unit = float64(d.Bound.Default), d.Bound.Unit
		return nil
	}
	numbers := map[string]float64{}
	for _, kv := range append([]model.KeyValue{{Key: "value", Value: md.Value}}, md.Extra...) {
		if kv.Value == "" || kv.Key == "jitter" {
			continue
		}
		n, err := strconv.ParseFloat(kv.Value, 64)
		if err != nil {
			return Errorf(md.Where(kv.Key), "%s of the default %s is no number", kv.Key, md.Name)
		}
		numbers[kv.Key] = n
	}
	d.Value, d.First, d.Cap, d.Factor = numbers["value"], numbers["first"], numbers["cap"], numbers["factor"]
	d.Attempts, d.ResetAfterMs = int(numbers["attempts"]), int(numbers["reset_after_ms"])
	return nil
}

// declare adds a struct or union, so that fields find it.
func (p *Protocol) declare(d *Domain, r *Record, n model.Named) {
	r.Domain, r.Name, r.Path, r.Pos = d, n.Name, d.Name+"."+n.Name, n.Pos
	p.parts[r.Path] = r
}

// records fills the records of a domain in the order of the specification.
func (p *Protocol) records(d *Domain, md *model.Domain) error {
	for _, s := range md.Structs {
		if err := p.add(d, p.parts[d.Name+"."+s.Name]); err != nil {
			return err
		}
	}
	for _, u := range md.Unions {
		r := p.parts[d.Name+"."+u.Name]
		for _, form := range r.Forms {
			if err := p.add(d, form.Record); err != nil {
				return err
			}
		}
		if err := p.add(d, r); err != nil {
			return err
		}
	}
	for _, op := range md.Operations {
		if err := p.operation(d, op); err != nil {
			return err
		}
	}
	for _, m := range md.Messages {
		err := p.add(d, &Record{Part: MessagePart, Domain: d, Name: m.Name, Path: d.Name + "." + m.Name, Doc: m.Doc, Pos: m.Pos,
			Clauses: m.Clauses, Message: m, Malformed: p.Error(m.Malformed), Open: m.LaterIgnored, source: m.Fields})
		if err != nil {
			return err
		}
	}
	return nil
}

// operation adds an operation with its request and reply.
func (p *Protocol) operation(d *Domain, mop *model.Operation) error {
	op := &Operation{Operation: mop, Domain: d}
	d.Operations = append(d.Operations, op)
	for _, name := range mop.Errors {
		if e := p.Error(name); e != nil {
			op.Errors = append(op.Errors, e)
		}
	}
	base := Record{Domain: d, Name: op.Name, Path: d.Name + "." + op.Name, Doc: op.Doc, Pos: op.Pos, Clauses: op.Clauses, Operation: op}
	request, reply := base, base
	request.Part, request.Malformed, request.source = RequestPart, p.Error(op.Mistakes.Malformed), mop.Request
	reply.Part, reply.Path, reply.Status, reply.source = ReplyPart, base.Path+".reply", p.Envelope("success"), mop.Reply
	op.Request = &request
	if err := p.add(d, op.Request); err != nil || op.NoReply {
		return err
	}
	op.Reply = &reply
	if err := p.add(d, op.Reply); err != nil || op.Deferred == nil {
		return err
	}
	return op.findWait()
}

// findWait finds how long a request may wait: the only time of the request that may be left out.
func (op *Operation) findWait() error {
	var found []*Field
	for _, f := range op.Request.Fields {
		if f.Presence.Kind == model.Tail && (f.Unit == "s" || f.Unit == "ms") {
			found = append(found, f)
		}
	}
	if len(found) != 1 {
		return Errorf(op.Pos, "%d fields of the deferred operation %s could be its waiting time, not one", len(found), op.Name)
	}
	op.Wait = found[0]
	return nil
}

// refusals fills the forms of a refusal.
func (p *Protocol) refusals() error {
	for _, e := range p.Wire.Envelopes {
		if len(e.Fields) == 0 {
			continue
		}
		r := &Record{Part: RefusalPart, Name: e.Name, Path: "envelope." + e.Name, Doc: e.Doc, Pos: e.Pos,
			Clauses: p.Wire.EnvelopeClauses, Status: e, source: e.Fields}
		if err := p.fill(r); err != nil {
			return err
		}
		if f := r.Find("code"); f != nil {
			code := *f.Field
			code.Format = "error_code"
			f.Field = &code
		}
		p.Envelopes = append(p.Envelopes, r)
	}
	return nil
}

// add fills a record and adds it to its domain.
func (p *Protocol) add(d *Domain, r *Record) error {
	d.Records = append(d.Records, r)
	return p.fill(r)
}

// progress describes how far a record is.
type progress uint8

const (
	untouched progress = iota
	begun
	filled
)

// fill resolves the fields of a record, and before them the records that they are made of, as sizes add up from the inside.
func (p *Protocol) fill(r *Record) error {
	switch r.progress {
	case filled:
		return nil
	case begun:
		return Errorf(r.Pos, "%s contains itself", r.Path)
	}
	r.progress = begun
	if err := p.fields(r); err != nil {
		return err
	}
	if err := p.forms(r); err != nil {
		return err
	}
	if most := p.Bound(p.Wire.Framing.LengthMax); most != nil {
		r.Largest = min(r.Largest, int(most.Default))
	}
	r.progress = filled
	return nil
}

func (p *Protocol) forms(r *Record) error {
	for i, form := range r.Forms {
		if err := p.fill(form.Record); err != nil {
			return err
		}
		least := r.Tag/8 + form.Record.Smallest
		if i == 0 || least < r.Smallest {
			r.Smallest = least
		}
		r.Largest = max(r.Largest, r.Tag/8+form.Record.Largest)
		r.Adjustable = r.Adjustable || form.Record.Adjustable
	}
	return nil
}

func (p *Protocol) fields(r *Record) error {
	if r.Status != nil {
		r.Smallest, r.Largest = 1, 1
	}
	for _, mf := range r.source {
		f, err := p.field(r, mf)
		if err != nil {
			return err
		}
		r.Fields = append(r.Fields, f)
		r.Smallest += f.Smallest
		r.Largest = addSizes(r.Largest, f.Largest)
		r.Adjustable = r.Adjustable || f.Adjustable()
	}
	for _, mf := range r.later {
		f, err := p.field(r, mf)
		if err != nil {
			return err
		}
		r.Later = append(r.Later, f)
	}
	return nil
}

// widths is the width in bits of each integer type.
var widths = map[string]int{"u8": 8, "u16": 16, "u32": 32, "u64": 64, "i32": 32, "i64": 64}

// limit resolves a number of the specification.
func (p *Protocol) limit(mf *model.Field, n *model.Number) *Limit {
	if n == nil {
		return nil
	}
	if b := p.Spec.Bound(n.Bound); b != nil {
		return &Limit{Value: uint64(b.Default), Bound: b}
	}
	if mf.Type == model.RealType {
		return realLimit(p.Real(n, 0))
	}
	if n.Value.Sign() < 0 {
		return &Limit{Value: uint64(n.Value.Int64()), Negative: true}
	}
	return &Limit{Value: n.Value.Uint64()}
}

func (p *Protocol) field(owner *Record, mf *model.Field) (*Field, error) {
	f := &Field{Field: mf, Owner: owner, Bound: p.Spec.Bound(mf.Bound), Bytes: p.Spec.Bound(mf.Bytes), Code: p.Error(mf.Code),
		Min: p.limit(mf, mf.Min), Max: p.limit(mf, mf.Max), Default: p.limit(mf, mf.Default), Const: p.limit(mf, mf.Const),
		Length: widths[mf.Length], Count: widths[mf.Count]}
	if err := p.fieldType(f, mf.Type); err != nil {
		return nil, err
	}
	if f.Kind == Route && owner.Part == RequestPart && f.Code == nil {
		f.Code = p.Error(owner.Operation.Mistakes.Route)
	}
	if f.Bound != nil {
		for _, name := range f.Bound.Minus {
			other := owner.Find(name)
			if other == nil {
				return nil, Errorf(f.Where("bound"), "the bound of %s takes off %s, which is no earlier field", f.Name, name)
			}
			f.Minus = append(f.Minus, other)
		}
	}
	if mf.Extends != "" {
		f.Extends = owner.Find(mf.Extends)
	}
	if mf.Presence.Kind == model.PresentWhen {
		f.When, f.Bit = owner.Find(mf.Presence.Field), p.Capability(mf.Presence.Bit)
		if f.When == nil {
			return nil, Errorf(f.Where("presence"), "%s is present by %s, which is no earlier field", f.Name, mf.Presence.Field)
		}
	}
	f.sizes()
	return f, nil
}

// kinds are the types that need no look-up.
var kinds = map[string]Kind{"u8": Number, "u16": Number, "u32": Number, "u64": Number, "bool": Boolean, "uuid": UUID, "string": Text,
	"bytes": Blob, "route": Route, "selector": Route, "i32": Number, "i64": Number, model.RealType: Real}

// fieldType finds what the field is.
func (p *Protocol) fieldType(f *Field, name string) error {
	if kind, ok := kinds[name]; ok {
		if kind == Real && (p.enum(f.Owner.Domain, name) != nil || p.part(f.Owner.Domain, name) != nil) {
			return Remedyf(f.Where("type"), "rename the declared one", "%s is both a built-in and a declared type", name)
		}
		f.Kind, f.Bits, f.Signed = kind, widths[name], name == "i32" || name == "i64"
		return nil
	}
	if f.Field.Elem != "" {
		return p.listType(f)
	}
	if e := p.enum(f.Owner.Domain, name); e != nil {
		f.Kind, f.Enum, f.Bits = Enumeration, e, e.Bits
		return nil
	}
	r := p.part(f.Owner.Domain, name)
	if r == nil {
		return Errorf(f.Where("type"), "the type %s of %s is unknown", name, f.Name)
	}
	f.Kind, f.Record = Structure, r
	if r.Part == UnionPart {
		f.Kind = Choice
	}
	return p.fill(r)
}

func (p *Protocol) listType(f *Field) error {
	f.Kind = List
	f.Elem = &Field{Field: &model.Field{Named: f.Named, Type: f.Field.Elem}, Owner: f.Owner, Code: f.Code, Bound: f.Bytes}
	if kinds[f.Field.Elem] == Route {
		f.Elem.Bound = p.Spec.Bound(p.Routes.Bytes)
	}
	if err := p.fieldType(f.Elem, f.Field.Elem); err != nil {
		return err
	}
	f.Elem.sizes()
	if f.Elem.Smallest == 0 {
		return Errorf(f.Where("type"), "elements of %s can be empty, so their number is not bounded by the bytes that remain (D-2)", f.Name)
	}
	return nil
}

// from yields the domains in which a name is looked up: the own one first.
func (p *Protocol) from(own *Domain) func(yield func(*Domain) bool) {
	return func(yield func(*Domain) bool) {
		if own != nil && !yield(own) {
			return
		}
		for _, d := range p.Domains {
			if d != own && !yield(d) {
				return
			}
		}
	}
}

func (p *Protocol) enum(own *Domain, name string) *Enum {
	for d := range p.from(own) {
		for _, e := range d.Enums {
			if e.Name == name {
				return e
			}
		}
		if p.Part(d.Name, name) != nil { // it hides the enumerations of the domains after it
			break
		}
	}
	return nil
}

// part finds a struct or union.
func (p *Protocol) part(own *Domain, name string) *Record {
	for d := range p.from(own) {
		if r := p.Part(d.Name, name); r != nil {
			return r
		}
	}
	return nil
}

// Adjustable reports whether an operator may change a bound of the field, so that its codec must be given the bounds in force.
func (f *Field) Adjustable() bool {
	switch {
	case f.Above == "clamp":
		return false
	case f.Bound != nil && f.Bound.OperatorMayChange, f.Bytes != nil && f.Bytes.OperatorMayChange, f.Min.Adjustable(), f.Max.Adjustable():
		return true
	case f.Kind == List:
		return f.Elem.Adjustable()
	}
	return f.Record != nil && f.Record.Adjustable
}

// sizes derives how many bytes the field takes at least and at most.
func (f *Field) sizes() {
	least, most := f.ValueSizes()
	least, most = least+f.Length/8, most+f.Length/8
	switch f.Presence.Kind {
	case model.Flagged:
		least, most = 1, addSizes(1, most)
	case model.TailFlagged:
		least, most = 0, addSizes(1, most)
	case model.Tail, model.Rest, model.PresentWhen:
		least = 0
	}
	f.Smallest, f.Largest = least, most
}

// ValueSizes returns the sizes of the value without what presence and a length in front of a struct add.
func (f *Field) ValueSizes() (least, most int) {
	const lengthSize = 4
	switch f.Kind {
	case Number, Enumeration:
		return f.Bits / 8, f.Bits / 8
	case Boolean:
		return 1, 1
	case Real:
		return 8, 8
	case UUID:
		return 16, 16
	case Structure, Choice:
		if f.Length > 0 && f.Bound != nil {
			return f.Record.Smallest, int(f.Bound.Default)
		}
		return f.Record.Smallest, f.Record.Largest
	case List:
		return f.listSizes()
	}
	most = math.MaxUint16
	if f.Bound != nil {
		most = int(f.Bound.Default)
	}
	if f.Presence.Kind == model.Rest {
		return 0, most
	}
	return lengthSize, lengthSize + most
}

func (f *Field) listSizes() (least, most int) {
	most = math.MaxUint16
	if f.Bound != nil {
		most = f.Elem.Largest * int(f.Bound.Default)
	}
	if f.Bytes != nil {
		most = min(most, int(f.Bytes.Default))
	}
	return f.Frame(), addSizes(f.Frame(), most)
}

// Frame returns the bytes that a list takes beside its elements.
func (f *Field) Frame() int {
	if f.Form == "flagged" {
		return 1
	}
	return f.Count / 8
}

// addSizes adds without going beyond what a record can hold by far.
func addSizes(a, b int) int { return min(a+b, 1<<40) }
