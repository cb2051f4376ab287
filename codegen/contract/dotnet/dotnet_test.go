package dotnet

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/contract"
)

// conformance/contracts compiles and runs the generated code.

func TestATypeKeepsTheNameOfALibraryType(t *testing.T) {
	hiding := &contract.Type{Kind: contract.Object, Name: "Type", Description: "<b> & $Type"}
	file, err := Generate(&contract.Contract{Name: "shop", Types: []*contract.Type{hiding}})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"/// <summary>&lt;b&gt; &amp; $Type</summary>\npublic sealed record Type\n",
		"ref Utf8JsonReader reader, global::System.Type type",
	} {
		if !strings.Contains(string(file.Content), want) {
			t.Errorf("the file lacks %q:\n%s", want, file.Content)
		}
	}
}

func TestCollisions(t *testing.T) {
	union := &contract.Type{Kind: contract.Union, Name: "Event", Open: true}
	fields := []*contract.Field{{Name: "a1"}, {Name: "a_1"}}
	parameters := []*contract.Parameter{{Name: "p1"}, {Name: "p_1"}}
	for want, c := range map[string]contract.Contract{
		"becomes UnknownEvent": {Types: []*contract.Type{union, {Name: "unknown_event"}}},
		"becomes ShopContract": {Types: []*contract.Type{{Name: "ShopContract"}}},
		`field "a_1"`:          {Types: []*contract.Type{{Name: "A", Fields: fields}}},
		`field "@a1"`:          {Types: []*contract.Type{{Name: "A", Union: union, Tag: "@a1", Fields: fields[:1]}}},
		`value "a-b"`:          {Types: []*contract.Type{{Name: "A", Values: []contract.Value{{Text: "a b"}, {Text: "a-b"}}}}},
		"becomes p1":           {Entries: []*contract.Entry{{Name: "a", Route: contract.Route{Parameters: parameters}}}},
		"becomes AnyA": {Entries: []*contract.Entry{
			{Name: "any_a"}, {Name: "a", Route: contract.Route{Parameters: parameters[:1]}},
		}},
	} {
		c.Name = "shop"
		if found := CheckNames(&c); len(found) != 1 || !strings.Contains(found.String(), want) {
			t.Errorf("want one finding with %q, got:\n%s", want, found)
		}
	}
}
