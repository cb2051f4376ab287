package main

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/budget"
)

func enterLinkedModule(t *testing.T) {
	enterModule(t, map[string]string{
		budget.File: "slow: {lib: [TestHeavy]}\n" +
			"packages: [{below: [deep/, lib/, user/, starts/], ignores: [docs/]},\n" +
			"  {below: [guide/], ignores: [docs/], reads: [docs/read.md]}]",
		"deep/x.go":        "package deep\n",
		"lib/x.go":         "package p\nimport _ \"m/deep\"\n",
		"lib/x_test.go":    header + empty("A") + empty("Heavy") + skipShort,
		"user/x_test.go":   header + "import _ \"m/lib\"\n" + empty("A"),
		"starts/x_test.go": header + "import _ \"os/exec\"\n" + empty("A"),
		"guide/x_test.go":  header + empty("A"),
		"program/x.go":     "package main\nfunc main() {}\n",
	})
	git(t, "init -b main", "add .", "commit -m one")
}

func TestAffectedSuiteHasTheQuickTestsThatLinkOrReadAChangedFile(t *testing.T) {
	enterLinkedModule(t)
	expect := func(what, want string) {
		t.Helper()
		got := planned(t, command{dir: ".", suite: "affected", since: "HEAD", out: io.Discard})
		if strings.Join(got, " ") != want {
			t.Errorf("%s runs %v, want %q", what, got, want)
		}
		git(t, "reset --hard", "clean -d --force")
	}
	for file, want := range map[string]string{
		"deep/x.go":     "lib.A user.A",
		"lib/x_test.go": "lib.A",
		"program/x.go":  "",
		"docs/other.md": "",
		"docs/read.md":  "guide.A",
		"go.mod":        "guide.A lib.A starts.A user.A",
	} {
		text, _ := os.ReadFile(file) // some are new
		write(t, map[string]string{file: string(text) + "// edited\n"})
		expect("an edit of "+file, want)
	}
	git(t, "rm -r deep")
	expect("a deleted package", "lib.A user.A")
}

func TestAffectedSuiteNamesItsPackagesAndCompilesThoseWithoutTests(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles and runs tests")
	}
	enterLinkedModule(t)
	write(t, map[string]string{"program/x.go": "package main\nfunc main() { missing() }\n", "docs/read.md": ""})
	var out strings.Builder
	if err := (command{dir: ".", suite: "affected", since: "HEAD", out: &out}).run(t.Context(), []string{"-vet=off"}); err == nil {
		t.Error("the run passed")
	}
	for _, want := range []string{"summary: the quick tests of 1 of 6 Go packages: guide\n", "undefined: missing"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
}
