package dotnet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/codegen/reserved"
)

// helpers are the types of the preludes.
var helpers = []string{
	"ContractEnum", "ContractJson", "ContractNumber", "ContractRoute", "ContractString", "ContractTime", "ContractUnion",
	"ContractMember", "ContractUnknown", "UnionTag", "UnionTagAttribute", "UnionVariant", "UnionVariantAttribute",
}

// usedNamespaces are the names that a namespace would merge with, or hide from the whole program.
var usedNamespaces = []string{"Console", "Fitzwire", "Microsoft", "Program", "System", "Task"}

// escape converts a name to Pascal case. It appends an underscore to a taken name, and puts one before
// a digit. No converted name has an underscore, so this never causes a collision.
func escape(name string, taken ...string) string {
	switch name = contract.Pascal(name); {
	case slices.Contains(taken, name):
		return name + "_"
	case name[0] <= '9':
		return "_" + name
	}
	return name
}

func namespaceName(c *contract.Contract) string {
	name := escape(c.Name, usedNamespaces...)
	if namespaceOf(name) != "" && (c.HasJSON() || !slices.Contains(strings.Fields(jsonTypes), name)) {
		return name + "_"
	}
	return name
}

func handlesName(c *contract.Contract) string { return contract.Pascal(c.Name) + "Contract" }

// typeName also avoids the members that the compiler gives a record, as none may have its type's name.
func typeName(t *contract.Type) string {
	name := escape(t.Name, helpers...)
	if slices.Contains(reserved.CSharpMembers, name) {
		return name + "_"
	}
	return name
}

// unknownName is the record for the unknown variants of an open union.
func unknownName(t *contract.Type) string { return "Unknown" + contract.Pascal(t.Name) }

// memberName is the name of a property or method of the type called owner.
func memberName(name, owner string) string {
	name = escape(name, reserved.CSharpMembers...)
	if name == owner {
		return name + "_"
	}
	return name
}

func valueName(v contract.Value) string { return escape(v.CodeName(), reserved.CSharpMembers...) }

// methodName also avoids the helpers that the methods call.
func methodName(c *contract.Contract, name string) string {
	if name = memberName(name, handlesName(c)); slices.Contains(helpers, name) {
		return name + "_"
	}
	return name
}

func wildcardName(c *contract.Contract, e *contract.Entry) string {
	if name := "Any" + contract.Pascal(e.Name); name != handlesName(c) {
		return name
	}
	return handlesName(c) + "_"
}

func parameterName(p *contract.Parameter) string {
	name := contract.Camel(p.Name)
	if slices.Contains(reserved.CSharpKeywords, name) {
		return "@" + name
	}
	return name
}

// CheckNames reports the names that collide in C# after conversion.
func CheckNames(c *contract.Contract) findings.List {
	var found findings.List
	scope := func(taken ...string) *contract.Scope { return contract.NewScope(".NET", &found, taken...) }
	types := scope(handlesName(c))
	for _, t := range c.Types {
		name := typeName(t)
		types.Declare(name, fmt.Sprintf("type %q", t.Name), t.Pos)
		if t.Open {
			types.Declare(unknownName(t), fmt.Sprintf("the unknown variant of %q", t.Name), t.Pos)
		}
		members := scope()
		for _, v := range t.Values {
			members.Declare(valueName(v), fmt.Sprintf("value %q", v.Text), v.Pos)
		}
		if t.Union != nil {
			members.Declare(memberName(t.TagCodeName(), name), fmt.Sprintf("field %q", t.Tag), t.TagPos)
		}
		for _, field := range t.Fields {
			members.Declare(memberName(field.CodeName(), name), fmt.Sprintf("field %q", field.Name), field.Pos)
		}
	}
	methods := scope()
	for _, e := range c.Entries {
		methods.Declare(methodName(c, e.Name), fmt.Sprintf("entry %q", e.Name), e.Pos)
		if e.HasWildcardHandle() {
			methods.Declare(wildcardName(c, e), fmt.Sprintf("the wildcard handle of %q", e.Name), e.Pos)
		}
		parameters := scope()
		for _, p := range e.Route.Parameters {
			parameters.Declare(parameterName(p), fmt.Sprintf("parameter %q", p.Name), p.Pos)
		}
	}
	return found
}
