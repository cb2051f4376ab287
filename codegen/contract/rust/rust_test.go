package rust

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/contract"
)

// conformance/contracts compiles and runs the generated code.

func TestDescriptionsAreNoMarkdown(t *testing.T) {
	for word, want := range map[string]string{
		"```":          "\\`\\`\\`",
		"~~~":          `\~\~\~`,
		"[link]":       `\[link\]`,
		"<b>":          `\<b>`,
		"https://a.b":  `https\://a.b`,
		"_a_":          `\_a\_`,
		"#":            `\#`,
		"12.":          `12\.`,
		"snake_case.":  "snake_case.",
		"1.5-fold:":    "1.5-fold:",
		`back\slash&a`: `back\\slash\&a`,
	} {
		if got := plainWord(word); got != want {
			t.Errorf("%s: got %s, want %s", word, got, want)
		}
	}
}

func TestHeaderNamesOnlyTheDependenciesInUse(t *testing.T) {
	for kind, want := range map[contract.Kind]string{
		contract.String: "fitzwire serde", contract.Time: "fitzwire serde chrono",
		contract.JSON: "fitzwire serde serde_json",
	} {
		field := &contract.Field{Name: "a", Type: &contract.Type{Kind: kind}}
		object := &contract.Type{Kind: contract.Object, Name: "A", Fields: []*contract.Field{field}}
		file, err := Generate(&contract.Contract{Name: "shop", Types: []*contract.Type{object}})
		if err != nil {
			t.Fatal(err)
		}
		var crates []string
		for _, after := range strings.Split(string(file.Content), "cargo add ")[1:] {
			crates = append(crates, strings.Fields(after)[0])
		}
		if got := strings.Join(crates, " "); got != want {
			t.Errorf("%s: got %s, want %s", kind, got, want)
		}
	}
}

func TestCollisions(t *testing.T) {
	object := func(name string, fields ...*contract.Field) *contract.Type {
		return &contract.Type{Kind: contract.Object, Name: name, Fields: fields}
	}
	route := func(parameters ...*contract.Parameter) contract.Route { return contract.Route{Parameters: parameters} }
	for want, c := range map[string]contract.Contract{
		"becomes SentAt":       {Types: []*contract.Type{object("SentAt"), object("sent_at")}},
		"becomes ShopContract": {Types: []*contract.Type{object("shop_contract")}},
		"becomes a_b":          {Types: []*contract.Type{object("A", &contract.Field{Name: "aB"}, &contract.Field{Name: "a-b"})}},
		"becomes _2x":          {Types: []*contract.Type{{Name: "A", Values: []contract.Value{{Text: "2x"}, {Text: "+2x"}}}}},
		"becomes any_a":        {Entries: []*contract.Entry{{Name: "any-a"}, {Name: "a", Route: route(&contract.Parameter{Name: "p"})}}},
		"becomes type_": {Entries: []*contract.Entry{
			{Name: "a", Route: route(&contract.Parameter{Name: "type"}, &contract.Parameter{Name: "type_"})},
		}},
	} {
		c.Name = "shop"
		if found := CheckNames(&c); len(found) != 1 || !strings.Contains(found.String(), want) {
			t.Errorf("want one finding with %q, got:\n%s", want, found)
		}
	}
}
