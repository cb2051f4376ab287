package descriptor

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/model"
)

// direction is whether a program hands a value to a method or gets it back.
type direction bool

const (
	sent     direction = true
	received direction = false
)

// resolveMethods builds the public form of every operation with the key method, and reports the first one that
// cannot be generated.
func (p *Protocol) resolveMethods() error {
	for _, d := range p.Domains {
		for _, op := range d.Operations {
			if err := op.resolveMethods(); err != nil {
				return err
			}
		}
	}
	if err := p.checkNeeds(); err != nil {
		return err
	}
	return p.checkPublicNames()
}

func (op *Operation) resolveMethods() error {
	switch {
	case op.Method == nil && len(op.Others) > 0:
		return Errorf(op.Where("other_methods"), "other_methods needs method")
	case op.Method == nil:
		return nil
	case op.Method.Needs != "":
		return Errorf(op.Where("method/needs"), "only one of other_methods has needs; give it to the operation")
	case op.Registers != "":
		return op.resolveSubscription()
	}
	if err := op.resolveMethod(); err != nil {
		return err
	}
	for _, other := range op.Others {
		own := op.as(other)
		if needs := other.Method.Needs; needs != "" && !slices.ContainsFunc(op.Reply.Fields, func(f *Field) bool {
			return f.Needs == needs
		}) {
			return Errorf(own.Where("method/needs"), "no field of the reply needs the capability %s", needs)
		}
		if err := own.resolveMethod(); err != nil {
			return err
		}
		own.API.Other = true
		op.others = append(op.others, own.API)
	}
	return nil
}

// as returns a copy of the operation that has one of its other methods as its only one.
func (op *Operation) as(other *model.OtherMethod) *Operation {
	spec := *op.Operation
	spec.SDKName, spec.Method, spec.Others = other.Name, other.Method, nil
	spec.Needs = cmp.Or(other.Method.Needs, spec.Needs)
	spec.At = maps.Clone(op.At)
	spec.At["method"] = other.Pos
	for key, pos := range other.At {
		spec.At["method/"+key] = pos
	}
	return &Operation{Operation: &spec, Domain: op.Domain, Request: op.Request, Reply: op.Reply, Errors: op.Errors}
}

