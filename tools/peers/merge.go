package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// A rerun is a later run of some rows, whose results have replaced theirs in a report.
type rerun struct {
	Names         []string
	Date, Machine string
	Flags         string
	Versions      map[string]string
}

// mergeInto returns the run that is kept in dir, with the rows of rep added or replaced.
func (rep *report) mergeInto(dir string) (*report, error) {
	base, err := readReport(dir)
	if err != nil {
		return nil, fmt.Errorf("--merge needs a run in --out: %w", err)
	}
	return base, base.merge(rep)
}

func (rep *report) merge(later *report) error {
	added := rerun{Date: later.Date, Machine: later.Machine, Flags: later.Flags, Versions: later.Versions}
	for _, r := range later.Rows {
		if r.Skipped != "" {
			return errors.New("--merge takes no skipped row: " + r.Name)
		}
		added.Names = append(added.Names, r.Name)
	}
	replaced := func(name string) bool { return slices.Contains(added.Names, name) }
	rep.Rows = append(slices.DeleteFunc(rep.Rows, func(r result) bool { return replaced(r.Name) }), later.Rows...)
	order := rowNames()
	slices.SortStableFunc(rep.Rows, func(a, b result) int {
		return cmp.Compare(slices.Index(order, a.Name), slices.Index(order, b.Name))
	})
	for i := range rep.Reruns {
		rep.Reruns[i].Names = slices.DeleteFunc(rep.Reruns[i].Names, replaced)
	}
	rep.Reruns = append(slices.DeleteFunc(rep.Reruns, func(r rerun) bool { return len(r.Names) == 0 }), added)
	rep.Trial = rep.Trial || later.Trial
	return nil
}
