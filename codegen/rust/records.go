package rust

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
)

// domain writes the enumerations, records, messages and operations of a domain.
func (f *file) domain(d *descriptor.Domain) error {
	f.use("base::codec", "CodecError")
	f.use("base::codec", "Reader")
	f.use("base::codec", "Record")
	f.use("base::codec", "Writer")
	for _, e := range d.Enums {
		f.enum(e)
	}
	if d.Number == 0 {
		f.capabilities()
		f.refusals()
	}
	for _, r := range d.Records {
		if r.Part == descriptor.UnionPart {
			f.union(r)
		} else {
			f.record(r)
		}
		if r.Message != nil {
			f.P("")
			f.P("impl %s for %s {", f.use("base::operation", "Message"), typeName(r))
			f.P("    const TYPE: u16 = %d;", r.Message.Number)
			f.P("}")
		}
	}
	f.laterFields(d)
	f.files(d)
	f.largeValues(d)
	for _, op := range d.Operations {
		f.operation(op)
	}
	if feed := d.Feed(); feed != nil {
		f.feed(feed)
	}
	return nil
}

// of imports a name from the module of a domain.
func (f *file) of(d *descriptor.Domain, name string) string {
	return f.use("generated::"+module(d), name)
}

// enum writes an enumeration.
func (f *file) enum(e *descriptor.Enum) {
	name := enumName(e)
	f.P("")
	f.comment("", descriptor.Sentence(e.Doc))
	f.P("#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]")
	f.P("#[repr(u%d)]", e.Bits)
	f.P("pub enum %s {", name)
	for i, v := range e.Values {
		f.comment("    ", descriptor.Sentence(v.Doc))
		if i == 0 {
			f.P("    #[default]")
		}
		f.P("    %s = %d,", variant(v.Name), v.Value)
	}
	f.P("}")
	f.P("")
	f.P("impl %s for %s {", f.use("base::codec", "Closed"), name)
	f.P("    type Number = u%d;", e.Bits)
	f.P("")
	f.P("    fn known(number: u%d) -> Option<Self> {", e.Bits)
	f.P("        match number {")
	for _, v := range e.Values {
		f.P("            %d => Some(Self::%s),", v.Value, variant(v.Name))
	}
	f.P("            _ => None,")
	f.P("        }")
	f.P("    }")
	f.P("")
	f.P("    fn number(self) -> u%d {", e.Bits)
	f.P("        self as u%d", e.Bits)
	f.P("    }")
	f.P("}")
}

// extensible is a field of every wire struct that hand-written code never names. Its literals and patterns must therefore end in "..",
// and still compile when the specification adds an optional field.
const extensible = "_extensible"

// record writes the type of a record with what writes and reads its fields.
func (f *file) record(r *descriptor.Record) {
	f.P("")
	f.comment("", descriptor.Sentence(r.Doc), descriptor.Rules(r.Clauses))
	f.P("#[derive(Clone, Debug, Default, %s)]", equality(r))
	f.P("pub struct %s {", typeName(r))
	for _, field := range r.Values() {
		kind := f.typeOf(field)
		if field.Optional() {
			kind = "Option<" + kind + ">"
		}
		f.comment("    ", field.Comment())
		f.P("    pub %s: %s,", member(field.Name), kind)
	}
	f.P("    pub %s: (),", extensible)
	f.P("}")
	f.P("")
	f.P("impl Record for %s {", typeName(r))
	if r.Open {
		f.P("    const OPEN: bool = true;")
		f.P("")
	}
	f.write(r)
	f.writeLater(r)
	f.P("")
	f.read(r)
	f.P("}")
}

// typeOf is the type of a field. Unknown numbers of open enumerations are kept (D-6).
func (f *file) typeOf(field *descriptor.Field) string {
	switch field.Kind {
	case descriptor.Number:
		return numberType(field)
	case descriptor.Real:
		return "f64"
	case descriptor.Boolean:
		return "bool"
	case descriptor.Blob:
		return "Vec<u8>"
	case descriptor.UUID:
		return "[u8; 16]"
	case descriptor.Enumeration:
		if field.Enum.Closed {
			return f.of(field.Enum.Domain, enumName(field.Enum))
		}
		return fmt.Sprintf("u%d", field.Bits)
	case descriptor.Structure, descriptor.Choice:
		return f.of(field.Record.Domain, typeName(field.Record))
	case descriptor.List:
		return "Vec<" + f.typeOf(field.Elem) + ">"
	}
	return "String"
}

// numberType is the type of a number, and the name of the methods that read and write it.
func numberType(field *descriptor.Field) string {
	if field.Signed {
		return fmt.Sprintf("i%d", field.Bits)
	}
	return fmt.Sprintf("u%d", field.Bits)
}