func (op *Operation) resolveMethod() error {
	op.API = &Method{Operation: op}
	for _, step := range []func() error{op.checkExchange, op.resolveLongPoll, op.API.resolveOutput, op.API.resolveInputs} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// resolveLongPoll finds the time by which the method of a parked request extends its time limit.
func (op *Operation) resolveLongPoll() error {
	if !op.Parks {
		return nil
	}
	op.Wait = op.Request.Find("wait")
	if op.Wait == nil || op.Wait.Milliseconds() == 0 || op.Wait.Const != nil || op.Paged != nil || op.Method.Takes != "" {
		return Errorf(op.Where("method"),
			"the generated method of a request that parks has a duration named wait, and neither paged nor takes")
	}
	return nil
}

// KnownFor returns the option of a long poll to which a resend adds the milliseconds that it has waited, or nil.
func (op *Operation) KnownFor() *Field {
	if f := op.Request.Find("known_for"); f != nil && f.Optional() && f.Type == "u64" && f.Milliseconds() == 1 {
		return f
	}
	return nil
}

// checkExchange rejects an operation whose method has to be hand-written.
func (op *Operation) checkExchange() error {
	switch {
	case !op.HasOneReply():
		return Errorf(op.Where("method"), "a generated method sends one request and ends with its reply")
	case op.Domain.Number == 0:
		return Errorf(op.Where("method"), "the domain %s has no client that could hold the method", op.Domain.Name)
	}
	if route := op.Request.firstRoute(); route != nil && route.Optional() {
		return Errorf(route.Pos, "%s: the first route of a generated method is always present", route.Name)
	}
	return nil
}

func (m *Method) resolveOutput() (err error) {
	if name := m.Method.Returns; name != "" && m.Reply.Value(name) == nil {
		return m.unknownReturns()
	}
	given := 0
	for _, is := range []bool{m.Method.Result != "", m.Method.Returns != "", m.Paged != nil} {
		if is {
			given++
		}
	}
	if given != min(1, len(m.Reply.Values())) {
		return Errorf(m.Where("method"),
			"a generated method has one of result, returns and paged if its reply has fields, and only then")
	}
	switch {
	case m.Paged != nil:
		return m.resolvePager()
	case m.Method.Returns != "":
		m.Returns, err = valueOf(m.Reply.Value(m.Method.Returns), received)
	case m.Method.Result != "":
		return m.resolveResult()
	}
	return err
}

// unknownReturns is the error of a key returns that names no field of the reply.
func (m *Method) unknownReturns() error {
	var names []string
	for _, f := range m.Reply.Values() {
		names = append(names, f.Name)
	}
	remedy := "remove returns, or add that field to reply"
	if len(names) > 0 {
		remedy = "name one of its fields (" + strings.Join(names, ", ") + "), or return them all with result: " +
			m.Domain.Full(m.SDKName) + "_result"
	}
	return Remedyf(m.Where("method/returns"), remedy, "the reply has no field %s", m.Method.Returns)
}

func (m *Method) resolveResult() (err error) {
	for _, name := range m.Method.Omits {
		if f := m.Reply.Find(name); f == nil || f.Needs == "" {
			return Errorf(m.Where("method/omits"), "the reply has no field %s that needs a capability", name)
		}
	}
	fields := slices.DeleteFunc(m.Reply.Values(), func(f *Field) bool {
		return slices.Contains(m.Method.Omits, f.Name)
	})
	m.Result = &Type{Name: m.Method.Result, Doc: "The result of " + m.Text() + ".", Record: m.Reply, Received: true}
	m.Result.Fields, err = valuesOf(fields, received)
	for _, v := range m.Result.Fields {
		if v.Needs != "" && v.Needs == m.Method.Needs && v.zeroMeansAbsent() { // the broker leaves out only a zero value
			v.Nullable = false
		}
	}
	m.Domain.Types = append(m.Domain.Types, m.Result)
	return err
}

func (m *Method) resolvePager() (err error) {
	paged := m.Paged
	pager := &Pager{
		Cursor: m.Request.Find(paged.By), Size: m.Request.Find(paged.Size),
		Next: m.Reply.Find(paged.Next), More: m.Reply.Find(paged.More),
	}
	m.Pager = pager
	for _, f := range []*Field{pager.Cursor, pager.Next} {
		if !flagged(f) || f.Kind != Text && (f.Kind != Number || f.Format != "") {
			return Errorf(f.Pos, "%s: the cursor of a generated pager is a string or number with a presence flag", f.Name)
		}
	}
	if paged.More != "" && (pager.More == nil || pager.More.Kind != Boolean || pager.More.Optional()) {
		return Errorf(m.Where("paged/more"), "the reply has no bool %s that is always present", paged.More)
	}
	if size := pager.Size; paged.Size != "" && (size == nil || size.Kind != Number || size.Max == nil || size.Optional() && !flagged(size)) {
		return Errorf(m.Where("paged/size"), "the request has no number %s with a max", paged.Size)
	}
	if pager.Items, err = valueOf(m.Reply.Find(paged.Items), received); err != nil {
		return err
	}
	if pager.Items.Shape != Sequence || pager.Items.Optional() {
		return Errorf(pager.Items.Pos, "%s: the items of a generated pager are a list that is always present", paged.Items)
	}
	return nil
}

func (m *Method) resolveInputs() error {
	if m.Method.Options != model.NoOptions {
		m.OptionsName = cmp.Or(m.Method.Options, m.Domain.Full(m.SDKName)+"_options")
	}
	if m.Method.Takes != "" {
		return m.resolveSpread()
	}
	fields := slices.DeleteFunc(m.Request.Values(), (*Field).filledBySDK)
	if pager := m.Pager; pager != nil {
		fields = slices.DeleteFunc(fields, func(f *Field) bool { return f == pager.Cursor || f == pager.Size })
	}
	values, err := valuesOf(fields, sent)
	for _, v := range values {
		switch {
		case !v.Omittable:
			m.Arguments = append(m.Arguments, v)
		case m.OptionsName == "":
			return Errorf(v.Pos, "%s: an option would change the signature of %s, which has no options parameter",
				v.Name, m.Text())
		default:
			m.Options = append(m.Options, v)
		}
	}
	return err
}

// resolveSpread makes the struct that a method takes its only argument.
func (m *Method) resolveSpread() error {
	name := m.Method.Takes
	same := func(a, b *Field) bool {
		return a.Name == b.Name && a.Type == b.Type && a.Presence == b.Presence && a.Unit == b.Unit
	}
	for _, r := range m.Domain.Records {
		if r.Part != StructPart || r.Name != name || !slices.EqualFunc(r.Values(), m.Request.Values(), same) {
			continue
		}
		if m.Pager != nil {
			return Errorf(m.Where("method/takes"), "a generated pager sets its cursor itself, so it cannot take a struct")
		}
		named := model.Named{Name: name, Doc: r.Doc, Pos: m.Where("method/takes")}
		field := &Field{Field: &model.Field{Named: named, Type: name}, Owner: m.Request, Kind: Structure, Record: r}
		argument, err := valueOf(field, sent)
		m.Arguments, m.Spread = []*Value{argument}, true
		return err
	}
	return Errorf(m.Where("method/takes"), "there is no struct %s with the same fields as the request", name)
}

func flagged(f *Field) bool {
	return f.Presence.Kind == model.Flagged || f.Presence.Kind == model.TailFlagged
}

func valuesOf(fields []*Field, dir direction) (values []*Value, err error) {
	for _, f := range fields {
		if f.NamesLargeValue() {
			if f.inlineValue() == nil {
				return nil, Errorf(f.Where("format"), "%s: a large value is named NAME_file, after a field NAME of bytes", f.Name)
			}
			continue
		}
		if f.FractionOf != "" {
			if err := addFraction(values, f, dir); err != nil {
				return nil, err
			}
			continue
		}
		v, err := valueOf(f, dir)
		if err != nil {
			return nil, err
		}
		values = append(values, v)
	}
	return values, nil
}

// addFraction makes a field the milliseconds of one of the values before it.
func addFraction(values []*Value, f *Field, dir direction) error {
	i := slices.IndexFunc(values, func(v *Value) bool { return v.Name == f.FractionOf })
	if i < 0 || values[i].Unit != "s" || !values[i].Omittable || values[i].Nullable || values[i].Fraction != nil {
		return Errorf(f.Where("fraction_of"), "%s: there is no earlier option %s in seconds whose zero means absent",
			f.Name, f.FractionOf)
	}
	if dir != sent || f.Unit != "ms" || !flagged(f) {
		return Errorf(f.Where("fraction_of"), "%s: a fraction is sent by the client, and has the unit ms and a presence flag", f.Name)
	}
	values[i].Fraction = f
	return nil
}

// valueOf returns the public form of a field, and adds the types that it needs to its domain.
func valueOf(f *Field, dir direction) (*Value, error) {
	v := &Value{Field: f, Name: f.Name}
	if err := v.resolveShape(dir); err != nil {
		return nil, err
	}
	reply := f.Owner.isReceived()
	if f.Optional() && !flagged(f) && (!reply || f.When == nil || f.When.Kind != Boolean) {
		return nil, Errorf(f.Pos, "%s: a field of a generated method is always present, has a presence flag, "+
			"or is in a reply and depends on a bool", f.Name)
	}
	v.Omittable = f.Optional() && !reply
	v.Nullable = f.Optional() && (reply || f.Nullable || !v.zeroMeansAbsent())
	return v, nil
}

// zeroMeansAbsent reports whether sending the zero value could mean nothing else than leaving the field out.
func (v *Value) zeroMeansAbsent() bool {
	defaultsToZero := v.Default != nil && v.Default.Value == 0
	switch v.Shape {
	case String, Bytes, Sequence, Map:
		return v.Kind != Route
	case Bool, Switch:
		return v.Default == nil || defaultsToZero
	case Duration:
		return v.Default == nil || defaultsToZero || v.rejectsZero()
	case Integer, Float:
		return defaultsToZero || v.rejectsZero()
	}
	return false
}

func (v *Value) rejectsZero() bool {
	return v.Nonzero || v.Min != nil && v.Min.Positive() || v.Max != nil && v.Max.Negative
}

func (v *Value) resolveShape(dir direction) (err error) {
	f := v.Field
	switch {
	case f.Kind == Number && f.Format == "unix_ms" && f.Bits == 64:
		v.Shape = Instant
	case f.Kind == Number && f.Format != "":
		return Errorf(f.Pos, "%s: the format %s has no public form in a generated method", f.Name, f.Format)
	case f.Kind == Number && f.Milliseconds() > 0:
		v.Shape = Duration
	case f.Kind == Number:
		v.Shape = Integer
	case f.Kind == Real:
		v.Shape = Float
	case f.Kind == Boolean:
		v.Shape = Bool
	case f.Kind == Text || f.Kind == Route:
		v.Shape = String
	case f.Kind == Blob:
		v.Shape = Bytes
	case f.Kind == Enumeration:
		return v.resolveEnum(dir)
	case f.Kind == Structure:
		v.Shape = Struct
		v.Type, err = structType(f.Record, dir)
	case f.Kind == List && f.Elem.Record != nil && f.Elem.Record.method.Map:
		v.Shape = Map
		pair := f.Elem.Record
		if len(pair.Fields) != 2 || slices.ContainsFunc(pair.Fields, func(f *Field) bool { return f.Kind != Text || f.Optional() }) {
			return Errorf(pair.Pos, "the entries of a map have two strings that are always present")
		}
	case f.Kind == List:
		v.Shape = Sequence
		v.Elem, err = valueOf(f.Elem, dir)
	default:
		return Errorf(f.Pos, "%s: unions and UUIDs have no public form in a generated method", f.Name)
	}
	return err
}

func (v *Value) resolveEnum(dir direction) error {
	e := v.Enum
	if !e.Closed {
		return Errorf(v.Pos, "%s: an open enumeration has no public form in a generated method", v.Name)
	}
	if !slices.Contains(v.Owner.method.AsBool, v.Name) || v.Field != v.Owner.Find(v.Name) {
		public, err := v.publicEnum()
		if err != nil {
			return err
		}
		v.Shape = Word
		v.Type = e.Domain.declare(&Type{Name: e.Domain.Full(e.Name), Doc: Sentence(e.Doc), Enum: public}, dir)
		return nil
	}
	if len(e.Values) != 2 || e.Values[0].Value+e.Values[1].Value != 1 || v.Optional() {
		return Errorf(v.Pos, "%s: as_bool needs a field that is always present and has the values 0 and 1", v.Name)
	}
	_, on := v.Choices()
	v.Shape, v.Name = Switch, on.Name
	return nil
}

// structType returns the public form of a struct.
func structType(r *Record, dir direction) (*Type, error) {
	values, err := valuesOf(r.Values(), dir)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Concat(r.method.AsBool, r.method.Optional) {
		if f := r.Find(name); f == nil || f.Const != nil || slices.Contains(r.method.AsBool, name) && f.Kind != Enumeration {
			return nil, Errorf(r.Pos, "the method key of %s names %s, which is no suitable field", r.Name, name)
		}
	}
	// Fields keep their places when the struct grows: required ones, then those that optional lists, then the rest.
	rank := map[*Value]int{}
	for _, v := range values {
		i := slices.Index(r.method.Optional, v.Field.Name)
		switch {
		case i >= 0 && (v.Optional() || v.rejectsZero() || !v.zeroMeansAbsent()):
			return nil, Errorf(v.Pos, "%s: optional needs a field that is always present and defaults to zero", v.Name)
		case i >= 0:
			v.Omittable, rank[v] = true, 1+i
		case v.Omittable:
			rank[v] = 1 + len(r.method.Optional)
		}
		if r.method.Frozen && (v.Type != nil || v.Shape == Instant) {
			return nil, Errorf(v.Pos, "%s: every field of a frozen struct has a zero value", v.Name)
		}
	}
	if len(values) == 0 {
		return nil, Errorf(r.Pos, "%s has only constants, so it has no public form", r.Name)
	}
	slices.SortStableFunc(values, func(a, b *Value) int { return rank[a] - rank[b] })
	t := &Type{Name: r.Full(), Doc: Sentence(r.Doc), Record: r, Fields: values, Frozen: r.method.Frozen}
	return r.Domain.declare(t, dir), nil
}

// declare adds a type to the domain unless it is there, notes its use, and returns the domain's copy.
func (d *Domain) declare(t *Type, dir direction) *Type {
	if i := slices.IndexFunc(d.Types, func(o *Type) bool { return o.Enum == t.Enum && o.Record == t.Record }); i >= 0 {
		t = d.Types[i]
	} else {
		d.Types = append(d.Types, t)
	}
	t.Sent = t.Sent || dir == sent
	t.Received = t.Received || dir == received
	return t
}
