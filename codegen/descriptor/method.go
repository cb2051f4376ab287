package descriptor

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/codegen/model"
)

// Method is the public form of an operation. It decides everything that the five SDKs have in common, so that a
// backend only spells it.
type Method struct {
	*Operation
	Arguments []*Value // required and positional, in wire order
	Options   []*Value
	Other     bool // it is one of other_methods, and Operation is its own copy with its name
	Spread    bool // the only argument is a struct whose fields are those of the request

	// OptionsName names the options type. It is "" for a method that was released without an options parameter. Every
	// other method has one even while it is empty, so that adding an option breaks no caller.
	OptionsName string

	// At most one of these is set. A method with none of them returns nothing.
	Result  *Type  // holds the whole reply
	Returns *Value // one field of the reply
	Pager   *Pager
}

// Pager is how a method walks the pages of a listing.
type Pager struct {
	Items  *Value // list of the reply, whose elements the method yields
	Cursor *Field // of the request
	Next   *Field // of the reply
	More   *Field // of the reply; nil when a present Next announces another page
	Size   *Field // of the request, set to its maximum; may be nil
}

// Shape is what a value is to a program.
type Shape uint8

// The shapes.
const (
	Integer  Shape = iota
	Bool           // a bool on the wire
	Switch         // a bool that is a two-valued enumeration on the wire
	String         // also a route or selector
	Bytes          // an argument also accepts a string, where the language allows it
	Duration       // in the language's own type; never rounded, unless it has a Fraction
	Instant        // a point in time; truncated to milliseconds
	Word           // a value of an enumeration
	Struct
	Sequence
	Map   // from string to string; a list of pairs on the wire
	Float // a finite real number
)

// Value is a field as programs see it.
//
// A value that is optional on the wire is either Nullable, or its zero value stands for "absent". The second form is
// used wherever a present zero would mean nothing else.
type Value struct {
	*Field
	Name      string
	Shape     Shape
	Type      *Type  // of a Word or Struct
	Elem      *Value // of a Sequence
	Fraction  *Field // of a Duration in seconds: its milliseconds, to which the duration is rounded up; may be nil
	Omittable bool   // a caller may leave it out
	Nullable  bool
}

// Type is a public enumeration, struct or result.
type Type struct {
	Name   string // unique among all domains
	Doc    string
	Enum   *Enum    // nil for a struct or result
	Record *Record  // nil for an enumeration
	Fields []*Value // the required ones first
	Frozen bool     // programs build it with a literal, so it cannot gain fields

	Sent, Received bool // whether some method takes it, and whether some method returns it
}

// IsResult reports whether the type holds a whole reply or push. Programs read a result and never build one.
func (t *Type) IsResult() bool { return t.Record != nil && t.Record.isReceived() }

func (r *Record) isReceived() bool { return r.Part == ReplyPart || r.Part == MessagePart }

// Required returns the fields that a caller must give.
func (t *Type) Required() []*Value {
	return slices.DeleteFunc(slices.Clone(t.Fields), func(v *Value) bool { return v.Omittable })
}

// Omittable returns the fields that a caller may leave out.
func (t *Type) Omittable() []*Value { return t.Fields[len(t.Required()):] }

// Subject returns the route that errors about the struct name, or nil.
func (t *Type) Subject() *Value { return subject(t.Fields) }

// Subject returns the route or selector that errors and spans name, or nil. With Spread it is a field of the argument.
func (m *Method) Subject() *Value {
	if m.Spread {
		return m.Arguments[0].Type.Subject()
	}
	return subject(m.Arguments)
}

func subject(values []*Value) *Value {
	if i := slices.IndexFunc(values, func(v *Value) bool { return v.Kind == Route && !v.Omittable }); i >= 0 {
		return values[i]
	}
	return nil
}

// NamesFiles reports whether a field lists the payloads that travel in blocks. Programs never see it: the SDK fills
// and reads it.
func (f *Field) NamesFiles() bool { return f.Format == "files" }

// NamesUpload reports whether a field names the file that holds the items of a request too large for one record.
func (f *Field) NamesUpload() bool { return f.Format == "upload" }

// filledBySDK reports whether a generated method hides a field of its request from programs.
func (f *Field) filledBySDK() bool { return f.NamesFiles() || f.NamesUpload() || f.NamesLargeValue() }

// Attaches reports whether the method sends one body, and so has the option attachment after its Options.
func (m *Method) Attaches() bool {
	return slices.ContainsFunc(m.Request.Fields, (*Field).NamesFiles) && m.Request.Find("body") != nil
}

