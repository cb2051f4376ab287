package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/internal/dev/change"
	"github.com/fitzwire/fitz/internal/dev/passes"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

// ciSlots is how many parts of CI run at a time. Many use one core, or wait.
const ciSlots = 2

// planCI returns the parts of the budget in the working directory, in the order in which they start, and sets the runner
// up for them.
func (r *runner) planCI(ctx context.Context, reuse bool, limit time.Duration) ([]part, error) {
	run, err := passes.Begin(ctx)
	if err != nil {
		return nil, err
	}
	version, err := releasedVersion()
	if err != nil {
		return nil, err
	}
	if version != "" {
		fmt.Fprintf(r.out, "this is release %s, so every part runs, however long that takes\n", version)
		reuse, limit = false, 0
	}
	if reuse && slices.ContainsFunc(passes.SeedVariables, func(name string) bool { return os.Getenv(name) != "" }) {
		fmt.Fprintln(r.out, "a seed is set, so every part runs")
		reuse = false
	}
	r.slots = ciSlots
	if limit != 0 {
		r.expired = time.After(limit)
	}
	var parts []part
	for _, declared := range run.Budget.Parts {
		key := run.Key(declared.Task, declared.Has)
		// Go's test cache does not see the programs that a test builds, so its hit must never be recorded as a pass.
		p := part{Part: declared, environ: append(seeds(key), "GOFLAGS="+os.Getenv("GOFLAGS")+" -count=1")}
		if !p.Always {
			p.environ = append(p.environ, fmt.Sprint(passes.ReuseVariable, "=", reuse))
			if pass, found := run.Find(key); found && reuse {
				p.reused = &pass
			}
		}
		p.record = func(pass passes.Pass) error { return run.Record(ctx, declared.Task, key, declared.Has, pass) }
		p.forget = func() error { return run.Forget(key) }
		parts = append(parts, p)
	}
	changed, _, err := change.Since(ctx, ".", change.Auto)
	if err != nil && !errors.Is(err, change.ErrNoHistory) {
		return nil, err
	}
	order(parts, changed, run.Last)
	return parts, nil
}

// order puts first the parts that always run, then those that read a changed file, and among equals the oldest pass. A
// run therefore starts with what the last one did not reach.
func order(parts []part, changed []string, lastPass func(task string) time.Time) {
	rank := func(p part) int {
		switch {
		case p.Always:
			return 0
		case slices.ContainsFunc(changed, p.Has):
			return 1
		}
		return 2
	}
	slices.SortStableFunc(parts, func(a, b part) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), lastPass(a.Task).Compare(lastPass(b.Task)))
	})
}

// seeds derives the seeds of random tests from a key, so the same inputs get the same tests. The user's own seeds stay.
func seeds(key string) (environ []string) {
	seed, _ := strconv.ParseUint(key[:7], 16, 64) // a key is hexadecimal
	for _, name := range passes.SeedVariables {
		if os.Getenv(name) == "" {
			environ = append(environ, fmt.Sprintf("%s=%d", name, seed+1)) // to some tests 0 means a random seed
		}
	}
	return environ
}

// releasedVersion returns the spec's version if it is recorded as a release, as in the commit that is published.
func releasedVersion() (string, error) {
	text, err := os.ReadFile("spec/fitz.yaml")
	if err != nil {
		return "", err
	}
	var spec struct{ Version string }
	if err := yaml.Unmarshal(text, &spec); err != nil {
		return "", fmt.Errorf("spec/fitz.yaml: %w", err)
	}
	last, err := releases.Last(".")
	if err != nil || last.Version != spec.Version {
		return "", err
	}
	return spec.Version, nil
}
