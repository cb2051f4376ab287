package rust

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

const durationType = "std::time::Duration"

// wire returns the path of a type of the codec, whose name its public form may have too.
func wire(r *descriptor.Record) string { return "super::" + module(r.Domain) + "::" + typeName(r) }

func wireEnum(e *descriptor.Enum) string { return "super::" + module(e.Domain) + "::" + enumName(e) }

// fieldType returns the public type of a value that may be absent.
func fieldType(v *descriptor.Value) string {
	if v.Nullable {
		return "Option<" + valueType(v) + ">"
	}
	return valueType(v)
}

func valueType(v *descriptor.Value) string {
	switch v.Shape {
	case descriptor.Integer:
		return numberType(v.Field)
	case descriptor.Float:
		return "f64"
	case descriptor.Bool, descriptor.Switch:
		return "bool"
	case descriptor.Bytes:
		return "Vec<u8>"
	case descriptor.Duration:
		return durationType
	case descriptor.Instant:
		return "std::time::SystemTime"
	case descriptor.Word, descriptor.Struct:
		return typeIdentifier(v.Type.Name)
	case descriptor.Sequence:
		return "Vec<" + valueType(v.Elem) + ">"
	case descriptor.Map:
		return "std::collections::BTreeMap<String, String>"
	}
	return "String"
}

// setterParameter returns the type in which a builder takes a value, and the expression that converts it.
func setterParameter(v *descriptor.Value) (typ, owned string) {
	name := variable(v.Name)
	switch v.Shape {
	case descriptor.String, descriptor.Bytes:
		return "impl Into<" + valueType(v) + ">", name + ".into()"
	case descriptor.Sequence:
		if v.Elem.Shape == descriptor.String || v.Elem.Shape == descriptor.Bytes {
			item := valueType(v.Elem)
			return "impl IntoIterator<Item = impl Into<" + item + ">>",
				name + ".into_iter().map(Into::into).collect::<Vec<" + item + ">>()"
		}
		return "impl IntoIterator<Item = " + valueType(v.Elem) + ">", "Vec::from_iter(" + name + ")"
	case descriptor.Map:
		return "impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>", "crate::core::method::map_of(" + name + ")"
	}
	return valueType(v), name
}

// setters writes the builder methods of values that a caller may leave out.
func (f *file) setters(values []*descriptor.Value) {
	for i, v := range values {
		typ, owned := setterParameter(v)
		if v.Nullable {
			owned = "Some(" + owned + ")"
		}
		if i > 0 {
			f.P("")
		}
		f.comment("    ", v.Documentation())
		f.P("    #[must_use]")
		f.P("    pub fn %s(mut self, %s: %s) -> Self {", function(v.Name), variable(v.Name), typ)
		f.P("        self.%s = %s;", member(v.Name), owned)
		f.P("        self")
		f.P("    }")
	}
}

// declare writes a public type and its conversions.
func (f *file) declare(t *descriptor.Type) {
	name := typeIdentifier(t.Name)
	f.P("")
	f.comment("", t.Doc)
	switch {
	case t.Enum != nil:
		f.publicEnum(t)
		return
	case t.Frozen:
		f.P("#[derive(Clone, Debug, Default, %s)]", equality(t.Record))
	default:
		f.P("#[derive(Clone, Debug, %s)]", equality(t.Record))
		f.P("#[non_exhaustive]")
	}
	f.P("pub struct %s {", name)
	for _, v := range t.Fields {
		f.comment("    ", v.Documentation())
		f.P("    pub %s: %s,", member(v.Name), fieldType(v))
	}
	f.P("}")
	if !t.Frozen && !t.IsResult() {
		f.constructor(t)
	}
	if t.Sent {
		f.encoder(t)
	}
	if t.Received {
		f.P("")
		f.P("pub(crate) fn decode_%s(r: %s) -> %s {", t.Name, wire(t.Record), name)
		f.P("    %s {", name)
		for _, v := range t.Fields {
			f.P("        %s: %s,", member(v.Name), f.decodeField(v))
		}
		f.P("    }")
		f.P("}")
	}
}

