package pages

import (
	"bytes"
	"io/fs"
	"text/template"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/sdk-templates/docs"
)

// Readme makes the README of an SDK from README.md.tmpl in files, with the closing section that all of them share. The
// source is what the manifest shows, the path is below the output folder, and programs import the SDK by the last argument.
func Readme(p *descriptor.Protocol, files fs.FS, source, path, importPath string) (output.File, error) {
	templates, err := template.New("").Parse(docs.Boundary)
	if err != nil {
		return output.File{}, err
	}
	if templates, err = templates.ParseFS(files, "README.md.tmpl"); err != nil {
		return output.File{}, err
	}
	var out bytes.Buffer
	if err := templates.ExecuteTemplate(&out, "README.md.tmpl", struct {
		head
		Import, URLEnv string
	}{headOf(p), importPath, p.SDK.URLEnv}); err != nil {
		return output.File{}, err
	}
	return output.File{Path: path, Origin: output.FromTemplate, Source: source, Content: tidy(out.Bytes())}, nil
}
