package rules

import (
	"fmt"
	"io/fs"

	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/codegen/model"
)

// Format is the newest format of the specification language. The first rule that is added after a release raises it.
const Format = 3

// introducedIn is the format of each rule that the last release lacks, by the rule's ID. Every other rule binds all
// formats.
var introducedIn = map[string]int{}

var formatRules = []Rule{
	{"SPEC_FORMAT", "The generator knows the specification's format.", formatKnown},
}

func formatKnown(c *checker) {
	if c.spec.Format > Format {
		c.add(c.spec.Pos, fmt.Sprintf("the specification has format %d, and this fitzgen knows formats up to %d", c.spec.Format, Format),
			"use a newer fitzgen")
	}
}

// Binding reports whether a specification must keep a rule. A rule that is newer than its format only warns, so that a
// specification which the last release accepted works with this one.
func (r Rule) Binding(spec *model.Spec) bool { return introducedIn[r.ID] <= max(spec.Format, 1) }

// Warnings returns the findings that Check leaves out because their rules are newer than the specification's format.
func Warnings(fsys fs.FS, spec *model.Spec) (findings.List, error) {
	if spec.Format >= Format {
		return nil, nil
	}
	return run(fsys, spec, false)
}
