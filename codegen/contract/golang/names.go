package golang

import (
	"fmt"
	"go/token"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/findings"
)

// initialisms are the words that Go writes in capitals. The list must not grow, because that would
// rename identifiers in users' programs.
var initialisms = []string{
	"acl", "amqp", "api", "ascii", "cpu", "css", "csv", "db", "dns", "eof", "guid", "html", "http", "https", "id", "ip",
	"json", "jwt", "kv", "pdf", "qps", "ram", "rpc", "sdk", "sku", "sla", "sms", "smtp", "sql", "ssh", "tcp", "tls", "ttl",
	"udp", "ui", "uid", "uri", "url", "utc", "utf8", "uuid", "vm", "xml",
}

// The names that each scope cannot use as they are.
var (
	takenPackages = []string{"documentation", "init", "main"} // none of these can be imported
	takenTypes    = []string{"Handles", "New"}
	takenFields   = []string{"MarshalJSON", "UnmarshalJSON"}
	takenLocals   = []string{"h", "segment", "string", "typed"}

	// go vet requires a standard signature of these methods.
	takenMethods = []string{
		"GobDecode", "GobEncode", "MarshalJSON", "MarshalXML", "ReadByte", "ReadRune", "UnmarshalJSON", "UnmarshalXML",
		"UnreadByte", "UnreadRune", "WriteByte",
	}
)

// unknownField is the last field of each struct, which has its unknown members. It is exported so that
// programs can clear it, and so that go-cmp and gob accept it. No field of a contract can have this name.
const unknownField = "Unknown_"

// exported converts message_id to MessageID, and image_urls to ImageURLs.
func exported(name string) string { return capitalize(contract.Words(name)) }

func capitalize(words []string) string {
	var b strings.Builder
	for _, word := range words {
		switch singular := strings.TrimSuffix(word, "s"); {
		case slices.Contains(initialisms, word):
			b.WriteString(strings.ToUpper(word))
		case slices.Contains(initialisms, singular):
			b.WriteString(strings.ToUpper(singular) + "s")
		default:
			b.WriteString(strings.ToUpper(word[:1]) + word[1:])
		}
	}
	return b.String()
}

// escape appends an underscore to a name that is a keyword or taken. No other name ends in one.
func escape(name string, taken []string) string {
	if token.IsKeyword(name) || slices.Contains(taken, name) {
		return name + "_"
	}
	return name
}

// packageName converts order-flow to orderflow. It has no underscore, so that no file is named like
// a test or for one platform.
func packageName(c *contract.Contract) string {
	name := strings.Join(contract.Words(c.Name), "")
	if token.IsKeyword(name) || slices.Contains(takenPackages, name) {
		return name + "contract"
	}
	return name
}

func typeName(t *contract.Type) string   { return escape(exported(t.Name), takenTypes) }
func fieldName(f *contract.Field) string { return escape(exported(f.CodeName()), takenFields) }
func methodName(e *contract.Entry) string {
	return escape(exported(e.Name), takenMethods)
}

func wildcardMethodName(e *contract.Entry) string { return "Any" + exported(e.Name) }
func variantName(union *contract.Type) string     { return exported(union.Name) + "Variant" }
func unknownName(union *contract.Type) string     { return "Unknown" + exported(union.Name) }

func constantName(enum *contract.Type, v contract.Value) string {
	return escape(exported(enum.Name)+exported(v.CodeName()), takenTypes)
}

func parameterName(p *contract.Parameter) string {
	words := contract.Words(p.Name)
	return escape(words[0]+capitalize(words[1:]), takenLocals)
}

// CheckNames reports the names that collide in Go after conversion.
func CheckNames(c *contract.Contract) findings.List {
	var found findings.List
	scope := func() *contract.Scope { return contract.NewScope("Go", &found) }
	file := scope()
	for _, t := range c.Types {
		file.Declare(typeName(t), fmt.Sprintf("type %q", t.Name), t.Pos)
	}
	for _, t := range c.Types {
		for _, v := range t.Values {
			file.Declare(constantName(t, v), fmt.Sprintf("value %q of %s", v.Text, t.Name), v.Pos)
		}
		if t.Kind == contract.Union {
			file.Declare(variantName(t), "the interface of the variants of "+t.Name, t.Pos)
		}
		if t.Open {
			file.Declare(unknownName(t), "the unknown variant of "+t.Name, t.Pos)
		}
		fields := scope()
		for _, f := range t.Fields {
			fields.Declare(fieldName(f), fmt.Sprintf("field %q", f.Name), f.Pos)
		}
	}
	methods := scope()
	for _, e := range c.Entries {
		methods.Declare(methodName(e), fmt.Sprintf("entry %q", e.Name), e.Pos)
		if e.HasWildcardHandle() {
			methods.Declare(wildcardMethodName(e), fmt.Sprintf("the wildcard handle of %q", e.Name), e.Pos)
		}
		parameters := scope()
		for _, p := range e.Route.Parameters {
			parameters.Declare(parameterName(p), fmt.Sprintf("parameter %q", p.Name), p.Pos)
		}
	}
	return found
}
