package dotnet

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode"
)

// jsonTypes are the types that only a contract with free JSON names.
const jsonTypes = "JsonElement JsonProperty JsonValueKind"

// libraries lists the types that generated code names, by namespace.
var libraries = []struct{ namespace, types string }{
	{"System", "Activator Attribute AttributeTargets AttributeUsage DateTime DateTimeOffset Enum TimeSpan Type"},
	{"System.Collections", "IDictionary"},
	{"System.Collections.Generic", "Dictionary IEnumerable IReadOnlyDictionary IReadOnlyList"},
	{"System.Globalization", "CultureInfo"},
	{"System.Reflection", "BindingFlags"},
	{"System.Runtime.Serialization", "EnumMember EnumMemberAttribute"},
	{"System.Text.Json", "JsonException JsonSerializer JsonSerializerOptions JsonTokenType Utf8JsonReader Utf8JsonWriter"},
	{"System.Text.Json", jsonTypes},
	{"System.Text.Json.Serialization", "JsonConverter JsonIgnoreCondition JsonPropertyName"},
	{"System.Text.Json.Serialization", "IJsonOnDeserialized IJsonOnSerializing JsonExtensionData JsonInclude JsonRequired"},
	{"System.Text.Json.Serialization.Metadata", "DefaultJsonTypeInfoResolver JsonPropertyInfo JsonTypeInfo"},
	{"System.Text.RegularExpressions", "Regex"},
	{"Fitzwire", "ErrorCodes FitzClient FitzException"},
	{"Fitzwire.Typed", "ICodec JsonCodec TypedCall TypedKv TypedNotice TypedQueue TypedStream"},
}

// resolve replaces each $Name in the generator's own text with a library type's name, and notes its
// namespace. If the contract declares the same name, the library's type gets its full name, so a
// contract can have a type called Type or Attribute.
func (f *file) resolve(text string) string {
	if done, ok := f.resolved[text]; ok {
		return done
	}
	parts := strings.Split(text, "$")
	for i := 1; i < len(parts); i++ {
		rest := strings.TrimLeftFunc(parts[i], func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) })
		switch name := strings.TrimSuffix(parts[i], rest); {
		case name == "": // an interpolated string
			parts[i] = "$" + rest
		case f.declared[name] || f.declared[name+"Attribute"]:
			parts[i] = "global::" + namespaceOf(name) + "." + parts[i]
		default:
			f.usings[namespaceOf(name)] = true
		}
	}
	f.resolved[text] = strings.Join(parts, "")
	return f.resolved[text]
}

// namespaceOf returns the namespace of a type in the list of libraries, or "".
func namespaceOf(name string) string {
	for _, library := range libraries {
		if slices.Contains(strings.Fields(library.types), name) {
			return library.namespace
		}
	}
	return ""
}

// sortedUsings returns the namespaces with System's first, as dotnet format orders them.
func (f *file) sortedUsings() []string {
	return slices.SortedFunc(maps.Keys(f.usings), func(a, b string) int {
		return cmp.Or(cmp.Compare(b[0], a[0]), cmp.Compare(a, b))
	})
}
