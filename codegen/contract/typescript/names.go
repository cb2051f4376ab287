package typescript

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/internal/script"
	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/codegen/reserved"
)

// A converted name has neither $ nor _. So the prelude's names begin with $, and a name that is taken
// gets _ at its end. Linters reject a declaration that hides one of JavaScript's globals.
const (
	takenByTypes = `AggregateError Array ArrayBuffer AsyncDisposableStack Atomics BigInt BigInt64Array BigUint64Array
	Boolean DataView Date DisposableStack Error EvalError FinalizationRegistry Float16Array Float32Array Float64Array
	Function Infinity Int16Array Int32Array Int8Array Intl Iterator JSON Map Math NaN Number Object Promise Proxy
	RangeError Record ReferenceError Reflect RegExp Set SharedArrayBuffer String SuppressedError Symbol SyntaxError
	Temporal TextDecoder TextEncoder TypeError URIError Uint16Array Uint32Array Uint8Array Uint8ClampedArray WeakMap
	WeakRef WeakSet`

	takenByVariables = "atob escape exports fitz globalThis isFinite isNaN parseFloat parseInt require route typed unescape"

	// An object with the method then would pass for a promise.
	takenByMethods = "then"
)

func typeName(t *contract.Type) string    { return script.Escape(contract.Pascal(t.Name), takenByTypes) }
func unknownName(t *contract.Type) string { return "Unknown" + contract.Pascal(t.Name) }
func codecName(t *contract.Type) string   { return contract.Camel(t.Name) + "Codec" }
func anyName(e *contract.Entry) string    { return "any" + contract.Pascal(e.Name) }

func methodName(e *contract.Entry) string {
	return script.Escape(contract.Camel(e.Name), takenByMethods, reserved.TypeScriptMembers)
}

// property returns the property for the name in code of a field or a tag. An optional one that every
// object inherits would never be absent.
func property(name string) string {
	return script.Escape(contract.Camel(name), "", reserved.TypeScriptMembers)
}

// unknownProperty returns the property in which an open union keeps an unknown tag.
func unknownProperty(t *contract.Type) string { return "unknown" + contract.Pascal(t.TagCodeName()) }

// variable returns the name of a parameter, or of the contract's function. It never hides a codec.
func variable(name string) string {
	if name = contract.Camel(name); strings.HasSuffix(name, "Codec") {
		return name + "_"
	}
	return script.Escape(name, takenByVariables, reserved.TypeScriptKeywords, reserved.TypeScriptMembers)
}

// className returns the name of the class of handles. It gives way to a type, because a contract
// "mail" is likely to have a type Mail.
func className(c *contract.Contract) string {
	name := contract.Pascal(c.Name)
	isTaken := func(t *contract.Type) bool { return typeName(t) == name }
	if script.Escape(name, takenByTypes) != name || slices.ContainsFunc(c.Types, isTaken) {
		name += "Contract"
	}
	return name
}

// CheckNames reports the names that collide in TypeScript after conversion.
func CheckNames(c *contract.Contract) findings.List {
	var found findings.List
	types, methods := contract.NewScope("TypeScript", &found), contract.NewScope("TypeScript", &found)
	if len(c.Entries) > 0 {
		types.Declare(className(c), "the contract's class", c.Pos)
	}
	for _, t := range c.Types {
		what := fmt.Sprintf("type %q", t.Name)
		types.Declare(typeName(t), what, t.Pos)
		if t.Open {
			types.Declare(unknownName(t), "the unknown variant of "+what, t.Pos)
		}
		properties := contract.NewScope("TypeScript", &found)
		if t.Union != nil {
			properties.Declare(property(t.TagCodeName()), fmt.Sprintf("field %q", t.Tag), t.TagPos)
		}
		for _, f := range t.Fields {
			properties.Declare(property(f.CodeName()), fmt.Sprintf("field %q", f.Name), f.Pos)
		}
	}
	for _, e := range c.Entries {
		what := fmt.Sprintf("entry %q", e.Name)
		methods.Declare(methodName(e), what, e.Pos)
		if e.HasWildcardHandle() {
			methods.Declare(anyName(e), "the wildcard handle of "+what, e.Pos)
		}
		parameters := contract.NewScope("TypeScript", &found)
		for _, p := range e.Route.Parameters {
			parameters.Declare(variable(p.Name), fmt.Sprintf("parameter %q", p.Name), p.Pos)
		}
	}
	return found
}