// SendsMessages reports whether the method sends queue messages. The SDKs pass its request through
// hand-written code for idempotency keys, trace context and large batches. That code knows the
// fields of these two requests, so no specification can give another operation this property.
func (m *Method) SendsMessages() bool {
	return m.Domain.Name == "queue" && (m.Name == "enqueue" || m.Name == "enqueue_batch")
}

// Inputs returns the arguments, then the options.
func (m *Method) Inputs() []*Value { return slices.Concat(m.Arguments, m.Options) }

// Output returns what a method returns or yields, unless that is a Result. It may be nil.
func (m *Method) Output() *Value {
	if m.Pager != nil {
		return m.Pager.Items.Elem
	}
	return m.Returns
}

// IsSubject reports whether the value is the route that the connection core checks before it sends a request.
func (v *Value) IsSubject() bool {
	return v.Owner.Part == RequestPart && v.Field == v.Owner.firstRoute()
}

func (r *Record) firstRoute() *Field {
	if i := slices.IndexFunc(r.Fields, func(f *Field) bool { return f.Kind == Route }); i >= 0 {
		return r.Fields[i]
	}
	return nil
}

// Pair returns the wire struct of a Map's entries with its two fields.
func (v *Value) Pair() (pair *Record, key, value *Field) {
	pair = v.Field.Elem.Record
	return pair, pair.Fields[0], pair.Fields[1]
}

// Choices returns the enumeration values that a Switch stands for.
func (v *Value) Choices() (off, on *model.EnumValue) {
	off, on = v.Enum.Values[0], v.Enum.Values[1]
	if off.Value > on.Value {
		return on, off
	}
	return off, on
}

// IsID reports whether the value is an opaque 64-bit number, such as a job's ID. JSON and URLs carry it as a decimal
// string, which the SDKs of dynamic languages accept in its place.
func (v *Value) IsID() bool { return v.Shape == Integer && v.Field.Type == "u64" && v.Role == "opaque" }

// HasBytes reports whether the value is or contains bytes.
func (v *Value) HasBytes() bool {
	return v.Shape == Bytes || v.Elem != nil && v.Elem.HasBytes() || v.Type != nil && v.Type.HasBytes()
}

// HasBytes reports whether a field of the type is or contains bytes.
func (t *Type) HasBytes() bool { return slices.ContainsFunc(t.Fields, (*Value).HasBytes) }

// Methods returns the generated methods of the domain.
func (d *Domain) Methods() (all []*Method) {
	for _, op := range d.Operations {
		if op.API != nil {
			all = append(all, op.API)
		}
		all = append(all, op.others...)
	}
	return all
}

// Methods returns the generated methods of all domains.
func (p *Protocol) Methods() (all []*Method) {
	for _, d := range p.Domains {
		all = append(all, d.Methods()...)
	}
	return all
}

// PublicTypes returns the public types of all domains.
func (p *Protocol) PublicTypes() (all []*Type) {
	for _, d := range p.Domains {
		all = append(all, d.Types...)
	}
	return all
}

// ClientDomains returns the domains that have a client in the SDKs: all but the session.
func (p *Protocol) ClientDomains() []*Domain {
	return slices.DeleteFunc(slices.Clone(p.Domains), func(d *Domain) bool { return d.Number == 0 })
}

// OperationNames returns what errors and spans can belong to: the hand-written operations and the generated methods.
func (p *Protocol) OperationNames() []*model.TelemetryName {
	names := slices.Clone(p.SDK.Telemetry.Operations)
	add := func(op *Operation) {
		name := &model.TelemetryName{Named: op.Named, Text: op.Text()}
		name.Name = op.Domain.Full(op.SDKName)
		names = append(names, name)
	}
	for _, m := range p.Methods() {
		add(m.Operation)
	}
	for _, s := range p.Subscriptions() {
		add(s.Operation)
	}
	return names
}

// Text is the name of the operation in errors and spans: lease.extend.
func (op *Operation) Text() string { return op.Domain.Name + "." + op.SDKName }

// Milliseconds returns the length of a duration's unit, and 0 for any other field.
func (f *Field) Milliseconds() int {
	return int(map[string]time.Duration{"s": time.Second, "ms": time.Millisecond}[f.Unit].Milliseconds())
}

// NamesErrors reports whether the struct, or one inside it, has a route by which errors about it are named.
func (t *Type) NamesErrors() bool {
	return t.Subject() != nil || slices.ContainsFunc(t.Fields, func(v *Value) bool {
		if v.Elem != nil {
			v = v.Elem
		}
		return v.Shape == Struct && v.Type.NamesErrors()
	})
}
