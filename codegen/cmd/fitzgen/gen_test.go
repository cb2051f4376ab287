package main

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	root      = "../../.."
	templates = root + "/sdk-templates"
)

// fitzgen runs one command line and expects an exit code. It returns what was printed.
func fitzgen(t *testing.T, code int, args ...string) string {
	t.Helper()
	var out, log bytes.Buffer
	if got := run(args, &out, &log); got != code {
		t.Fatalf("fitzgen %s: exit code %d, want %d\n%s%s", strings.Join(args, " "), got, code, &out, &log)
	}
	return out.String()
}

// files is every file below a folder with its content.
func files(t *testing.T, dir string) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		out[name] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// A fresh tree has no drift; each kind of difference is drift; another run mends changed and missing files and leaves foreign ones alone.
func TestGenAndDrift(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "generated")
	common := []string{"--spec", project, "--out", dir, "--templates", templates}
	gen, drift := append([]string{"gen"}, common...), append([]string{"drift"}, common...)
	if out := fitzgen(t, exitDrift, drift...); !strings.Contains(out, "missing: go/wire/lease.go") {
		t.Errorf("drift of an empty folder:\n%s", out)
	}
	fitzgen(t, exitOK, gen...)
	fresh := files(t, dir)
	fitzgen(t, exitOK, drift...)
	if out := fitzgen(t, exitOK, gen...); out != "" {
		t.Errorf("a second run wrote\n%s", out)
	}
	change := func(name, content string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	change("go/wire/lease.go", "package wire\n")
	change("go/wire/foreign.go", "package wire\n")
	if err := os.Remove(filepath.Join(dir, "docs/limits.md")); err != nil {
		t.Fatal(err)
	}
	if out := fitzgen(t, exitDrift, drift...); out != "missing: docs/limits.md\nextra: go/wire/foreign.go\nchanged: go/wire/lease.go\n" {
		t.Errorf("drift:\n%s", out)
	}
	if out := fitzgen(t, exitOK, gen...); out != "written: docs/limits.md\nwritten: go/wire/lease.go\n" {
		t.Errorf("gen:\n%s", out)
	}
	if out := fitzgen(t, exitDrift, drift...); out != "extra: go/wire/foreign.go\n" {
		t.Errorf("drift:\n%s", out)
	}
	for name, content := range files(t, dir) {
		if name != "go/wire/foreign.go" && fresh[name] != content {
			t.Errorf("%s differs", name)
		}
	}
}

// treeWithout is the source tree without one of its folders, and the arguments that generate in it.
func treeWithout(t *testing.T, folder string) (tree string, args []string) {
	t.Helper()
	entries, err := os.ReadDir(root)
	if err != nil {
		t.Fatal(err)
	}
	tree = t.TempDir()
	for _, e := range entries {
		target, err := filepath.Abs(filepath.Join(root, e.Name()))
		if err == nil && e.Name() != folder {
			err = os.Symlink(target, filepath.Join(tree, e.Name()))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return tree, []string{"--spec", filepath.Join(tree, "spec/fitz.yaml"), "--out", filepath.Join(tree, "generated"),
		"--templates", filepath.Join(tree, "sdk-templates")}
}

// TestMain keeps what runs remember away from the folder of the person who tests.
func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "fitzgen-cache-")
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		err = errors.Join(err, os.Setenv(name, dir))
	}
	if err != nil {
		panic(err)
	}
	code := m.Run()
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

// copySource copies the plain source of all languages without what tools install and build beside it.
func copySource(t *testing.T, to string) {
	t.Helper()
	source := os.DirFS(templates)
	err := fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{"node_modules", "dist", "target", "obj", "bin", "gen"}, entry.Name()):
			return fs.SkipDir
		case entry.IsDir():
			return os.MkdirAll(filepath.Join(to, name), 0o755)
		}
		text, err := fs.ReadFile(source, name)
		return errors.Join(err, os.WriteFile(filepath.Join(to, name), text, 0o644))
	})
	if err != nil {
		t.Fatal(err)
	}
}

// A run does nothing only when nothing has changed that it would read or write: no input, no output, no file that is new or gone.
func TestUnchanged(t *testing.T) {
	tree, args := treeWithout(t, "spec")
	if err := os.CopyFS(filepath.Join(tree, "spec"), os.DirFS(filepath.Dir(project))); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.Remove(filepath.Join(tree, "generated")), os.Remove(filepath.Join(tree, "sdk-templates"))); err != nil { // links to those of the project
		t.Fatal(err)
	}
	copySource(t, filepath.Join(tree, "sdk-templates"))
	idle := func() bool {
		t.Helper()
		var out, log bytes.Buffer
		if code := run(append([]string{"gen"}, args...), &out, &log); code != exitOK && code != exitFindings {
			t.Fatalf("exit code %d\n%s", code, &log)
		}
		return strings.Contains(log.String(), "nothing has changed")
	}
	past := time.Now().Add(-time.Hour)
	write := func(name, text string) func() error {
		return func() error {
			name = filepath.Join(tree, name)
			return errors.Join(os.WriteFile(name, []byte(text), 0o644), os.Chtimes(name, past, past))
		}
	}
	remove := func(name string) func() error { return func() error { return os.Remove(filepath.Join(tree, name)) } }
	if idle() || !idle() {
		t.Fatal("the second run, and only that, has nothing to do")
	}
	for name, change := range map[string]func() error{
		"an edited output":                   write("generated/docs/limits.md", "edited"),
		"an output is gone":                  remove("generated/go/wire/lease.go"),
		"no manifest":                        remove("generated/MANIFEST.gen.json"),
		"a new input":                        write("spec/stranger.yaml", "a: 1"),
		"an edited output beside the source": write("sdk-templates/typescript/src/gen/lease.ts", "edited"),
		"an edited output among the source":  write("sdk-templates/go/fitz/methods.go", "package fitz\n"),
		"no output beside the source":        func() error { return os.RemoveAll(filepath.Join(tree, "sdk-templates/typescript/src/gen")) },
	} {
		if err := change(); err != nil {
			t.Fatal(err)
		}
		if idle() {
			t.Errorf("%s was not noticed", name)
		}
		_ = os.Remove(filepath.Join(tree, "spec/stranger.yaml"))
		idle()
		if !idle() {
			t.Errorf("after %s there is always something to do", name)
		}
	}
}

