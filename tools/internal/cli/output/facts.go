package output

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// Facts describe one thing, such as a job: as lines with a name and a value, or with --json as one
// object.
type Facts struct {
	// Object is what --json prints. It must not be nil.
	Object map[string]any
	rows   [][]string
}

// Add adds a fact to both the object and the lines.
func (f *Facts) Add(name string, value any) {
	f.Object[name] = value
	f.Line(name, value)
}

// Line adds a fact to the lines only.
func (f *Facts) Line(name string, value any) {
	f.rows = append(f.rows, []string{strings.ReplaceAll(name, "_", " "), display.Text(fmt.Sprint(value))})
}

// Lines is like Line for a text of any number of lines. The name stands before the first.
func (f *Facts) Lines(name, text string) {
	for line := range strings.Lines(text) {
		f.Line(name, strings.ReplaceAll(strings.TrimRight(line, "\r\n"), "\t", "    "))
		name = ""
	}
}

// Print prints the lines, or with --json the object.
func (f *Facts) Print(a *cli.App) error {
	return a.PrintEither(f.Object, strings.Join(display.Table(f.rows), "\n"))
}
