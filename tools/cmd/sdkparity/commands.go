package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/golist"
)

const rootModule = "github.com/fitzwire/fitz"

// shipped has the programs of a release, by the folder of their module.
var shipped = map[string][]string{
	".":             {"./broker/cmd/fitzd", "./tools/cmd/fitz", "./codegen/cmd/fitzgen", "./conformance/cmd/fitz-conformance"},
	"tools/connect": {"./cmd/fitz-connect"},
}

// goPackage is what go list reports about a package.
type goPackage struct {
	ImportPath, Name, Dir, Export string
	GoFiles                       []string
	Module                        struct{ Main bool }
}

// folder returns the package's path below the root of the source tree.
func (p goPackage) folder() string { return strings.TrimPrefix(p.ImportPath, rootModule+"/") }

// commandLines adds the import paths of the module, and each program's commands, flags, exit codes and JSON fields.
func (s *surface) commandLines(ctx context.Context) error {
	all, err := golist.Packages[goPackage](ctx, ".", "-json=ImportPath,Name,GoFiles", "./...")
	if err != nil {
		return err
	}
	for _, p := range all {
		private := strings.Contains(p.ImportPath, "/internal/") || strings.Contains(p.ImportPath, "/node_modules/")
		if len(p.GoFiles) > 0 && !private {
			s.add("package", "", p.ImportPath)
		}
	}
	for module, targets := range shipped {
		if err := s.programsOf(ctx, module, targets); err != nil {
			return err
		}
	}
	return nil
}

// programsOf adds what the probes and the source show of a module's programs.
func (s *surface) programsOf(ctx context.Context, module string, targets []string) error {
	const fields = "-json=ImportPath,Name,Dir,Export,GoFiles,Module"
	packages, err := golist.Packages[goPackage](ctx, module, append([]string{fields, "-export", "-deps"}, targets...)...)
	if err != nil {
		return err
	}
	code, err := loadSource(packages)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "fitz-surface-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	if err := buildProbes(ctx, module, packages, targets, work); err != nil {
		return err
	}
	for _, p := range packages {
		if p.Name != "main" {
			continue
		}
		program := path.Base(p.ImportPath)
		probed := exec.CommandContext(ctx, filepath.Join(work, program), "--help")
		probed.Dir = work // a probe may write files
		text, err := output(probed)
		if err != nil {
			return err
		}
		var handlers []string
		for one := range strings.Lines(text) {
			rest, isHandler := strings.CutPrefix(strings.TrimSpace(one), "handler\t")
			if command, handler, _ := strings.Cut(rest, "\t"); isHandler {
				if name, inMain := strings.CutPrefix(handler, "main."); inMain {
					handler = p.ImportPath + "." + name
				}
				method := fmt.Sprintf("(*%s).", handler)
				roots := []string{method + "Run", method + "run"}
				code.describe(s, command, roots, nil)
				handlers = append(handlers, roots...)
			} else {
				s.WriteString(one)
			}
		}
		code.describe(s, program, []string{p.ImportPath + ".main"}, handlers)
	}
	return nil
}
