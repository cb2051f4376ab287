package contracts

import (
	"path"
	"path/filepath"
	"strings"
	"testing"
)

func init() {
	toolchains["python"] = toolchain{
		place: func(_, file string) string { return path.Join("gen", file) },
		build: buildPython,
		lint:  lintPython,
		env:   []string{"PYTHONPATH=$root/sdk-templates/python/src"},
	}
}

func pythonProgram(w *workspace, name string) string {
	return filepath.Join(w.root, ".task/python/bin", name)
}

// buildPython imports each generated module, which runs its declarations, and tests the codecs.
func buildPython(t *testing.T, w *workspace) []string {
	addScriptContracts(t, w)
	if !w.released {
		w.generate(t, "web", "testdata/web.yaml")
	}
	var imports strings.Builder
	for _, file := range w.files {
		imports.WriteString("import gen." + strings.TrimSuffix(path.Base(file), ".py") + "\n")
	}
	python := pythonProgram(w, "python")
	sdk := "PYTHONPATH=" + filepath.Join(w.sdk, "src")
	w.run(t, "env", sdk, python, "-W", "error", "-c", imports.String())
	w.run(t, "env", sdk, python, "edges.py")
	return []string{python, filepath.Join(w.dir, "main.py")}
}

// testFastAPI uses generated classes as the bodies and replies of an application.
func testFastAPI(t *testing.T, w *workspace) {
	w.run(t, "env", "PYTHONPATH="+filepath.Join(w.sdk, "src"), pythonProgram(w, "python"), "web.py")
}

// lintPython runs Ruff with its defaults and with the SDK's settings, which have longer lines and other rules.
func lintPython(t *testing.T, w *workspace) {
	for _, settings := range []string{"--isolated", "--config=" + filepath.Join(w.sdk, "ruff.toml")} {
		w.run(t, append([]string{pythonProgram(w, "ruff"), "format", "--diff", settings}, w.files...)...)
		w.run(t, append([]string{pythonProgram(w, "ruff"), "check", settings}, w.files...)...)
	}
	w.run(t, pythonProgram(w, "pyright"), "--warnings")
}
