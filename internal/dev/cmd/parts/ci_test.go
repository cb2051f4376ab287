//go:build unix

package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/internal/dev/budget"
	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/dev/passes"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, name, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	must(t, os.WriteFile(name, []byte(text), 0o644))
}

// enterClone enters a new repository with these parts.
func enterClone(t *testing.T, parts string) {
	t.Chdir(t.TempDir())
	must(t, exec.Command("git", "init").Run())
	write(t, budget.File, "groups: {docs: [docs/, '*.yaml']}\nvariables: [SOME_, ONE]\nprograms: [some-server]\nparts: "+parts)
	write(t, "spec/fitz.yaml", "version: 0.2.0")
	write(t, releases.File, "0.1.0 commit digest")
	write(t, ".gitignore", "built")
	write(t, "code", "")
	write(t, "other", "")
}

// newMachine empties the store, and returns a function that installs a program which prints a text.
func newMachine(t *testing.T) (install func(name, text string)) {
	for _, name := range append(passes.SeedVariables, passes.ReuseVariable) {
		t.Setenv(name, "")
	}
	t.Setenv(addressVariable, "unused")
	t.Setenv("GOFLAGS", "-trimpath")
	t.Setenv(passes.StoreVariable, t.TempDir())
	programs := t.TempDir()
	t.Setenv("PATH", programs+string(os.PathListSeparator)+os.Getenv("PATH"))
	table := languages.Table
	t.Cleanup(func() { languages.Table = table })
	languages.Table = []languages.Language{{Tools: []languages.Tool{{Name: "some-compiler", Least: "1"}}}}
	return func(name, text string) {
		must(t, os.WriteFile(filepath.Join(programs, name), []byte("#!/bin/sh\necho "+text), 0o755))
	}
}

// runCI returns what a run prints, whether it passes or not.
func runCI(ctx context.Context, t *testing.T, reuse bool) string {
	var out strings.Builder
	r := newRunner(&out)
	parts, err := r.planCI(ctx, reuse, 0)
	if err != nil {
		return err.Error()
	}
	if err := r.run(ctx, parts); err != nil {
		t.Log(err)
	}
	return out.String()
}

// expect checks the state that is printed for each task, given as "passed one".
func expect(t *testing.T, what, printed string, want ...string) {
	t.Helper()
	for _, line := range want {
		state, task, _ := strings.Cut(line, " ")
		if !regexp.MustCompile(`(?m)^` + state + ` +` + task + ` `).MatchString(printed) {
			t.Errorf("%s: no %q in\n%s", what, line, printed)
		}
	}
}

func TestEditOfEachKindOfInputRunsThePartAgain(t *testing.T) {
	install := newMachine(t)
	const parts = "[{task: one, ignores: [docs], reads: [docs/read.md]}, {task: upgrade, always: true}]"
	enterClone(t, parts)
	expect(t, "the first run", runCI(t.Context(), t, true), "passed one", "passed upgrade")
	for _, step := range []struct {
		what, want string
		do         func()
	}{
		{"nothing", "reused", func() {}},
		{"another clone", "reused", func() { enterClone(t, parts) }},
		{"an irrelevant file", "reused", func() { write(t, "docs/page.md", "a") }},
		{"a file that git ignores", "reused", func() { write(t, "built", "a") }},
		{"another variable", "reused", func() { t.Setenv("ONE_MORE", "a") }},
		{"a file's content", "passed", func() { write(t, "code", "a") }},
		{"a file's mode", "passed", func() { must(t, os.Chmod("code", 0o755)) }},
		{"a new file", "passed", func() { write(t, "new/file", "") }},
		{"a renamed file", "passed", func() { must(t, os.Rename("new/file", "new/name")) }},
		{"a removed file", "passed", func() { must(t, os.Remove("other")) }},
		{"a link", "passed", func() { must(t, os.Symlink("code", "link")) }},
		{"an exception from the irrelevant files", "passed", func() { write(t, "docs/read.md", "") }},
		{"a variable", "passed", func() { t.Setenv("SOME_SIZE", "1") }},
		{"a variable with its whole name listed", "passed", func() { t.Setenv("ONE", "1") }},
		{"Go's flags", "passed", func() { t.Setenv("GOFLAGS", "-tags=other") }},
		{"a new toolchain", "passed", func() { install("some-compiler", "1.0") }},
		{"a toolchain's version", "passed", func() { install("some-compiler", "1.1") }},
		{"a new program", "passed", func() { install("some-server", "1") }},
		{"a program's upgrade", "passed", func() { install("some-server", "1.1") }},
		{"the user's seed", "passed", func() { t.Setenv("RAPID_SEED", "7") }},
		{"nothing, after all that", "reused", func() { t.Setenv("RAPID_SEED", "") }},
		{"the command", "passed", func() {
			text, err := os.ReadFile(budget.File)
			must(t, err)
			write(t, budget.File, strings.Replace(string(text), "one", "one more", 1))
		}},
	} {
		step.do()
		expect(t, step.what, runCI(t.Context(), t, true), step.want+" one", "passed upgrade")
	}
}

func TestOnlyACleanPassLeavesARecord(t *testing.T) {
	newMachine(t)
	enterClone(t, "[{task: 'long test:full', ignores: [code]}, {task: fails, ignores: [code]}, {task: skips, ignores: [code]}, {task: edits 1}]")
	runCI(t.Context(), t, true)
	write(t, "code", "") // as before the part that edited it
	second := runCI(t.Context(), t, true)
	expect(t, "the second run", second, "reused long", "FAILED fails", "passed skips", "passed edits")
	for _, want := range []string{"\n  runs in test:full\n", "1 of the passes were reused", "parts: 3 passed, 1 failed\n"} {
		if !strings.Contains(second, want) {
			t.Errorf("no %q in\n%s", want, second)
		}
	}
}