// The generated files that are committed among the Go source drift like the others, and a run writes them again.
func TestDriftAmongTheSource(t *testing.T) {
	source := filepath.Join(t.TempDir(), "sdk-templates")
	copySource(t, source)
	edited, removed := filepath.Join(source, "go/fitz/methods.go"), filepath.Join(source, "go/fitz/names.go")
	if err := errors.Join(os.WriteFile(edited, []byte("package fitz\n"), 0o644), os.Remove(removed)); err != nil {
		t.Fatal(err)
	}
	args := []string{"--spec", project, "--out", filepath.Join(t.TempDir(), "generated"), "--templates", source}
	out := filepath.ToSlash(fitzgen(t, exitDrift, append([]string{"drift"}, args...)...))
	if want := filepath.ToSlash("changed: " + edited + "\nmissing: " + removed + "\n"); !strings.HasSuffix(out, want) {
		t.Errorf("drift does not end with\n%s", want)
	}
	fitzgen(t, exitOK, append([]string{"gen"}, args...)...)
	if !reflect.DeepEqual(files(t, filepath.Join(source, "go/fitz")), files(t, filepath.Join(templates, "go/fitz"))) {
		t.Error("the Go source differs from the present one")
	}
}

// The generated tree is built from nothing, although the specification names checks that are in it.
func TestGenFromNothing(t *testing.T) {
	tree, args := treeWithout(t, "generated")
	fitzgen(t, exitOK, append([]string{"gen"}, args...)...)
	if !reflect.DeepEqual(files(t, filepath.Join(tree, "generated")), files(t, filepath.Join(root, "generated"))) {
		t.Error("the tree differs from the present one")
	}
}

// What the rules allow and a printer cannot express is a finding with its place.
func TestPrinterNamesThePlace(t *testing.T) {
	tree, args := treeWithout(t, "spec")
	if err := os.CopyFS(filepath.Join(tree, "spec"), os.DirFS(filepath.Dir(project))); err != nil {
		t.Fatal(err)
	}
	lease := filepath.Join(tree, "spec/domains/lease.yaml")
	text, err := os.ReadFile(lease)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(lease, regexp.MustCompile(`(?m)^.*name: renewals,.*\n`).ReplaceAll(text, nil), 0o644); err != nil {
		t.Fatal(err)
	}
	fitzgen(t, exitFindings, "check", args[0], args[1])
	args = append(args, "--out", t.TempDir()) // the folder in the tree is a link to the present one
	out := fitzgen(t, exitFindings, append([]string{"gen"}, args...)...)
	if !regexp.MustCompile(`lease\.yaml:\d+:3: GENERATE: .*renewals`).MatchString(out) {
		t.Errorf("findings:\n%s", out)
	}
}

// A specification with findings, and one that cannot be read, write nothing at all.
func TestInvalidSpecWritesNothing(t *testing.T) {
	broken := t.TempDir()
	if err := os.CopyFS(broken, os.DirFS(filepath.Dir(project))); err != nil {
		t.Fatal(err)
	}
	lease := filepath.Join(broken, "domains/lease.yaml")
	text, err := os.ReadFile(lease)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(lease, bytes.Replace(text, []byte("bound: route_bytes_max"), []byte("bound: no_such_bound"), 1), 0o644); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "generated")
	args := []string{"--spec", filepath.Join(broken, "fitz.yaml"), "--out", dir, "--templates", templates}
	if out := fitzgen(t, exitFindings, append([]string{"gen"}, args...)...); !strings.Contains(out, "no_such_bound") {
		t.Errorf("findings:\n%s", out)
	}
	fitzgen(t, exitFindings, append([]string{"drift"}, args...)...)
	fitzgen(t, exitFailure, "gen", "--spec", filepath.Join(broken, "nowhere.yaml"), "--out", dir, "--templates", templates)
	fitzgen(t, exitFailure, "gen", "--spec", project, "--out", dir, "--templates", filepath.Join(broken, "nowhere"))
	if _, err := os.Stat(dir); err == nil {
		t.Errorf("files were written: %v", files(t, dir))
	}
}

// A manifest that names a file outside the output folder is refused, so that nothing outside is ever removed.
func TestManifestCannotReachOutside(t *testing.T) {
	parent := t.TempDir()
	dir, victim := filepath.Join(parent, "generated"), filepath.Join(parent, "victim")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{victim: "kept", filepath.Join(dir, "MANIFEST.gen.json"): `{"files":[{"path":"../victim"}]}`} {
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	fitzgen(t, exitFailure, "gen", "--spec", project, "--out", dir, "--templates", templates)
	if got := files(t, parent); got["victim"] != "kept" || len(got) != 2 {
		t.Errorf("%v", got)
	}
}
