package main

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// facts describe one thing: in a line each, or with --json as the members of an object.
type facts struct {
	object map[string]any
	rows   [][]string
}

// add adds a member and its line.
func (f *facts) add(name string, value any) {
	f.object[name] = value
	f.line(name, value)
}

// line adds a line without a member.
func (f *facts) line(name string, value any) {
	f.rows = append(f.rows, []string{strings.ReplaceAll(name, "_", " "), display.Text(fmt.Sprint(value))})
}

// lines adds a text of any number of lines, with the name before the first.
func (f *facts) lines(name, text string) {
	for line := range strings.Lines(text) {
		f.line(name, strings.ReplaceAll(strings.TrimRight(line, "\r\n"), "\t", "    "))
		name = ""
	}
}

func (f *facts) print(a *app) error {
	return a.printEither(f.object, strings.Join(display.Table(f.rows), "\n"))
}
