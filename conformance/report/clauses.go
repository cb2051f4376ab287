package report

import (
	"io/fs"
	"regexp"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/reference"
)

// clauseRow is a row of a table of rules: | L-20 | condition | effect |.
var clauseRow = regexp.MustCompile(`^\| ([A-Z]{1,4}-[A-Z]{0,2}[0-9]+[a-z]?) \| (.*) \|$`)

// LoadClauses reads the texts of clauses from the Markdown tables of a source tree's protocol reference and fixtures.
func LoadClauses(tree fs.FS) (map[string]string, error) {
	var names []string
	for _, dir := range []string{reference.Dir, reference.FixtureDir} {
		found, err := fs.Glob(tree, dir+"/*.md")
		if err != nil {
			return nil, err
		}
		names = append(names, found...)
	}
	clauses := map[string]string{}
	for _, name := range names {
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(text)) {
			if row := clauseRow.FindStringSubmatch(strings.TrimSpace(line)); row != nil && clauses[row[1]] == "" {
				clauses[row[1]] = strings.ReplaceAll(strings.ReplaceAll(row[2], " | ", " — "), "`", "")
			}
		}
	}
	return clauses, nil
}
