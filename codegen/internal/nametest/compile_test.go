package nametest

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/internal/dev/languages"
)

const module = "github.com/fitzwire/fitz"

// compileAll puts the probes' specification and the generated packages into a folder, and compiles them there.
func compileAll(t *testing.T, compiled []*languages.Language, tree fs.FS, files []output.File) {
	dir := filepath.Join(cmp.Or(*keep, t.TempDir()), path.Base(t.Name()))
	if _, err := output.Write(filepath.Join(dir, "generated"), files); err != nil {
		t.Fatal(err)
	}
	domains, err := fs.Glob(tree, "spec/domains/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range domains {
		put(t, filepath.Join(dir, path.Base(name)), read(t, tree, name))
	}
	for _, l := range compiled {
		t.Run(l.Name, func(t *testing.T) { compile(t, l, dir, files) })
	}
}

// compile compiles the package of a language below dir, with the dependencies that the source tree has installed.
func compile(t *testing.T, l *languages.Language, dir string, files []output.File) {
	source, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.InstallPackages(t.Context(), source, t.Output()); err != nil {
		t.Fatal(err)
	}
	sdk, pkg := filepath.Join(source, l.Folder()), filepath.Join(dir, l.Generated())
	switch l.Name {
	case languages.Go:
		// The packages import others of this module, so they take the place of the project's.
		replace := map[string]string{}
		for _, f := range files {
			if strings.HasPrefix(f.Path, "go/") {
				replace[filepath.Join(source, "generated", f.Path)] = filepath.Join(dir, "generated", f.Path)
			}
		}
		// These two import all code that has the names of members. The broker lacks handlers for the probes of its queue.
		packages := []string{"./generated/go/dispatch", "./generated/go/fitz/cmd/fitz-driver/methods"}
		for name, code := range handlers(files) {
			put(t, filepath.Join(dir, name+".go"), code)
			replace[filepath.Join(source, "broker", name, "domain.go")] = filepath.Join(dir, name+".go")
			packages[0] = "./broker/cmd/fitzd"
		}
		overlay := filepath.Join(dir, "overlay.json")
		putJSON(t, overlay, map[string]any{"Replace": replace})
		unoptimized := module + "/generated/go/...=-e -N -l"
		run(t, source, append([]string{"go", "build", "-overlay", overlay, "-gcflags", unoptimized}, packages...)...)
	case "typescript":
		modules := filepath.Join(pkg, "node_modules")
		if err := os.Symlink(filepath.Join(sdk, "node_modules"), modules); err != nil && !os.IsExist(err) {
			t.Fatal(err)
		}
		run(t, pkg, filepath.Join(modules, ".bin/tsc"), "-p", "tsconfig.json")
	case "python":
		python := filepath.Join(source, ".task/python/bin/python")
		// Importing finds what Python itself rejects, and the type checker a name that hides another.
		run(t, filepath.Join(pkg, "src"), python, "-B", "-c", importAll)
		putJSON(t, filepath.Join(pkg, "pyrightconfig.json"), map[string]any{
			"include": []string{l.Printed}, "extraPaths": []string{"src"}, "pythonVersion": "3.15", "typeCheckingMode": "strict",
		})
		run(t, pkg, python, "-m", "pyright", "--pythonpath", python)
	case "rust":
		put(t, filepath.Join(pkg, "Cargo.lock"), read(t, os.DirFS(sdk), "Cargo.lock"))
		run(t, pkg, "cargo", "check", "--quiet", "--all-features", "--message-format", "short",
			"--target-dir", filepath.Join(source, ".task/rust"))
	case "dotnet":
		run(t, pkg, "dotnet", "build", "src/Fitzwire.Client", "-p:FitzFrameworks=net10.0", "-clp:NoSummary")
	default:
		t.Fatalf("the test cannot compile %s", l.Name)
	}
}

// importAll imports every module but the adapters, which need their frameworks.
const importAll = `
import importlib, pkgutil, fitzwire.sync
for module in pkgutil.walk_packages(fitzwire.__path__, "fitzwire."):
    if module.name.split(".")[1] not in ("celery", "django"):
        importlib.import_module(module.name)
`

func run(t *testing.T, dir string, args ...string) {
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("in %s: %s: %v\n%s", dir, strings.Join(args, " "), err, out)
	}
}

func putJSON(t *testing.T, name string, value any) {
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	put(t, name, string(text))
}

func put(t *testing.T, name, text string) {
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