// union writes a union as an enumeration of its forms.
func (f *file) union(r *descriptor.Record) {
	f.P("")
	f.comment("", descriptor.Sentence(r.Doc), descriptor.Rules(r.Clauses))
	f.P("#[derive(Clone, Debug, %s)]", equality(r))
	f.P("pub enum %s {", typeName(r))
	for _, form := range r.Forms {
		f.comment("    ", descriptor.Sentence(form.Doc))
		f.P("    %s(%s),", variant(form.Name), typeName(form.Record))
	}
	f.P("}")
	f.P("")
	f.formRoute(r)
	f.P("impl Default for %s {", typeName(r))
	f.P("    fn default() -> Self {")
	f.P("        Self::%s(Default::default())", variant(r.Forms[0].Name))
	f.P("    }")
	f.P("}")
	f.P("")
	f.P("impl Record for %s {", typeName(r))
	f.P("    fn write(&self, w: &mut Writer) {")
	f.P("        match self {")
	for _, form := range r.Forms {
		f.P("            Self::%s(v) => {", variant(form.Name))
		f.P("                w.u%d(%d);", r.Tag, form.Value)
		f.P("                v.write(w);")
		f.P("            }")
	}
	f.P("        }")
	f.P("    }")
	f.writeLater(r)
	f.P("")
	f.P("    fn read(r: &mut Reader<'_>) -> Result<Self, CodecError> {")
	f.P("        match r.u%d()? {", r.Tag)
	for _, form := range r.Forms {
		f.P("            %d => Ok(Self::%s(%s::read(r)?)),", form.Value, variant(form.Name), typeName(form.Record))
	}
	f.P("            _ => r.unknown(),")
	f.P("        }")
	f.P("    }")
	f.P("}")
}

// formRoute writes the function that returns the route of any form, if one has a route, so that hand-written code need not list the forms.
func (f *file) formRoute(r *descriptor.Record) {
	routed := func(form *descriptor.Form) bool {
		route := form.Record.Find("route")
		return route != nil && !route.Optional() && (route.Kind == descriptor.Text || route.Kind == descriptor.Route)
	}
	if !slices.ContainsFunc(r.Forms, routed) {
		return
	}
	f.P("impl %s {", typeName(r))
	f.P("    /// Returns the route of the form, empty if it has none.")
	f.P("    pub fn route(&self) -> &str {")
	f.P("        match self {")
	for _, form := range r.Forms {
		if routed(form) {
			f.P("            Self::%s(v) => &v.route,", variant(form.Name))
		} else {
			f.P(`            Self::%s(_) => "",`, variant(form.Name))
		}
	}
	f.P("        }")
	f.P("    }")
	f.P("}")
	f.P("")
}

// write writes the function that writes the fields of a record.
func (f *file) write(r *descriptor.Record) {
	w := "w"
	if r.Status == nil && len(r.Fields) == 0 {
		w = "_"
	}
	f.P("    fn write(&self, %s: &mut Writer) {", w)
	if r.Status != nil {
		f.P("        w.u8(%d);", r.Status.Status)
	}
	for _, field := range r.Fields {
		if field.Extends != nil {
			f.P("        let %s = %s::carrier(&%s);", written(field), f.typeOf(field.Elem), written(field.Extends))
		}
	}
	for i, field := range r.Fields {
		name := written(field)
		present := fmt.Sprintf("let Some(v) = &%s", name)
		switch field.Presence.Kind {
		case model.Flagged:
			f.P("        w.flag(%s.is_some());", name)
		case model.PresentWhen:
			present = fmt.Sprintf("let Some(v) = w.announced(%s, &%s)", f.when(field, written), name)
		case model.Tail, model.TailFlagged:
			f.writeTail(r, i)
		default:
			f.P("        %s;", f.writing(field, name))
			continue
		}
		f.P("        if %s {", present)
		f.P("            %s;", f.writing(field, "v"))
		f.P("        }")
	}
	f.P("    }")
}

// written is how the function that writes a record names a field. A carrier is a variable.
func written(field *descriptor.Field) string {
	if field.Extends != nil {
		return "carrier_" + field.Name
	}
	return "self." + member(field.Name)
}

// read is how the function that reads a record names a field.
func read(field *descriptor.Field) string { return variable(field.Name) }

// writeTail writes what is in front of an optional field at the end, which must also be there when a later one is.
func (f *file) writeTail(r *descriptor.Record, i int) {
	field, name := r.Fields[i], written(r.Fields[i])
	later := []string{name + ".is_some()"}
	for _, other := range r.Fields[i+1:] {
		later = append(later, written(other)+".is_some()")
	}
	switch {
	case field.Presence.Kind == model.TailFlagged:
		f.P("        if %s {", strings.Join(later, " || "))
		f.P("            w.flag(%s.is_some());", name)
		f.P("        }")
	case len(later) > 1:
		f.P("        w.announced(%s, &%s);", strings.Join(later, " || "), name)
	}
}

