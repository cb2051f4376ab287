package python

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// position is where an annotation stands. A parameter accepts more than a field holds.
type position bool

const (
	asParameter position = true
	asField     position = false
)

// home returns the module that declares a public type. A field of a shared set can have a type of another domain.
func home(t *descriptor.Type) string {
	if t.Enum != nil {
		return methodsModule(t.Enum.Domain)
	}
	return methodsModule(t.Record.Domain)
}

// public imports a public type.
func (f *file) public(t *descriptor.Type) string { return f.use("."+home(t), source.Pascal(t.Name)) }

// converter imports the function that encodes or decodes a struct or result, under a name that no parameter can hide.
func (f *file) converter(verb string, t *descriptor.Type) string {
	hidden := "_" + t.Name + "_" + verb
	f.use("."+home(t), verb+"_"+t.Name+" as "+hidden)
	return hidden
}

// alias gives a converter the same name in its own module as in those that import it.
func (f *file) alias(verb string, t *descriptor.Type) {
	f.section()
	f.P("%s = %s_%s", f.converter(verb, t), verb, t.Name)
}

// wire imports a type of the codec under a name that cannot collide with its public form.
func (f *file) wire(d *descriptor.Domain, name string) string {
	f.of(d, name+" as Wire"+name)
	return "Wire" + name
}

// annotation returns the public type of a value.
func (f *file) annotation(v *descriptor.Value, at position) string {
	var typ string
	switch v.Shape {
	case descriptor.Switch:
		typ = "bool"
	case descriptor.Bytes:
		typ = "bytes"
		if at == asParameter {
			typ = f.use(".._core.window", "Data")
		}
	case descriptor.Duration:
		typ = f.use(".._base.clock", "Seconds")
		if at == asParameter {
			typ += " | " + f.use("datetime", "timedelta")
		}
	case descriptor.Instant:
		typ = f.use(".._core.method", "Instant")
	case descriptor.Word, descriptor.Struct:
		typ = f.public(v.Type)
	case descriptor.Sequence:
		container := "Sequence"
		if at == asParameter {
			container = "Iterable"
		}
		typ = f.use("collections.abc", container) + "[" + f.annotation(v.Elem, at) + "]"
	case descriptor.Map:
		typ = f.use("collections.abc", "Mapping") + "[str, str]"
	default:
		typ = f.typeOf(v.Field)
		if v.IsID() && at == asParameter {
			typ += " | str"
		}
	}
	if v.Nullable {
		typ += " | None"
	}
	return typ
}

// unset returns the value of an option that the caller has left out.
func (f *file) unset(v *descriptor.Value) string {
	if v.Nullable {
		return "None"
	}
	switch v.Shape {
	case descriptor.Bool, descriptor.Switch:
		return "False"
	case descriptor.String:
		return `""`
	case descriptor.Bytes:
		return `b""`
	case descriptor.Sequence:
		return "()"
	case descriptor.Map:
		return f.use(".._core.method", "NO_ENTRIES")
	}
	return "0"
}

// optional returns the annotation of an option, for which None means that it is left out.
func optional(annotation string) string { return strings.TrimSuffix(annotation, " | None") + " | None" }

// orUnset returns the expression for the value x of a caller, in which an option's None becomes its default.
// owner is the type that has the value as a field, or nil for a method's parameter.
func (f *file) orUnset(v *descriptor.Value, x string, owner *descriptor.Type) string {
	if !v.Omittable || v.Nullable || v.Optional() && v.Fraction == nil && f.encode(v, x, "") == x { // "or None" follows
		return x
	}
	if owner != nil && !owner.Received { // see widenConstructor
		return x
	}
	if owner != nil { // its annotation has no None, for the sake of its readers, so a checker would reject a comparison
		return fmt.Sprintf("(%s or %s)", x, f.unset(v))
	}
	return fmt.Sprintf("(%s if %s is None else %[2]s)", f.unset(v), x)
}

