package main

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// shipped are the folders of the programs in a release.
var shipped = []string{"broker/cmd/fitzd", "tools/cmd/fitz", "codegen/cmd/fitzgen", "conformance/cmd/fitz-conformance"}

//go:embed testdata/probe.go
var probeSource []byte

// goPackage is what go list reports about a package.
type goPackage struct {
	ImportPath, Name, Dir, Export string
	GoFiles, Imports              []string
	Module                        struct {
		Path string
		Main bool
	}
}

// folder returns the package's path below its module.
func (p goPackage) folder() string { return strings.TrimPrefix(p.ImportPath, p.Module.Path+"/") }

func listPackages(ctx context.Context, args ...string) (packages []goPackage, err error) {
	text, err := output(exec.CommandContext(ctx, "go", append([]string{"list"}, args...)...))
	for decoder := json.NewDecoder(strings.NewReader(text)); err == nil && decoder.More(); {
		var p goPackage
		err = decoder.Decode(&p)
		packages = append(packages, p)
	}
	return packages, err
}

// commandLines adds the import paths of the module, and each program's commands, flags, exit codes and JSON fields.
func (s *surface) commandLines(ctx context.Context) error {
	all, err := listPackages(ctx, "-json=ImportPath,Name,GoFiles", "./...")
	if err != nil {
		return err
	}
	for _, p := range all {
		private := strings.Contains(p.ImportPath, "/internal/") || strings.Contains(p.ImportPath, "/node_modules/")
		if len(p.GoFiles) > 0 && !private {
			s.add("package", "", p.ImportPath)
		}
	}
	var targets []string
	for _, folder := range shipped {
		targets = append(targets, "./"+folder)
	}
	const fields = "-json=ImportPath,Name,Dir,Export,GoFiles,Imports,Module"
	packages, err := listPackages(ctx, append([]string{fields, "-export", "-deps"}, targets...)...)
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
	if err := buildProbes(ctx, packages, targets, work); err != nil {
		return err
	}
	for _, p := range packages {
		if !slices.Contains(shipped, p.folder()) {
			continue
		}
		program := path.Base(p.ImportPath)
		text, err := output(exec.CommandContext(ctx, filepath.Join(work, program), "--help"))
		if err != nil {
			return err
		}
		var handlers []string
		for one := range strings.Lines(text) {
			rest, isHandler := strings.CutPrefix(strings.TrimSpace(one), "handler\t")
			if command, handler, _ := strings.Cut(rest, "\t"); isHandler {
				method := fmt.Sprintf("(*%s.%s).", p.ImportPath, handler)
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

// buildProbes builds the programs into the folder work, with the probe in place of kong.New. Such a program prints the
// model of its real parser, which unlike its help includes hidden flags and aliases, and exits.
func buildProbes(ctx context.Context, packages []goPackage, targets []string, work string) error {
	replaced := map[string]string{}
	var failures []error
	overlay := func(file string, content []byte) {
		replaced[file] = filepath.Join(work, fmt.Sprint(len(replaced), ".go"))
		failures = append(failures, os.WriteFile(replaced[file], content, 0o600))
	}
	for _, p := range packages {
		if !p.Module.Main || !slices.Contains(p.Imports, "github.com/alecthomas/kong") {
			continue
		}
		for _, name := range p.GoFiles {
			text, err := os.ReadFile(filepath.Join(p.Dir, name))
			failures = append(failures, err)
			if bytes.Contains(text, []byte("kong.New(")) {
				text = bytes.ReplaceAll(text, []byte("kong.New("), []byte("probeParser("))
				overlay(filepath.Join(p.Dir, name), append(text, "\nvar _ kong.Option\n"...)) // the import stays in use
				overlay(filepath.Join(p.Dir, "surface_probe.go"),
					bytes.Replace(probeSource, []byte("package probe"), []byte("package "+p.Name), 1))
			}
		}
	}
	file := filepath.Join(work, "overlay.json")
	text, err := json.Marshal(map[string]any{"Replace": replaced})
	if err := errors.Join(append(failures, err, os.WriteFile(file, text, 0o600))...); err != nil {
		return err
	}
	args := append([]string{"build", "-overlay", file, "-buildvcs=false", "-ldflags=-s -w", "-o", work}, targets...)
	_, err = output(exec.CommandContext(ctx, "go", args...))
	return err
}
