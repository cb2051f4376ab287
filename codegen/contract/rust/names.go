package rust

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/codegen/reserved"
)

// usedTypes are the types and traits that the module names without a path, and the
// standard type that the SDK's codec rejects by its name.
var usedTypes = []string{
	"BTreeMap", "DateTime", "Deserialize", "Option", "Result", "Self", "Serialize", "String", "SystemTime", "Utc", "Vec",
}

// usedModules are the files that Cargo gives a meaning, and the crates that a module would hide.
var usedModules = []string{"alloc", "build", "chrono", "core", "fitzwire", "lib", "main", "serde", "std"}

// escape appends an underscore to a keyword or a taken name, and puts one before a digit. No
// converted name has an underscore at either end, so this never causes a collision.
func escape(name string, taken ...string) string {
	switch {
	case slices.Contains(reserved.RustKeywords, name) || slices.Contains(taken, name):
		return name + "_"
	case name[0] <= '9':
		return "_" + name
	}
	return name
}

func moduleName(c *contract.Contract) string { return escape(contract.Snake(c.Name), usedModules...) }

func handlesName(c *contract.Contract) string { return contract.Pascal(c.Name) + "Contract" }

func typeName(t *contract.Type) string { return escape(contract.Pascal(t.Name), usedTypes...) }

// readerName is the private struct through which an object is read. No type's name starts with an
// underscore.
func readerName(t *contract.Type) string { return "_" + typeName(t) }

// unknownField holds an object's unknown members. Only a digit follows the leading underscore of a
// declared field.
const unknownField = "_unknown"

func valueName(v contract.Value) string { return escape(contract.Pascal(v.CodeName()), "Self") }

func variantName(t *contract.Type) string {
	return escape(contract.Pascal(t.Name), "Self", "Unknown")
}

// variableName is the name of a field or parameter.
func variableName(name string) string { return escape(contract.Snake(name)) }

func methodName(e *contract.Entry) string {
	return escape(contract.Snake(e.Name), reserved.RustMethods...)
}

func wildcardName(e *contract.Entry) string { return "any_" + contract.Snake(e.Name) }

// CheckNames reports the names that collide in Rust after conversion.
func CheckNames(c *contract.Contract) findings.List {
	var found findings.List
	scope := func(taken ...string) *contract.Scope { return contract.NewScope("Rust", &found, taken...) }
	types := scope(handlesName(c))
	for _, t := range c.Types {
		types.Declare(typeName(t), fmt.Sprintf("type %q", t.Name), t.Pos)
		members := scope()
		for _, v := range t.Values {
			members.Declare(valueName(v), fmt.Sprintf("value %q", v.Text), v.Pos)
		}
		for _, field := range t.Fields {
			members.Declare(variableName(field.CodeName()), fmt.Sprintf("field %q", field.Name), field.Pos)
		}
	}
	methods := scope()
	for _, e := range c.Entries {
		methods.Declare(methodName(e), fmt.Sprintf("entry %q", e.Name), e.Pos)
		if e.HasWildcardHandle() {
			methods.Declare(wildcardName(e), fmt.Sprintf("the wildcard handle of %q", e.Name), e.Pos)
		}
		parameters := scope()
		for _, p := range e.Route.Parameters {
			parameters.Declare(variableName(p.Name), fmt.Sprintf("parameter %q", p.Name), p.Pos)
		}
	}
	return found
}