// declare writes a public type, with the functions that convert a struct or result.
func (f *file) declare(t *descriptor.Type) {
	name := source.Pascal(t.Name)
	f.section()
	if t.Enum != nil {
		words, doc := []string{}, []string{t.Doc}
		for _, word := range t.Enum.Values {
			words, doc = append(words, quoted(word.Name)), append(doc, word.Name+": "+descriptor.Sentence(word.Doc))
		}
		f.P("%s: %s = %s[%s]", name, f.use("typing", "TypeAlias"), f.use("typing", "Literal"), strings.Join(words, ", "))
		f.docstring("", doc...)
		return
	}
	keywords := ""
	if t.IsResult() {
		keywords = ", kw_only=True"
	}
	f.P("@%s(frozen=True, slots=True%s)", f.helper("dataclasses", "dataclass"), keywords)
	f.P("class %s:", name)
	f.docstring("    ", t.Doc)
	f.P("")
	var parameters []string
	var options []*descriptor.Value // those whose attribute is never None
	var ids []*descriptor.Value     // those that may be given as strings
	for _, v := range t.Fields {
		initial := ""
		switch {
		case v.Omittable && v.Shape == descriptor.Map && !v.Nullable:
			initial = fmt.Sprintf(" = %s(default_factory=%s[str, str])", f.helper("dataclasses", "field"), f.helper("builtins", "dict"))
		case v.Omittable:
			initial = " = " + f.unset(v)
		}
		typ := f.annotation(v, asField)
		if (v.Shape == descriptor.Duration || v.Shape == descriptor.Bytes) && !t.Received { // only programs fill it
			typ = f.annotation(v, asParameter)
		}
		f.P("    %s: %s%s", local(v.Name), typ, initial)
		f.docstring("    ", v.Documentation())
		if v.Omittable && !t.Received && optional(typ) != typ {
			options = append(options, v)
		}
		if v.IsID() && t.Sent {
			typ, ids = f.annotation(v, asParameter), append(ids, v)
		}
		if v.Omittable {
			typ = optional(typ) + " = ..."
		}
		parameters = append(parameters, local(v.Name)+": "+typ)
	}
	if len(options) > 0 || len(ids) > 0 {
		f.widenConstructor(parameters, options, ids)
	}
	if t.Sent {
		f.encoder(t)
		f.alias("encode", t)
	}
	if t.Received {
		f.decoder(t)
		f.alias("decode", t)
	}
}

// widenConstructor lets a dataclass's constructor take None for its options and strings for its IDs, and stores the
// defaults and the numbers instead. Code that reads the attributes therefore needs no check for None or a string.
func (f *file) widenConstructor(parameters []string, options, ids []*descriptor.Value) {
	f.P("")
	f.P("    if %s:", f.use("typing", "TYPE_CHECKING"))
	f.P("")
	f.P("        def __init__(")
	f.P("            self,")
	for _, parameter := range parameters {
		f.P("            %s,", parameter)
	}
	f.P("        ) -> None: ...")
	f.P("")
	f.P("    def __post_init__(self) -> None:")
	for _, v := range options {
		unset := f.unset(v)
		if v.Shape == descriptor.Map {
			unset = "{}"
		}
		f.P("        if self.%s is None:  # pyright: ignore[reportUnnecessaryComparison]", local(v.Name))
		f.P("            object.__setattr__(self, %s, %s)", quoted(local(v.Name)), unset)
	}
	for _, v := range ids {
		f.P("        object.__setattr__(self, %s, %s)", quoted(local(v.Name)), f.encode(v, "self."+local(v.Name), ""))
	}
}

func (f *file) encoder(t *descriptor.Type) {
	name, wire, indent := source.Pascal(t.Name), f.wire(t.Record.Domain, typeName(t.Record)), "    "
	f.section()
	f.P("def encode_%s(operation: %s, v: %s) -> %s:", t.Name, f.use(".._base.operation", "Named"), name, wire)
	f.P("    %s(%s, v, %s)", f.helper(".._core.options", "check_type"), quoted(t.Record.Name), name)
	if subject := t.Subject(); subject != nil {
		f.P("    with %s(operation, v.%s):", f.helper(".._base.failures", "naming"), local(subject.Name))
		indent += "    "
	}
	f.splitDurations(indent, t.Fields, "v.", t)
	f.P("%sreturn %s(", indent, wire)
	f.wireArguments(indent+"    ", t.Fields, "v.", "operation", t)
	f.P("%s)", indent)
}

// splitVariable is the name of the variable that holds the seconds and the milliseconds of a
// duration with a fraction.
func splitVariable(v *descriptor.Value) string { return "_split_" + v.Name }

// splitDurations writes the statements that check and split each duration with a fraction. The
// prefix makes a value's name an expression.
func (f *file) splitDurations(indent string, values []*descriptor.Value, prefix string, owner *descriptor.Type) {
	for _, v := range values {
		if v.Fraction == nil {
			continue
		}
		most := ""
		if v.Max != nil {
			most = ", " + f.limit(v.Max)
		}
		f.P("%s%s = %s(%s, %s%s)", indent, splitVariable(v), f.helper(".._core.method", "encode_split"),
			quoted(v.Name), f.orUnset(v, prefix+local(v.Name), owner), most)
	}
}

// wireArguments writes the keyword arguments that give a wire record its public values. It follows
// splitDurations.
func (f *file) wireArguments(indent string, values []*descriptor.Value, prefix, operation string, owner *descriptor.Type) {
	for _, v := range values {
		if v.Fraction == nil {
			f.P("%s%s=%s,", indent, local(v.Field.Name), f.encodeField(v, f.orUnset(v, prefix+local(v.Name), owner), operation))
			continue
		}
		f.P("%s%s=%s[0],", indent, local(v.Field.Name), splitVariable(v))
		f.P("%s%s=%s[1],", indent, local(v.Fraction.Name), splitVariable(v))
	}
}

