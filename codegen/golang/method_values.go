package golang

import (
	"fmt"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

func (g *lines) public(t *descriptor.Type) string { return g.use(sdkPath, g.exported(t.Name)) }

// isPointer reports whether nil stands for an absent value. Words and instants have a zero value that can, and a field
// of a result needs nothing if a bool beside it tells.
func (g *lines) isPointer(v *descriptor.Value) bool {
	return g.boxed[v] || v.Nullable && !g.told[v] && v.Shape != descriptor.Word && v.Shape != descriptor.Instant
}

// member returns the name of a public struct's field. The item of a subscription also has the field Gap.
func (g *lines) member(owner *descriptor.Record, name string) string {
	return escape(g.exported(name), owner.Part == descriptor.MessagePart && g.exported(name) == "Gap")
}

// fieldType returns the public type of a value that may be absent.
func (g *lines) fieldType(v *descriptor.Value) string {
	if g.isPointer(v) {
		return "*" + g.valueType(v)
	}
	return g.valueType(v)
}

// isKey reports whether a request's value is a key of a keyspace, which the hand-written methods take as a string too.
func isKey(v *descriptor.Value) bool {
	return v.Shape == descriptor.Bytes && v.Owner.Part == descriptor.RequestPart &&
		v.Bound != nil && v.Bound.Name == "kv_key_bytes_max"
}

func (g *lines) valueType(v *descriptor.Value) string {
	if isKey(v) {
		return "string"
	}
	switch v.Shape {
	case descriptor.Switch:
		return "bool"
	case descriptor.Duration:
		return g.use("time", "Duration")
	case descriptor.Instant:
		return g.use("time", "Time")
	case descriptor.Word, descriptor.Struct:
		return g.public(v.Type)
	case descriptor.Sequence:
		return "[]" + g.valueType(v.Elem)
	case descriptor.Map:
		if g.boxed[v] {
			return g.use(sdkPath, g.exported(v.Name))
		}
		return "map[string]string"
	}
	return g.wireType(v.Field)
}

// wireType returns the codec's type of a field that is no list.
func (g *lines) wireType(f *descriptor.Field) string {
	switch f.Kind {
	case descriptor.Number:
		return integerType(f)
	case descriptor.Real:
		return "float64"
	case descriptor.Boolean:
		return "bool"
	case descriptor.Blob:
		return "[]byte"
	case descriptor.Enumeration:
		return g.use(wirePath, g.enumName(f.Enum))
	case descriptor.Structure:
		return g.use(wirePath, g.typeName(f.Record))
	}
	return "string"
}

func (g *lines) structure(name string, t *descriptor.Type) {
	g.P("type %s struct {", name)
	g.fields(t.Fields)
	if t.Record.Part == descriptor.MessagePart {
		g.comment("If Gap is not nil, this is no item, and says that items are or may be missing here.")
		g.P("Gap *NoticeGap")
	}
	g.P("}")
}

func (g *lines) fields(fields []*descriptor.Value) {
	for _, v := range fields {
		g.comment(v.Documentation())
		g.P("%s %s", g.member(v.Owner, v.Name), g.fieldType(v))
	}
}

// declare writes a public type and its conversions. Their names begin with an underscore, which no hand-written one does.
func (g *lines) declare(t *descriptor.Type) {
	name := g.exported(t.Name)
	g.P("")
	g.comment(name + " is " + descriptor.Lower(t.Doc) + ".")
	if t.Enum != nil {
		g.words(t)
		return
	}
	g.structure(name, t)
	wire := g.use(wirePath, g.typeName(t.Record))
	if t.Sent {
		g.P("\nfunc (v %s) encode(e *encoder) (w %s) {", name, wire)
		if subject := t.Subject(); subject != nil {
			g.P("defer e.within(v.%s)()", g.exported(subject.Name))
		}
		for _, v := range t.Fields {
			g.encodeField(v, "v."+g.exported(v.Name), "w", "e")
		}
		g.P("return w\n}")
	}
	if t.Received {
		g.P("\nfunc _decode%s(r %s) (v %[1]s) {", name, wire)
		for _, v := range t.Fields {
			g.decodeField(v, "v."+g.member(v.Owner, v.Name))
		}
		g.P("return v\n}")
	}
}

// words writes an enumeration as strings, so that the zero value is none of them.
func (g *lines) words(t *descriptor.Type) {
	name := g.exported(t.Name)
	g.P("type %s string", name)
	g.P("\n// The values of %s.\nconst (", name)
	for _, word := range t.Enum.Values {
		g.comment(descriptor.Sentence(word.Doc))
		g.P("%s %s = %q", g.exported(t.Name, word.Name), name, word.Name)
	}
	g.P(")")
	g.P("\nvar _numbersOf%s = map[%[1]s]%s{", name, g.use(wirePath, g.enumName(t.Enum)))
	for _, word := range t.Enum.Values {
		g.P("%s: %d,", g.exported(t.Name, word.Name), word.Value)
	}
	g.P("}")
}

// isSet returns the condition that the public value x is not its zero value.
func (g *lines) isSet(v *descriptor.Value, x string) string {
	if g.boxed[v] && !v.Nullable {
		return fmt.Sprintf("%s != nil && len(*%[1]s) > 0", x)
	}
	if g.isPointer(v) {
		return x + " != nil"
	}
	switch v.Shape {
	case descriptor.Bool:
		return x
	case descriptor.String, descriptor.Word:
		return x + ` != ""`
	case descriptor.Instant:
		return "!" + x + ".IsZero()"
	case descriptor.Bytes, descriptor.Sequence, descriptor.Map:
		return "len(" + x + ") > 0"
	}
	return x + " != 0"
}

// encodeField writes the statement that sets a field of a wire record from the public value x.
func (g *lines) encodeField(v *descriptor.Value, x, record, encoder string) {
	name := g.fieldName(v.Field)
	if !v.Optional() {
		g.P("%s.%s = %s", record, name, g.encode(v, x, encoder))
		return
	}
	g.P("if %s {", g.isSet(v, x))
	if g.isPointer(v) {
		x = "*" + x
	}
	if v.Fraction != nil {
		g.splitDuration(v, x, record, encoder)
	} else {
		g.P("%s.%s, %[1]s.Has%[2]s = %s, true", record, name, g.encode(v, x, encoder))
	}
	g.P("}")
}

// splitDuration writes the statements that set the seconds and the fraction of a duration. A zero
// part is absent.
func (g *lines) splitDuration(v *descriptor.Value, x, record, encoder string) {
	seconds, fraction := g.fieldName(v.Field), g.fieldName(v.Fraction)
	most := "^" + g.wireType(v.Field) + "(0)"
	if v.Max != nil {
		most = g.limit(v.Max)
	}
	g.P("%s.%s, %[1]s.%[3]s = encodeSplit[%s, %s](%s, %q, %s, %s)",
		record, seconds, fraction, g.wireType(v.Field), g.wireType(v.Fraction), encoder, v.Name, x, most)
	g.P("%s.Has%s, %[1]s.Has%[3]s = %[1]s.%[2]s != 0, %[1]s.%[3]s != 0", record, seconds, fraction)
}

// encode returns the expression that checks the public value x and converts it to its wire form.
func (g *lines) encode(v *descriptor.Value, x, e string) string {
	if isKey(v) {
		return "[]byte(" + x + ")"
	}
	switch v.Shape {
	case descriptor.Switch:
		return fmt.Sprintf("encodeSwitch[%s](%s)", g.wireType(v.Field), x)
	case descriptor.String:
		if v.Kind == descriptor.Route && !v.IsSubject() {
			g.imports[routePath] = true
			return fmt.Sprintf("encodeRoute(%s, %s, %s)", e, grammarOf(g.exported(v.Owner.Domain.Scheme), v.Field.Type), x)
		}
	case descriptor.Duration:
		return fmt.Sprintf("encodeDuration[%s](%s, %q, %s, %d)", g.wireType(v.Field), e, v.Name, x, v.Milliseconds())
	case descriptor.Instant:
		return fmt.Sprintf("encodeInstant(%s, %q, %s)", e, v.Name, x)
	case descriptor.Word:
		return fmt.Sprintf("encodeWord(%s, %q, %s, _numbersOf%s)", e, v.Name, x, g.exported(v.Type.Name))
	case descriptor.Struct:
		return fmt.Sprintf("%s.encode(%s, %s)", g.exported(v.Type.Name), x, e)
	case descriptor.Sequence:
		if item := g.encode(v.Elem, "one", e); item != "one" {
			return fmt.Sprintf("%s(%s, func(one %s) %s { return %s })",
				g.use(sdkNamesPath, "Convert"), x, g.valueType(v.Elem), g.wireType(v.Elem.Field), item)
		}
	case descriptor.Map:
		_, key, value := v.Pair()
		return fmt.Sprintf("encodePairs(%s, func(_key, _value string) %s { return %[2]s{%s: _key, %s: _value} })",
			x, g.wireType(v.Field.Elem), g.fieldName(key), g.fieldName(value))
	}
	return x
}

// grammarOf returns the function that parses the routes or selectors of a scheme.
func grammarOf(scheme, kind string) string {
	return routeAlias + "." + scheme + ".Parse" + descriptor.Capital(kind)
}

// routeAlias is the name under which package route is imported, because methods have a parameter called route.
const routeAlias = "routeGrammar"

// decodeField writes the statement that sets the target from a field of the wire record r.
func (g *lines) decodeField(v *descriptor.Value, target string) {
	name := g.fieldName(v.Field)
	value := g.decode(v, "r."+name)
	if g.isPointer(v) {
		value = "decodePresent(" + value + ")"
	}
	switch {
	case v.When != nil:
		g.P("if r.%s {\n%s = %s\n}", g.fieldName(v.When), target, value)
	case v.Optional():
		g.P("if r.Has%s {\n%s = %s\n}", name, target, value)
	default:
		g.P("%s = %s", target, value)
	}
}

// decode returns the expression that converts the wire value x to its public form.
func (g *lines) decode(v *descriptor.Value, x string) string {
	switch v.Shape {
	case descriptor.Switch:
		return x + " != 0"
	case descriptor.Duration:
		return fmt.Sprintf("%s(%s, %d)", g.use(sdkNamesPath, "Time"), x, v.Milliseconds())
	case descriptor.Instant:
		return "decodeInstant(" + x + ")"
	case descriptor.Word:
		return fmt.Sprintf("decodeWord(%s, _numbersOf%s)", x, g.exported(v.Type.Name))
	case descriptor.Struct:
		return fmt.Sprintf("_decode%s(%s)", g.exported(v.Type.Name), x)
	case descriptor.Sequence:
		if item := g.decode(v.Elem, "one"); item != "one" {
			return fmt.Sprintf("%s(%s, func(one %s) %s { return %s })",
				g.use(sdkNamesPath, "Convert"), x, g.wireType(v.Elem.Field), g.valueType(v.Elem), item)
		}
	case descriptor.Map:
		_, key, value := v.Pair()
		return fmt.Sprintf("decodePairs(%s, func(one %s) (string, string) { return one.%s, one.%s })",
			x, g.wireType(v.Field.Elem), g.fieldName(key), g.fieldName(value))
	}
	return x
}
