package typescript

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/codegen/source"
)

// Package is how the SDK is put together.
var Package = source.Package{
	Language: "typescript",
	GenDir:   "typescript/src/gen",
	Copied: []string{
		"LICENSE", "NOTICE", "examples", "package.json", "scripts", "src",
		"tsconfig.cjs.json", "tsconfig.esm.json", "tsconfig.json",
	},
	Manifest: "package.json",
	Comment:  "//",
	Source:   ".ts",
}

// anyClient matches the manifest's export of all generated clients.
var anyClient = regexp.MustCompile(`(?s),\n    "\./\*": \{.*?\n    \}`)

// prepareOnInstall makes npm also build the package when it installs the package's folder. The template lacks that
// script, because every "npm ci" in its folder would run it.
var prepareOnInstall = strings.NewReplacer(`"prepack": "node scripts/prepare.js"`, `"prepare": "node scripts/prepare.js"`)

// Copies copies the hand-written source. The package's manifest names each generated client in place of the template's
// wildcard, so that editors offer the subpaths, and no export is without a file.
func Copies(p *descriptor.Protocol, templates fs.FS) ([]output.File, error) {
	files, err := Package.Copies(p, templates)
	if err != nil {
		return nil, err
	}
	name := Package.Language + "/" + Package.Manifest
	manifest := &files[slices.IndexFunc(files, func(f output.File) bool { return f.Path == name })]
	text := prepareOnInstall.Replace(string(manifest.Content))
	wildcard, exports := anyClient.FindString(text), ""
	var errs []error
	for _, d := range p.Domains {
		switch {
		case d.Client == nil:
		case wildcard == "":
			return nil, fmt.Errorf(`%s: no export "./*" for the client of %s`, manifest.Source, d.Name)
		case strings.Contains(text, `"./`+d.Name+`":`):
			errs = append(errs, descriptor.Remedyf(d.Client.Pos, "rename the domain", "the TypeScript SDK has a subpath %s already", d.Name))
		default:
			exports += strings.ReplaceAll(wildcard, "*", d.Name)
		}
	}
	manifest.Content = []byte(strings.Replace(text, wildcard, exports, 1))
	return files, errors.Join(errs...)
}
