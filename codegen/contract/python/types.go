package python

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/internal/script"
)

// base is the prelude's class from which every dataclass derives.
const base = "_Extensible"

// scalar returns the annotation and the prelude's codec of a kind without a name or items.
func scalar(kind contract.Kind) (annotation, codec string) {
	switch kind {
	case contract.Bool:
		return "bool", "_BOOLEAN"
	case contract.Number:
		return "float", "_NUMBER"
	case contract.Int32:
		return "int", "_INT32"
	case contract.Int64:
		return "int", "_INT64"
	case contract.Time:
		return "datetime", "_TIME"
	case contract.Bytes:
		return "bytes", "_BYTES"
	case contract.JSON:
		return "_Json", "_JSON"
	}
	return "str", "_STRING"
}

func annotation(t *contract.Type) string {
	switch {
	case t.Named():
		return typeName(t)
	case t.Kind == contract.List:
		return "list[" + annotation(t.Elem) + "]"
	case t.Kind == contract.Map:
		return "dict[str, " + annotation(t.Elem) + "]"
	}
	name, _ := scalar(t.Kind)
	return name
}

// types declares the types. Unions come last, because Python evaluates an alias at once.
func (m *module) types() []string {
	var declarations, unions []string
	for _, t := range m.Types {
		switch t.Kind {
		case contract.Enum:
			declarations = append(declarations, enum(t))
		case contract.Object:
			declarations = append(declarations, m.dataclass(t))
		case contract.Union:
			unions = append(unions, m.union(t)...)
		}
	}
	return append(declarations, unions...)
}

func values(t *contract.Type) []string { return quoted(t.Values) }

func quoted(texts []contract.Value) []string {
	return script.Each(texts, func(v contract.Value) string { return quote(v.Text) })
}

func enum(t *contract.Type) string {
	opening := typeName(t) + ": typing.TypeAlias = typing.Literal["
	alias := list("", opening, values(t), "]")
	if len(t.Values) == 1 { // a trailing comma would make a tuple
		alias = line(script.Flat("", opening, values(t), "]"))
	}
	return block(append([]string{alias}, docstring("", t.Description)...)...)
}

func (m *module) dataclass(t *contract.Type) string {
	tag := ""
	if t.Union != nil {
		tag = fmt.Sprintf("The variant of `%s` whose `%s` in JSON is `%s`.", typeName(t.Union), t.Tag, t.TagValue)
	}
	body := docstring(step, t.Description, tag)
	if len(body) > 0 && len(t.Fields) > 0 {
		body = append(body, "")
	}
	for _, f := range t.Fields {
		field := step + fieldName(f) + ": " + annotation(f.Type)
		if !f.Required {
			field += " | None = None"
		}
		body = append(append(body, line(field)), docstring(step, f.Description)...)
	}
	if len(body) == 0 {
		body = []string{step + "pass"}
	}
	return block("@dataclasses.dataclass(kw_only=True, slots=True)", m.classHeader(typeName(t)), block(body...))
}

func (m *module) classHeader(name string) string {
	return line("class " + name + "(" + m.prelude.Use(base) + "):")
}

// union declares the alias of a union, after the class of its unknown variant.
func (m *module) union(t *contract.Type) []string {
	var declarations []string
	members := script.Each(t.Variants, typeName)
	if t.Open {
		members = append(members, unknownName(t))
		doc := fmt.Sprintf("An unknown variant of `%s`. It can be written as it was read.", typeName(t))
		declarations = append(declarations, block("@dataclasses.dataclass(slots=True)", m.classHeader(unknownName(t)),
			block(docstring(step, doc)...), "", step+"tag: str"))
	}
	alias := alternatives(typeName(t)+": typing.TypeAlias", members)
	return append(declarations, block(append([]string{alias}, docstring("", t.Description)...)...))
}

// codecOf returns an expression for a type's codec.
func (m *module) codecOf(t *contract.Type) string {
	switch {
	case t.Named():
		return codecName(t)
	case t.Kind == contract.List:
		return m.prelude.Use("_List") + "(" + m.codecOf(t.Elem) + ")"
	case t.Kind == contract.Map:
		return m.prelude.Use("_Map") + "(" + m.codecOf(t.Elem) + ")"
	}
	_, name := scalar(t.Kind)
	return m.prelude.Use(name)
}

// codecs declares a codec for each type. Objects get their fields afterwards, so that a type can
// refer to any other, and to itself.
func (m *module) codecs() []string {
	var codecs, unions, fields []string
	for _, t := range m.Types {
		declare := func(constructor string, arguments []string) string {
			return list("", codecName(t)+" = "+constructor+"(", arguments, ")")
		}
		switch t.Kind {
		case contract.Enum:
			codecs = append(codecs, declare(m.prelude.Use("_Enum")+"["+typeName(t)+"]", values(t)))
		case contract.Object:
			arguments := []string{typeName(t)}
			if t.Union != nil {
				arguments = append(arguments, "{"+quote(t.Tag)+": "+quote(t.TagValue)+"}")
			}
			codecs = append(codecs, declare(m.prelude.Use("_Object"), arguments))
			if len(t.Fields) > 0 {
				fields = append(fields, list("", codecName(t)+".fields = [", script.Each(t.Fields, m.fieldRow), "]"))
			}
			if len(t.Retired) > 0 {
				fields = append(fields, list("", codecName(t)+".retired = [", quoted(t.Retired), "]"))
			}
		case contract.Union:
			arguments := append([]string{quote(t.Tag)}, script.Each(t.Variants, codecName)...)
			if t.Open {
				arguments = append(arguments, "unknown="+unknownName(t))
			}
			unions = append(unions, declare(m.prelude.Use("_Union")+"["+typeName(t)+"]", arguments))
		}
	}
	return slices.Concat(codecs, unions, fields)
}

// fieldRow returns a field's row in the table of its object.
func (m *module) fieldRow(f *contract.Field) string {
	required := "False"
	if f.Required {
		required = "True"
	}
	return script.Flat("", "(", []string{quote(f.Name), quote(fieldName(f)), m.codecOf(f.Type), required}, ")")
}
