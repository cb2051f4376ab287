package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

// A part of a run adds its results to the report, unless it fails.
type part struct {
	name    string
	measure func(context.Context) error
}

// parts returns the chosen curves, rows, memories and restart, in the order in which they run. The
// curves come first, because they need the most memory and so show early if the machine is too small.
func (rep *report) parts(o *options, chosen map[string]bool) (parts []part) {
	parts = append(parts, part{curvesName, func(ctx context.Context) error {
		scratch := new(report)
		err := scratch.measureCurves(ctx, o)
		if err == nil {
			rep.takeCurves(scratch)
		}
		return err
	}})
	for _, group := range groups(allRows(), chosen) {
		parts = append(parts, part{group[0].Name, func(ctx context.Context) error { return rep.measureGroup(ctx, o, group) }})
	}
	for i, name := range memoryNames() {
		parts = append(parts, part{name, func(ctx context.Context) error {
			return withBench(ctx, o, func(b *bench) error { return rep.measureLanguage(b, &languages.Table[i]) })
		}})
	}
	parts = append(parts, part{restartName, func(ctx context.Context) error { return withBench(ctx, o, rep.measureRestart) }})
	return slices.DeleteFunc(parts, func(p part) bool { return !chosen[p.name] })
}

// runParts saves the results after each part. A part that fails does not stop the others; an interrupt does.
func runParts(ctx context.Context, parts []part, save func() error) (failures error) {
	began := time.Now()
	for _, p := range parts {
		if ctx.Err() != nil {
			return errors.Join(failures, context.Cause(ctx))
		}
		partBegan := time.Now()
		switch err := p.measure(ctx); {
		case skippable(err):
			fmt.Printf("%s: SKIPPED: %v\n", p.name, err)
		case err != nil:
			fmt.Printf("%s: FAILED: %v\n", p.name, err)
			failures = errors.Join(failures, fmt.Errorf("%s: %w", p.name, err))
		}
		fmt.Printf("[%s took %v, the run %v]\n\n", p.name, time.Since(partBegan).Round(time.Second), time.Since(began).Round(time.Second))
		if err := save(); err != nil {
			return errors.Join(failures, err)
		}
	}
	return failures
}

var errNoBroker = errors.New("the row starts no broker")

// eachRow gives each chosen row a bench of its own, in a run that writes no page.
func eachRow(ctx context.Context, o *options, chosen map[string]bool, measure func(*bench, row) error) error {
	var parts []part
	for _, r := range allRows() {
		if !chosen[r.Name] {
			continue
		}
		parts = append(parts, part{r.Name, func(ctx context.Context) error {
			return withBench(ctx, o, func(b *bench) error {
				b.versions = map[string]string{}
				return measure(b, r)
			})
		}})
	}
	if len(parts) < len(chosen) {
		return fmt.Errorf("--builds and --train cannot run %s, %s or %s*", curvesName, restartName, memoryPrefix)
	}
	return runParts(ctx, parts, func() error { return nil })
}

func skippable(err error) bool { return errors.Is(err, errMissing) && !languages.InCI() }

// measureGroup also adds the rows that it could not measure, so that the page shows them.
func (rep *report) measureGroup(ctx context.Context, o *options, group []row) error {
	measure := func() (results []result, err error) {
		err = withBench(ctx, o, func(b *bench) (err error) {
			b.versions = rep.Versions
			results, err = b.compare(group)
			return err
		})
		if err != nil {
			return nil, err
		}
		return results, nil
	}
	var results []result
	var err error
	if o.allowSlower {
		results, err = measure()
	} else {
		results, err = confirmSpeed(measure)
	}
	for i, r := range group {
		res := result{claim: r.claim}
		switch {
		case skippable(err):
			res.Skipped = err.Error()
		case results == nil:
			res.Failed, _, _ = strings.Cut(err.Error(), "\n")
		default:
			res = results[i]
			res.print()
		}
		rep.Rows = append(rep.Rows, res)
	}
	return err
}
