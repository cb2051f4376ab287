package rules

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/model"
)

const specDir = "../../spec"

// The specification of the project has no finding.
func TestProject(t *testing.T) {
	spec, list, err := load.Load(specDir + "/fitz.yaml")
	if err != nil {
		t.Fatal(err)
	}
	more, err := Check(load.Disk(), spec)
	if err != nil {
		t.Fatal(err)
	}
	if list = append(list, more...); len(list) > 0 {
		t.Errorf("findings:\n%s", list)
	}
}

// The first line of every spec file tells editors its schema.
func TestEditorsFindTheSchema(t *testing.T) {
	first := regexp.MustCompile(`^# yaml-language-server: \$schema=(\S+)\n`)
	files := map[string]string{"fitz": "index"}
	check := func(name string, d os.DirEntry, err error) error {
		if name == filepath.Join(specDir, "released") {
			return filepath.SkipDir // frozen copies, which nobody edits
		}
		if err != nil || filepath.Ext(name) != ".yaml" {
			return err
		}
		kind := strings.TrimSuffix(d.Name(), ".yaml")
		if filepath.Base(filepath.Dir(name)) == "domains" {
			kind = "domain"
		}
		if other, ok := files[kind]; ok {
			kind = other
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		m := first.FindSubmatch(text)
		if m == nil || filepath.Join(filepath.Dir(name), string(m[1])) != filepath.Join(specDir, "schema", kind+".schema.json") {
			t.Errorf("%s does not start with the line of its schema: %q", name, m)
		}
		return nil
	}
	if err := filepath.WalkDir(specDir, check); err != nil {
		t.Fatal(err)
	}
}

// Every rule has its purpose, once.
func TestTable(t *testing.T) {
	seen := map[string]bool{}
	id := regexp.MustCompile(`^[A-Z]+(_[A-Z]+)*$`)
	for _, r := range All() {
		if !id.MatchString(r.ID) || seen[r.ID] || !strings.HasSuffix(r.Purpose, ".") || r.check == nil {
			t.Errorf("rule %+v", r)
		}
		seen[r.ID] = true
	}
}

// A rule looks at whatever the loader could make of broken files and never fails on it: an empty specification has findings, not a panic.
func TestRulesTakeIncompleteSpecs(t *testing.T) {
	list, err := Check(load.Disk(), &model.Spec{Domains: []*model.Domain{{Operations: []*model.Operation{{}}, Messages: []*model.Message{{}}}}})
	if err != nil {
		t.Fatal(err)
	}
	if len(list) == 0 {
		t.Error("no findings")
	}
}

// Structs that contain each other many times over, in a circle or not, cost no more than their number.
func TestNestedStructsAreCheap(t *testing.T) {
	for name, circle := range map[string]bool{"circle": true, "no circle": false} {
		t.Run(name, func(t *testing.T) {
			const depth = 60
			d := &model.Domain{}
			for i := range depth {
				next := fmt.Sprintf("s%d", i+1)
				if i == depth-1 {
					next = map[bool]string{true: "s0", false: "u8"}[circle]
				}
				twice := []*model.Field{{Named: model.Named{Name: "a"}, Type: next}, {Named: model.Named{Name: "b"}, Type: next}}
				d.Structs = append(d.Structs, &model.Struct{Named: model.Named{Name: fmt.Sprintf("s%d", i)}, Fields: twice})
			}
			outer := []*model.Field{{Named: model.Named{Name: "x"}, Type: "s0"}, {Named: model.Named{Name: "y"}, Type: "list<s0>", Elem: "s0", Form: "counted", Count: "u32"}}
			d.Operations = []*model.Operation{{Request: outer, Reply: outer, ReadOnly: true}}
			spec := &model.Spec{Domains: []*model.Domain{d}, Bounds: []*model.Bound{{Named: model.Named{Name: "max"}, Default: 1 << 16}}}
			spec.Wire.Framing.LengthMax, spec.Wire.Framing.ReplyMax = "max", "max"
			list, err := Check(load.Disk(), spec)
			if err != nil {
				t.Fatal(err)
			}
			if list.Has("STRUCT_CYCLE") != circle {
				t.Errorf("findings:\n%s", list)
			}
		})
	}
}
