package dotnet

import "github.com/fitzwire/fitz/codegen/contract"

// declare adds a named type.
func (f *file) declare(t *contract.Type) {
	f.P("")
	f.summary("", t.Description)
	switch t.Kind {
	case contract.Enum:
		f.enum(t)
	case contract.Union:
		f.union(t)
	default:
		f.object(t)
	}
}

func (f *file) typeOf(t *contract.Type) string {
	switch t.Kind {
	case contract.String:
		return "string"
	case contract.Bool:
		return "bool"
	case contract.Number:
		return "double"
	case contract.Int32:
		return "int"
	case contract.Int64:
		return "long"
	case contract.Time:
		return f.resolve("$DateTimeOffset")
	case contract.Bytes:
		return "byte[]"
	case contract.JSON:
		return f.resolve("$JsonElement")
	case contract.List:
		return f.resolve("$IReadOnlyList<") + f.typeOf(t.Elem) + ">"
	case contract.Map:
		return f.resolve("$IReadOnlyDictionary<string, ") + f.typeOf(t.Elem) + ">"
	}
	return typeName(t)
}

func (f *file) object(t *contract.Type) {
	name := typeName(t)
	switch {
	case t.Union != nil:
		f.P("public sealed record %s : %s\n{", name, typeName(t.Union))
		f.P("    /// <summary>The tag that identifies this variant.</summary>")
		f.code("    [$JsonPropertyName(%s)]", quote(t.Tag))
		f.P("    public string %s => %s;", memberName(t.TagCodeName(), name), quote(t.TagValue))
	case len(t.Fields) == 0:
		f.P("public sealed record %s;", name)
		return
	default:
		f.P("public sealed record %s\n{", name)
	}
	for i, field := range t.Fields {
		if i > 0 || t.Union != nil {
			f.P("")
		}
		f.summary("    ", field.Description)
		f.code("    [$JsonPropertyName(%s)]", quote(field.Name))
		if field.Required {
			f.P("    public required %s %s { get; init; }", f.typeOf(field.Type), memberName(field.CodeName(), name))
		} else {
			f.P("    public %s? %s { get; init; }", f.typeOf(field.Type), memberName(field.CodeName(), name))
		}
	}
	f.P("}")
}

func (f *file) enum(t *contract.Type) {
	f.hasEnum = true
	f.code("[$JsonConverter(typeof(ContractEnum<%s>))]", typeName(t))
	f.P("public enum %s\n{", typeName(t))
	for i, v := range t.Values {
		if i > 0 {
			f.P("")
		}
		f.code("    [$EnumMember(Value = %s)]", quote(v.Text))
		f.P("    %s,", valueName(v))
	}
	f.P("}")
}

func (f *file) union(t *contract.Type) {
	f.hasUnion = true
	name := typeName(t)
	f.code("[$JsonConverter(typeof(ContractUnion<%s>))]", name)
	if t.Open {
		f.P("[UnionTag(%s, typeof(%s))]", quote(t.Tag), unknownName(t))
	} else {
		f.P("[UnionTag(%s)]", quote(t.Tag))
	}
	for _, v := range t.Variants {
		f.P("[UnionVariant(%s, typeof(%s))]", quote(v.TagValue), typeName(v))
	}
	f.P("public abstract record %s;", name)
	if t.Open {
		f.P("\n/// <summary>A variant that this version of the contract lacks. It cannot be written.</summary>")
		f.P(`/// <param name="Tag">The variant's tag.</param>`)
		f.P("public sealed record %s(string Tag) : %s;", unknownName(t), name)
	}
}
