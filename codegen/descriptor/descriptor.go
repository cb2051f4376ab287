// Package descriptor is the protocol with everything resolved: where the specification has a name, a descriptor has what it names, and
// every message has its sizes. Nothing in it knows a programming language; a printer walks it and decides about casing, reserved words and
// imports.
//
// The types embed those of package model. A field that has the name of an embedded one replaces it.
package descriptor

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/codegen/model"
)

// Protocol is a whole specification.
type Protocol struct {
	*model.Spec
	Domains   []*Domain
	Envelopes []*Record  // the forms of a refusal, the coded one first
	Defaults  []*Default // of clients

	StoredSets []*StoredSet
	Options    []*OptionsType // of hand-written methods

	parts map[string]*Record // structs and unions by domain and name
}

// Domain is one domain.
type Domain struct {
	model.Named
	Number     int
	Scheme     string // of its routes, "" when it has none
	Mistakes   model.Mistakes
	Handler    string  // folder of its package, "" if the broker assembles it by hand
	Stored     *Stored // nil without the key stored
	Client     *Client // nil when it is hand-written
	Reasons    []*model.ReasonTable
	Enums      []*Enum
	Operations []*Operation
	Types      []*Type   // public types of its generated methods, each after those that it contains
	Records    []*Record // every group of fields; structs and unions come first, then operations and messages

	StoredFields []*Record // the generated parts of the broker's rows, which are not among Records

	spec *model.Spec
}

// Full returns the name of a part of the domain as it is among those of all domains: lease_acquire. The domain with the number 0, which
// belongs to the session, gives no prefix, and a part whose name begins with its domain needs none.
func (d *Domain) Full(name string) string {
	if d.Number == 0 || name == d.Name || strings.HasPrefix(name, d.Name+"_") {
		return name
	}
	return d.Name + "_" + name
}

// Requests returns one operation for each request of the domain: those that are no twins.
func (d *Domain) Requests() []*Operation {
	return slices.DeleteFunc(slices.Clone(d.Operations), func(op *Operation) bool { return op.Twin })
}

// Enum is an enumeration.
type Enum struct {
	*model.Enum
	Domain *Domain
	Bits   int // width of its numbers

	Partial bool  // it is a public form that lacks the values for which its methods fail
	public  *Enum // that form, once a method has needed it
}

// Operation is a request with what answers it.
type Operation struct {
	*model.Operation
	Domain  *Domain
	Request *Record
	Reply   *Record // nil when a success has no reply of the same number
	Errors  []*model.ErrorCode
	API     *Method // nil when the method is hand-written
	Wait    *Field  // of the request: how long a deferred operation or a generated long poll may wait

	others []*Method
}

// HasOneReply reports whether exactly one reply of a known layout completes the request: the
// operation has a reply, is not deferred, and shares its number with no twin.
func (op *Operation) HasOneReply() bool {
	twin := slices.ContainsFunc(op.Domain.Operations, func(o *Operation) bool { return o.Twin && o.Number == op.Number })
	return op.Reply != nil && op.Deferred == nil && !twin
}

// Part is the role of a record.
type Part uint8

// The parts.
const (
	RequestPart Part = iota
	ReplyPart
	MessagePart // control or push
	StructPart
	UnionPart // a number in front selects the form that follows
	RefusalPart
)

// Record is a sequence of fields.
type Record struct {
	Part      Part
	Domain    *Domain // nil for a refusal
	Name      string  // of the operation, message, struct, union, or envelope
	Path      string  // as errors name it: lease.acquire, lease.acquire.reply
	Doc       string
	Pos       model.Pos
	Clauses   []string
	Status    *model.Envelope  // whose number is in front of the fields; nil when nothing does
	Operation *Operation       // of a request or reply
	Message   *model.Message   // of a control or push message
	Malformed *model.ErrorCode // answers a malformed value; nil when nothing does
	Open      bool             // later bytes are ignored
	Fields    []*Field
	Later     []*Field // of a list's item: fields that travel in a carrier, not with Fields
	Tag       int      // width in bits of the number of a union
	Forms     []*Form  // of a union

	Smallest, Largest int  // bytes of the value
	Adjustable        bool // an operator may change a bound of it

	source   []*model.Field
	later    []*model.Field
	carrier  bool // it is the item of a carrier
	method   model.StructMethod
	progress progress
}

// Form is one form of a union.
type Form struct {
	model.Named
	Value  uint64
	Record *Record
	Needs  string // capability that a broker must have before a client sends this form
}

// Kind is what a field is on the wire.
type Kind uint8

// The kinds.
const (
	Number  Kind = iota // big-endian
	Boolean             // one byte, 0 or 1
	UUID                // 16 bytes
	Text                // UTF-8 behind its length
	Blob                // bytes behind their length
	Route               // or selector, by Type: a text with a grammar
	Enumeration
	Structure
	Choice // a union
	List
	Real // finite, in IEEE 754 binary64
)

