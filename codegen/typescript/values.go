package typescript

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// position is where a type stands. Its value is the type that bytes have there.
type position string

const (
	asInput  position = "Uint8Array | string"
	asOutput position = "Uint8Array"
	inStruct position = "Payload" // a struct serves as input and output, so bytes are its type parameter
)

// publicType returns the type of a value that is present.
func (f *file) publicType(v *descriptor.Value, at position) string {
	if v.IsID() && at == asInput {
		return "bigint | string"
	}
	switch v.Shape {
	case descriptor.Switch:
		return "boolean"
	case descriptor.Bytes:
		return string(at)
	case descriptor.Duration:
		return "number"
	case descriptor.Instant:
		return "Date"
	case descriptor.Word:
		return f.useType(typeModule(v.Type), source.Pascal(v.Type.Name))
	case descriptor.Struct:
		return f.structType(v.Type, at)
	case descriptor.Sequence:
		item := f.publicType(v.Elem, at)
		if strings.Contains(item, " | ") {
			item = "(" + item + ")"
		}
		return "readonly " + item + "[]"
	case descriptor.Map:
		return "Readonly<Record<string, string>>"
	}
	return f.typeOf(v.Field)
}

func (f *file) structType(t *descriptor.Type, at position) string {
	name := f.useType(typeModule(t), source.Pascal(t.Name))
	if t.IsResult() {
		return name
	}
	if t.HasBytes() && at != asInput {
		name += "<" + string(at) + ">"
	}
	if len(t.Omittable()) > 0 && at == asOutput {
		name = "Required<" + name + ">"
	}
	if at == asInput {
		return withStringIDs(name, t)
	}
	return name
}

// withStringIDs widens the type of a struct that a caller gives, so that its IDs may be strings. The struct's own
// declaration keeps bigint, for the programs that read it.
func withStringIDs(name string, t *descriptor.Type) string {
	var keys, members []string
	for _, v := range t.Fields {
		if !v.IsID() {
			continue
		}
		member := publicName(v)
		if v.Omittable {
			member += "?"
		}
		keys, members = append(keys, quoted(publicName(v))), append(members, "readonly "+member+": bigint | string")
	}
	if len(keys) == 0 {
		return name
	}
	return fmt.Sprintf("%s | (Omit<%[1]s, %s> & { %s })", name, strings.Join(keys, " | "), strings.Join(members, "; "))
}

// wire imports a type of the codec under a name that cannot collide with its public form.
func (f *file) wire(r *descriptor.Record) string {
	return f.importAs("type ", module(r.Domain), typeName(r), "Wire_"+typeName(r))
}

// typeModule is the module that declares a public type.
func typeModule(t *descriptor.Type) string {
	if t.Enum != nil {
		return methodsModule(t.Enum.Domain)
	}
	return methodsModule(t.Record.Domain)
}

// converter imports what converts a public type: the function encode or decode, or the table numbersOf.
func (f *file) converter(prefix string, t *descriptor.Type) string {
	return f.use(typeModule(t), prefix+source.Pascal(t.Name))
}

// declare writes a public type and its conversions.
func (f *file) declare(t *descriptor.Type) {
	f.P("")
	if t.Enum != nil {
		f.publicEnum(t)
		return
	}
	name, parameter, at := source.Pascal(t.Name), "", inStruct
	if t.IsResult() {
		at = asOutput
	} else if t.HasBytes() {
		parameter = fmt.Sprintf("<%s = %s>", inStruct, asInput)
	}
	f.doc("", t.Doc)
	f.P("export interface %s%s {", name, parameter)
	pushed := t.Record.Part == descriptor.MessagePart
	if pushed {
		f.doc("  ", "Tells an item from a gap.")
		f.P("  readonly kind: 'notice';")
	}
	for _, v := range t.Fields {
		member, typ := publicName(v), f.publicType(v, at)
		if v.Omittable {
			member += "?"
		}
		if v.Nullable {
			typ += " | undefined"
		}
		f.doc("  ", v.Documentation())
		f.P("  readonly %s: %s;", member, typ)
	}
	f.P("}")
	if t.Sent {
		f.encoder(t)
	}
	if t.Received {
		f.P("")
		f.P("/** @internal */")
		f.P("export function decode%s($engine: %s, $r: %s): %s {", name, f.useType("../core/engine.js", "Engine"),
			f.wire(t.Record), f.structType(t, asOutput))
		f.P("  return %s($engine, {", f.use("../base/stringify.js", "stringifiable"))
		if pushed {
			f.P("    kind: 'notice',")
		}
		for _, v := range t.Fields {
			f.P("    %s: %s,", publicName(v), f.decodeField(v, "$engine"))
		}
		f.P("  });")
		f.P("}")
	}
}

