package rust

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
)

// readers adds the implementations of Deserialize for objects and unions. Derived ones would drop
// unknown members, or round their numbers. Each is a macro call in braces, which rustfmt leaves alone.
func (f *file) readers(c *contract.Contract) {
	has := func(kind contract.Kind) bool {
		return slices.ContainsFunc(c.Types, func(t *contract.Type) bool { return t.Kind == kind })
	}
	if has(contract.Object) {
		f.WriteString(objectPrelude)
	}
	if has(contract.Union) {
		f.WriteString(unionPrelude)
	}
	for _, t := range c.Types {
		switch t.Kind {
		case contract.Object:
			f.objectReader(t)
		case contract.Union:
			f.unionReader(t)
		}
	}
}

// objectReader reads an object's declared members through a private copy of its fields.
func (f *file) objectReader(t *contract.Type) {
	f.P("\n#[derive(Deserialize)]")
	f.serde(0, "remote = "+quote(typeName(t)))
	fields := f.structure("struct "+readerName(t), t.Fields, false)

	tag := "None"
	if t.Union != nil {
		tag = "Some((" + quote(t.Tag) + ", " + quote(t.TagValue) + "))"
	}
	var retired []string
	for _, name := range t.Retired {
		retired = append(retired, quote(name.Text))
	}
	start := fmt.Sprintf("%s, %s, %s, &[%s];", typeName(t), readerName(t), tag, strings.Join(retired, ", "))
	f.P("\nobject! { %s }", strings.Join(append([]string{start}, fields...), " "))
}

func (f *file) unionReader(t *contract.Type) {
	var arms []string
	for _, v := range t.Variants {
		arms = append(arms, quote(v.TagValue)+" => "+variantName(v))
	}
	unknown := ""
	if t.Open {
		unknown = "; Unknown"
	}
	f.P("\nunion! { %s, %s; %s%s }", typeName(t), quote(t.Tag), strings.Join(arms, ", "), unknown)
}
