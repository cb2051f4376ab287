package mutants

import (
	"context"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/conformance/scenario"
	"github.com/fitzwire/fitz/internal/dev/change"
)

// Changes is what differs between a revision and the working tree.
type Changes struct {
	Since string   // the revision
	Files []string // changed, added and removed files, below the root, with slashes; files that are not tracked yet included
	Old   []Mutant // the list at the revision; nil when there was none
}

// Since finds what differs from a revision, as change.Since does.
func Since(ctx context.Context, root, revision string) (*Changes, error) {
	files, revision, err := change.Since(ctx, root, revision)
	if err != nil {
		return nil, err
	}
	c := &Changes{Since: revision, Files: files}
	if text, err := change.Before(ctx, root, revision, File); err == nil {
		c.Old, _ = parse([]byte(text)) // a list that was wrong then counts as none
	}
	return c, nil
}

// Touched returns the faults that a change can concern: those in a package of which a source was changed, those whose scenario was changed,
// and those whose entry in the list is new or another. When the suite itself was changed, those of Quick are added.
func Touched(list []Mutant, scenarios []*scenario.Scenario, c *Changes) []Mutant {
	packages, files, suite := map[string]bool{}, map[string]bool{}, false
	for _, name := range c.Files {
		files[name] = true
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		packages[path.Dir(name)] = true
		suite = suite || strings.HasPrefix(name, "conformance/")
	}
	wanted := map[string]bool{}
	if suite {
		for _, m := range Quick(list) {
			wanted[m.ID] = true
		}
	}
	for _, m := range list {
		touched := slices.ContainsFunc(m.Edits, func(e Edit) bool { return packages[path.Dir(e.File)] })
		for _, sc := range scenarios {
			touched = touched || slices.Contains(m.KilledBy, sc.ID) && files[path.Join("conformance/scenarios", sc.File)]
		}
		same := slices.ContainsFunc(c.Old, func(old Mutant) bool { return reflect.DeepEqual(old, m) })
		wanted[m.ID] = wanted[m.ID] || touched || files[File] && !same
	}
	return slices.DeleteFunc(slices.Clone(list), func(m Mutant) bool { return !wanted[m.ID] })
}

// Quick returns one fault of every package that has some: enough to see that faults are still noticed at all.
func Quick(list []Mutant) []Mutant {
	seen := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(list), func(m Mutant) bool {
		dir := path.Dir(m.Edits[0].File)
		if seen[dir] {
			return true
		}
		seen[dir] = true
		return false
	})
}
