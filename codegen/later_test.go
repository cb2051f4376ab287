package codegen

import (
	"os"
	"path"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/overlay"
	"github.com/fitzwire/fitz/codegen/rules"
	"github.com/fitzwire/fitz/codegen/rust"
)

// Before format 3, two variants may each have a later field of one name. Here an append's priority
// needs stream_control, and a send's priority needs job_control.
const twoPriorities = `@ fitz.yaml
- format: 3                          # of the specification language; a rule of a newer format only warns
+ format: 2

@ domains/commit.yaml
-       send:
+           - {name: priority, type: i32, needs: stream_control, presence: flag, doc: A namesake.}
+       send:
`

func TestLaterFieldTravelsOnlyInTheCarrierOfItsCapability(t *testing.T) {
	tree := overlay.New(os.DirFS(root))
	if err := tree.Edit("spec", twoPriorities); err != nil {
		t.Fatal(err)
	}
	spec, list, err := load.FS(tree, "spec/fitz.yaml")
	if err != nil || len(list) > 0 {
		t.Fatalf("%v\n%v", err, list)
	}
	if list, err := rules.Check(tree, spec); err != nil || len(list) > 0 {
		t.Fatalf("%v\n%v", err, list)
	}
	p, err := descriptor.New(spec)
	if err != nil {
		t.Fatal(err)
	}
	files, err := rust.Print(p)
	if err != nil {
		t.Fatal(err)
	}
	var code string
	for _, f := range files {
		if path.Base(f.Path) == "commit.rs" {
			code = string(f.Content)
		}
	}
	for element, variant := range map[string]string{"CommitPartJobControl": "Append", "CommitPartStreamControl": "Send"} {
		_, block, _ := strings.Cut(code, "impl Later for "+element+" {")
		block, _, _ = strings.Cut(block, "\n}")
		if !strings.Contains(block, "CommitPart::"+variant+"(_) => None,") {
			t.Errorf("%s carries a field of %s:%s", element, variant, block)
		}
	}
}
