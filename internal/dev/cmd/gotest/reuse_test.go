package main

import (
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/budget"
	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/dev/passes"
)

// enterCachedModule enters a repository whose passes go to an empty store.
func enterCachedModule(t *testing.T, files map[string]string) {
	t.Setenv(passes.StoreVariable, t.TempDir())
	table := languages.Table
	t.Cleanup(func() { languages.Table = table })
	languages.Table = nil // no toolchain is asked for its version
	enterModule(t, files)
	git(t, "init -b main")
}

func TestPackageRunsAgainAfterAnEditOfWhatItReads(t *testing.T) {
	if testing.Short() {
		t.Skip("runs the go command many times")
	}
	enterCachedModule(t, map[string]string{
		budget.File:         "packages: [{below: [pure/, starts/], ignores: ['*.md', '*_test.go', deep/page.js], reads: [docs/read.md]}]",
		"pure/x_test.go":    header + "import _ \"m/lib\"\n" + empty("A"),
		"starts/x_test.go":  header + "import _ \"os/exec\"\n" + empty("A"),
		"unknown/x_test.go": header + empty("A"),
		"lib/x.go":          "package lib\nimport _ \"m/deep\"\n",
		"deep/x.go":         "package deep\nimport _ \"embed\"\n//go:embed docs.md\nvar Text string\n//go:embed page.js\nvar Page string\n",
		"deep/page.js":      "",
		"deep/docs.md":      "",
		"program/x.go":      "package main\n",
	})
	packages, err := loadPackages(t.Context(), ".")
	if err != nil {
		t.Fatal(err)
	}
	all := batch(packages, inUnit, "-short")[0]
	expect := func(what string, c call, want string) {
		t.Helper()
		r, err := newReuse(t.Context(), packages)
		if err != nil {
			t.Fatal(err)
		}
		var ran []string
		for _, pkg := range r.without(io.Discard, c) {
			r.record(t.Context(), t.Output(), c, pkg, nil)
			ran = append(ran, path.Base(pkg))
		}
		if got := strings.Join(ran, " "); got != want {
			t.Errorf("%s runs %q, want %q", what, got, want)
		}
	}
	expect("the first run", all, "pure starts unknown")
	expect("no edit", all, "")
	for file, want := range map[string]string{
		"pure/x_test.go":     "pure unknown",
		"pure/testdata/a.go": "pure starts unknown",
		"deep/x.go":          "pure starts unknown",
		"deep/docs.md":       "pure unknown",
		"deep/page.js":       "unknown",
		"program/x.go":       "starts unknown",
		"docs/other.md":      "unknown",
		"docs/read.md":       "pure starts unknown",
		"new.yaml":           "pure starts unknown",
	} {
		text, _ := os.ReadFile(file) // some are new
		write(t, map[string]string{file: string(text) + "// edited\n"})
		expect("an edit of "+file, all, want)
	}
	expect("another flag", batch(packages, inUnit, "-race")[0], "pure starts unknown")
	all.tests["m/pure"] = []string{"TestA", "TestB"}
	expect("another selection", all, "pure")
}

func TestOnlyPackagesThatPassedWholeAreReused(t *testing.T) {
	if testing.Short() {
		t.Skip("runs the go command many times")
	}
	enterCachedModule(t, map[string]string{
		budget.File:        "slow: {}",
		"passes/x_test.go": header + empty("A") + "func TestLong(t *testing.T) { t.Skip(`see test:full`) }",
		"fails/x_test.go":  header + "func TestA(t *testing.T) { t.Fail() }",
		"skips/x_test.go":  header + "func TestA(t *testing.T) { t.Skip(`no tool`) }",
	})
	var out strings.Builder
	for range 2 {
		out.Reset()
		if err := (command{dir: ".", suite: "unit", reuse: true, out: &out}).run(t.Context(), []string{"-vet=off"}); err == nil {
			t.Error("the run passed")
		}
	}
	for _, want := range []string{"m/passes\t(reused)", "left out: m/passes TestLong: see test:full", "reused the passes of 1 of 3"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
}

func TestPassIsNotReusedForTimesOrAfterAFailure(t *testing.T) {
	if testing.Short() {
		t.Skip("runs the go command many times")
	}
	enterCachedModule(t, map[string]string{
		budget.File:   "slow: {}",
		"a/x_test.go": header + "import \"os\"\nfunc TestA(t *testing.T) { if os.Getenv(`UNLUCKY`) != `` { t.Fail() } }",
	})
	run := func(c command) error {
		c.dir, c.suite, c.out = ".", "unit", t.Output()
		return c.run(t.Context(), []string{"-vet=off"})
	}
	file := filepath.Join(t.TempDir(), "times.json")
	if err := errors.Join(run(command{reuse: true}), run(command{reuse: true, times: file})); err != nil {
		t.Fatal(err)
	}
	if times, err := budget.LoadTimes(file); err != nil || len(times) != 1 {
		t.Errorf("the times are %v, %v", times, err)
	}
	t.Setenv("UNLUCKY", "1")
	for _, c := range []command{{record: true}, {reuse: true}} {
		if run(c) == nil {
			t.Errorf("%+v passed", c)
		}
	}
}