// constructor writes the builder of a struct. Programs cannot write its literal, so it can gain optional fields.
func (f *file) constructor(t *descriptor.Type) {
	var parameters, fields []string
	for _, v := range t.Fields {
		typ, owned := setterParameter(v)
		if v.Omittable {
			owned = "Default::default()"
		} else {
			parameters = append(parameters, variable(v.Name)+": "+typ)
		}
		fields = append(fields, member(v.Name)+": "+owned)
	}
	f.P("")
	f.P("impl %s {", typeIdentifier(t.Name))
	f.P("    /// Returns a value with its required fields. The others have their defaults.")
	f.P("    #[must_use]")
	f.P("    pub fn new(%s) -> Self {", strings.Join(parameters, ", "))
	f.P("        Self { %s }", strings.Join(fields, ", "))
	f.P("    }")
	if len(t.Omittable()) > 0 {
		f.P("")
	}
	f.setters(t.Omittable())
	f.P("}")
}

func (f *file) publicEnum(t *descriptor.Type) {
	name := typeIdentifier(t.Name)
	f.P("#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]")
	f.P("#[non_exhaustive]")
	f.P("pub enum %s {", name)
	for _, word := range t.Enum.Values {
		f.comment("    ", descriptor.Sentence(word.Doc))
		f.P("    %s,", variant(word.Name))
	}
	f.P("}")
	f.P("")
	f.P("impl std::fmt::Display for %s {", name)
	f.P("    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {")
	f.P("        f.pad(match self {")
	for _, word := range t.Enum.Values {
		f.P("            Self::%s => %s,", variant(word.Name), quoted(word.Name))
	}
	f.P("        })")
	f.P("    }")
	f.P("}")
	conversion := func(function, from, to string) {
		f.P("")
		f.P("fn %s_%s(v: %s) -> %s {", function, t.Name, from, to)
		f.P("    match v {")
		for _, word := range t.Enum.Values {
			f.P("        %s::%s => %s::%[2]s,", from, variant(word.Name), to)
		}
		if t.Enum.Partial {
			f.P(`        _ => unreachable!("the method has failed for this value"),`)
		}
		f.P("    }")
		f.P("}")
	}
	if t.Sent {
		conversion("encode", name, wireEnum(t.Enum))
	}
	if t.Received {
		conversion("decode", wireEnum(t.Enum), name)
	}
}

func (f *file) encoder(t *descriptor.Type) {
	parameters, open, end := "v: "+typeIdentifier(t.Name), "Ok(", ")"
	if t.NamesErrors() {
		parameters += ", operation: &'static str"
	}
	if subject := t.Subject(); subject != nil {
		open, end = fmt.Sprintf("crate::core::method::checked(operation, &v.%s.clone(), || Ok(", member(subject.Name)), "))"
	}
	f.P("")
	f.P("pub(crate) fn encode_%s(%s) -> Result<%s, Error> {", t.Name, parameters, wire(t.Record))
	f.P("    %s%s {", open, wire(t.Record))
	for _, v := range t.Fields {
		f.initialize("        ", v, "v."+member(v.Name), "operation")
	}
	f.P("        %s: (),", extensible)
	f.P("    }%s", end)
	f.P("}")
}

// initialize writes the fields of a wire record's literal that hold the public value x.
func (f *file) initialize(indent string, v *descriptor.Value, x, operation string) {
	f.P("%s%s: %s,", indent, member(v.Field.Name), f.encodeField(v, x, operation))
	if v.Fraction != nil {
		f.P("%s%s: crate::core::method::encode_fraction(%s),", indent, member(v.Fraction.Name), x)
	}
}

// encodeField is encode for a value that may be absent.
func (f *file) encodeField(v *descriptor.Value, x, operation string) string {
	switch {
	case !v.Optional():
		return f.encode(v, x, operation)
	case !v.Nullable:
		return "crate::core::method::unless_zero(" + f.encode(v, x, operation) + ")"
	}
	if present := f.encode(v, "one", operation); present != "one" {
		return fmt.Sprintf("match %s { Some(one) => Some(%s), None => None }", x, present)
	}
	return x
}

