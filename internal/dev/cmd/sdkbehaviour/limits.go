package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

// bound is a row of the spec's bounds.yaml.
type bound struct {
	Default  int64
	Reaction string
}

// lowerBound matches the names of bounds that allow more when they are lower.
var lowerBound = regexp.MustCompile(`_(min|reserve|floor)(_|$)`)

// checkLimits compares the default limits in today's spec with those of the release.
func (c *command) checkLimits() ([]string, error) {
	today, err := readBounds("spec")
	if err != nil {
		return nil, err
	}
	released, err := readBounds(filepath.Join("spec/released", c.release.Version))
	if err != nil {
		return nil, err
	}
	findings := append(lowered(released, today, c.breaks), c.breaks.Unused("limits")...)
	fmt.Fprintf(c.out, "behaviour: default limits: %d findings\n", len(findings))
	return findings, nil
}

// readBounds returns the bounds of the spec in a folder, with those that its domains declare.
func readBounds(folder string) (map[string]bound, error) {
	domains, err := filepath.Glob(filepath.Join(folder, "domains/*.yaml"))
	if err != nil {
		return nil, err
	}
	all := map[string]bound{}
	for _, file := range append(domains, filepath.Join(folder, "bounds.yaml")) {
		var rows struct {
			Bounds   map[string]bound
			Declares struct{ Bounds map[string]bound }
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if err := yaml.Unmarshal(text, &rows); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		maps.Copy(all, rows.Bounds)
		maps.Copy(all, rows.Declares.Bounds)
	}
	return all, nil
}

// lowered returns a finding for each limit whose default allows less than it did. It ignores tuning values, beyond
// which nothing happens. A default of 0 stands for no limit.
func lowered(released, today map[string]bound, breaks *releases.Breaks) (findings []string) {
	for _, name := range slices.Sorted(maps.Keys(released)) {
		before := released[name]
		after, exists := today[name] // check:compat finds a removed name
		isLimit := (before.Reaction != "none" || strings.HasSuffix(name, "_max")) && !lowerBound.MatchString(name)
		isLower := after.Default < before.Default || before.Default == 0 && after.Default != 0
		if exists && isLimit && isLower && !breaks.Excuse("limits", name) {
			findings = append(findings, fmt.Sprintf("the default of %s was %d, and is %d", name, before.Default, after.Default))
		}
	}
	return findings
}
