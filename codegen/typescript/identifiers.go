package typescript

// A name of the specification becomes an identifier in camel case, which has neither $ nor _. So generated code begins
// its variables with $, and appends _ to a name that JavaScript or the file has taken. No two names get one spelling.

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/reserved"
	"github.com/fitzwire/fitz/codegen/source"
)

// keywords cannot name a variable or a parameter.
var keywords = reserved.TypeScriptKeywords

// inherited are the members of every object. An optional property with such a name would never be absent.
var inherited = reserved.TypeScriptMembers

// escapeIf appends an underscore to a name that is taken.
func escapeIf(taken bool, name string) string {
	if taken {
		return name + "_"
	}
	return name
}

// sharedModules are the generated modules that belong to no domain.
var sharedModules = strings.Fields("bounds calls conventions defaults driver_options errors messages names options registry routes telemetry")

// moduleName is the name of the module with a domain's records and operations.
func moduleName(d *descriptor.Domain) string {
	derived := strings.HasSuffix(d.Name, "_methods") || strings.HasSuffix(d.Name, "_client")
	return escapeIf(derived || slices.Contains(sharedModules, d.Name), d.Name)
}

// variable is the name of a constant or function.
func variable(name string) string {
	name = source.Camel(name)
	return escapeIf(slices.Contains(keywords, name), name)
}

// property is the name of a field in a type of the codec. The property kind tells the forms of a union apart, and a
// field of a set has one name wherever it is included, so that a struct can be spread into a form.
func property(field *descriptor.Field) string {
	name := source.Camel(field.Name)
	return escapeIf(slices.Contains(inherited, name) || name == "kind" && (field.Set != "" || formOf(field.Owner) != ""), name)
}

// decoded is the variable that holds a field while its record is read.
func decoded(field *descriptor.Field) string { return "$" + source.Camel(field.Name) }

// publicName is the name of a public property. Durations are milliseconds, and their names say so.
func publicName(v *descriptor.Value) string {
	name := source.Camel(v.Name)
	if v.Shape == descriptor.Duration {
		name += "Ms"
	}
	taken := slices.Contains(inherited, name)
	switch v.Owner.Part {
	case descriptor.RequestPart: // its options are beside those of the SDK
		attaches := slices.ContainsFunc(v.Owner.Fields, (*descriptor.Field).NamesFiles)
		taken = taken || v.Omittable && (name == "signal" || name == "attachment" && attaches)
	case descriptor.MessagePart: // kind tells an item of a subscription from a gap
		taken = taken || name == "kind"
	}
	return escapeIf(taken, name)
}

// methodName is the name of a generated method. With a method then, await would take the client for a promise.
func methodName(op *descriptor.Operation) string {
	name := source.Camel(op.SDKName)
	return escapeIf(slices.Contains(inherited, name) || name == "then", name)
}

// parameterName is the name of an argument. It hides nothing that the file declares or imports.
func (f *file) parameterName(v *descriptor.Value) string {
	name := publicName(v)
	for name == "options" || slices.Contains(keywords, name) || len(f.scope[name]) > 0 {
		name += "_"
	}
	return name
}

// constantName is the name of the constant for an operation or message. The domain's feed has the name feed.
func constantName(d *descriptor.Domain, name string) string {
	return escapeIf(d.Full(name) == d.Full("feed"), variable(d.Full(name)))
}

// scope lists for each top-level name of a file the modules that have it. The file itself comes first.
type scope map[string][]string

var declaration = regexp.MustCompile(`(?m)^(?:export )?(?:async )?(?:class|const|function|interface|type) (\w+)`)

// topLevel returns the names that the file has declared and imported.
func (f *file) topLevel() scope {
	names := scope{}
	for _, match := range declaration.FindAllStringSubmatch(f.String(), -1) {
		names[match[1]] = []string{f.module()}
	}
	for _, module := range slices.Sorted(maps.Keys(f.imports)) {
		for name := range f.imports[module] {
			name = name[strings.LastIndex(name, " ")+1:]
			if !slices.Contains(names[name], module) {
				names[name] = append(names[name], module)
			}
		}
	}
	return names
}

// module is how other generated files import the file.
func (f *file) module() string { return "./" + strings.TrimSuffix(f.name, ".ts") + ".js" }

// use imports a value from a generated or hand-written module, and returns its name in the file.
func (f *file) use(module, name string) string {
	return f.importAs("", module, name, f.alias(module, name))
}

// useType is use for a type.
func (f *file) useType(module, name string) string {
	return f.importAs("type ", module, name, f.alias(module, name))
}

// alias numbers a name that the file also has from another module.
func (f *file) alias(module, name string) string {
	if i := slices.Index(f.scope[name], module); i > 0 {
		return name + "_" + strconv.Itoa(i)
	}
	return name
}

// importAs imports a name under an alias, and returns that. The keyword is "type " or empty.
func (f *file) importAs(keyword, module, name, alias string) string {
	switch {
	case module == f.module():
		return name
	case alias == name:
		f.imports.Add(module, keyword+name)
	default:
		f.imports.Add(module, keyword+name+" as "+alias)
	}
	return alias
}
