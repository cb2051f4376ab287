package typescript

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/source"
)

// domain writes the enumerations, records, messages and operations of a domain.
func (f *file) domain(d *descriptor.Domain) error {
	for _, e := range d.Enums {
		f.enum(e)
	}
	if d.Number == 0 {
		f.capabilities()
		f.refusals()
	}
	for _, r := range d.Records {
		f.record(r)
	}
	for _, op := range d.Operations {
		f.operation(op)
	}
	for _, m := range d.Methods() {
		if m.Other {
			f.operation(m.Operation)
		}
	}
	if feed := d.Feed(); feed != nil {
		f.feed(feed)
	}
	for _, r := range d.Records {
		if r.Message != nil {
			f.message(r)
		}
	}
	return nil
}

// module is the file of a domain.
func module(d *descriptor.Domain) string { return "./" + moduleName(d) + ".js" }

func typeName(r *descriptor.Record) string { return source.Pascal(r.Full()) }

func enumName(e *descriptor.Enum) string { return source.Pascal(e.Domain.Full(e.Name)) }

// enum writes the numbers of an enumeration by name, and their type.
func (f *file) enum(e *descriptor.Enum) {
	name := enumName(e)
	f.P("")
	f.doc("", descriptor.Sentence(e.Doc))
	f.P("export const %s = {", name)
	for _, v := range e.Values {
		f.doc("  ", descriptor.Sentence(v.Doc))
		f.P("  %s: %d,", source.Camel(v.Name), v.Value)
	}
	f.P("} as const;")
	open := ""
	if !e.Closed {
		open = " | (number & {}) // unknown numbers are kept (D-6)"
	}
	f.P("export type %s = (typeof %s)[keyof typeof %s]%s;", name, name, name, open)
}

// record writes the type of a record, and the functions that read and write its fields.
func (f *file) record(r *descriptor.Record) {
	if r.Part == descriptor.UnionPart {
		f.union(r)
		return
	}
	name, kind := typeName(r), formOf(r)
	f.P("")
	f.doc("", descriptor.Sentence(r.Doc))
	f.P("export interface %s {", name)
	if kind != "" {
		f.P("  readonly kind: %s;", quoted(kind))
	}
	for _, field := range r.Values() {
		f.doc("  ", field.Comment())
		optional, orNone := "", ""
		if field.Presence.Kind != model.Always && field.Presence.Kind != model.Rest {
			optional, orNone = "?", " | undefined"
		}
		f.P("  readonly %s%s: %s%s;", property(field), optional, f.typeOf(field), orNone)
	}
	f.P("}")
	f.write(r)
	f.read(r, kind)
}

// formOf is the name of a form of a union, empty for every other record.
func formOf(r *descriptor.Record) string {
	for _, other := range r.Domain.Records {
		for _, form := range other.Forms {
			if form.Record == r {
				return source.Camel(form.Name)
			}
		}
	}
	return ""
}

// typeOf is the type of a field.
func (f *file) typeOf(field *descriptor.Field) string {
	switch field.Kind {
	case descriptor.Number:
		if field.Bits == 64 {
			return "bigint"
		}
		return "number"
	case descriptor.Real:
		return "number"
	case descriptor.Boolean:
		return "boolean"
	case descriptor.Blob:
		return "Uint8Array"
	case descriptor.Enumeration:
		return f.useType(module(field.Enum.Domain), enumName(field.Enum))
	case descriptor.Structure, descriptor.Choice:
		return f.useType(module(field.Record.Domain), typeName(field.Record))
	case descriptor.List:
		return "readonly " + f.typeOf(field.Elem) + "[]"
	}
	return "string"
}

// union writes a union as the type of its forms.
func (f *file) union(r *descriptor.Record) {
	name := typeName(r)
	var forms []string
	for _, form := range r.Forms {
		forms = append(forms, typeName(form.Record))
	}
	f.P("")
	f.doc("", descriptor.Sentence(r.Doc))
	f.P("export type %s = %s;", name, strings.Join(forms, " | "))
	f.P("")
	f.P("export function write%s(w: %s, v: %s): void {", name, f.codecType("Writer"), name)
	f.P("  switch (v.kind) {")
	for _, form := range r.Forms {
		f.P("    case %s:", quoted(source.Camel(form.Name)))
		f.P("      w.u%d(%d);", r.Tag, form.Value)
		f.P("      return write%s(w%s);", typeName(form.Record), ifWritten(form.Record, ", v"))
	}
	f.P("  }")
	f.P("}")
	f.P("")
	f.P("export function read%s(r: %s): %s {", name, f.codecType("Reader"), name)
	f.P("  switch (r.u%d()) {", r.Tag)
	for _, form := range r.Forms {
		f.P("    case %d:", form.Value)
		f.P("      return read%s(r);", typeName(form.Record))
	}
	f.P("  }")
	f.P("  return r.unknown();")
	f.P("}")
}

