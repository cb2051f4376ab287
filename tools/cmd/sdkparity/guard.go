package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// released returns the name of the file with the version of the last release, and below it the lines of its API.
func (a api) released() string { return filepath.Join(a.Folder(), "api", "released.txt") }

// write records the APIs as those of the last release.
func (c *command) write(apis []api) error {
	for _, a := range apis {
		text := fmt.Appendln(nil, c.version)
		for _, l := range a.lines {
			if l.kind != "constant" { // no program depends on these
				text = fmt.Appendln(text, l)
			}
		}
		if err := os.WriteFile(a.released(), text, 0o644); err != nil {
			return err
		}
		fmt.Fprintln(c.out, "wrote", a.released())
	}
	return nil
}

// guard returns what was removed or changed since the last release, unless the version allows it.
func (c *command) guard(ctx context.Context, apis []api) (findings []string, err error) {
	// A shallow clone has no tags, so they only show that a release was not recorded.
	tags, err := exec.CommandContext(ctx, "git", "tag", "--merged", "HEAD", "--list", "v[0-9]*").Output()
	if err != nil {
		return nil, fmt.Errorf("git tag: %w", err)
	}
	var unreleased []string
	for _, a := range apis {
		text, err := os.ReadFile(a.released())
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		last, rest, _ := strings.Cut(string(text), "\n")
		for tag := range strings.FieldsSeq(string(tags)) {
			if older(last, tag[1:], 3) && !c.record {
				findings = append(findings, fmt.Sprintf("%s: the API of %s was not recorded", a.Name, tag))
			}
		}
		if err != nil {
			unreleased = append(unreleased, a.Name)
			continue
		}
		before, err := parse(a.released(), rest)
		if err != nil {
			return nil, err
		}
		gone := slices.DeleteFunc(before, func(l line) bool { return slices.Contains(a.lines, l) })
		fmt.Fprintf(c.out, "API guard: %s: %d removed or changed since %s\n", a.Name, len(gone), last)
		for _, l := range gone {
			if mayBreak(last, c.version) {
				fmt.Fprintf(c.out, "  allowed in %s: %v\n", c.version, l)
			} else {
				findings = append(findings, fmt.Sprintf("%s: removed or changed since %s: %v", a.Name, last, l))
			}
		}
	}
	if len(unreleased) > 0 {
		fmt.Fprintln(c.out, "API guard: no release to compare with:", strings.Join(unreleased, ", "))
	}
	return findings, nil
}

// mayBreak reports whether next is a later major version than last, or before 1.0.0 a later minor one.
func mayBreak(last, next string) bool {
	return older(last, next, 1) || strings.HasPrefix(last, "0.") && older(last, next, 2)
}

// older reports whether version a is before b in its first n numbers.
func older(a, b string, n int) bool {
	numbers := func(version string) []int {
		v := make([]int, 3)
		_, _ = fmt.Sscanf(version, "%d.%d.%d", &v[0], &v[1], &v[2]) // no version is 0.0.0
		return v[:n]
	}
	return slices.Compare(numbers(a), numbers(b)) < 0
}