func (f *file) decoder(t *descriptor.Type) {
	f.section()
	f.P("def decode_%s(r: %s) -> %s:", t.Name, f.wire(t.Record.Domain, typeName(t.Record)), source.Pascal(t.Name))
	f.P("    return %s(", source.Pascal(t.Name))
	for _, v := range t.Fields {
		f.P("        %s=%s,", local(v.Name), f.decodeField(v, "r"))
	}
	f.P("    )")
}

// encodeField is encode for a value that may be absent.
func (f *file) encodeField(v *descriptor.Value, x, operation string) string {
	encoded := f.encode(v, x, operation)
	switch {
	case !v.Optional() || v.Nullable && encoded == x:
		return encoded
	case v.Nullable:
		return fmt.Sprintf("None if %s is None else %s", x, encoded)
	}
	return encoded + " or None"
}

// encode returns the expression that checks the public value x and converts it to its wire form.
func (f *file) encode(v *descriptor.Value, x, operation string) string {
	d, name := v.Owner.Domain, quoted(v.Name)
	if v.IsID() {
		return fmt.Sprintf("%s(%s, %s)", f.helper(".._core.method", "encode_id"), name, x)
	}
	switch v.Shape {
	case descriptor.Switch:
		off, on := v.Choices()
		return fmt.Sprintf("%s.%s if %s else %[1]s.%[4]s", f.wire(v.Enum.Domain, enumName(v.Enum)), constant(on.Name), x, constant(off.Name))
	case descriptor.String:
		if v.Kind == descriptor.Route && !v.IsSubject() {
			return fmt.Sprintf("%s(%s, %s, %s)", f.helper(".._core.method", "encode_route"),
				f.helper(".._base.pattern", "parse_"+v.Field.Type), f.use(".routes", constant(d.Scheme)+"_ROUTES"), x)
		}
	case descriptor.Bytes:
		return fmt.Sprintf("%s(%s, %s)", f.helper(".._core.window", "bytes_of"), x, name)
	case descriptor.Duration:
		return fmt.Sprintf("%s(%s, %s, %d)", f.helper(".._core.method", "encode_duration"), name, x, v.Milliseconds())
	case descriptor.Instant:
		return fmt.Sprintf("%s(%s, %s)", f.helper(".._core.method", "encode_instant"), name, x)
	case descriptor.Word:
		return fmt.Sprintf("%s(%s, %s, %s)", f.helper(".._core.method", "encode_word"), name, x, f.wire(v.Enum.Domain, enumName(v.Enum)))
	case descriptor.Struct:
		return fmt.Sprintf("%s(%s, %s)", f.converter("encode", v.Type), operation, x)
	case descriptor.Sequence:
		return fmt.Sprintf("tuple(%s for _one in %s(%s, %s))",
			f.encode(v.Elem, "_one", operation), f.helper(".._core.method", "encode_items"), name, x)
	case descriptor.Map:
		pair, key, value := v.Pair()
		return fmt.Sprintf("tuple(%s(%s=_one[0], %s=_one[1]) for _one in %s(%s, %s))", f.wire(pair.Domain, typeName(pair)),
			local(key.Name), local(value.Name), f.helper(".._core.method", "encode_pairs"), name, x)
	}
	return x
}

// decodeField is decode for a field of a wire record, which may be absent.
func (f *file) decodeField(v *descriptor.Value, record string) string {
	x := record + "." + local(v.Field.Name)
	decoded := f.decode(v, x)
	if !v.Optional() || v.Nullable && decoded == x {
		return decoded
	}
	return fmt.Sprintf("%s if %s is None else %s", f.unset(v), x, decoded)
}

// decode returns the expression that converts the wire value x to its public form.
func (f *file) decode(v *descriptor.Value, x string) string {
	switch v.Shape {
	case descriptor.Switch:
		_, on := v.Choices()
		return fmt.Sprintf("%s == %s.%s", x, f.wire(v.Enum.Domain, enumName(v.Enum)), constant(on.Name))
	case descriptor.Duration:
		if v.Unit == "ms" {
			return x + " / 1000"
		}
	case descriptor.Instant:
		return fmt.Sprintf("%s(%s)", f.helper(".._core.method", "decode_instant"), x)
	case descriptor.Word:
		return fmt.Sprintf("%s(%s)", f.helper(".._core.method", "decode_word"), x)
	case descriptor.Struct:
		return fmt.Sprintf("%s(%s)", f.converter("decode", v.Type), x)
	case descriptor.Sequence:
		if item := f.decode(v.Elem, "_one"); item != "_one" {
			return fmt.Sprintf("tuple(%s for _one in %s)", item, x)
		}
	case descriptor.Map:
		_, key, value := v.Pair()
		return fmt.Sprintf("{_one.%s: _one.%s for _one in %s}", local(key.Name), local(value.Name), x)
	}
	return x
}
