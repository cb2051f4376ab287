package rust

import (
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/reserved"
	"github.com/fitzwire/fitz/codegen/source"
)

// Every name of the specification becomes an identifier through one of the functions in this file. Each knows the words that are taken in
// its scope. Generated code calls its own functions by path, so that no variable hides them, and hand-written code gives the clients no
// private methods.

// escape appends an underscore to a keyword or a taken name. It does the same if such a name has underscores at its end already, so two
// names never become one.
func escape(name string, taken ...string) string {
	if stem := strings.TrimRight(name, "_"); slices.Contains(reserved.RustKeywords, stem) || slices.Contains(taken, stem) {
		return name + "_"
	}
	return name
}

// member is the name of a struct's field.
func member(name string) string { return escape(name) }

// variable is the name of a parameter or variable, beside those of the generated functions.
func variable(name string) string { return escape(name, "options", "r", "request") }

// function is the name of a method, setter or accessor. It hides neither a constructor nor a method that the prelude's traits give the type.
func function(name string) string {
	return escape(name, reserved.RustMethods...)
}

// module is the name of a domain's module, beside the other generated modules.
func module(d *descriptor.Domain) string {
	return escape(d.Name, "bounds", "calls", "clients", "conventions", "defaults", "driver", "errors", "methods", "names",
		"options", "registry", "routes", "std")
}

// variant is the name of an enumeration's value or a union's form.
func variant(name string) string { return escape(source.Pascal(name), "Self") }

// usedTypes are the types and traits that generated modules name without a path.
var usedTypes = strings.Fields(`AsRef Closed CodecError Default Ends Error Feed Form From Into IntoIterator Later Message Operation Option
	Reader Record RecordCodec Refusal Request Result RouteError Self String Subscribe Traits Vec Writer`)

// typeIdentifier is the name of a type.
func typeIdentifier(name string) string { return escape(source.Pascal(name), usedTypes...) }

func typeName(r *descriptor.Record) string { return typeIdentifier(r.Full()) }

func enumName(e *descriptor.Enum) string { return typeIdentifier(e.Domain.Full(e.Name)) }

func clientName(d *descriptor.Domain) string { return source.Pascal(d.Name) + "Client" }

// constant is the name of a constant, beside the lists of all capabilities and all grammars.
func constant(name string) string {
	return escape(strings.ToUpper(strings.ReplaceAll(name, ".", "_")), "ALL", "NAMES")
}
