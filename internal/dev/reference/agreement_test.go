package reference_test

import (
	"testing"

	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/dev/reference"
)

// Clauses: R-40.
func TestGrammarsAgreeWithDepths(t *testing.T) {
	for _, row := range reference.Rows(t, (*reference.Docs).Domains) {
		grammar, ok := route.ByScheme[row.Name]
		if !ok {
			t.Errorf("%s:%d: no grammar for %s", row.File, row.Line, row.Name)
			continue
		}
		if grammar.Depth != row.Depth {
			t.Errorf("%s:%d: depth of %s is %d, in the specification %d", row.File, row.Line, row.Name, row.Depth, grammar.Depth)
		}
		if err := grammar.Validate(); err != nil {
			t.Errorf("%s: %v", row.Name, err)
		}
	}
}
