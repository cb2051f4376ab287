package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen"
	"github.com/fitzwire/fitz/codegen/internal/builder"
	"github.com/fitzwire/fitz/codegen/internal/upstream"
	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/rules"
)

// defaultFolders are those of a source tree.
var defaultFolders = folders{Out: "generated", Templates: "sdk-templates"}

// buildCmd builds the programs and the SDKs in a user's repository.
type buildCmd struct{}

// Run implements the command.
func (*buildCmd) Run(a *app) error {
	if a.Spec != upstream.Index {
		return &outcome{exitUsage, errors.New("build takes no --spec; it reads " + builder.ConfigFile)}
	}
	if err := a.openRepository(); err != nil {
		return err
	}
	if a.repository == nil {
		return &outcome{exitUsage, fmt.Errorf(
			"there is no %s here; start with fitzgen new domain NAME, or in a checkout of Fitz run ./task gen build", builder.ConfigFile)}
	}
	// Generating accepts a missing handler, and reports all other findings.
	if spec, list, err := load.FS(a.files, a.Spec); err == nil && len(list) == 0 {
		if missing := rules.MissingHandlers(a.files, spec); len(missing) > 0 {
			return a.refuse(missing)
		}
	}
	if err := a.generateRepository(); err != nil {
		return err
	}
	built, err := a.repository.Compile()
	for _, name := range built {
		fmt.Fprintln(a.out, "built:", name)
	}
	return err
}

// generateRepository writes the source tree of a user's repository. A spec with findings leaves the last tree as it is.
func (a *app) generateRepository() error {
	fmt.Fprintln(a.log, "checking the spec and generating code")
	files, err := defaultFolders.generate(a)
	if err != nil {
		return err
	}
	if files, err = a.repository.RenamePackages(files); err != nil {
		return err
	}
	beside := slices.Concat(codegen.GenDirs, codegen.GenFiles)
	err = builder.Step(a.log, "writing "+builder.TreeDir, func() error { return a.repository.Write(files, beside) })
	if err != nil {
		return err
	}
	fmt.Fprintf(a.out, "SDKs and reference: %s/%s\n", builder.TreeDir, defaultFolders.Out)
	return a.repository.WriteWorkspace()
}
