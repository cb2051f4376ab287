package codegen

import (
	"testing"

	"github.com/fitzwire/fitz/codegen/output"
)

// Vectors of messages and routes are counted, and nothing else is.
func TestCountVectors(t *testing.T) {
	accepted, rejected := CountVectors(projectFiles(t))
	if accepted < 300 || rejected < 400 {
		t.Errorf("%d accepted, %d rejected", accepted, rejected)
	}
	if accepted, rejected = CountVectors([]output.File{{Path: "docs/x.md", Content: []byte(`"verdict":"accept"`)}}); accepted+rejected > 0 {
		t.Error("a document was counted")
	}
}
