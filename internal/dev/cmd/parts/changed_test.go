//go:build unix

package main

import (
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/budget"
)

// enterCommittedClone enters a new repository whose only commit has the project's own budget.
func enterCommittedClone(t *testing.T) {
	text, err := os.ReadFile("../../../../" + budget.File)
	must(t, err)
	enterClone(t, "[]")
	write(t, budget.File, string(text))
	for _, line := range []string{"add .", "commit -m one"} {
		args := strings.Fields("-c user.name=n -c user.email=n@example.com -c commit.gpgsign=false " + line)
		must(t, exec.Command("git", args...).Run())
	}
}

func TestChangeSelectsTheTestsOfItsOwnFiles(t *testing.T) {
	enterCommittedClone(t)
	for files, want := range map[string]string{
		"broker/queue/x.go docs/x.md":                                     "",
		"sdk-templates/go/fitz/x.go generated/go/fitz/x.go":               "",
		"sdk-templates/python/x.py generated/MANIFEST.gen.json":           "unit:python",
		"generated/rust/x.rs generated/dotnet/x.cs":                       "unit:rust unit:dotnet",
		"sdk-templates/typescript/x broker/page/static/page.js":           "unit:typescript",
		"broker/page/src/x.ts broker/page/static/page.js":                 "page:test",
		"tools/connect/x.go":                                              "test:connectors:ci",
		"sdk-templates/go/adapters/x.go tools/zmq/x internal/dev/peers/x": "test:adapters test:zmq test:peers:ci",
	} {
		for file := range strings.FieldsSeq(files) {
			write(t, file, "")
		}
		var out strings.Builder
		parts, err := newRunner(&out).planChanged(t.Context(), "HEAD")
		must(t, err)
		var got []string
		for _, p := range parts {
			got = append(got, p.Task)
			expect(t, files, out.String(), "chosen "+p.Task)
			if !slices.Contains(p.environ, "SINCE=HEAD") {
				t.Errorf("%s is not told the revision: %q", p.Task, p.environ)
			}
		}
		if want := strings.Fields("check:drift test:affected " + want); !slices.Equal(got, want) {
			t.Errorf("%s selects %q, want %q", files, got, want)
		}
		for file := range strings.FieldsSeq(files) {
			must(t, os.Remove(file))
		}
	}
}

func TestNoChangeSelectsNothingAndSaysSo(t *testing.T) {
	enterCommittedClone(t)
	var out strings.Builder
	parts, err := newRunner(&out).planChanged(t.Context(), "HEAD")
	if err != nil || len(parts) > 0 || !strings.Contains(out.String(), "no file differs from HEAD") {
		t.Errorf("%v, %v, %q", parts, err, &out)
	}
}

func TestUnknownRevisionIsAnError(t *testing.T) {
	enterCommittedClone(t)
	if _, err := newRunner(io.Discard).planChanged(t.Context(), "misspelt"); err == nil {
		t.Error("the revision is accepted")
	}
}