func (f *file) publicEnum(t *descriptor.Type) {
	words, numbers, doc := []string{}, []string{}, []string{t.Doc}
	for _, word := range t.Enum.Values {
		words = append(words, quoted(word.Name))
		numbers = append(numbers, fmt.Sprintf("%s: %d", word.Name, word.Value))
		doc = append(doc, word.Name+": "+descriptor.Sentence(word.Doc))
	}
	f.doc("", doc...)
	f.P("export type %s = %s;", source.Pascal(t.Name), strings.Join(words, " | "))
	f.P("")
	f.P("/** @internal */")
	f.P("export const numbersOf%s = { %s } as const;", source.Pascal(t.Name), strings.Join(numbers, ", "))
}

func (f *file) encoder(t *descriptor.Type) {
	parameters, open, end := "v: "+withStringIDs(source.Pascal(t.Name), t), "{", "}"
	if t.NamesErrors() {
		parameters += ", operation: " + f.useType("./names.js", "OperationName")
	}
	if subject := t.Subject(); subject != nil {
		open, end = fmt.Sprintf("%s(operation, v.%s, () => ({", f.use("../core/method.js", "checked"), publicName(subject)), "}))"
	}
	f.P("")
	f.P("/** @internal */") // exported for hand-written code that embeds the type, as a commit does
	f.P("export function encode%s(%s): %s {", source.Pascal(t.Name), parameters, f.wire(t.Record))
	f.P("  %s(v, [%s]);", f.use("../core/unknown.js", "checkOptions"), strings.Join(publicNames(t.Fields), ", "))
	f.P("  return %s", open)
	for _, v := range t.Fields {
		f.encodeProperties("    ", v, "v."+publicName(v), "operation")
	}
	f.P("  %s;", end)
	f.P("}")
}

// zero returns the public value that stands for an absent one, where that is not undefined.
func (f *file) zero(v *descriptor.Value) string {
	switch v.Shape {
	case descriptor.Bool, descriptor.Switch:
		return "false"
	case descriptor.String:
		return "''"
	case descriptor.Bytes:
		return "new Uint8Array()"
	case descriptor.Sequence:
		return "[]"
	case descriptor.Map:
		return "{}"
	case descriptor.Integer:
		if v.Bits == 64 {
			return "0n"
		}
	}
	return "0"
}

// widened converts a number to the type of a wire field.
func widened(field *descriptor.Field, x string) string {
	if field.Bits == 64 {
		return "BigInt(" + x + ")"
	}
	return x
}

// encodeProperties writes the properties of a wire record that the public value x fills: its field,
// and its fraction.
func (f *file) encodeProperties(indent string, v *descriptor.Value, x, operation string) {
	f.P("%s%s: %s,", indent, property(v.Field), f.encodeField(v, x, operation))
	if v.Fraction != nil {
		f.P("%s%s: %s(%s),", indent, property(v.Fraction), f.use("../core/method.js", "encodeFraction"), x)
	}
}

// encodeField is encode for a value that the caller may leave out.
func (f *file) encodeField(v *descriptor.Value, x, operation string) string {
	switch {
	case !v.Omittable:
		return f.encode(v, x, operation)
	case v.Nullable:
		return fmt.Sprintf("%s === undefined ? undefined : %s", x, f.encode(v, x, operation))
	case v.Optional() && v.Shape == descriptor.Float: // NaN must reach the codec, which rejects it
		return fmt.Sprintf("%s === 0 ? undefined : %[1]s", x)
	case v.Optional():
		unlessZero := f.use("../core/method.js", "unlessZero")
		return fmt.Sprintf("%s === undefined ? undefined : %s(%s)", x, unlessZero, f.encode(v, x, operation))
	}
	return f.encode(v, fmt.Sprintf("(%s === undefined ? %s : %[1]s)", x, f.zero(v)), operation)
}

