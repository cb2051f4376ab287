package codegen

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/codegen/overlay"
	"github.com/fitzwire/fitz/conformance/oracle"
)

// vectors lets the oracle make the golden vectors. It reads the files of the specification anew and knows nothing of the model, so that the
// vectors can judge what the printers make of it.
func vectors(spec *model.Spec) ([]output.File, error) {
	sources := overlay.New(nil)
	for name, text := range spec.Sources {
		sources.Put(name, text)
	}
	o, err := oracle.LoadIndex(sources, spec.Index)
	if err != nil {
		return nil, err
	}
	made, err := o.Vectors(fmt.Sprintf("%016x", spec.Fingerprint))
	if err != nil {
		return nil, err
	}
	var files []output.File
	for name, content := range made {
		files = append(files, output.File{Path: "vectors/" + name, Origin: output.FromPrinter, Source: "conformance/oracle", Content: content})
	}
	return files, nil
}

// CountVectors counts the golden vectors in generated files: those that a receiver accepts and those that it rejects.
func CountVectors(files []output.File) (accepted, rejected int) {
	for _, f := range files {
		if strings.HasPrefix(f.Path, "vectors/") {
			accepted += bytes.Count(f.Content, []byte(`"verdict":"`+oracle.Accept+`"`))
			rejected += bytes.Count(f.Content, []byte(`"verdict":"`+oracle.Reject+`"`))
		}
	}
	return accepted, rejected
}
