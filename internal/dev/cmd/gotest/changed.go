package main

import (
	"context"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/change"
)

// changedTests returns the tests that the latest change added or edited. If it edited only the helpers in a file, all
// tests of that file count.
func changedTests(ctx context.Context, packages []*testPackage) (map[test]bool, error) {
	files, revision, err := change.Since(ctx, ".", change.Auto)
	if err != nil {
		return nil, err
	}
	byFile := map[string][]test{}
	for _, p := range packages {
		for _, t := range p.tests {
			if slices.Contains(files, t.file) {
				byFile[t.file] = append(byFile[t.file], t)
			}
		}
	}
	changed := map[test]bool{}
	for file, tests := range byFile {
		before, _ := change.Before(ctx, ".", revision, file) // fails for a new file, whose tests all count
		edited := func(t test) bool { return !strings.Contains(before, t.source) }
		onlyHelpers := !slices.ContainsFunc(tests, edited)
		for _, t := range tests {
			changed[t] = onlyHelpers || edited(t)
		}
	}
	return changed, nil
}
