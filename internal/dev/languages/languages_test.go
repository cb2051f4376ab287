package languages

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// Every language has a folder of plain source and a generated package, and its tests have a command.
func TestTable(t *testing.T) {
	for _, l := range Table {
		for _, folder := range []string{l.Folder(), l.Generated()} {
			if info, err := os.Stat(filepath.Join("../../..", folder)); err != nil || !info.IsDir() {
				t.Errorf("%s: %v", l.Name, err)
			}
		}
		if len(l.Tools) == 0 || len(l.Test) == 0 {
			t.Errorf("%s has no toolchain or no tests", l.Name)
		}
		if others := len(l.Build) > 0 && len(l.Driver) > 0 && len(l.Fleet) > 0 && len(l.Up) > 0; others == (l.Name == Go) {
			t.Errorf("%s: commands are missing", l.Name)
		}
	}
	if Table[0].Name != Go {
		t.Error("Go is not the first one")
	}
}

// program puts a program into a folder that is searched first.
func program(t *testing.T, name, script string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
}

func TestCheck(t *testing.T) {
	program(t, "tool-of-test", "echo Tool v3.12.1 2030")
	for _, c := range []struct {
		tool Tool
		want string // part of the error; empty: none
	}{
		{Tool{"tool-of-test", ""}, ""},
		{Tool{"tool-of-test", "3"}, ""},
		{Tool{"tool-of-test", "3.12"}, ""},
		{Tool{"tool-of-test", "3.9"}, ""},
		{Tool{"tool-of-test", "3.13"}, "x: tool-of-test 3.13 or newer not found, only Tool v3.12.1 2030"},
		{Tool{"tool-of-nobody", "4"}, "x: tool-of-nobody 4 or newer not found"},
		{Tool{"tool-of-nobody", ""}, "x: tool-of-nobody not found"},
	} {
		l := Language{Name: "x", Tools: []Tool{{"tool-of-test", ""}, c.tool}}
		err := l.Check(t.Context())
		if (err == nil) != (c.want == "") || err != nil && (err.Error() != c.want || !errors.Is(err, ErrMissing)) {
			t.Errorf("%v: %v, want %q", c.tool, err, c.want)
		}
	}
}

// replaceTable gives a test a table of its own.
func replaceTable(t *testing.T, table ...Language) {
	t.Helper()
	before := Table
	Table = table
	t.Cleanup(func() { Table = before })
}

func TestChoose(t *testing.T) {
	replaceTable(t, Language{Name: Go}, Language{Name: "x", Tools: []Tool{{"tool-of-nobody", ""}}}, Language{Name: "y"})
	for _, c := range []struct {
		names, ci, want string
		missing         int
		fails           string
	}{
		{"", "", "go", 0, ""},
		{"go", "true", "go", 0, ""},
		{"y,go", "", "go y", 0, ""},
		{"all", "", "go y", 1, ""},
		{"all", "true", "", 0, "x: tool-of-nobody not found"},
		{"x", "", "", 0, "x: tool-of-nobody not found"},
		{"all,x", "", "", 0, "x: tool-of-nobody not found"},
		{"z", "", "", 0, `"z", only for go, x, y`},
	} {
		t.Setenv("CI", c.ci)
		t.Setenv(Variable, c.names)
		chosen, missing, err := FromEnvironment(t.Context())
		var names []string
		for _, l := range chosen {
			names = append(names, l.Name)
		}
		if strings.Join(names, " ") != c.want || len(missing) != c.missing ||
			(err == nil) != (c.fails == "") || err != nil && !strings.Contains(err.Error(), c.fails) {
			t.Errorf("%+v: %v, %v, %v", c, names, missing, err)
		}
	}
}

// A language is installed and built once for the same files, and again when one of them, the lock file or what was built
// is another one.
func TestPrepare(t *testing.T) {
	root := t.TempDir()
	l := Language{
		Name: "x", Install: Install{[]string{"sh", "-c", "touch mark && echo i >> ../../log"}, "lock", "mark"},
		Build: [][]string{{"test", "!", "-e", "broken"}, {"sh", "-c", "cp printed/a driver && echo b >> ../../log"}}, Printed: "printed",
		Driver: []string{"sh", "sdk-templates/x/driver"},
	}
	write := func(name, text string) {
		t.Helper()
		name = filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	step := func(name, want string, fails bool) {
		t.Helper()
		write("log", "")
		var said bytes.Buffer
		if err := l.Prepare(t.Context(), root, &said); (err != nil) != fails {
			t.Fatalf("%s: %v", name, err)
		}
		log, err := os.ReadFile(filepath.Join(root, "log"))
		if got := strings.Join(strings.Fields(string(log)), ""); err != nil || got != want || strings.Count(said.String(), "\n") < len(want) {
			t.Errorf("%s: did %q, want %q; said %q", name, got, want, said.String())
		}
	}
	write("sdk-templates/x/lock", "1")
	write("sdk-templates/x/.gitignore", "/printed/\n/mark\n/driver\n")
	write("generated/x/printed/a", "1")
	step("without git", "ib", false)
	step("without git again", "b", false)
	if out, err := exec.Command("git", "-C", root, "init", "-q").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	step("with git", "b", false)
	step("nothing is new", "", false)
	write("sdk-templates/x/source", "1")
	step("a new file", "b", false)
	write("generated/x/printed/a", "2")
	step("other printed code", "b", false)
	if text, err := os.ReadFile(filepath.Join(root, "sdk-templates/x/driver")); err != nil || string(text) != "2" {
		t.Errorf("built from %q, %v", text, err)
	}
	if err := os.Remove(filepath.Join(root, "sdk-templates/x/driver")); err != nil {
		t.Fatal(err)
	}
	step("what was built is gone", "b", false)
	later := time.Now().Add(time.Hour)
	if err := os.Chtimes(filepath.Join(root, "sdk-templates/x/lock"), later, later); err != nil {
		t.Fatal(err)
	}
	step("another lock file", "ib", false)
	write("sdk-templates/x/broken", "")
	step("a build that fails", "i", true)
	step("fails again", "i", true)
}

func TestVersion(t *testing.T) {
	if got := version("v20.20.2\n"); !slices.Equal(got, []int{20, 20, 2}) {
		t.Error(got)
	}
	if got := version("cargo 1.99.0 (3acc79c0c 2026-11-05)"); slices.Compare(got, version("1.100")) >= 0 {
		t.Errorf("%v is not older than 1.100", got)
	}
}
