package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/budget"
)

// call is one run of go test.
type call struct {
	packages, flags []string
	filter          []string            // -run or -skip, with its pattern
	tests           map[string][]string // the names of the tests that run, by package
}

// selector reports whether a suite contains a test.
type selector func(*testPackage, test) bool

func inUpgrade(_ *testPackage, t test) bool { return t.tier == upgrade }
func inPrograms(p *testPackage, t test) bool {
	return !inUpgrade(p, t) && (p.tier == programs || p.tier != full && t.tier == programs)
}
func inUnit(p *testPackage, t test) bool {
	return p.tier != full && !inPrograms(p, t) && !inUpgrade(p, t)
}
func inRace(p *testPackage, t test) bool  { return inUnit(p, t) && p.concurrent() && !p.isBulky(t) }
func inBulky(p *testPackage, t test) bool { return inUnit(p, t) && p.concurrent() && p.isBulky(t) }

// plan is how a suite runs.
type plan struct {
	calls    []call
	packages []*testPackage // all of the module
	others   int            // the tests that the calls leave out
}

// plan returns the calls that run the command's suite.
func (c command) plan(ctx context.Context) (plan, error) {
	packages, err := loadPackages(ctx, c.dir)
	if err != nil {
		return plan{}, err
	}
	p := plan{packages: packages}
	if p.calls, err = c.calls(ctx, packages); err != nil {
		return plan{}, err
	}
	for _, pkg := range packages {
		p.others += len(pkg.tests)
		for _, call := range p.calls {
			p.others -= len(call.tests[pkg.importPath])
		}
	}
	return p, nil
}

func (c command) calls(ctx context.Context, packages []*testPackage) ([]call, error) {
	switch c.suite {
	case "unit":
		return batch(packages, inUnit, "-short"), nil
	case "quick", "slow", "affected":
		b, err := budget.Load(c.dir)
		if err != nil {
			return nil, err
		}
		inHalf := func(p *testPackage, t test) bool {
			return inUnit(p, t) && b.IsSlow(p.dir, t.name) == (c.suite == "slow")
		}
		if c.suite == "affected" {
			return c.affected(ctx, packages, b, inHalf)
		}
		return batch(packages, inHalf, "-short"), checkSlow(b, packages)
	case "race":
		return raced(packages, inRace), nil
	case "bulky":
		return raced(packages, inBulky), nil
	case "programs":
		return batch(packages, inPrograms), nil
	case "upgrade":
		return batch(packages, inUpgrade), nil
	case "unshortened":
		return batch(packages, func(p *testPackage, _ test) bool { return p.shortened }), nil
	case "changed":
		changed, err := changedTests(ctx, packages)
		return batch(packages, func(_ *testPackage, t test) bool { return changed[t] }), err
	}
	return nil, fmt.Errorf("there is no suite %q: see go doc ./internal/dev/cmd/gotest", c.suite)
}

// checkSlow rejects a list of slow tests that names anything but unit tests, as it would after one is renamed.
func checkSlow(b *budget.Budget, packages []*testPackage) error {
	for dir, names := range b.Slow {
		i := slices.IndexFunc(packages, func(p *testPackage) bool { return p.dir == dir+"/" })
		for _, name := range names {
			if i < 0 || !slices.ContainsFunc(packages[i].tests, func(t test) bool { return t.name == name && inUnit(packages[i], t) }) {
				return fmt.Errorf("%s lists %s as slow, but %s has no such unit test", budget.File, name, dir)
			}
		}
	}
	return nil
}

// raced runs the selected tests under the race detector, and on one core in packages that use testing/synctest. The
// timers of a bubble share one context of the detector, which crashes if two fire at once (go.dev/issue/78156).
func raced(packages []*testPackage, selects selector) []call {
	return slices.Concat(
		batch(packages, func(p *testPackage, t test) bool { return selects(p, t) && !p.bubbles }, "-race", "-short"),
		batch(packages, func(p *testPackage, t test) bool { return selects(p, t) && p.bubbles }, "-race", "-short", "-cpu=1"),
	)
}

// group is a set of packages that can share one filter.
type group struct {
	packages []string
	positive bool                // the filter names the tests to run, not those to omit
	selected map[string]bool     // by test name
	tests    map[string][]string // the names of the selected tests, by package
}

// batch covers exactly the selected tests with few calls, since go test runs the packages of a call in parallel.
// A filter applies to the whole call, so packages that disagree about a test name are kept apart.
func batch(packages []*testPackage, selects selector, flags ...string) (calls []call) {
	var groups []*group
	for _, p := range packages {
		selected := map[string]bool{}
		for _, t := range p.tests {
			selected[t.name] = selected[t.name] || selects(p, t)
		}
		count := len(names(selected, true))
		if count == 0 {
			continue
		}
		positive := 2*count < len(selected) // the shorter filter
		i := slices.IndexFunc(groups, func(g *group) bool { return g.positive == positive && agree(g.selected, selected) })
		if i < 0 {
			i = len(groups)
			groups = append(groups, &group{positive: positive, selected: map[string]bool{}, tests: map[string][]string{}})
		}
		groups[i].packages = append(groups[i].packages, p.importPath)
		groups[i].tests[p.importPath] = names(selected, true)
		maps.Copy(groups[i].selected, selected)
	}
	for _, g := range groups {
		option := "-skip"
		if g.positive {
			option = "-run"
		}
		pattern := "^(" + strings.Join(names(g.selected, g.positive), "|") + ")$"
		calls = append(calls, call{packages: g.packages, flags: flags, filter: []string{option, pattern}, tests: g.tests})
	}
	return calls
}

func agree(a, b map[string]bool) bool {
	for name, selected := range b {
		if other, known := a[name]; known && other != selected {
			return false
		}
	}
	return true
}

// names returns the sorted keys that have the given value.
func names(selected map[string]bool, value bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(selected)), func(name string) bool { return selected[name] != value })
}
