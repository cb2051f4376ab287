package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/internal/dev/budget"
	"github.com/fitzwire/fitz/internal/dev/change"
	"github.com/fitzwire/fitz/internal/dev/languages"
)

// planChanged returns the tasks that test the files which differ from a revision, and prints why it chose each. It
// returns none if no file differs.
func (r *runner) planChanged(ctx context.Context, revision string) ([]part, error) {
	b, err := budget.Load(".")
	if err != nil {
		return nil, err
	}
	files, revision, err := change.Since(ctx, ".", revision)
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		fmt.Fprintf(r.out, "no file differs from %s, so there is nothing to test\n", revision)
		return nil, nil
	}
	fmt.Fprintf(r.out, "files that differ from %s: %d\n", revision, len(files))
	var tasks []string
	choose := func(task, why string) {
		fmt.Fprintf(r.out, "%-8s %-28s %s\n", "chosen", task, why)
		tasks = append(tasks, task)
	}
	chooseFor := func(task string, patterns ...string) {
		if i := slices.IndexFunc(files, func(file string) bool { return budget.Matches(patterns, file) }); i >= 0 {
			choose(task, "for "+files[i])
		}
	}
	choose("check:drift", "for every change")
	choose("test:affected", "for every change; it selects the Go packages")
	for _, l := range languages.Table {
		if l.Name != languages.Go { // test:affected has its packages
			chooseFor("unit:"+l.Name, l.Folder()+"/", l.Generated()+"/")
		}
	}
	for _, p := range b.Parts {
		chooseFor(p.Task, p.Owns...)
	}
	others := 0
	for _, p := range b.Parts {
		if !slices.Contains(tasks, p.Task) && slices.ContainsFunc(files, p.Has) {
			others++
		}
	}
	r.closing = fmt.Sprintf("./task test adds the conformance suite, and %d more parts of CI read these files", others)
	parts := named(tasks)
	for i := range parts {
		parts[i].environ = []string{"SINCE=" + revision}
	}
	return parts, nil
}