func TestEditThatIsUndoneDuringTheRunLeavesNoRecord(t *testing.T) {
	newMachine(t)
	enterClone(t, "[{task: edits same}]")
	write(t, "code", "same")
	must(t, os.Chtimes("code", time.Time{}, time.Unix(1, 0)))
	if first := runCI(t.Context(), t, true); !strings.Contains(first, "not recorded: code changed during the run") {
		t.Errorf("the edit is not named:\n%s", first)
	}
	expect(t, "the second run", runCI(t.Context(), t, true), "passed edits")
}

func TestFailureRemovesTheEarlierPass(t *testing.T) {
	newMachine(t)
	enterClone(t, "[{task: flaky}]")
	expect(t, "the first run", runCI(t.Context(), t, true), "passed flaky")
	t.Setenv("UNLUCKY", "1")
	expect(t, "the run without reuse", runCI(t.Context(), t, false), "FAILED flaky")
	expect(t, "the run after it", runCI(t.Context(), t, true), "FAILED flaky")
}

func TestKilledPartLeavesNoRecord(t *testing.T) {
	newMachine(t)
	enterClone(t, "[{task: waits}]")
	next, done := listen(t), make(chan string)
	ctx, interrupt := context.WithCancel(t.Context())
	go func() { done <- runCI(ctx, t, true) }()
	next()
	interrupt()
	expect(t, "the interrupted run", <-done, "FAILED waits")
	if records, err := os.ReadDir(os.Getenv(passes.StoreVariable)); err != nil || len(records) > 0 {
		t.Errorf("the store has %v, %v", records, err)
	}
}

func TestReleaseReusesNothing(t *testing.T) {
	newMachine(t)
	enterClone(t, "[{task: environment, ignores: [docs]}]")
	first := runCI(t.Context(), t, true)
	seed := regexp.MustCompile(` -count=1 (\d+) reuse=true\n`).FindStringSubmatch(first)
	if seed == nil {
		t.Fatalf("Go's test cache is on, there is no seed, or Go's suites may not reuse:\n%s", first)
	}
	asked := runCI(t.Context(), t, false)
	write(t, "spec/fitz.yaml", "version: 0.1.0")
	for _, printed := range []string{asked, runCI(t.Context(), t, true)} {
		if !strings.Contains(printed, " "+seed[1]+" reuse=false\n") {
			t.Errorf("the part did not run whole, with the seed of its inputs:\n%s", printed)
		}
	}
}

func TestPartsThatHoldTheSameThingTakeTurns(t *testing.T) {
	newMachine(t)
	enterClone(t, "[{task: waits a, holds: [x]}, {task: waits b, holds: [y, x]}, {task: waits c}, {task: waits d}]")
	next, done := listen(t), make(chan string)
	go func() { done <- runCI(t.Context(), t, true) }()
	running := map[string]func() error{}
	started := func(n int) (names []string) {
		for range n {
			c, name := next()
			running[name], names = c.Close, append(names, name)
		}
		return slices.Sorted(slices.Values(names))
	}
	got := started(2)
	for _, name := range []string{"c", "a"} {
		if !slices.Contains(got, name) {
			t.Fatalf("%v have started, without %s", got, name)
		}
		must(t, running[name]())
		got = append(got, started(1)...)
	}
	must(t, running["b"]())
	must(t, running["d"]())
	if printed := <-done; strings.Join(got, " ") != "a c d b" {
		t.Errorf("the parts started in the order %v:\n%s", got, printed)
	}
}

func TestPartsThatMissTheTimeLimitFailTheRunByName(t *testing.T) {
	newMachine(t)
	enterClone(t, "[{task: waits a}, {task: waits failed}, {task: later}]")
	next, done, expired := listen(t), make(chan error), make(chan time.Time)
	var out strings.Builder
	r := newRunner(&out)
	parts, err := r.planCI(t.Context(), true, 0)
	must(t, err)
	r.expired = expired
	go func() { done <- r.run(t.Context(), parts) }()
	next()
	next()
	expired <- time.Time{}
	if err := <-done; err == nil || err.Error() != "3 of 3 tasks failed" {
		t.Errorf("the run ended with %v", err)
	}
	expect(t, "the run", out.String(), "FAILED waits a", "FAILED waits failed", "FAILED later")
	for _, want := range []string{
		"./task waits a  # not finished within the run's time limit\n",
		"./task waits failed  # not finished within the run's time limit\n    go test ./y\n",
		"./task later  # not started within the run's time limit\n",
		"parts: 0 passed, 3 failed\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
	if records, err := os.ReadDir(os.Getenv(passes.StoreVariable)); err != nil || len(records) > 0 {
		t.Errorf("the store has %v, %v", records, err)
	}
}

func TestChangedPartsStartFirstAndThenTheOldestPass(t *testing.T) {
	other := budget.Inputs{Ignores: []string{"sdk/"}}
	parts := []part{
		{Part: budget.Part{Task: "recent", Inputs: other}}, {Part: budget.Part{Task: "old", Inputs: other}},
		{Part: budget.Part{Task: "never", Inputs: other}}, {Part: budget.Part{Task: "changed"}},
		{Part: budget.Part{Task: "always", Always: true}},
	}
	last := map[string]time.Time{"old": time.Unix(1, 0), "recent": time.Unix(2, 0), "changed": time.Unix(3, 0), "always": time.Unix(4, 0)}
	order(parts, []string{"sdk/file"}, func(task string) time.Time { return last[task] })
	var got []string
	for _, p := range parts {
		got = append(got, p.Task)
	}
	if strings.Join(got, " ") != "always changed never old recent" {
		t.Error(got)
	}
}
