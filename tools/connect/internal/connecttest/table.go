//go:build unix

package connecttest

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// Guide is the page with the table of guarantees, below the root of the source tree.
const Guide = "docs/guides/connectors.md"

// Row is one row of the table of guarantees.
type Row struct{ Kind, Role, Delivery, Level, Duplicates, Test string }

var rowPattern = regexp.MustCompile("(?m)^\\| `(\\w+)` (source|sink) \\|[^|]*\\| `(\\w+)` \\| `(\\w+)` \\| `(\\w+)` \\| `([\\w/]+)` \\|$")

// ReadGuide returns the text of the guide.
func ReadGuide(t testing.TB) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root(), Guide))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Table returns what the guide claims.
func Table(t testing.TB) (rows []Row) {
	t.Helper()
	for _, m := range rowPattern.FindAllStringSubmatch(ReadGuide(t), -1) {
		rows = append(rows, Row{m[1], m[2], m[3], m[4], m[5], m[6]})
	}
	return rows
}

// claimOf returns the row that names a test.
func claimOf(t testing.TB) Row {
	t.Helper()
	for _, row := range Table(t) {
		if row.Test == t.Name() {
			return row
		}
	}
	t.Fatalf("the table in %s has no row for %s", Guide, t.Name())
	return Row{}
}
