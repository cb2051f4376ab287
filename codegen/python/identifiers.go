package python

import (
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	words "github.com/fitzwire/fitz/codegen/reserved"
)

// A name in the spec is in lower case and begins with a letter. It cannot collide with generated code because:
//
//   - In a method, whose parameters have the spec's names, every variable and function begins with an underscore.
//   - In a codec, whose functions have no underscore, every variable named after a field begins with one.
//   - A name that Python itself needs in that place is escaped.

// escape appends an underscore to a name that is taken. It does the same where only underscores follow such a name, so
// that two names never become one.
func escape(name string, taken func(string) bool) string {
	if taken(strings.TrimRight(name, "_")) {
		return name + "_"
	}
	return name
}

// reserved cannot name a parameter, attribute or method.
var reserved = slices.Concat(words.PythonKeywords, strings.Fields(
	"self "+
		// Types in annotations, which a member of the same class would hide.
		`bool bytes int str timedelta tuple `+
		// Every class has it, so a dataclass would take it for the field's default.
		`mro `+
		// Released SDKs spell these with the underscore.
		`len r v w`))

// local is the name of a parameter, attribute or method.
func local(name string) string {
	return escape(name, func(name string) bool { return slices.Contains(reserved, name) })
}

// variable is the name of a codec's variable for a field.
func variable(field *descriptor.Field) string { return "_" + field.Name }

// helper imports a function under a name that no parameter or member can hide.
func (f *file) helper(module, name string) string {
	f.use(module, name+" as _"+name)
	return "_" + name
}

// constant is the name of a constant.
func constant(name string) string { return strings.ToUpper(strings.ReplaceAll(name, ".", "_")) }

// exchangeConstant is the name of the constant of an operation or message. It shares its module with the constants of the
// domain's feed and grammar.
func exchangeConstant(full string) string {
	return constant(escape(full, func(name string) bool {
		return strings.HasSuffix(name, "_feed") || strings.HasSuffix(name, "_routes")
	}))
}

// operationConstant is the name of the constant that describes an operation.
func operationConstant(op *descriptor.Operation) string {
	return exchangeConstant(op.Domain.Full(op.Name))
}

// methodConstant is the name of the constant that describes a method's operation under the method's name.
func methodConstant(m *descriptor.Method) string {
	if m.Other {
		return operationConstant(m.Operation) + "_as_" + constant(m.SDKName) // no other constant has lower case
	}
	return operationConstant(m.Operation)
}

// sharedModules are the generated modules that belong to no domain.
var sharedModules = strings.Fields(`arguments blocking blocking_handles bounds calls clients defaults errors messages methods
	names registry routes telemetry typed_handles typed_keywords`)

// module is the module with the records and operations of a domain.
func module(d *descriptor.Domain) string {
	return escape(d.Name, func(name string) bool {
		return slices.Contains(reserved, name) || slices.Contains(sharedModules, name) ||
			strings.HasSuffix(name, "_methods") || strings.HasSuffix(name, "_blocking") ||
			strings.HasSuffix(name, "_options") || strings.HasSuffix(name, "_signatures")
	})
}

// methodsModule is the module with the generated methods of a domain.
func methodsModule(d *descriptor.Domain) string { return d.Name + "_methods" }

// blockingModule is the module with the generated methods of a domain for fitzwire.sync.
func blockingModule(d *descriptor.Domain) string { return d.Name + "_blocking" }
