// Package output presents the results of commands: tables and lists of facts, which become JSON
// with --json, progress bars, and files that appear only when they are complete.
package output

import (
	"fmt"
	"iter"
	"strings"

	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// Table prints a listing as it arrives: as aligned rows below a header, or with --json as one
// object a line.
type Table struct {
	*cli.App
	head  []string
	rows  [][]string
	begun bool // the head is printed
}

// tablePage is how many rows are aligned with each other.
const tablePage = 1000

// NewTable returns a table with these column titles. The caller calls End.
func NewTable(a *cli.App, head ...string) *Table {
	return &Table{App: a, head: head, rows: [][]string{head}}
}

// Add adds a row with these cells, or with --json prints the object.
func (t *Table) Add(object any, cells ...any) error {
	if t.JSON {
		return t.PrintJSON(t.Stdout, object)
	}
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = display.Text(fmt.Sprint(cell))
	}
	if t.rows = append(t.rows, row); len(t.rows) < tablePage {
		return nil
	}
	return t.End(nil)
}

// AddNoted is like Add, with a note in a further column. That column and its title appear only once
// a row has a note.
func (t *Table) AddNoted(object any, title, note string, cells ...any) error {
	if note == "" {
		return t.Add(object, cells...)
	}
	if len(t.head) == len(cells) && !t.JSON {
		t.head = append(t.head, title)
		if !t.begun {
			t.rows[0] = t.head
		}
	}
	return t.Add(object, append(cells, note)...)
}

// End prints the remaining rows. If err, the listing's error, is not nil, it returns that instead.
func (t *Table) End(err error) error {
	if err != nil || t.JSON || len(t.rows) == 0 {
		return err
	}
	for i, row := range t.rows {
		if len(row) < len(t.head) { // it has no note
			t.rows[i] = append(row, "-")
		}
	}
	lines := display.Table(t.rows)
	t.rows, t.begun = nil, true
	return t.Print(strings.Join(lines, "\n"))
}

// UpTo calls take for the first limit items of a sequence, or for all if limit is 0.
func UpTo[T any](limit uint, items iter.Seq2[T, error], take func(T) error) error {
	taken := uint(0)
	for item, err := range items {
		if err == nil {
			err = take(item)
		}
		if taken++; err != nil || taken == limit {
			return err
		}
	}
	return nil
}

// MilliTime is the layout of RFC 3339 with milliseconds, in which the broker writes times.
const MilliTime = "2006-01-02T15:04:05.000Z07:00"
