package main

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"time"

	"github.com/fitzwire/fitz/codegen"
	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/codegen/internal/builder"
	"github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/codegen/overlay"
	"github.com/fitzwire/fitz/codegen/rules"
)

// folders are where generated files go and what runtimes are copied from.
type folders struct {
	Out       string `help:"Output directory." default:"generated" placeholder:"DIR" short:"o"`
	Templates string `help:"Directory of templates and runtimes." default:"sdk-templates" placeholder:"DIR"`
}

// genCmd generates everything. A specification with findings writes nothing.
type genCmd struct {
	folders
}

// Run implements the command.
func (c *genCmd) Run(a *app) error {
	if a.inRepository() && c.folders != defaultFolders {
		return &outcome{exitUsage, fmt.Errorf("with a %s, gen takes neither --out nor --templates", builder.ConfigFile)}
	}
	if err := a.openRepository(); err != nil {
		return err
	}
	if a.repository != nil {
		return a.generateRepository()
	}
	for _, dir := range codegen.GenDirs {
		_ = os.Mkdir(path.Join(c.Templates, dir), 0o755) // now, so that its parent does not change during the run
	}
	start := time.Now()
	if c.unchanged(a) {
		fmt.Fprintf(a.log, "%s: nothing has changed since the last run\n", c.Out)
		return nil
	}
	files, err := c.generate(a)
	if err != nil {
		return err
	}
	report, err := output.Write(c.Out, files)
	if err != nil {
		return err
	}
	for _, dir := range codegen.GenDirs {
		if err := c.besideSource(a, files, dir); err != nil {
			return err
		}
	}
	for _, f := range genFiles(files) {
		a.files.names[path.Join(c.Templates, f.Path)] = true
		if err := output.Replace(c.Templates, f); err != nil {
			return err
		}
	}
	for _, name := range report.Written {
		fmt.Fprintln(a.out, "written:", name)
	}
	for _, name := range report.Removed {
		fmt.Fprintln(a.out, "removed:", name)
	}
	c.remember(a, files, start)
	fmt.Fprintf(a.log, "%s: %d files, %d written, %d removed in %v\n", c.Out, len(files), len(report.Written), len(report.Removed),
		time.Since(start).Round(time.Millisecond))
	accepted, rejected := codegen.CountVectors(files)
	fmt.Fprintf(a.log, "golden vectors: %d accepted, %d rejected\n", accepted, rejected)
	return nil
}

// besideSource also writes a folder of printed code beside its plain source, where compilers and editors look for it. Git ignores it there.
func (c *genCmd) besideSource(a *app, files []output.File, genDir string) error {
	printed, err := output.Sub(files, genDir)
	if err != nil {
		return err
	}
	dir := path.Join(c.Templates, genDir)
	for _, f := range printed[:len(printed)-1] { // without their manifest, which copies of the folder lack
		a.files.names[path.Join(dir, f.Path)] = true
	}
	_, err = output.Write(dir, printed)
	return err
}

// genFiles returns the files that codegen.GenFiles names.
func genFiles(files []output.File) []output.File {
	return slices.DeleteFunc(slices.Clone(files), func(f output.File) bool { return !slices.Contains(codegen.GenFiles, f.Path) })
}

// generate checks the specification and makes all files in memory.
func (o *folders) generate(a *app) ([]output.File, error) {
	spec, list, err := a.checked()
	if err != nil {
		return nil, err
	}
	mistakes := slices.DeleteFunc(slices.Clone(list), func(f findings.Finding) bool { return f.Rule == rules.Generated })
	if len(mistakes) > 0 {
		return nil, a.refuse(list)
	}
	files, err := codegen.Generate(spec, folder{a.files, o.Templates})
	var found *findings.Finding
	if errors.As(err, &found) {
		return nil, a.refuse(findings.List{*found})
	}
	if err != nil || len(list) == 0 {
		return files, err
	}
	// The present files can lack a check that the specification names; what counts is whether the new ones have it.
	fresh := overlay.New(a.files)
	for _, f := range files {
		fresh.Put(path.Join(spec.Dir, spec.Tree, "generated", f.Path), f.Content)
	}
	if list, err = rules.Check(fresh, spec); err != nil || len(list) == 0 {
		return files, err
	}
	return nil, a.refuse(list)
}
