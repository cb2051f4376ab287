package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/internal/builder"
	"github.com/fitzwire/fitz/codegen/load"
)

const counterSpec = "spec/domains/counter.yaml"

// enterRepository changes to a user's git repository, which has the domain that the last release wrote. TestDomainTutorial
// in internal/dev/doctest builds and runs such a repository.
func enterRepository(t *testing.T) {
	t.Helper()
	spec, err := load.Wire(load.Disk(), project)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range spec.Domains {
		if spec.UserRanges.Domains.Has(d.Number) {
			t.Skip("the scaffold's name and numbers need a spec without a user's own domain")
		}
	}
	source, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	shell(t, `cp -R "$1/codegen/cmd/fitzgen/testdata/scaffolds/"*/. .
		printf 'source: %s\ndomains: [%s]\n' "$1" "$2" >fitz.build.yaml
		git init -q; git add -A; git -c user.name=t -c user.email=t@example.org commit -qm start`, source, counterSpec)
}

// shell runs a script that must succeed.
func shell(t *testing.T, script string, args ...string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// editCounter makes the spec file differ from the committed one by a sed command.
func editCounter(t *testing.T, command string) {
	t.Helper()
	shell(t, `git show "HEAD:$1" | sed "$2" >"$1"`, counterSpec, command)
}

func TestFindingInARepositoryIsOneLineAboutTheUsersFile(t *testing.T) {
	enterRepository(t)
	for edit, want := range map[string]string{
		"s/^number: 200/number: 42/":                                      "the domain number 42 is outside the users' range; choose one from 200 to 255",
		"s/message: 20001/message: 401/":                                  "the message number 401 is outside",
		"s/bit: 48/bit: 47/":                                              "the capability bit 47 is outside",
		"s/code: 200005/code: 5005/":                                      "the error code 5005 is outside",
		"/^handler/s/counter/queue/":                                      "broker/queue is one of Fitz's own folders",
		"/^handler/s/counter/lost/":                                       "broker/lost does not exist",
		"/The new value/s/type: i64/type: route, bound: route_bytes_max/": "permission on route, but not on value",

		"/^handler/d":                      "no package serves the domain",
		"s/TestLimitCounts/TestNotExists/": "has no test",
	} {
		editCounter(t, edit)
		out := fitzgen(t, exitFindings, "build")
		if !strings.HasPrefix(out, counterSpec+":") || !strings.Contains(out, want) || strings.Count(out, "\n") != 1 {
			t.Errorf("%s: %s", edit, out)
		}
	}
	var log strings.Builder
	editCounter(t, "/^handler/d")
	run([]string{"check"}, &log, &log)
	if !strings.HasSuffix(log.String(), ": 1 finding\n") {
		t.Error(log.String())
	}
	if _, err := os.Stat(builder.TreeDir); err == nil {
		t.Error("a rejected build has written its tree")
	}
}

func TestBreakingComparesARepositoryWithItsPast(t *testing.T) {
	enterRepository(t)
	editCounter(t, "s/code: 200005/code: 200009/")
	if out := fitzgen(t, exitFindings, "breaking", "--against", "HEAD"); !strings.HasPrefix(out, counterSpec+":") {
		t.Error(out)
	}
	shell(t, "mkdir deployed; cp -R spec fitz.build.yaml deployed; touch deployed/fitz.yaml")
	fitzgen(t, exitOK, "breaking", "--against", "deployed")
	fitzgen(t, exitFailure, "breaking", "--against", "nowhere")
}

func TestCommandsInTheWrongPlaceChangeNothing(t *testing.T) {
	enterRepository(t)
	fitzgen(t, exitUsage, "new", "domain", "gauge", "--source", "elsewhere")
	fitzgen(t, exitUsage, "gen", "--out", "elsewhere")
	t.Chdir("broker")
	var log strings.Builder
	if run([]string{"new", "domain", "gauge", "--source", "elsewhere"}, &log, &log); !strings.Contains(log.String(), "run this command in") {
		t.Error(log.String())
	}
	shell(t, `test -z "$(git status --porcelain --ignored)"`)

	t.Chdir(t.TempDir())
	fitzgen(t, exitUsage, "build")
	fitzgen(t, exitFailure, "new", "domain", "gauge", "--source", "nowhere")
	if out := fitzgen(t, exitOK, "version"); !strings.HasPrefix(out, "fitzgen "+builder.Version) {
		t.Error(out)
	}
	shell(t, `test -z "$(ls -A)"`)
}