func (f *file) codecType(name string) string { return f.useType("../base/codec.js", name) }

// export is the keyword of functions that another domain may need.
func export(r *descriptor.Record) string {
	if r.Part == descriptor.StructPart {
		return "export "
	}
	return ""
}

// unused marks the reader or writer of a record without bytes, which the compiler would otherwise report.
func unused(r *descriptor.Record) string {
	if r.Status == nil && len(r.Fields) == 0 {
		return "_"
	}
	return ""
}

// ifWritten returns the text if the record's writer takes a value, which it does unless all its fields are constants.
func ifWritten(r *descriptor.Record, text string) string {
	varies := func(field *descriptor.Field) bool { return field.Const == nil }
	if r.Part == descriptor.UnionPart || slices.ContainsFunc(r.Fields, varies) {
		return text
	}
	return ""
}

// write writes the function that writes the fields of a record.
func (f *file) write(r *descriptor.Record) {
	value := ifWritten(r, ", v: "+typeName(r))
	f.P("")
	f.P("%sfunction write%s(%sw: %s%s): void {", export(r), typeName(r), unused(r), f.codecType("Writer"), value)
	if r.Status != nil {
		f.P("  w.u8(%d);", r.Status.Status)
	}
	for _, field := range r.Fields {
		if field.Extends != nil {
			f.buildCarrier(field)
		}
	}
	for i, field := range r.Fields {
		value := written(field)
		condition := ""
		switch field.Presence.Kind {
		case model.Flagged:
			condition = "w.flag(" + value + ")"
		case model.PresentWhen:
			condition = fmt.Sprintf("w.announced(%s, %s)", f.when(field, "v."), value)
		case model.Tail, model.TailFlagged:
			f.writeTail(r, i)
			continue
		}
		if condition == "" {
			f.writeValue("  ", field, value)
			continue
		}
		f.P("  if (%s) {", condition)
		f.writeValue("    ", field, value)
		f.P("  }")
	}
	f.P("}")
}

// written is the expression for the value of a field while its record is written.
func written(field *descriptor.Field) string {
	if field.Extends != nil {
		return decoded(field)
	}
	return "v." + property(field)
}

// writeTail writes an optional field at the end, which must also be there when a later one is.
func (f *file) writeTail(r *descriptor.Record, i int) {
	field, value := r.Fields[i], written(r.Fields[i])
	var any []string
	for _, later := range r.Fields[i:] {
		any = append(any, written(later)+" !== undefined")
	}
	f.P("  if (%s) {", strings.Join(any, " || "))
	switch {
	case field.Presence.Kind == model.TailFlagged:
		f.P("    if (w.flag(%s)) {", value)
		f.writeValue("      ", field, value)
		f.P("    }")
	case len(any) == 1:
		f.writeValue("    ", field, value)
	default:
		f.P("    if (w.announced(true, %s)) {", value)
		f.writeValue("      ", field, value)
		f.P("    }")
	}
	f.P("  }")
}

// when is the condition of a field that an earlier one decides about. The earlier field is a property of a value, or a variable.
func (f *file) when(field *descriptor.Field, prefix string) string {
	name := prefix + property(field.When)
	if prefix == "" {
		name = decoded(field.When)
	}
	switch {
	case field.Bit != nil:
		return fmt.Sprintf("(BigInt(%s) & %s.%s) !== 0n", name, f.use("./session.js", "Capability"), source.Camel(field.Bit.Name))
	case field.When.Kind == descriptor.Boolean:
		return name
	case field.When.Bits == 64:
		return name + " !== 0n"
	}
	return name + " !== 0"
}

// writeValue writes the statements that write a value.
func (f *file) writeValue(indent string, field *descriptor.Field, value string) {
	if field.Kind == descriptor.List {
		f.writeList(indent, field, value)
		return
	}
	f.P("%s%s;", indent, f.writing(field, value))
}

// writing is the expression that writes a value.
func (f *file) writing(field *descriptor.Field, value string) string {
	if !field.Limited() {
		return f.writingUnnamed(field, value)
	}
	return naming(field) + strings.TrimPrefix(f.writingUnnamed(field, value), "w")
}

// naming is the call that tells the writer how errors name a field and its limits. It returns the writer.
func naming(field *descriptor.Field) string {
	if field.Bytes != nil {
		return fmt.Sprintf("w.field(%s, %s, %s)", quoted(field.Name), quoted(field.LimitText()), quoted(field.BytesLimitText()))
	}
	if field.LimitText() == "" {
		return fmt.Sprintf("w.field(%s)", quoted(field.Name))
	}
	return fmt.Sprintf("w.field(%s, %s)", quoted(field.Name), quoted(field.LimitText()))
}