// when is the condition of a field that an earlier one decides about. The earlier field is one of a value, or a variable.
func (f *file) when(field *descriptor.Field, named func(*descriptor.Field) string) string {
	name := named(field.When)
	switch {
	case field.Bit != nil:
		return fmt.Sprintf("u64::from(%s) & %s::%s != 0", name, f.use("generated::session", "capability"), constant(field.Bit.Name))
	case field.When.Kind == descriptor.Boolean:
		return name
	}
	return name + " != 0"
}

// writing is the expression that writes a value, which is a field or, as v, a reference.
func (f *file) writing(field *descriptor.Field, value string) string {
	if !field.Limited() {
		return f.writingUnnamed(field, value)
	}
	return naming(field) + strings.TrimPrefix(f.writingUnnamed(field, value), "w")
}

// naming is the call that tells the writer how errors name a field and its limits. It returns the writer.
func naming(field *descriptor.Field) string {
	if field.Bytes != nil {
		return fmt.Sprintf("w.list_field(%s, %s, %s)", quoted(field.Name), quoted(field.LimitText()), quoted(field.BytesLimitText()))
	}
	return fmt.Sprintf("w.field(%s, %s)", quoted(field.Name), quoted(field.LimitText()))
}

// writingUnnamed is the call of the writer that writes a value.
func (f *file) writingUnnamed(field *descriptor.Field, value string) string {
	copied, shared := value, "&"+value
	if value == "v" {
		copied, shared = "*v", "v"
	}
	most, rest := f.most(field, written), field.Presence.Kind == model.Rest
	switch field.Kind {
	case descriptor.Boolean:
		return "w.flag(" + copied + ")"
	case descriptor.Real:
		return fmt.Sprintf("w.f64(%s, %s)", copied, f.realLimits(field))
	case descriptor.UUID:
		return "w.array(" + shared + ")"
	case descriptor.Number, descriptor.Enumeration:
		if field.Const != nil {
			return fmt.Sprintf("w.u%d(%s)", field.Bits, f.limit(field.Const))
		}
		method, arguments := f.checks(field)
		return fmt.Sprintf("w.%s(%s)", method, strings.Join(append([]string{copied}, arguments...), ", "))
	case descriptor.Text, descriptor.Route:
		if field.Above == "cut" {
			shared = fmt.Sprintf("%s(%s, %s)", f.use("base::codec", "cut_text"), shared, most)
		}
		return fmt.Sprintf("w.text(%s, %s, %t)", shared, most, rest)
	case descriptor.Blob:
		return fmt.Sprintf("w.blob(%s, %s, %t)", shared, most, rest)
	case descriptor.List:
		element := "|w, v| " + f.writing(field.Elem, "v")
		return fmt.Sprintf("w.list(%s, %s, %s, %s, %s)", f.ends(field), shared, f.bound(field.Bound), f.bound(field.Bytes), element)
	}
	if field.Length > 0 {
		return fmt.Sprintf("w.part(%d, %s, %s)", field.Length, most, shared)
	}
	return value + ".write(w)"
}

// read writes the function that reads the fields of a record.
func (f *file) read(r *descriptor.Record) {
	reader := "r"
	if r.Status == nil && len(r.Fields) == 0 {
		reader = "_"
	}
	f.P("    fn read(%s: &mut Reader<'_>) -> Result<Self, CodecError> {", reader)
	if r.Status != nil {
		f.P("        r.constant(%du8)?;", r.Status.Status)
	}
	var names []string
	for _, field := range r.Fields {
		if field.Const != nil {
			f.P("        r.constant::<u%d>(%s)?;", field.Bits, f.limit(field.Const))
			continue
		}
		if field.Extends != nil {
			f.P("        if r.more() && r.flag()? {")
			f.P("            r.carrier(&mut %s, |r| %s)?;", read(field.Extends), f.reading(field))
			f.P("        }")
			continue
		}
		value := f.reading(field) + "?"
		some := "Some(" + value + ")"
		switch field.Presence.Kind {
		case model.Flagged:
			value = "if r.flag()? { " + some + " } else { None }"
		case model.Tail:
			value = "if r.more() { " + some + " } else { None }"
		case model.TailFlagged:
			value = "if r.more() && r.flag()? { " + some + " } else { None }"
		case model.PresentWhen:
			value = "if " + f.when(field, read) + " { " + some + " } else { None }"
		}
		binding, initializer := read(field), member(field.Name)
		if binding != initializer {
			initializer += ": " + binding
		}
		if slices.ContainsFunc(r.Fields, func(other *descriptor.Field) bool { return other.Extends == field }) {
			binding = "mut " + binding
		}
		f.P("        let %s = %s;", binding, value)
		names = append(names, initializer)
	}
	for _, field := range r.Later {
		names = append(names, member(field.Name)+": None")
	}
	f.P("        Ok(Self { %s })", strings.Join(append(names, extensible+": ()"), ", "))
	f.P("    }")
}

