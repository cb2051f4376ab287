package queue

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/tools/internal/cli"
)

// supersededMeans explains the word wherever a command shows it.
const supersededMeans = "a newer job with the same unique key has completed"

// supersededHelp is part of the help of the commands that list dead letters in a table.
const supersededHelp = "A dead letter is superseded if " + supersededMeans + ".\nStandard error names those after the table, and --json marks each."

// supersededIDsMax is how many IDs of one queue a note names.
const supersededIDsMax = 20

// supersededIDs collects the superseded dead letters of a table by route. They are named on standard error,
// because scripts read the table's columns.
type supersededIDs map[string][]string

func (s supersededIDs) note(a *cli.App) {
	if a.JSON {
		return
	}
	for _, route := range slices.Sorted(maps.Keys(s)) {
		ids := s[route]
		list := strings.Join(ids[:min(len(ids), supersededIDsMax)], ", ")
		if more := len(ids) - supersededIDsMax; more > 0 {
			list += fmt.Sprintf(" and %d more, which --json marks", more)
		}
		a.Note("superseded in %s (%s): %s", route, supersededMeans, list)
	}
}
