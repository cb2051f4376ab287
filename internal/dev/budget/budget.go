// Package budget reads the file that says what CI runs, which files cannot affect each part, and how much compiling and
// testing may cost.
package budget

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// File is the path of the budget below the root of the source tree.
const File = "tools/tasks/budget.yaml"

// Budget is the content of File, whose comments describe each key.
type Budget struct {
	Groups    map[string][]string
	Variables []string
	Programs  []string
	Minutes   float64 // the most that the minutes of all parts may add up to
	Parts     []Part
	Packages  []Package
	Surfaces  map[string]Inputs // of check:compat, by name
	Objects   Objects
	Slow      map[string][]string // names of tests, by the directory of their package
}

// Inputs selects the files that can affect a result: all but those of Ignores, unless Reads names them. A pattern is a
// file, a directory with a trailing slash, or a star and the end of a name.
type Inputs struct {
	Ignores []string
	Reads   []string
}

// Part is a task that CI runs.
type Part struct {
	Task    string // with its arguments
	Minutes float64
	Always  bool     // no pass is reused, and no deadline applies
	Holds   []string // two parts that hold the same thing do not run together
	Owns    []string // patterns of the files for whose change the task test:changed runs it
	Inputs  `yaml:",inline"`
}

// Package gives the inputs of the Go tests in and below some directories.
type Package struct {
	Below  []string
	Inputs `yaml:",inline"`
}

// Objects limits what the Go compiler writes for all packages and their tests.
type Objects struct {
	Megabytes float64
	Large     []string // short packages that may compile to much
}

// Load reads the budget of the source tree at root, and replaces the names of groups with their patterns.
func Load(root string) (*Budget, error) {
	text, err := os.ReadFile(filepath.Join(root, File))
	if err != nil {
		return nil, err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	var b Budget
	if err := decoder.Decode(&b); err != nil {
		return nil, fmt.Errorf("%s: %w", File, err)
	}
	for i := range b.Parts {
		b.Parts[i].Inputs = b.expand(b.Parts[i].Inputs)
	}
	for i := range b.Packages {
		b.Packages[i].Inputs = b.expand(b.Packages[i].Inputs)
	}
	for name, in := range b.Surfaces {
		b.Surfaces[name] = b.expand(in)
	}
	return &b, nil
}

func (b *Budget) expand(in Inputs) Inputs {
	patterns := func(names []string) (all []string) {
		for _, name := range names {
			if group, found := b.Groups[name]; found {
				all = append(all, group...)
			} else {
				all = append(all, name)
			}
		}
		return all
	}
	return Inputs{Ignores: patterns(in.Ignores), Reads: patterns(in.Reads)}
}

// Has reports whether a file, named from the root with slashes, is an input.
func (in Inputs) Has(file string) bool { return !Matches(in.Ignores, file) || Matches(in.Reads, file) }

// Matches reports whether one of the patterns matches a file.
func Matches(patterns []string, file string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		if suffix, found := strings.CutPrefix(pattern, "*"); found {
			return strings.HasSuffix(file, suffix)
		}
		return file == pattern || strings.HasSuffix(pattern, "/") && strings.HasPrefix(file, pattern)
	})
}

// InputsOf returns the inputs of the tests in a directory, which ends with a slash. The longest match decides, and
// without one every file counts.
func (b *Budget) InputsOf(dir string) (in Inputs) {
	longest := 0
	for _, p := range b.Packages {
		for _, below := range p.Below {
			if strings.HasPrefix(dir, below) && len(below) > longest {
				in, longest = p.Inputs, len(below)
			}
		}
	}
	return in
}

// IsSlow reports whether a unit test of the package in dir is left to the task test:slow.
func (b *Budget) IsSlow(dir, test string) bool {
	return slices.Contains(b.Slow[strings.TrimSuffix(dir, "/")], test)
}
