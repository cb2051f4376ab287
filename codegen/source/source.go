// Package source is what the printers of SDKs share, whatever their language: lines, imports, and the copies of the plain source that people
// write.
package source

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/internal/wrap"
)

// Width is the most columns of a line that can be wrapped.
const Width = 120

// CallComment describes the function of a test kit by which the driver calls the generated methods.
const CallComment = "Calls a generated method by its name, for the conformance driver. " +
	"Arguments and results have the form that the driver protocol gives them."

// Text is a file in the making.
type Text struct{ strings.Builder }

// P adds a line.
func (t *Text) P(format string, args ...any) {
	fmt.Fprintf(t, format, args...)
	t.WriteByte('\n')
}

// Imports are the names that a file uses, by the module that they come from.
type Imports map[string]map[string]bool

// Add notes a name and returns it.
func (i Imports) Add(module, name string) string {
	if i[module] == nil {
		i[module] = map[string]bool{}
	}
	i[module][name] = true
	return name
}

// Wrap breaks each paragraph into lines with room for so many columns beside them.
func Wrap(beside int, paragraphs ...string) []string {
	var lines []string
	for _, p := range paragraphs {
		lines = append(lines, wrap.Words(strings.Fields(p), Width-beside)...)
	}
	return lines
}

// Pascal joins the words of a name, each with a capital: owner_id becomes OwnerId.
func Pascal(name string) string {
	var b strings.Builder
	for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return r == '_' || r == '.' || r == '-' }) {
		b.WriteString(descriptor.Capital(word))
	}
	return b.String()
}

// Camel is Pascal with a small first letter: owner_id becomes ownerId.
func Camel(name string) string {
	name = Pascal(name)
	return strings.ToLower(name[:1]) + name[1:]
}