// encode returns the expression that checks the public value x and converts it to its wire form.
func (f *file) encode(v *descriptor.Value, x, operation string) string {
	name := quoted(publicName(v))
	helper := func(function string, arguments ...string) string {
		return f.use("../core/method.js", function) + "(" + strings.Join(arguments, ", ") + ")"
	}
	if v.IsID() {
		return helper("encodeId", name, x)
	}
	switch v.Shape {
	case descriptor.Switch:
		return x + " ? 1 : 0"
	case descriptor.String:
		if v.Kind == descriptor.Route && !v.IsSubject() {
			return helper("encodeRoute", f.use("../base/pattern.js", "parse"+descriptor.Capital(v.Field.Type)),
				f.use("./routes.js", source.Camel(v.Owner.Domain.Scheme)+"Routes"), x)
		}
	case descriptor.Bytes:
		return helper("copyOf", x, name)
	case descriptor.Duration:
		limited := v.Unit == "s" && v.Max != nil && v.Above != "clamp"
		switch {
		case v.Fraction != nil && limited:
			return widened(v.Field, helper("encodeWholeSeconds", name, x, f.limit(v.Max)))
		case v.Fraction != nil:
			return widened(v.Field, helper("encodeWholeSeconds", name, x))
		case limited:
			return widened(v.Field, helper("encodeSeconds", name, x, f.limit(v.Max)))
		}
		return widened(v.Field, fmt.Sprintf("%s(%s, %s, %d)", f.use("../core/options.js", "units"), name, x, v.Milliseconds()))
	case descriptor.Instant:
		return helper("encodeInstant", name, x)
	case descriptor.Word:
		return helper("encodeWord", name, x, f.converter("numbersOf", v.Type))
	case descriptor.Struct:
		if v.Type.NamesErrors() {
			x += ", " + operation
		}
		return fmt.Sprintf("%s(%s)", f.converter("encode", v.Type), x)
	case descriptor.Sequence:
		return fmt.Sprintf("%s.map((one) => %s)", x, f.encode(v.Elem, "one", operation))
	case descriptor.Map:
		_, key, value := v.Pair()
		return fmt.Sprintf("%s.map((one) => ({ %s: one[0], %s: one[1] }))",
			helper("encodePairs", name, x), property(key), property(value))
	}
	return x
}

// decodeField is decode for a field of the wire record $r, which may be absent.
func (f *file) decodeField(v *descriptor.Value, engine string) string {
	x := "$r." + property(v.Field)
	converted, absent := f.decode(v, x, engine), "undefined"
	if !v.Optional() || v.Nullable && converted == x {
		return converted
	}
	if !v.Nullable {
		absent = f.zero(v)
	}
	return fmt.Sprintf("%s === undefined ? %s : %s", x, absent, converted)
}

// decode returns the expression that converts the wire value x to its public form. The expression engine is the
// client's engine, whose options decide how a struct becomes JSON.
func (f *file) decode(v *descriptor.Value, x, engine string) string {
	switch v.Shape {
	case descriptor.Switch:
		return x + " !== 0"
	case descriptor.Duration:
		return fmt.Sprintf("Number(%s) * %d", x, v.Milliseconds())
	case descriptor.Instant:
		return f.use("../core/method.js", "decodeInstant") + "(" + x + ")"
	case descriptor.Word:
		return fmt.Sprintf("%s(%s, %s)", f.use("../core/method.js", "decodeWord"), x, f.converter("numbersOf", v.Type))
	case descriptor.Struct:
		return fmt.Sprintf("%s(%s, %s)", f.converter("decode", v.Type), engine, x)
	case descriptor.Sequence:
		if item := f.decode(v.Elem, "one", engine); item != "one" {
			return fmt.Sprintf("%s.map((one) => %s)", x, item)
		}
	case descriptor.Map:
		_, key, value := v.Pair()
		return fmt.Sprintf("Object.fromEntries(%s.map((one) => [one.%s, one.%s]))", x, property(key), property(value))
	}
	return x
}
