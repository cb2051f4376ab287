package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

// firstScaffoldRelease is the first release with fitzgen new domain.
const firstScaffoldRelease = "0.3.0"

// Users keep the files that a release's fitzgen new domain wrote. With today's generator, broker and SDK those files
// must compile, and pass their own tests and scenarios.
func TestReleasedScaffoldsKeepWorking(t *testing.T) {
	if testing.Short() {
		t.Skip("builds programs")
	}
	spec, _, err := load.Load(project)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range spec.Domains {
		if spec.UserRanges.Domains.Has(d.Number) {
			t.Skip("the scaffold's name and numbers need a spec without a user's own domain")
		}
	}
	list, err := releases.Since(root, firstScaffoldRelease)
	if err != nil {
		t.Fatal(err)
	}
	for _, release := range list {
		t.Run(release.Version, func(t *testing.T) {
			tree := treeWithScaffold(t, release.Version)
			shell(t, root, `go build -o "$1/bin/" ./conformance/cmd/fitz-conformance`, tree)
			t.Chdir(tree)
			fitzgen(t, exitOK, "gen")
			// The copy's packages are in no build cache, and compile faster without optimisation.
			const quick = "-buildvcs=false -tags testclock -gcflags './...=-N -l' -ldflags '-s -w'"
			if out := shell(t, tree, "go test -vet=off -v "+quick+" ./broker/counter"); !strings.Contains(out, "--- PASS") {
				t.Errorf("no test has run:\n%s", out)
			}
			shell(t, tree, "go build "+quick+" -o bin/ ./broker/cmd/fitzd-test ./generated/go/fitz/cmd/fitz-driver")
			shell(t, tree, "bin/fitz-conformance run --scenario 'COUNTER-*' --transport tcp --auth anonymous --seed 1 "+
				"--driver bin/fitz-driver --broker bin/fitzd-test --broker-virtual bin/fitzd-test")
		})
	}
}

// treeWithScaffold returns a copy of the source tree, to which the domain that a release wrote is added.
func treeWithScaffold(t *testing.T, version string) string {
	t.Helper()
	tree := t.TempDir()
	shell(t, root, `git ls-files -z --cached --others --exclude-standard | tar --null -T - -cf - | tar -xf - -C "$1"`, tree)
	if err := os.CopyFS(tree, os.DirFS(filepath.Join("testdata/scaffolds", version))); err != nil {
		t.Fatal(err)
	}
	shell(t, tree, "echo '    - domains/counter.yaml' >> spec/fitz.yaml")
	return tree
}

// userEnvironment is read before TestMain moves the home directory, so that go keeps its caches.
var userEnvironment = os.Environ()

// shell runs a script that must succeed, and returns its output.
func shell(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Dir, cmd.Env = dir, userEnvironment
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}
