package typescript

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/internal/script"
)

// scalar returns the type and the prelude's codec of a kind without a name or items.
func scalar(kind contract.Kind) (annotation, codec string) {
	switch kind {
	case contract.Bool:
		return "boolean", "$boolean"
	case contract.Number:
		return "number", "$number"
	case contract.Int32:
		return "number", "$int32"
	case contract.Int64:
		return "bigint", "$int64"
	case contract.Time:
		return "Date", "$time"
	case contract.Bytes:
		return "Uint8Array", "$bytes"
	case contract.JSON:
		return "$Json", "$json"
	}
	return "string", "$string"
}

func annotation(t *contract.Type) string {
	switch {
	case t.Named():
		return typeName(t)
	case t.Kind == contract.List:
		return annotation(t.Elem) + "[]"
	case t.Kind == contract.Map:
		return "Record<string, " + annotation(t.Elem) + ">"
	}
	name, _ := scalar(t.Kind)
	return name
}

func values(t *contract.Type) []string {
	return script.Each(t.Values, func(v contract.Value) string { return quote(v.Text) })
}

func (m *module) types() []string {
	var declarations []string
	for _, t := range m.Types {
		switch {
		case t.Kind == contract.Enum:
			declarations = append(declarations, alternatives(t, values(t)))
		case t.Kind == contract.Object:
			declarations = append(declarations, object(t))
		case t.Open:
			members := append(script.Each(t.Variants, typeName), unknownName(t))
			declarations = append(declarations, alternatives(t, members), unknownVariant(t))
		default:
			declarations = append(declarations, alternatives(t, script.Each(t.Variants, typeName)))
		}
	}
	return declarations
}

// alternatives declares a type as A | B.
func alternatives(t *contract.Type, members []string) string {
	head := "export type " + typeName(t) + " ="
	flat := strings.Join(members, " | ") + ";"
	code := head + " " + flat
	switch {
	case len(code) <= width || len(members) == 1:
	case len(step+flat) <= width:
		code = head + "\n" + step + flat
	default:
		const bar = "\n" + step + "| "
		code = head + bar + strings.Join(members, bar) + ";"
	}
	return documented("", code, t.Description)
}

func object(t *contract.Type) string {
	var members []string
	if t.Union != nil {
		members = append(members, documented(step, step+property(t.TagCodeName())+": "+quote(t.TagValue)+";"))
	}
	for _, f := range t.Fields {
		member := property(f.CodeName()) + ": " + annotation(f.Type)
		if !f.Required {
			member = property(f.CodeName()) + "?: " + annotation(f.Type) + " | undefined"
		}
		members = append(members, documented(step, step+member+";", f.Description))
	}
	if len(members) == 0 { // an empty interface would accept any value
		return documented("", "export type "+typeName(t)+" = Record<string, never>;", t.Description)
	}
	return comment("", t.Description) + "export interface " + typeName(t) + " {\n" + strings.Join(members, "\n") + "\n}"
}

// unknownVariant declares what an unknown tag reads as. Its own tag is undefined, so that a test of the
// tag still narrows the union.
func unknownVariant(t *contract.Type) string {
	doc := fmt.Sprintf("An unknown variant of `%s`. One that was read is written again as it was.", typeName(t))
	return comment("", doc) + fmt.Sprintf("export interface %s {\n%s%s: undefined;\n%[2]s%[4]s: string;\n}",
		unknownName(t), step, property(t.TagCodeName()), unknownProperty(t))
}

// codecOf returns an expression for a type's codec.
func (m *module) codecOf(t *contract.Type) string {
	switch {
	case t.Named():
		return codecName(t)
	case t.Kind == contract.List:
		return m.prelude.Use("$list") + "(" + m.codecOf(t.Elem) + ")"
	case t.Kind == contract.Map:
		return m.prelude.Use("$map") + "(" + m.codecOf(t.Elem) + ")"
	}
	_, name := scalar(t.Kind)
	return m.prelude.Use(name)
}

// codecs declares a codec for each type. Unions come last, because they use their variants' codecs at once.
func (m *module) codecs() []string {
	var codecs, unions []string
	for _, t := range m.Types {
		head := "export const " + codecName(t) + ": $Codec<" + typeName(t) + "> = "
		switch t.Kind {
		case contract.Enum:
			codecs = append(codecs, documented("", list("", head+m.prelude.Use("$enum")+"([", values(t), "]);")))
		case contract.Object:
			codecs = append(codecs, documented("", list("", head+m.prelude.Use("$object")+"(() => [", m.fieldRows(t), "]);")))
		case contract.Union:
			unions = append(unions, documented("", m.unionCodec(head, t)))
		}
	}
	return append(codecs, unions...)
}

// fieldRows returns the table of an object. A variant's tag is a field with one value.
func (m *module) fieldRows(t *contract.Type) []string {
	var rows []string
	add := func(presence, name, codeName, codec string) {
		arguments := []string{quote(name), codec}
		if property(codeName) != name {
			arguments = append(arguments, quote(property(codeName)))
		}
		rows = append(rows, script.Flat("", m.prelude.Use(presence)+"(", arguments, ")"))
	}
	if t.Union != nil {
		add("$required", t.Tag, t.TagCodeName(), m.prelude.Use("$enum")+"(["+quote(t.TagValue)+"])")
	}
	for _, f := range t.Fields {
		if f.Required {
			add("$required", f.Name, f.CodeName(), m.codecOf(f.Type))
		} else {
			add("$optional", f.Name, f.CodeName(), m.codecOf(f.Type))
		}
	}
	for _, name := range t.Retired {
		rows = append(rows, m.prelude.Use("$retired")+"("+quote(name.Text)+")")
	}
	return rows
}

func (m *module) unionCodec(head string, t *contract.Type) string {
	properties := []string{"tag: [" + quote(t.Tag) + ", " + quote(property(t.TagCodeName())) + "]"}
	if t.Open {
		properties = append(properties, "unknown: "+quote(unknownProperty(t)))
	}
	rows := script.Each(t.Variants, func(v *contract.Type) string { return "[" + quote(v.TagValue) + ", " + codecName(v) + "]" })
	variants := script.Flat("", "variants: [", rows, "]")
	if len(rows) > 1 { // the formatter gives each pair a line
		variants = strings.TrimPrefix(script.Expanded(step, step, "variants: [", rows, "]"), step)
	}
	return script.Expanded("", step, head+m.prelude.Use("$union")+"({", append(properties, variants), "});")
}
