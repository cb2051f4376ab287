package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/rules"
	"github.com/fitzwire/fitz/codegen/selftest"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

// treeOf writes the files of a commit to a temporary folder.
func treeOf(t *testing.T, commit string) string {
	t.Helper()
	dir := t.TempDir()
	if err := releases.Unpack(root, commit, dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Users extend the last release's specification with domains of their own, so whatever its fitzgen accepted must stay valid.
func TestReleasedSpecsAreAccepted(t *testing.T) {
	const fixtures = "codegen/testdata/badspecs"
	release, err := releases.Last(root)
	if err != nil {
		t.Fatal(err)
	}
	tree := treeOf(t, release.Commit)
	index := filepath.Join(tree, "spec/fitz.yaml")
	fitzgen(t, exitOK, "check", "--spec", index)
	spec, _, err := load.Load(index)
	if err != nil {
		t.Fatal(err)
	}
	for _, rule := range rules.All() {
		if _, err := os.Stat(filepath.Join(tree, fixtures, rule.ID)); err != nil {
			if rule.Binding(spec) {
				t.Errorf("the release lacks the rule %s, so it needs a format above %d", rule.ID, spec.Format)
			}
			continue
		}
		fixture, err := selftest.ReadFixture(os.DirFS(tree), fixtures, rule.ID)
		if err != nil {
			t.Fatal(err)
		}
		if len(fixture.Good) > 0 {
			t.Errorf("the valid fixture of %s is rejected:\n%s", rule.ID, fixture.Good)
		}
	}
}

// A warning must not let the project's own specification break a rule.
func TestProjectHasTheNewestFormat(t *testing.T) {
	spec, _, err := load.Load(project)
	if err != nil {
		t.Fatal(err)
	}
	if spec.Format != rules.Format {
		t.Errorf("the format is %d, want %d", spec.Format, rules.Format)
	}
}
