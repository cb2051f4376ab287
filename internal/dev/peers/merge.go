package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
)

// A rerun is another run, from which a report has some of its results.
type rerun struct {
	Names []string
	facts
}

// A publisher writes a run into --out, together with the results that it keeps of the run before.
type publisher struct {
	*options
	before *report
}

func newPublisher(o *options) (publisher, error) {
	before, err := readReport(o.out)
	if errors.Is(err, fs.ErrNotExist) && !o.merge {
		return publisher{o, new(report)}, nil
	}
	if err != nil {
		return publisher{}, fmt.Errorf("reading the run in --out: %w", err)
	}
	return publisher{o, before}, nil
}

// combine keeps all earlier results with --merge, and otherwise those that need a separate run.
func (p publisher) combine(rep *report) *report {
	measured := rep.names()
	if p.merge {
		return p.before.with(rep, measured)
	}
	return rep.with(p.before, slices.DeleteFunc(p.before.names(), func(name string) bool {
		return !separate(name) || slices.Contains(measured, name)
	}))
}

// names returns what a report has a result for.
func (rep *report) names() (names []string) {
	for _, r := range rep.Measured() {
		names = append(names, r.Name)
	}
	for _, f := range rep.Memory {
		names = append(names, f.Name)
	}
	if rep.Restart != nil {
		names = append(names, restartName)
	}
	if rep.Curves != nil {
		names = append(names, curvesName)
	}
	return slices.Compact(names)
}

// with returns a copy of the report that has the named results of another, and records their runs.
func (rep report) with(other *report, names []string) *report {
	named := func(name string) bool { return slices.Contains(names, name) }
	rep.Rows = replace(rep.Rows, other.Rows, named, func(r result) string { return r.Name })
	rep.Memory = replace(rep.Memory, other.Memory, named, func(f footprint) string { return f.Name })
	if named(restartName) {
		rep.Restart = other.Restart
	}
	if named(curvesName) {
		rep.takeCurves(other)
	}
	taken := narrowed(other.Reruns, named)
	own := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(taken, func(r rerun) bool { return slices.Contains(r.Names, name) })
	})
	rep.Reruns = slices.Concat(narrowed(rep.Reruns, func(name string) bool { return !named(name) }),
		narrowed([]rerun{{own, other.facts}}, named), taken)
	return &rep
}

func (rep *report) takeCurves(other *report) {
	rep.Curves, rep.Listing, rep.OpenFiles = other.Curves, other.Listing, other.OpenFiles
}

// replace returns the named items of others and the remaining ones of own, in the order of the page.
func replace[T any](own, others []T, named func(string) bool, name func(T) string) []T {
	items := append(
		slices.DeleteFunc(slices.Clone(own), func(item T) bool { return named(name(item)) }),
		slices.DeleteFunc(slices.Clone(others), func(item T) bool { return !named(name(item)) })...)
	order := rowNames()
	slices.SortStableFunc(items, func(a, b T) int { return cmp.Compare(slices.Index(order, name(a)), slices.Index(order, name(b))) })
	return items
}

// narrowed returns the runs with only the names to keep, and without those that have none left.
func narrowed(runs []rerun, keep func(string) bool) (left []rerun) {
	for _, r := range runs {
		r.Names = slices.DeleteFunc(slices.Clone(r.Names), func(name string) bool { return !keep(name) })
		if len(r.Names) > 0 {
			left = append(left, r)
		}
	}
	return left
}