// writingUnnamed is the call of the writer that writes a value.
func (f *file) writingUnnamed(field *descriptor.Field, value string) string {
	max := f.max(field, "v.")
	rest := ""
	if field.Presence.Kind == model.Rest {
		rest = ", true"
	}
	switch field.Kind {
	case descriptor.Boolean:
		return "w.bool(" + value + ")"
	case descriptor.Real:
		return fmt.Sprintf("w.u64(%s(w, %s, %s))", f.use("../base/real.js", "bitsOfF64"), value, f.realLimits(field))
	case descriptor.UUID:
		return "w.uuid(" + value + ")"
	case descriptor.Number, descriptor.Enumeration:
		if field.Const != nil {
			return fmt.Sprintf("w.u%d(%s)", field.Bits, f.constant(field))
		}
		if field.Signed {
			value = fmt.Sprintf("%s(w, %s)", f.use("../base/signed.js", fmt.Sprint("bitsOfI", field.Bits)), f.checked(field, "w", value))
			return fmt.Sprintf("w.u%d(%s)", field.Bits, value)
		}
		return fmt.Sprintf("w.u%d(%s)", field.Bits, f.checked(field, "w", value))
	case descriptor.Text:
		if field.Above == "cut" {
			value = fmt.Sprintf("%s(%s, %s)", f.use("../base/codec.js", "cutText"), value, max)
		}
		return fmt.Sprintf("w.text(%s, %s%s)", value, max, rest)
	case descriptor.Route:
		return fmt.Sprintf("w.text(%s, %s)", value, max)
	case descriptor.Blob:
		return fmt.Sprintf("w.bytes(%s, %s%s)", value, max, rest)
	}
	function := f.use(module(field.Record.Domain), "write"+typeName(field.Record))
	if field.Length > 0 {
		return fmt.Sprintf("w.part(%d, %s, %s, %s)", field.Length/8, max, function, value)
	}
	return fmt.Sprintf("%s(w%s)", function, ifWritten(field.Record, ", "+value))
}

func (f *file) writeList(indent string, field *descriptor.Field, value string) {
	f.P("%s%s;", indent, naming(field))
	flags := ""
	switch field.Form {
	case "flagged":
		flags = ", true"
	case "until_end":
	default:
		f.P("%sw.u%d(%s.length);", indent, field.Count, value)
	}
	element := ""
	if field.Elem.Record != nil {
		element = f.use(module(field.Elem.Record.Domain), "write"+typeName(field.Elem.Record))
	} else {
		element = "(w, v) => " + f.writing(field.Elem, "v")
	}
	f.P("%sw.list(%s, %s, %s, %s%s);", indent, value, f.bound(field.Bound), f.bound(field.Bytes), element, flags)
}

// read writes the function that reads the fields of a record.
func (f *file) read(r *descriptor.Record, kind string) {
	f.P("")
	f.P("%sfunction read%s(%sr: %s): %s {", export(r), typeName(r), unused(r), f.codecType("Reader"), typeName(r))
	if r.Status != nil {
		f.P("  r.constant(r.u8(), %d);", r.Status.Status)
	}
	var properties []string
	if kind != "" {
		properties = append(properties, "kind: "+quoted(kind))
	}
	for _, field := range r.Fields {
		if field.Const != nil {
			f.P("  r.constant(r.u%d(), %s);", field.Bits, f.constant(field))
			continue
		}
		value := f.reading(field)
		switch field.Presence.Kind {
		case model.Flagged:
			value = "r.bool() ? " + value + " : undefined"
		case model.Tail:
			value = "r.more ? " + value + " : undefined"
		case model.TailFlagged:
			value = "r.more && r.bool() ? " + value + " : undefined"
		case model.PresentWhen:
			value = f.when(field, "") + " ? " + value + " : undefined"
		}
		f.P("  const %s = %s;", decoded(field), value)
		if field.Extends != nil {
			f.mergeCarrier(field)
			continue
		}
		properties = append(properties, property(field)+": "+decoded(field))
	}
	for _, field := range r.Later {
		properties = append(properties, property(field)+": undefined")
	}
	if len(properties) == 0 {
		f.P("  return {};")
	} else {
		f.P("  return { %s };", strings.Join(properties, ", "))
	}
	f.P("}")
}