// encode returns the expression that checks the public value x and converts it to its wire form. It may contain ?.
func (f *file) encode(v *descriptor.Value, x, operation string) string {
	name := quoted(v.Name)
	switch v.Shape {
	case descriptor.Switch:
		off, on := v.Choices()
		return fmt.Sprintf("if %s { %s::%s } else { %[2]s::%[4]s }", x, wireEnum(v.Enum), variant(on.Name), variant(off.Name))
	case descriptor.String:
		if v.Kind == descriptor.Route && !v.IsSubject() {
			return fmt.Sprintf("crate::core::method::encode_%s(&super::routes::%s, %s)?", v.Field.Type, constant(v.Owner.Domain.Scheme), x)
		}
	case descriptor.Duration:
		if v.Fraction != nil {
			most := "u64::MAX"
			if v.Max != nil && v.Above != "clamp" {
				most = f.limit(v.Max)
			}
			return fmt.Sprintf("crate::core::method::encode_whole_part::<u%d>(%s, %s, %s)?", v.Bits, name, x, most)
		}
		if v.Unit == "s" && v.Bits == 64 && v.Max != nil && v.Above != "clamp" {
			return fmt.Sprintf("crate::core::method::encode_seconds(%s, %s, %s)?", name, x, f.limit(v.Max))
		}
		return fmt.Sprintf("crate::core::options::units::<u%d>(%s, %s, %d)?", v.Bits, name, x, v.Milliseconds())
	case descriptor.Instant:
		return fmt.Sprintf("crate::core::method::encode_instant(%s, %s)?", name, x)
	case descriptor.Word:
		return fmt.Sprintf("self::encode_%s(%s)", v.Type.Name, x)
	case descriptor.Struct:
		if v.Type.NamesErrors() {
			x += ", " + operation
		}
		return fmt.Sprintf("self::encode_%s(%s)?", v.Type.Name, x)
	case descriptor.Sequence:
		if item := f.encode(v.Elem, "one", operation); item != "one" {
			return fmt.Sprintf("crate::core::method::encode_items(%s, |one| Ok(%s))?", x, item)
		}
	case descriptor.Map:
		pair, key, value := v.Pair()
		return fmt.Sprintf("%s.into_iter().map(|one| %s { %s: one.0, %s: one.1, %s: () }).collect::<Vec<_>>()",
			x, wire(pair), member(key.Name), member(value.Name), extensible)
	}
	return x
}

// decodeField is decode for a field of the wire record r, which may be absent.
func (f *file) decodeField(v *descriptor.Value) string {
	x := "r." + member(v.Field.Name)
	if !v.Optional() {
		return f.decode(v, x)
	}
	if present := f.decode(v, "one"); present != "one" {
		x += ".map(|one| " + present + ")"
	}
	if !v.Nullable {
		x += ".unwrap_or_default()"
	}
	return x
}

// decode returns the expression that converts the wire value x to its public form.
func (f *file) decode(v *descriptor.Value, x string) string {
	switch v.Shape {
	case descriptor.Switch:
		_, on := v.Choices()
		return fmt.Sprintf("%s == %s::%s", x, wireEnum(v.Enum), variant(on.Name))
	case descriptor.Duration:
		return fmt.Sprintf("crate::core::options::time(%s, %d)", x, v.Milliseconds())
	case descriptor.Instant:
		return "crate::core::method::decode_instant(" + x + ")"
	case descriptor.Word, descriptor.Struct:
		return fmt.Sprintf("self::decode_%s(%s)", v.Type.Name, x)
	case descriptor.Sequence:
		if item := f.decode(v.Elem, "one"); item != "one" {
			return fmt.Sprintf("%s.into_iter().map(|one| %s).collect::<Vec<_>>()", x, item)
		}
	case descriptor.Map:
		_, key, value := v.Pair()
		return fmt.Sprintf("crate::core::method::map_of(%s.into_iter().map(|one| (one.%s, one.%s)))", x, member(key.Name), member(value.Name))
	}
	return x
}
