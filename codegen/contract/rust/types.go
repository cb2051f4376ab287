package rust

import (
	"slices"

	"github.com/fitzwire/fitz/codegen/contract"
)

// declare adds a named type.
func (f *file) declare(t *contract.Type) {
	f.P("")
	f.comment("///", t.Description)
	switch t.Kind {
	case contract.Enum:
		f.enum(t)
	case contract.Union:
		f.union(t)
	default:
		f.object(t)
	}
}

// typeOf returns the Rust type, and notes its imports.
func (f *file) typeOf(t *contract.Type) rustType {
	switch t.Kind {
	case contract.String:
		return generic("String")
	case contract.Bool:
		return generic("bool")
	case contract.Number:
		return generic("f64")
	case contract.Int32:
		return generic("i32")
	case contract.Int64:
		return generic("i64")
	case contract.Time:
		f.usesChrono = true
		return generic("DateTime", generic("Utc"))
	case contract.Bytes:
		f.usesTyped = true
		return generic("typed::Bytes")
	case contract.JSON:
		return generic("serde_json::Value")
	case contract.List:
		return generic("Vec", f.typeOf(t.Elem))
	case contract.Map:
		f.usesMap = true
		return generic("BTreeMap", generic("String"), f.typeOf(t.Elem))
	}
	return generic(typeName(t))
}

// hasDefault reports whether a type implements Default. An enum has no value to prefer.
func (f *file) hasDefault(t *contract.Type) bool {
	if t.Kind != contract.Object {
		return !t.Named()
	}
	has, known := f.defaults[t]
	if !known {
		has = !slices.ContainsFunc(t.Fields, func(field *contract.Field) bool {
			return field.Required && !f.hasDefault(field.Type)
		})
		f.defaults[t] = has
	}
	return has
}

// holdsTimes reports whether a type is a time, or lists and maps of times.
func holdsTimes(t *contract.Type) bool {
	return t.Kind == contract.Time || t.Elem != nil && holdsTimes(t.Elem)
}

func (f *file) object(t *contract.Type) {
	f.usesContract = true
	traits := "Clone, PartialEq, Serialize"
	if f.hasDefault(t) {
		traits = "Clone, Default, PartialEq, Serialize"
	}
	f.P("#[derive(%s)]", traits)
	if t.Union != nil { // the struct writes its own tag, because it may be used alone
		f.serde(0, "tag = "+quote(t.Tag), "rename = "+quote(t.TagValue))
	}
	f.structure("pub struct "+typeName(t), t.Fields, true)
}

// structure adds an object's public struct or its reader, from its start to its closing brace. It
// returns the names of the declared fields.
func (f *file) structure(start string, fields []*contract.Field, public bool) (names []string) {
	f.open(start)
	for _, field := range fields {
		name, typ := variableName(field.CodeName()), f.typeOf(field.Type)
		var options []string
		if name != field.Name {
			options = append(options, "rename = "+quote(field.Name))
		}
		switch isJSON := field.Type.Kind == contract.JSON; {
		case isJSON && field.Required:
			options = append(options, `with = "json"`)
		case isJSON:
			options = append(options, `skip_serializing_if = "json::is_absent"`)
		case !field.Required:
			options = append(options, `skip_serializing_if = "Option::is_none"`)
		}
		if !field.Required {
			typ = generic("Option", typ)
		}
		if holdsTimes(field.Type) {
			if !field.Required { // serde would require a field that has its own reader
				options = append(options, "default")
			}
			options = append(options, `with = "times"`)
		}
		if public {
			f.comment("    ///", field.Description)
		}
		f.serde(1, options...)
		f.field(name, typ)
		names = append(names, name)
	}
	if public {
		f.P("    /// The members that this version of the contract lacks. A new value has the default.")
		f.serde(1, "flatten")
	} else {
		f.serde(1, "skip")
	}
	f.field(unknownField, generic("contract::UnknownMembers", generic("Self")))
	f.P("}")
	return names
}

func (f *file) enum(t *contract.Type) {
	f.usesFmt = true
	f.P("#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]")
	f.open("pub enum " + typeName(t))
	for _, v := range t.Values {
		name := valueName(v)
		if name != v.Text {
			f.serde(1, "rename = "+quote(v.Text))
		}
		f.P("    %s,", name)
	}
	f.P("}\n\n/// Shows the value as the contract spells it.")
	f.implement("fmt::Display", typeName(t))
	f.P(`    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Serialize::serialize(self, f)
    }
}`)
}

func (f *file) union(t *contract.Type) {
	f.P("#[derive(Clone, Debug, PartialEq)]")
	f.open("pub enum " + typeName(t))
	for _, v := range t.Variants {
		f.comment("    ///", v.Description)
		f.P("%s", call(1, variantName(v), ",", typeName(v)))
	}
	if t.Open {
		f.P("    /// A variant that this version of the contract lacks. It is written again unchanged.")
		f.P("    Unknown(contract::UnknownVariant<Self>),")
	}
	f.P("}\n")
	f.implement("Serialize", typeName(t))
	f.P(`    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {`)
	for _, v := range t.Variants {
		f.arm(variantName(v), "v.serialize(serializer)")
	}
	if t.Open {
		f.arm("Unknown", "v.serialize(serializer)")
	}
	f.P("        }\n    }\n}")
}
