package main

import (
	"io"
	"slices"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/budget"
	"github.com/fitzwire/fitz/internal/dev/passes"
)

func TestSurfaceIsReadAgainAfterAnEditOfItsInputs(t *testing.T) {
	tree(t)
	t.Setenv(passes.StoreVariable, t.TempDir())
	writeFile(t, budget.File, "surfaces: {go: {ignores: [sdk-templates/dotnet/]}, dotnet: {ignores: [sdk-templates/go/]}}")
	known := map[string][]line{}
	for _, step := range []struct {
		what, mode, old, new string
		read                 []string
	}{
		{"the first run", "true", "", "", []string{"go", "dotnet"}},
		{"no edit", "true", "", "", nil},
		{"an edit of one SDK", "true", "1500ms", "1501ms", []string{"go"}},
		{"REUSE=false", "false", "", "", []string{"go", "dotnet"}},
		{"a run outside of CI", "", "", "", []string{"go", "dotnet"}},
	} {
		t.Setenv(passes.ReuseVariable, step.mode)
		writeSamples(t, step.old, step.new)
		earlier, err := newReuse(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		c := command{out: io.Discard, reuse: earlier}
		apis, err := c.readSDKs(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var read []string
		for _, a := range apis {
			if !a.reused {
				read, known[a.Name] = append(read, a.Name), a.lines
			} else if !slices.Equal(a.lines, known[a.Name]) {
				t.Errorf("%s: %s is reused as %q, but was read as %q", step.what, a.Name, a.lines, known[a.Name])
			}
		}
		if !slices.Equal(read, step.read) {
			t.Errorf("%s reads %v, want %v", step.what, read, step.read)
		}
	}
}
