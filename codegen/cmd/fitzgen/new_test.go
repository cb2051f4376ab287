package main

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// treeWithOwnSpec changes to a source tree in which the spec is a copy, and the folders that get a new domain's files are
// the tree's own. Everything below them, and everything else, links to the project.
func treeWithOwnSpec(t *testing.T) {
	t.Helper()
	from, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	if err := os.CopyFS("spec", os.DirFS(filepath.Join(from, "spec"))); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"conformance/scenarios", "conformance", "broker", "."} {
		entries, err := os.ReadDir(filepath.Join(from, dir))
		if err == nil {
			err = os.MkdirAll(dir, 0o755)
		}
		for _, entry := range entries {
			name := filepath.Join(dir, entry.Name())
			if _, missing := os.Lstat(name); missing != nil && err == nil {
				err = os.Symlink(filepath.Join(from, name), name)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// ownFiles returns the files of that tree, without the links.
func ownFiles(t *testing.T) map[string]string {
	t.Helper()
	own := map[string]string{}
	err := filepath.WalkDir(".", func(name string, entry os.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			own[name+"/"] = ""
		} else if err == nil && entry.Type().IsRegular() {
			var content []byte
			content, err = os.ReadFile(name)
			own[name] = string(content)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return own
}

// TestDomainTutorial in internal/dev/doctest builds and runs such a domain.
func TestNewDomainTakesTheNextFreeNumbers(t *testing.T) {
	treeWithOwnSpec(t)
	index := ownFiles(t)["spec/fitz.yaml"]
	for _, name := range []string{"gaugeone", "gaugetwo"} { // the second must fit beside the first, or it is rejected
		fitzgen(t, exitOK, "new", "domain", name)
		index += "    - domains/" + name + ".yaml\n"
	}
	own := ownFiles(t)
	if own["spec/fitz.yaml"] != index {
		t.Errorf("the index is\n%s", own["spec/fitz.yaml"])
	}
	for _, want := range []string{"\nnumber: 2", "message: 2", "{from: 2", "{bit: "} {
		_, first, _ := strings.Cut(own["spec/domains/gaugeone.yaml"], want)
		_, second, _ := strings.Cut(own["spec/domains/gaugetwo.yaml"], want)
		if len(first) < 2 || len(second) < 2 || first[:2] >= second[:2] {
			t.Errorf("after %q the domains have %.6q and %.6q", want, first, second)
		}
	}
}

func TestRejectedDomainChangesNothing(t *testing.T) {
	treeWithOwnSpec(t)
	reject := func(code int, name, reason string) {
		t.Helper()
		before := ownFiles(t)
		var out, log bytes.Buffer
		got := run([]string{"new", "domain", name}, &out, &log)
		if got != code || out.Len() > 0 || strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), reason) {
			t.Errorf("%q: exit code %d, want %d and one line with %q\n%s%s", name, got, code, reason, &out, &log)
		}
		if !maps.Equal(before, ownFiles(t)) {
			t.Fatalf("%q has changed the tree", name)
		}
	}
	for name, reason := range map[string]string{
		"../x": "lower-case letters", "rate_limit": "lower-case letters", "s3": "lower-case letters",
		"main": "go command has its own meaning", "queue": "has a domain of that name", "store": "broker/store exists",
		"observer": "conformance/scenarios/observer exists", "lifecycle": "among the capabilities, lifecycle collides",
	} {
		reject(exitUsage, name, reason)
	}

	// The last file cannot be created, so the others are removed again.
	write := func(name, content string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("spec/fitz.yaml.new", "somebody's draft")
	reject(exitFailure, "gauge", "fitz.yaml.new")

	write("spec/fitz.yaml", strings.Replace(ownFiles(t)["spec/fitz.yaml"], "{from: 48, to: 63}", "{from: 16, to: 17}", 1))
	reject(exitUsage, "gauge", "no capability bit from 16 to 17 is free")
}

func TestNewDomainReportsTheFindingsOfTheSpecAsItIs(t *testing.T) {
	treeWithOwnSpec(t)
	broken := strings.Replace(ownFiles(t)["spec/errors.yaml"], "code: 3006,", "code: 3005,", 1)
	if err := os.WriteFile("spec/errors.yaml", []byte(broken), 0o644); err != nil {
		t.Fatal(err)
	}
	if out := fitzgen(t, exitFindings, "new", "domain", "gauge"); !strings.HasPrefix(out, "spec/errors.yaml:") {
		t.Error(out)
	}
}