// reading is the expression that reads a value, with its mistake.
func (f *file) reading(field *descriptor.Field) string {
	most, rest := f.most(field, read), field.Presence.Kind == model.Rest
	switch field.Kind {
	case descriptor.Boolean:
		return "r.flag()"
	case descriptor.Real:
		return "r.f64(" + f.realLimits(field) + ")"
	case descriptor.UUID:
		return "r.array()"
	case descriptor.Number, descriptor.Enumeration:
		method, arguments := f.checks(field)
		return fmt.Sprintf("r.%s(%s)", method, strings.Join(arguments, ", "))
	case descriptor.Text:
		return fmt.Sprintf("r.text(%s, %t)", most, rest)
	case descriptor.Route:
		return fmt.Sprintf("r.route(%s)", most)
	case descriptor.Blob:
		return fmt.Sprintf("r.blob(%s, %t)", most, rest)
	case descriptor.List:
		element := "|r| " + f.reading(field.Elem)
		return fmt.Sprintf("r.list(%s, %d, %s, %s, %s)", f.ends(field), field.Elem.Smallest, f.bound(field.Bound), f.bound(field.Bytes), element)
	}
	if field.Length > 0 {
		return fmt.Sprintf("r.part(%d, %s, %t)", field.Length, most, field.LaterIgnored)
	}
	return f.of(field.Record.Domain, typeName(field.Record)) + "::read(r)"
}

// ends is how the end of a list is found.
func (f *file) ends(field *descriptor.Field) string {
	ends := f.use("base::codec", "Ends")
	switch field.Form {
	case "flagged":
		return ends + "::Flags"
	case "until_end":
		return ends + "::Value"
	}
	return fmt.Sprintf("%s::Count(%d)", ends, field.Count)
}

// checks is the method that reads or writes a number with the checks of its field, and the arguments that it needs for them.
func (f *file) checks(field *descriptor.Field) (method string, arguments []string) {
	switch {
	case field.Enum != nil && field.Enum.Closed:
		return "known", nil
	case field.Nonzero && field.Min == nil && field.Ceiling() == nil:
		return "non_zero", nil
	case field.Min == nil && field.Ceiling() == nil:
		return numberType(field), nil
	}
	least, most := "0", "u64::MAX.into()"
	if field.Signed {
		least, most = numberType(field)+"::MIN.into()", numberType(field)+"::MAX.into()"
	}
	wide := func(l *descriptor.Limit) string {
		if l.Bound != nil {
			return f.limit(l) + ".into()"
		}
		return f.limit(l)
	}
	if field.Min != nil {
		least = wide(field.Min)
	}
	if field.Ceiling() != nil {
		most = wide(field.Max)
	}
	if field.Nonzero {
		return "ranged_non_zero", []string{least, most}
	}
	return "ranged", []string{least, most}
}

func (f *file) realLimits(field *descriptor.Field) string {
	return field.RealLimits(func() string { return "f64::MAX" }, func(l *descriptor.Limit) string {
		if l.Bound != nil {
			return f.limit(l) + " as f64"
		}
		return f.limit(l)
	})
}

// equality returns the traits by which the values of a record are compared. An f64 lacks Eq.
func equality(r *descriptor.Record) string {
	if r.HasReal() {
		return "PartialEq"
	}
	return "PartialEq, Eq"
}

func (f *file) limit(l *descriptor.Limit) string {
	if l.Bound != nil {
		return f.bound(l.Bound)
	}
	return l.Literal()
}

// bound is the name of a bound. What has none is bounded by the record.
func (f *file) bound(b *model.Bound) string {
	if b == nil {
		b = f.Bound(f.Wire.Framing.LengthMax)
	}
	return f.use("generated", "bounds") + "::" + constant(b.Name)
}

// most is the bound of a field without the fields that share its room.
func (f *file) most(field *descriptor.Field, named func(*descriptor.Field) string) string {
	if !slices.Contains([]descriptor.Kind{descriptor.Text, descriptor.Route, descriptor.Blob, descriptor.Structure, descriptor.Choice}, field.Kind) ||
		field.Record != nil && field.Length == 0 {
		return ""
	}
	most := f.bound(field.Bound)
	for _, other := range field.Minus {
		most = fmt.Sprintf("%s.saturating_sub(%s.len() as u64)", most, named(other))
	}
	return most
}