// Field is one field.
type Field struct {
	*model.Field
	Owner  *Record
	Kind   Kind
	Bits   int     // width of a number or enumeration
	Signed bool    // the number is in two's complement
	Enum   *Enum   // of an enumeration
	Record *Record // of a struct or union
	Elem   *Field  // of a list

	Bound   *model.Bound // most bytes of a text, items of a list, bytes of a struct with a length
	Bytes   *model.Bound // most bytes of a list
	Minus   []*Field     // their lengths are taken off Bound
	Min     *Limit
	Max     *Limit
	Default *Limit // value when the field is absent, or 0
	Const   *Limit
	Code    *model.ErrorCode // answers a mistake of its size; nil when that of the record does

	// Extends is set for a carrier, and is the list whose items' later fields it holds. A codec builds a carrier from
	// the items and merges it into them, so no type has it as a member.
	Extends *Field

	When *Field            // decides about presence
	Bit  *model.Capability // of When

	Length int // width in bits of the length in front of a struct; 0 when there is none
	Count  int // width in bits of the number in front of a list; 0 when there is none

	Smallest, Largest int // bytes, with all that belongs to the field
}

// Optional reports whether a value may be without the field.
func (f *Field) Optional() bool {
	return f.Presence.Kind != model.Always && f.Presence.Kind != model.Rest
}

// Ceiling returns the limit above which a number is rejected. It is nil if there is none, or if larger numbers are clamped.
func (f *Field) Ceiling() *Limit {
	if f.Above == "clamp" {
		return nil
	}
	return f.Max
}

// Limit is a number: a literal, or the default of a bound.
type Limit struct {
	Value    uint64       // in two's complement if it is negative
	Bound    *model.Bound // nil for a literal
	Negative bool
	Decimal  string // the literal of a real number, with a point. Value then holds its bits.
}

// Literal is the number in decimal.
func (l *Limit) Literal() string {
	if l.Decimal != "" {
		return l.Decimal
	}
	if l.Negative {
		return fmt.Sprint(int64(l.Value))
	}
	return fmt.Sprint(l.Value)
}

// Positive reports whether the number is above zero.
func (l *Limit) Positive() bool { return l.Value > 0 && !l.Negative }

// String is the name of the bound, or the number.
func (l *Limit) String() string {
	if l.Bound != nil {
		return l.Bound.Name
	}
	return l.Literal()
}

// Adjustable reports whether an operator may change the number.
func (l *Limit) Adjustable() bool { return l != nil && l.Bound != nil && l.Bound.OperatorMayChange }

// Default is a default of clients: a number, or delays that grow between attempts.
type Default struct {
	*model.Default
	Bound *model.Bound // nil for a number of its own
	Value float64      // 0 for delays
	Unit  string       // also that of the bound or the delays

	First, Cap, Factor float64 // delays; 0 for a number
	Attempts           int     // 0: without end
	ResetAfterMs       int     // a success of that time begins anew; 0: any success
}

// Full returns the name of the record among those of all domains: lease_acquire_request.
func (r *Record) Full() string {
	switch r.Part {
	case RefusalPart:
		return "envelope_" + r.Name
	case RequestPart:
		return r.Domain.Full(r.Name) + "_request"
	case ReplyPart:
		return r.Domain.Full(r.Name) + "_reply"
	}
	return r.Domain.Full(r.Name)
}

// Find returns the field of that name, nil when there is none.
func (r *Record) Find(name string) *Field { return named(r.Fields, name) }

func named(fields []*Field, name string) *Field {
	if i := slices.IndexFunc(fields, func(f *Field) bool { return f.Name == name }); i >= 0 {
		return fields[i]
	}
	return nil
}

// Values returns what a type of the record holds: its fields and later fields, without constants and carriers.
func (r *Record) Values() []*Field {
	all := slices.Concat(r.Fields, r.Later)
	return slices.DeleteFunc(all, func(f *Field) bool { return f.Const != nil || f.Extends != nil })
}

// Value returns the one of Values that has a name, or nil.
func (r *Record) Value(name string) *Field { return named(r.Values(), name) }

// All yields every record of every domain.
func (p *Protocol) All() iter.Seq[*Record] {
	return func(yield func(*Record) bool) {
		for _, d := range p.Domains {
			for _, r := range d.Records {
				if !yield(r) {
					return
				}
			}
		}
	}
}

// Operation returns an operation of a domain, nil when there is none.
func (p *Protocol) Operation(domain, name string) *Operation {
	for _, d := range p.Domains {
		for _, op := range d.Operations {
			if d.Name == domain && op.Name == name {
				return op
			}
		}
	}
	return nil
}

// Part returns a struct or union of a domain, nil when there is none.
func (p *Protocol) Part(domain, name string) *Record { return p.parts[domain+"."+name] }

// Errorf is the error of a specification that cannot be generated from, with the place that is the reason.
func Errorf(pos model.Pos, format string, args ...any) error {
	return Remedyf(pos, "write it in another way, or extend the generator", format, args...)
}

// Remedyf is Errorf for an error whose remedy is known.
func Remedyf(pos model.Pos, remedy, format string, args ...any) error {
	return &findings.Finding{Pos: pos, Rule: "GENERATE", Problem: fmt.Sprintf(format, args...), Mend: remedy}
}

// Dotted is the text by which an SDK shows a code: LEASE_HELD is lease.held.
func Dotted(name string) string { return strings.Replace(strings.ToLower(name), "_", ".", 1) }
