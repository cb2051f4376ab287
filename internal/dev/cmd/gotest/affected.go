package main

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/budget"
	"github.com/fitzwire/fitz/internal/dev/change"
)

// namedMax is how many packages the summary of the suite affected names.
const namedMax = 12

// affected returns the calls for the packages whose tests link a changed Go file, or read another changed file. It runs
// their selected tests, compiles those that have no test, and prints its choice.
func (c command) affected(ctx context.Context, packages []*testPackage, b *budget.Budget, selects selector) ([]call, error) {
	files, revision, err := change.Since(ctx, ".", c.since)
	if err != nil {
		return nil, err
	}
	graph, err := loadGraph(ctx)
	if err != nil {
		return nil, err
	}
	var tested []*testPackage
	var dirs, untested []string
	for _, p := range packages {
		switch {
		case !slices.ContainsFunc(files, inputsOf(p, graph, b.InputsOf(p.dir), linkedCode)):
		case len(p.tests) == 0:
			untested = append(untested, p.importPath)
		case slices.ContainsFunc(p.tests, func(t test) bool { return selects(p, t) }):
			tested, dirs = append(tested, p), append(dirs, path.Clean(p.dir))
		}
	}
	if len(dirs) > namedMax {
		dirs = append(dirs[:namedMax], fmt.Sprintf("and more (go run ./internal/dev/cmd/gotest -suite affected -since %s -list)", revision))
	}
	if !c.list && len(tested) > 0 {
		fmt.Fprintf(c.out, "summary: the quick tests of %d of %d Go packages: %s\n", len(tested), len(packages), strings.Join(dirs, " "))
	} else if !c.list {
		fmt.Fprintln(c.out, "summary: no quick Go test links or reads a changed file")
	}
	calls := batch(tested, selects, "-short")
	if len(untested) > 0 {
		calls = append(calls, call{packages: untested, filter: []string{"-run", "^$"}})
	}
	return calls, nil
}
