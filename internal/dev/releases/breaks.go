package releases

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

const (
	// BreaksFile lists the deliberate breaks since the last release, and describes its own format.
	BreaksFile = "spec/released/breaks.yaml"
	// ChangelogFile has the upgrade step of each break.
	ChangelogFile = "CHANGELOG.md"

	stepsHeading = "### Before you upgrade"
)

// checks are the keys under which BreaksFile lists names.
var checks = []string{
	"go", "typescript", "python", "rust", "dotnet", "programs", "limits", "capacity", "output", "examples", "scenarios",
	"environment",
}

// Breaks are the deliberate breaks whose upgrade step is in the changelog. They are not safe for concurrent use.
type Breaks struct {
	used map[listedName]bool
}

type listedName struct{ check, name string }

// ReadBreaks returns the breaks that the source tree at root makes after the release since. It fails if an entry does
// not quote an upgrade step of a later section of the changelog.
func ReadBreaks(root string, since Release) (*Breaks, error) {
	steps, err := upgradeSteps(root, since)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(root, BreaksFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var entries []struct {
		Step  string
		Names map[string][]string `yaml:",inline"`
	}
	if err := yaml.NewDecoder(bytes.NewReader(text)).Decode(&entries); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%s: %w", BreaksFile, err)
	}
	b := &Breaks{used: map[listedName]bool{}}
	for _, e := range entries {
		quoted := slices.DeleteFunc(slices.Clone(steps), func(step string) bool { return !strings.Contains(step, e.Step) })
		if e.Step == "" || len(quoted) != 1 {
			return nil, fmt.Errorf("%s: the step %q must quote one row that says what to do, under %q above %s in %s",
				BreaksFile, e.Step, stepsHeading, since.Version, ChangelogFile)
		}
		for check, names := range e.Names {
			if !slices.Contains(checks, check) {
				return nil, fmt.Errorf("%s: %q is none of step, %s", BreaksFile, check, strings.Join(checks, ", "))
			}
			for _, name := range names {
				b.used[listedName{check, name}] = false
			}
		}
	}
	return b, nil
}

// Excuse reports whether a break that a check has found is listed, and marks its entry as used.
func (b *Breaks) Excuse(check, name string) bool {
	key := listedName{check, name}
	_, listed := b.used[key]
	if listed {
		b.used[key] = true
	}
	return listed
}

// Environment returns the variables, as NAME=VALUE, that apply the upgrade steps to a broker's configuration.
func (b *Breaks) Environment() (variables []string) {
	for key := range b.used {
		if key.check == "environment" {
			variables = append(variables, key.name)
		}
	}
	slices.Sort(variables)
	return variables
}

// Unused returns a finding for each name of a check that has excused nothing. Such an entry would hide a later break.
func (b *Breaks) Unused(check string) (findings []string) {
	for key, used := range b.used {
		if key.check == check && !used {
			findings = append(findings, fmt.Sprintf("%s: %s: %q is listed, but it is not broken", BreaksFile, check, key.name))
		}
	}
	slices.Sort(findings)
	return findings
}

// upgradeSteps returns the first cell of each row under "Before you upgrade" that is newer than a release, and whose
// second cell says what to do.
func upgradeSteps(root string, since Release) (steps []string, _ error) {
	text, err := os.ReadFile(filepath.Join(root, ChangelogFile))
	if err != nil {
		return nil, err
	}
	heading, inTable := "", false
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		switch {
		case line == "## "+since.Version:
			return steps, nil
		case strings.HasPrefix(line, "#"):
			heading, inTable = line, false
		case strings.HasPrefix(line, "|---"):
			inTable = heading == stepsHeading
		case !strings.HasPrefix(line, "|"):
			inTable = false
		case inTable:
			seen, todo, _ := strings.Cut(line[1:], " | ")
			if strings.Trim(todo, " |–-") != "" {
				steps = append(steps, seen)
			}
		}
	}
	return nil, fmt.Errorf("%s lacks the heading \"## %s\"", ChangelogFile, since.Version)
}
