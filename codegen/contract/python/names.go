package python

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/internal/script"
	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/codegen/reserved"
)

// A converted name never begins or ends with an underscore. So the prelude's names begin with one,
// and a name that is taken gets one at its end. Linters reject the names l, I and O.
const (
	// The builtins are those that the prelude uses.
	takenByTypes = "False None True I O Callable Exception OverflowError RecursionError UnicodeEncodeError ValueError"

	// A field would hide a type in the annotations of its class. A dataclass takes mro for a default.
	takenByFields = "l self mro bool bytes datetime dict float int list str"

	takenByMethods    = "l bool fitzwire str"
	takenByParameters = "l self fitzwire reject_undecodable route"
)

func escape(name, taken string) string { return script.Escape(name, taken, reserved.PythonKeywords) }

func typeName(t *contract.Type) string    { return escape(contract.Pascal(t.Name), takenByTypes) }
func unknownName(t *contract.Type) string { return "Unknown" + contract.Pascal(t.Name) }
func codecName(t *contract.Type) string   { return strings.ToUpper(contract.Snake(t.Name)) + "_CODEC" }
func fieldName(f *contract.Field) string  { return escape(contract.Snake(f.CodeName()), takenByFields) }
func methodName(e *contract.Entry) string { return escape(contract.Snake(e.Name), takenByMethods) }
func anyName(e *contract.Entry) string    { return "any_" + contract.Snake(e.Name) }

func parameterName(p *contract.Parameter) string {
	return escape(contract.Snake(p.Name), takenByParameters)
}

// classNames returns the names of the classes of handles, for the async and the blocking client. They
// give way to a type, because a contract "mail" is likely to have a type Mail.
func classNames(c *contract.Contract) (async, blocking string) {
	name := contract.Pascal(c.Name)
	isTaken := func(t *contract.Type) bool { return typeName(t) == name || typeName(t) == "Sync"+name }
	if escape(name, takenByTypes) != name || slices.ContainsFunc(c.Types, isTaken) {
		name += "Contract"
	}
	return name, "Sync" + name
}

// moduleName returns a name under which the file can be imported.
func moduleName(c *contract.Contract) string {
	name := contract.Snake(c.Name)
	if escape(name, takenModules) != name {
		name += "_contract"
	}
	return name
}

// CheckNames reports the names that collide in Python after conversion. Fields, parameters and codecs
// cannot, because the loader rejects two names with the same words.
func CheckNames(c *contract.Contract) findings.List {
	var found findings.List
	module, methods := contract.NewScope("Python", &found), contract.NewScope("Python", &found)
	if len(c.Entries) > 0 {
		async, blocking := classNames(c)
		module.Declare(async, "the contract's class", c.Pos)
		module.Declare(blocking, "the contract's blocking class", c.Pos)
	}
	for _, t := range c.Types {
		what := fmt.Sprintf("type %q", t.Name)
		module.Declare(typeName(t), what, t.Pos)
		if t.Open {
			module.Declare(unknownName(t), "the unknown variant of "+what, t.Pos)
		}
	}
	for _, e := range c.Entries {
		what := fmt.Sprintf("entry %q", e.Name)
		methods.Declare(methodName(e), what, e.Pos)
		if e.HasWildcardHandle() {
			methods.Declare(anyName(e), "the wildcard handle of "+what, e.Pos)
		}
	}
	return found
}
