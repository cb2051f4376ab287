package budget

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/change"
	"github.com/fitzwire/fitz/internal/dev/golist"
	"github.com/fitzwire/fitz/internal/dev/taskfile"
)

const root = "../../.."

// A misspelt or outdated exception would let CI reuse a pass although a file that the part reads has changed.
func TestBudgetNamesTasksAndFilesThatExist(t *testing.T) {
	b, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	tasks, err := taskfile.Read(os.DirFS(root))
	if err != nil {
		t.Fatal(err)
	}
	var patterns []string
	for _, p := range b.Parts {
		if _, found := tasks.Find(p.Task); !found || p.Minutes <= 0 {
			t.Errorf("%s is no task, or has no minutes", p.Task)
		}
		patterns = slices.Concat(patterns, p.Ignores, p.Reads, p.Owns)
	}
	for _, p := range b.Packages {
		patterns = slices.Concat(patterns, p.Below, p.Ignores, p.Reads)
	}
	for _, in := range b.Surfaces {
		patterns = slices.Concat(patterns, in.Ignores, in.Reads)
	}
	files, err := change.Files(t.Context(), root, "--cached", "--others")
	if err != nil {
		t.Fatal(err)
	}
	for _, pattern := range slices.Compact(slices.Sorted(slices.Values(patterns))) {
		if !slices.ContainsFunc(files, func(file string) bool { return Matches([]string{pattern}, file) }) {
			t.Errorf("%s matches no file", pattern)
		}
	}
}

// An edit of an SDK changes its source, its generated copy and the manifest. CI must then test that SDK again, and
// neither another one nor the broker.
func TestEditOfAnSDKRunsOnlyWhatReadsIt(t *testing.T) {
	b, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	sdks := []string{"typescript", "python", "rust", "dotnet"}
	for _, edited := range sdks {
		files := []string{"sdk-templates/" + edited + "/x", "generated/" + edited + "/x", "generated/MANIFEST.gen.json"}
		if edited == "typescript" {
			files = append(files, "broker/page/static/page.js")
		}
		expect := func(what string, in Inputs, want bool) {
			if got := slices.ContainsFunc(files, in.Has); got != want {
				t.Errorf("after an edit of the %s SDK, %s runs again: %v, want %v", edited, what, got, want)
			}
		}
		for _, p := range b.Parts {
			if sdk := p.Task[strings.LastIndex(p.Task, ":")+1:]; slices.Contains(sdks, sdk) {
				expect(p.Task, p.Inputs, sdk == edited)
			}
		}
		for name, in := range b.Surfaces {
			expect("the surface "+name, in, name == edited)
		}
		for _, dir := range []string{
			"broker/queue/", "codegen/internal/breaking/", "conformance/cmd/fitz-conformance/", "conformance/engine/",
			"tools/cmd/fitz/", "tools/cmd/fitz-up/",
		} {
			expect(dir, b.InputsOf(dir), false)
		}
	}
}

// The tests of another SDK use no Go client, except the fleet's and those that run in a Go test which links it.
func TestEditOfTheGoSDKRunsNoTestOfAnotherSDKAlone(t *testing.T) {
	b, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	files := []string{"sdk-templates/go/fitz/x.go", "generated/go/fitz/x.go", "generated/MANIFEST.gen.json"}
	for _, p := range b.Parts {
		want := strings.HasPrefix(p.Task, "fleet:") || strings.HasPrefix(p.Task, "guides:") || p.Task == "page:test"
		isOfAnotherSDK := p.Task == "page:test" || strings.Contains(p.Task, ":sdk:") || strings.HasPrefix(p.Task, "unit:")
		if got := slices.ContainsFunc(files, p.Has); (want || isOfAnotherSDK) && got != want {
			t.Errorf("%s runs again: %v, want %v", p.Task, got, want)
		}
	}
	for name, in := range b.Surfaces {
		if got, want := slices.ContainsFunc(files, in.Has), name == "go"; got != want {
			t.Errorf("the surface %s is read again: %v, want %v", name, got, want)
		}
	}
}

// The parts that ignore the Go SDK build these programs. If one used it, CI would reuse a pass that no longer holds.
// fitzd-test hosts package embedded, whose only use of the SDK is Hub.Connect, and does not call that.
// fitzd runs the SDK only for --contract, and the tests of broker/cmd/fitzd cover that at every change of the SDK.
func TestProgramsOfOtherSDKsTestsDoNotUseTheGoSDK(t *testing.T) {
	b, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	type linked struct {
		ImportPath string
		Imports    []string
	}
	packages, err := golist.Packages[linked](t.Context(), root, "-deps", "-tags=testclock", "-json=ImportPath,Imports",
		"./broker/cmd/...", "./conformance/cmd/...", "./internal/dev/cmd/sdktest", "./internal/dev/cmd/sdkparity",
		"./internal/dev/cmd/testbuild")
	if err != nil {
		t.Fatal(err)
	}
	const module = "github.com/fitzwire/fitz/"
	isOfSDK := func(path string) bool { return Matches(b.Groups["go"], strings.TrimPrefix(path, module)+"/") }
	var users []string
	for _, p := range packages {
		if !isOfSDK(p.ImportPath) && slices.ContainsFunc(p.Imports, isOfSDK) {
			users = append(users, p.ImportPath)
		}
	}
	slices.Sort(users)
	want := []string{
		module + "broker/embedded", module + "broker/internal/contracts", module + "broker/internal/program", module + "internal/deploy",
	}
	if !slices.Equal(users, want) {
		t.Errorf("%v import the Go SDK, want %v", users, want)
	}
}

func TestLongestMatchGivesAPackageItsInputs(t *testing.T) {
	b := Budget{Packages: []Package{
		{Below: []string{"a/b/"}, Inputs: Inputs{Ignores: []string{"docs/"}, Reads: []string{"*.md"}}},
		{Below: []string{"a/"}, Inputs: Inputs{Ignores: []string{"docs/"}}},
	}}
	for dir, want := range map[string]bool{"a/": false, "a/bc/": false, "a/b/": true, "a/b/c/": true, "new/": true} {
		if got := b.InputsOf(dir).Has("docs/page.md"); got != want {
			t.Errorf("%s: %v", dir, got)
		}
	}
}
