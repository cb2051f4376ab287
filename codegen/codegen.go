// Package codegen makes everything that is generated from a specification.
package codegen

import (
	"errors"
	"io/fs"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/dotnet"
	"github.com/fitzwire/fitz/codegen/golang"
	"github.com/fitzwire/fitz/codegen/internal/wireshark"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/codegen/pages"
	"github.com/fitzwire/fitz/codegen/python"
	"github.com/fitzwire/fitz/codegen/rust"
	"github.com/fitzwire/fitz/codegen/typescript"
)

// GenDirs are the folders of printed code that is also written beside its plain source.
var GenDirs = []string{typescript.Package.GenDir, python.Package.GenDir, rust.Package.GenDir, dotnet.Package.GenDir}

// GenFiles are the files of printed code that are also written among their plain source. Unlike GenDirs, they are committed there.
var GenFiles = golang.BesideSource

// Generate makes every file of a specification that passed every rule, the manifest last. Templates is the folder of the plain source. The
// error of a specification that cannot be generated from is one or more *findings.Finding, which findings.In lists.
func Generate(spec *model.Spec, templates fs.FS) ([]output.File, error) {
	return generateWith(spec, templates, vectors)
}

// GenerateCode is Generate without the golden vectors, which take minutes for records with hundreds of fields.
func GenerateCode(spec *model.Spec, templates fs.FS) ([]output.File, error) {
	return generateWith(spec, templates, func(*model.Spec) ([]output.File, error) { return nil, nil })
}

func generateWith(spec *model.Spec, templates fs.FS, vectors func(*model.Spec) ([]output.File, error)) ([]output.File, error) {
	p, err := descriptor.New(spec)
	if err != nil {
		return nil, err
	}
	if err := checkHandWrittenNames(p, templates); err != nil {
		return nil, err
	}
	files, err := output.Run(
		func() ([]output.File, error) { return golang.Copies(templates) },
		func() ([]output.File, error) { return golang.Print(p) },
		func() ([]output.File, error) { return typescript.Copies(p, templates) },
		func() ([]output.File, error) { return typescript.Print(p) },
		func() ([]output.File, error) { return python.Package.Copies(p, templates) },
		func() ([]output.File, error) { return python.Print(p, templates) },
		func() ([]output.File, error) { return rust.Package.Copies(p, templates) },
		func() ([]output.File, error) { return rust.Print(p) },
		func() ([]output.File, error) { return dotnet.Package.Copies(p, templates) },
		func() ([]output.File, error) { return dotnet.Print(p) },
		func() ([]output.File, error) { return pages.Print(p) },
		func() ([]output.File, error) { return wireshark.Print(p) },
		func() ([]output.File, error) { return vectors(spec) },
	)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(golang.CheckDuplicates(p, files), checkModules(p, files), checkSharedTypes(p, files)); err != nil {
		return nil, err
	}
	return output.Complete(spec, files)
}
