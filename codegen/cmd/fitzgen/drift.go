package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"

	"github.com/fitzwire/fitz/codegen/output"
)

// driftCmd generates into an empty folder and compares it with the output folder: changed, missing and extra files. It also
// compares the generated files that are committed beside the plain source.
type driftCmd struct {
	folders
}

// Run implements the command.
func (c *driftCmd) Run(a *app) (err error) {
	files, err := c.generate(a)
	if err != nil {
		return err
	}
	fresh, err := os.MkdirTemp("", "fitzgen-drift-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(fresh)) }()
	if _, err := output.Write(fresh, files); err != nil {
		return err
	}
	differences, err := output.Compare(os.DirFS(fresh), os.DirFS(c.Out))
	if err != nil {
		return err
	}
	beside, err := c.compareBesideSource(files)
	if err != nil {
		return err
	}
	differences = append(differences, beside...)
	for _, d := range differences {
		fmt.Fprintln(a.out, d)
	}
	if len(differences) > 0 {
		fmt.Fprintf(a.log, "%s: %d files differ from %s; run fitzgen gen\n", c.Out, len(differences), a.Spec)
		return &outcome{code: exitDrift}
	}
	fmt.Fprintf(a.log, "%s: %d files are as %s defines\n", c.Out, len(files), a.Spec)
	return nil
}

// compareBesideSource returns the differences of codegen.GenFiles, with the folder of the plain source in their paths.
func (c *driftCmd) compareBesideSource(files []output.File) (differences []output.Difference, _ error) {
	for _, f := range genFiles(files) {
		name := path.Join(c.Templates, f.Path)
		switch present, err := os.ReadFile(name); {
		case errors.Is(err, fs.ErrNotExist):
			differences = append(differences, output.Difference{Path: name, Kind: "missing"})
		case err != nil:
			return nil, err
		case !bytes.Equal(present, f.Content):
			differences = append(differences, output.Difference{Path: name, Kind: "changed"})
		}
	}
	return differences, nil
}
