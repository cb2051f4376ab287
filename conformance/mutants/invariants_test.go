package mutants

import (
	"bytes"
	"flag"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

var runInvariants = flag.Bool("invariants", false, "run the test that must catch each mutant of an invariant")

// invariantMutant is an entry of conformance/invariant-mutants.yaml.
type invariantMutant struct {
	ID        string `yaml:"id"`
	Invariant int    `yaml:"invariant"`
	What      string `yaml:"what"`
	KilledBy  string `yaml:"killed_by"` // a folder and a Go test, as in spec/invariants.yaml
	FailsWith string `yaml:"fails_with"`
	Edits     []Edit `yaml:"edits"`
}

func loadInvariantMutants(t *testing.T) (list []invariantMutant, seeds []Mutant) {
	text, err := os.ReadFile(filepath.Join(root, "conformance/invariant-mutants.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err := d.Decode(&list); err != nil {
		t.Fatal(err)
	}
	for _, m := range list {
		if m.What == "" || m.FailsWith == "" || len(m.Edits) == 0 {
			t.Errorf("%s needs what, fails_with and edits", m.ID)
		}
		seeds = append(seeds, Mutant{ID: m.ID, Edits: m.Edits})
	}
	return list, seeds
}

// An invariant with tests has a mutant that one of them must catch. One without has a rule, which codegen/selftest
// shows to catch a mutant of the spec.
func TestEveryInvariantHasAMutant(t *testing.T) {
	list, seeds := loadInvariantMutants(t)
	if _, err := Seed(os.DirFS(root), seeds); err != nil {
		t.Errorf("conformance/invariant-mutants.yaml does not follow the sources:\n%v", err)
	}
	var spec struct {
		Invariants []struct {
			Number int
			Checks []map[string]string
		}
	}
	text, err := os.ReadFile(filepath.Join(root, "spec/invariants.yaml"))
	if err == nil {
		err = yaml.Unmarshal(text, &spec)
	}
	if err != nil {
		t.Fatal(err)
	}
	tests := map[int][]string{}
	for _, x := range spec.Invariants {
		hasRule := false
		for _, check := range x.Checks {
			hasRule = hasRule || check["rule"] != ""
			if check["test"] != "" {
				tests[x.Number] = append(tests[x.Number], check["test"])
			}
		}
		hasMutant := slices.ContainsFunc(list, func(m invariantMutant) bool { return m.Invariant == x.Number })
		if !hasMutant && (len(tests[x.Number]) > 0 || !hasRule) {
			t.Errorf("invariant %d has no mutant", x.Number)
		}
	}
	for _, m := range list {
		if !slices.Contains(tests[m.Invariant], m.KilledBy) {
			t.Errorf("%s: invariant %d does not list the test %s", m.ID, m.Invariant, m.KilledBy)
		}
	}
}

// Each test passes in a build with all mutants switched off, and fails with its own.
func TestInvariantMutantsAreKilled(t *testing.T) {
	if !*runInvariants {
		t.Skip("takes minutes: ./task test:invariants runs it, as does test:full")
	}
	list, seeds := loadInvariantMutants(t)
	overlay := invariantOverlay(t, seeds)
	byTest := map[string][]invariantMutant{}
	for _, m := range list {
		byTest[m.KilledBy] = append(byTest[m.KilledBy], m)
	}
	for _, test := range slices.Sorted(maps.Keys(byTest)) {
		folder, name, _ := strings.Cut(test, " ")
		run := func(t *testing.T, id string) string {
			cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", "-v", "-run", "^"+name+"$")
			cmd.Dir = filepath.Join(root, folder)
			// GOFLAGS also reaches the programs that a test builds.
			cmd.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+overlay, invariantSwitch+"="+id)
			out, _ := cmd.CombinedOutput() // the output tells a failed test from a failed build
			return string(out)
		}
		t.Run(name, func(t *testing.T) {
			if out := run(t, ""); !strings.Contains(out, "--- PASS: "+name+" ") {
				t.Fatalf("it does not pass without a mutant:\n%s", out)
			}
			for _, m := range byTest[test] {
				t.Run(m.ID, func(t *testing.T) {
					if out := run(t, m.ID); !strings.Contains(out, "--- FAIL: "+name+" ") || !strings.Contains(out, m.FailsWith) {
						t.Errorf("%s, and the test does not fail with %q:\n%s", m.What, m.FailsWith, out)
					}
				})
			}
		})
	}
}

// invariantSwitch takes the place of Environment, because tests pass no FITZ_ variable on to the programs that they start.
const invariantSwitch = "INVARIANT_MUTANT"

// invariantOverlay writes the sources with the mutants, and returns the file for the flag -overlay.
func invariantOverlay(t *testing.T, seeds []Mutant) string {
	dir := t.TempDir()
	overlay, err := writeOverlay(root, dir, seeds)
	if err == nil {
		err = filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Base(name) != switchName {
				return err
			}
			text, err := os.ReadFile(name)
			if err != nil {
				return err
			}
			return writeFile(name, bytes.ReplaceAll(text, []byte(Environment), []byte(invariantSwitch)))
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return overlay
}
