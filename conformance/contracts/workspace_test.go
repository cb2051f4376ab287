package contracts

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

// The contracts that probes import.
const (
	probeContract = "testdata/probe.yaml"
	shopContract  = "testdata/shop.yaml"
)

// toolchain compiles and lints the generated code of one language.
type toolchain struct {
	// place returns where a generated file goes, relative to the workspace.
	place func(contract, file string) string
	// build compiles the probe and all generated files, and returns the command that starts the probe.
	build func(t *testing.T, w *workspace) (command []string)
	// lint runs the formatter, the linter and the strict type checker on all generated files.
	lint func(t *testing.T, w *workspace)
	// env is added to the probe's environment, with $root and $dir expanded.
	env []string
}

// toolchains is filled by each language's file.
var toolchains = map[string]toolchain{}

// workspace is a language's probe and generated code. It outlives the test, so builds are incremental.
type workspace struct {
	language  string
	toolchain toolchain
	root      string   // the repository
	dir       string   // root/.task/contracts/LANGUAGE
	sdk       string   // root/sdk-templates/LANGUAGE
	files     []string // the generated files, relative to dir
	command   []string // starts the probe
	shop      string   // the contract file of the probe's shop
	released  bool     // the probe and its contracts are those of a release
}

// build builds the SDK, generates every contract, and compiles the probe.
func build(t *testing.T, l *languages.Language) *workspace {
	tools, ok := toolchains[l.Name]
	if !ok {
		t.Fatalf("there is no %s_test.go with a toolchain", l.Name)
	}
	root, err := filepath.Abs("../..")
	check(t, err)
	check(t, l.Prepare(t.Context(), root, t.Output()))
	w := &workspace{
		language: l.Name, toolchain: tools, root: root, shop: shopContract,
		dir: filepath.Join(root, ".task/contracts", l.Name), sdk: filepath.Join(root, l.Folder()),
	}
	sources := os.DirFS(filepath.Join("testdata", l.Name))
	check(t, fs.WalkDir(sources, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			w.put(t, name, read(t, filepath.Join("testdata", l.Name, name)))
		}
		return err
	}))
	code := w.generate(t, "probe", probeContract) + w.generate(t, "shop", shopContract)
	for _, c := range awkwardContracts(t, code) {
		w.generate(t, c.name, c.accepted(t))
	}
	w.removeStaleFiles(t)
	w.command = tools.build(t, w)
	return w
}

// generate adds a contract's code to the workspace, and returns it.
func (w *workspace) generate(t *testing.T, name, contractFile string) string {
	out := t.TempDir()
	runFitz(t, nil, "contract", "gen", "--file", contractFile, "--language", w.language, "--out", out)
	return w.add(t, name, out)
}

// add copies a contract's code from the folder out to the workspace, and returns it.
func (w *workspace) add(t *testing.T, name, out string) string {
	written, err := os.ReadDir(out)
	if err != nil || len(written) != 1 {
		t.Fatalf("gen wrote %v for %s: %v", written, name, err)
	}
	file, code := w.toolchain.place(name, written[0].Name()), read(t, filepath.Join(out, written[0].Name()))
	w.put(t, file, code)
	w.files = append(w.files, file)
	return code
}

// removeStaleFiles removes the generated files that only an earlier run had.
func (w *workspace) removeStaleFiles(t *testing.T) {
	const list = "generated.txt"
	earlier, err := os.ReadFile(filepath.Join(w.dir, list))
	if !errors.Is(err, fs.ErrNotExist) {
		check(t, err)
	}
	for file := range strings.FieldsSeq(string(earlier)) {
		if !slices.Contains(w.files, file) {
			check(t, os.RemoveAll(filepath.Join(w.dir, file)))
		}
	}
	w.put(t, list, strings.Join(w.files, "\n"))
}

// put writes a file, unless it already has the text. That keeps its time, which compilers compare.
func (w *workspace) put(t *testing.T, name, text string) {
	t.Helper()
	name = filepath.Join(w.dir, name)
	if old, err := os.ReadFile(name); err == nil && string(old) == text {
		return
	}
	check(t, os.MkdirAll(filepath.Dir(name), 0o755))
	check(t, os.WriteFile(name, []byte(text), 0o644))
}

// run runs a command in the workspace, and ends the test with its output if it fails.
func (w *workspace) run(t *testing.T, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir = w.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("in %s: %s: %v\n%s", w.dir, strings.Join(args, " "), err, out)
	}
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	check(t, err)
	return string(text)
}

var (
	buildFitz  = sync.OnceValues(func() (string, error) { return testtool.Build("tools/cmd/fitz") })
	buildFitzd = sync.OnceValues(func() (string, error) { return testtool.Build("broker/cmd/fitzd") })
)

// environment is this process's environment without Fitz's variables, and with the given ones.
func environment(more ...string) []string {
	return append(slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "FITZ_") }), more...)
}

// tryFitz runs the fitz program, and returns all that it printed.
func tryFitz(t *testing.T, env []string, args ...string) (string, error) {
	program, err := buildFitz()
	check(t, err)
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = environment(env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func runFitz(t *testing.T, env []string, args ...string) string {
	t.Helper()
	out, err := tryFitz(t, env, args...)
	if err != nil {
		t.Fatalf("fitz %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}
