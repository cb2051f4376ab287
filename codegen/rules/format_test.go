package rules

import (
	"testing"

	"github.com/fitzwire/fitz/codegen/load"
)

func TestNewerRuleWarnsUntilTheFormatIsRaised(t *testing.T) {
	tree, _ := editedToy(t, "type: u64, role: opaque, doc: Passed", "type: f64, min: 0.5, max: 0.25, doc: Passed")
	spec, list, err := load.FS(tree, "spec/toy.yaml")
	if err != nil || len(list) > 0 {
		t.Fatalf("%v\n%s", err, list)
	}
	if list, err = Check(tree, spec); err != nil || len(list) != 1 {
		t.Fatalf("want one finding: %v\n%s", err, list)
	}
	rule := list[0].Rule
	introducedIn[rule] = Format
	t.Cleanup(func() { delete(introducedIn, rule) })
	for format, want := range map[int][2]int{Format - 1: {0, 1}, Format: {1, 0}} {
		spec.Format = format
		binding, err := Check(tree, spec)
		if err != nil {
			t.Fatal(err)
		}
		warnings, err := Warnings(tree, spec)
		if err != nil || [2]int{len(binding), len(warnings)} != want {
			t.Errorf("format %d: %v\nerrors: %s\nwarnings: %s", format, err, binding, warnings)
		}
	}
}