// reading is the expression that reads a value.
func (f *file) reading(field *descriptor.Field) string {
	max := f.max(field, "")
	rest := ""
	if field.Presence.Kind == model.Rest {
		rest = ", true"
	}
	switch field.Kind {
	case descriptor.Boolean:
		return "r.bool()"
	case descriptor.Real:
		return fmt.Sprintf("%s(r, %s)", f.use("../base/real.js", "readF64"), f.realLimits(field))
	case descriptor.UUID:
		return "r.uuid()"
	case descriptor.Number, descriptor.Enumeration:
		if field.Signed {
			return f.checked(field, "r", f.use("../base/signed.js", fmt.Sprint("readI", field.Bits))+"(r)")
		}
		return f.checked(field, "r", fmt.Sprintf("r.u%d()", field.Bits))
	case descriptor.Text:
		return fmt.Sprintf("r.text(%s%s)", max, rest)
	case descriptor.Route:
		return fmt.Sprintf("r.route(%s)", max)
	case descriptor.Blob:
		return fmt.Sprintf("r.bytes(%s%s)", max, rest)
	case descriptor.List:
		return f.readingList(field)
	}
	function := f.use(module(field.Record.Domain), "read"+typeName(field.Record))
	if field.Length == 0 {
		return function + "(r)"
	}
	open := ""
	if field.LaterIgnored {
		open = ", true"
	}
	return fmt.Sprintf("r.part(r.u%d(), %s, %s%s)", field.Length, max, function, open)
}

func (f *file) readingList(field *descriptor.Field) string {
	count := fmt.Sprintf("r.u%d()", field.Count)
	switch field.Form {
	case "flagged":
		count = "() => r.bool()"
	case "until_end":
		count = "() => r.more"
	}
	element := ""
	if field.Elem.Record != nil {
		element = f.use(module(field.Elem.Record.Domain), "read"+typeName(field.Elem.Record))
	} else {
		element = "(r) => " + f.reading(field.Elem)
	}
	return fmt.Sprintf("r.list(%s, %d, %s, %s, %s)", count, field.Elem.Smallest, f.bound(field.Bound), f.bound(field.Bytes), element)
}

// checked is a number with the checks of its field.
func (f *file) checked(field *descriptor.Field, rw, number string) string {
	if field.Enum != nil && field.Enum.Closed {
		number = fmt.Sprintf("%s.known(%s, %s)", rw, number, f.use(module(field.Enum.Domain), enumName(field.Enum)))
	}
	if field.Nonzero {
		number = fmt.Sprintf("%s.nonZero(%s)", rw, number)
	}
	if field.Min == nil && field.Ceiling() == nil {
		return number
	}
	least, most := "0", "Infinity"
	if field.Signed {
		least = "-Infinity"
	}
	if field.Min != nil {
		least = f.exactLimit(field.Min)
	}
	if field.Ceiling() != nil {
		most = f.exactLimit(field.Max)
	}
	return fmt.Sprintf("%s.range(%s, %s, %s)", rw, number, least, most)
}

// constant is the only number that a field can hold.
func (f *file) constant(field *descriptor.Field) string {
	number := f.exactLimit(field.Const)
	if field.Bits == 64 {
		return "BigInt(" + number + ")"
	}
	return number
}

func (f *file) realLimits(field *descriptor.Field) string {
	return field.RealLimits(func() string { return "Number.MAX_VALUE" }, f.limit)
}

func (f *file) limit(l *descriptor.Limit) string {
	if l.Bound != nil {
		return f.bound(l.Bound)
	}
	return l.Literal()
}

// exactLimit is limit, but a bigint if a number would lose digits.
func (f *file) exactLimit(l *descriptor.Limit) string {
	text := f.limit(l)
	if n, err := strconv.ParseFloat(text, 64); err == nil && math.Abs(n) >= 1<<53 {
		return text + "n"
	}
	return text
}

// bound is the name of a bound. What has none is bounded by the record.
func (f *file) bound(b *model.Bound) string {
	if b == nil {
		b = f.Bound(f.Wire.Framing.LengthMax)
	}
	return f.use("./bounds.js", source.Camel(b.Name))
}

// max is the bound of a field without the fields that share its room.
func (f *file) max(field *descriptor.Field, prefix string) string {
	if !slices.Contains([]descriptor.Kind{descriptor.Text, descriptor.Route, descriptor.Blob, descriptor.Structure, descriptor.Choice}, field.Kind) ||
		field.Record != nil && field.Length == 0 {
		return ""
	}
	max := f.bound(field.Bound)
	for _, other := range field.Minus {
		name := prefix + property(other)
		if prefix == "" {
			name = decoded(other)
		}
		if other.Kind == descriptor.Blob {
			max += " - " + name + ".length"
		} else {
			max += fmt.Sprintf(" - %s(%s)", f.use("../base/codec.js", "textBytes"), name)
		}
	}
	return max
}
