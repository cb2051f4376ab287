package dotnet

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
)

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
	var bases []string
	if t.Union != nil {
		bases = append(bases, typeName(t.Union))
	}
	if len(t.Retired) > 0 {
		bases = append(bases, f.resolve("$IJsonOnDeserialized"))
	}
	if len(bases) > 0 {
		f.P("public sealed record %s : %s\n{", name, strings.Join(bases, ", "))
	} else {
		f.P("public sealed record %s\n{", name)
	}
	if t.Union != nil {
		f.tag(t)
	}
	for _, field := range t.Fields {
		f.summary("    ", field.Description)
		f.code("    [$JsonPropertyName(%s)]", quote(field.Name))
		if field.Required {
			f.P("    public required %s %s { get; init; }", f.typeOf(field.Type), memberName(field.CodeName(), name))
		} else {
			f.P("    public %s? %s { get; init; }", f.typeOf(field.Type), memberName(field.CodeName(), name))
		}
		f.P("")
	}
	f.unknownMembers()
	if len(t.Retired) > 0 {
		f.code("\n    void $IJsonOnDeserialized.OnDeserialized()\n    {")
		for _, retired := range t.Retired {
			f.P("        _unknown.Members?.Remove(%s);", quote(retired.Text))
		}
		f.P("    }")
	}
	f.P("}")
}

// tag adds a variant's tag. Its attributes and its setter make every serializer's options require it.
func (f *file) tag(t *contract.Type) {
	f.P("    /// <summary>The tag that identifies this variant.</summary>")
	f.code("    [$JsonPropertyName(%s), $JsonInclude, $JsonRequired]", quote(t.Tag))
	f.P("    public string %s\n    {", memberName(t.TagCodeName(), typeName(t)))
	f.P("        get => %s;", quote(t.TagValue))
	f.P("        internal set\n        {")
	f.code("            if (value != %s) throw new $JsonException(%s);", quote(t.TagValue), quote("expected "+t.TagValue))
	f.P("        }\n    }\n")
}

// unknownMembers adds the place where any serializer keeps the members that a record lacks. No name
// of a contract begins with an underscore and a letter in C#, or has a control character in JSON.
func (f *file) unknownMembers() {
	f.P("    private ContractUnknown _unknown;\n")
	f.code(`    [$JsonExtensionData, $JsonInclude, $JsonPropertyName("\0")]`)
	f.code("    internal $Dictionary<string, object?>? _Members { get => _unknown.Members; set => _unknown.Members = value; }")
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
		f.unknownVariant(t)
	}
}

// unknownVariant adds the record of an open union's other variants. Only one that was read can be
// written, because the program cannot know which members a tag needs.
func (f *file) unknownVariant(t *contract.Type) {
	f.P("\n/// <summary>A variant that this version of the contract lacks. It is written as it was read.</summary>")
	f.P(`/// <param name="Tag">The variant's tag.</param>`)
	f.code("public sealed record %s([property: $JsonPropertyName(%s), $JsonRequired] string Tag)", unknownName(t), quote(t.Tag))
	f.code("    : %s, $IJsonOnDeserialized, $IJsonOnSerializing\n{", typeName(t))
	f.unknownMembers()
	f.code(`
    void $IJsonOnDeserialized.OnDeserialized() => _unknown.Tag = Tag;

    void $IJsonOnSerializing.OnSerializing()
    {
        if (Tag is null || Tag != _unknown.Tag) throw new $JsonException("cannot write an unknown variant that was not read");
    }
}`)
}
