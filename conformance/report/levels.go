package report

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/conformance/engine"
)

// levelIDsMax is how many scenarios a line about a level names. The JSON report has them all.
const levelIDsMax = 6

// levelView is one client's level in words, for every format but JSON.
type levelView struct {
	Reached string
	Needs   []string // for the next level
}

func (d *Document) levelViews() (views []levelView) {
	for _, l := range d.Levels {
		views = append(views, levelView{reached(l), needs(l.Next)})
	}
	return views
}

func reached(l engine.Level) string {
	who := line(cmp.Or(l.Language, "the client"))
	switch {
	case l.Next == nil:
		return fmt.Sprintf("%s has reached level %d, the highest", who, l.Reached)
	case l.Reached > 0:
		return fmt.Sprintf("%s has reached level %d", who, l.Reached)
	case len(l.Areas) > 0:
		return fmt.Sprintf("%s has reached level 1 only for: %s", who, line(strings.Join(l.Areas, ", ")))
	}
	return who + " has reached no level in this run"
}

func needs(gap *engine.Gap) []string {
	if gap == nil {
		return nil
	}
	lines := []string{fmt.Sprintf("level %d needs %d more of its %s", gap.Level, gap.Scenarios-gap.Passed, plural(gap.Scenarios, "scenario"))}
	if len(gap.Features) > 0 {
		lines = append(lines, "features to add to the driver: "+line(strings.Join(gap.Features, ", ")))
	}
	for _, group := range []struct {
		what string
		ids  []string
	}{
		{"failed", gap.Failed}, {"unsupported", gap.Unsupported}, {"could not run", gap.CouldNotRun},
		{fmt.Sprintf("not selected (--level %d alone selects all)", gap.Level), gap.NotRun},
	} {
		if len(group.ids) == 0 {
			continue
		}
		text := fmt.Sprintf("%d %s: %s", len(group.ids), group.what, strings.Join(group.ids[:min(len(group.ids), levelIDsMax)], ", "))
		if more := len(group.ids) - levelIDsMax; more > 0 {
			text += fmt.Sprintf(" and %d more", more)
		}
		lines = append(lines, line(text))
	}
	return lines
}

func (t *text) levels() {
	for _, v := range t.d.levelViews() {
		t.heading(bold, "%s", v.Reached)
		for _, need := range v.Needs {
			t.printf("  %s\n", need)
		}
	}
}

// levelProperties returns the levels as properties of a JUnit suite.
func (d *Document) levelProperties() (out []junitProperty) {
	for _, v := range d.levelViews() {
		out = append(out, junitProperty{"level", strings.Join(append([]string{v.Reached}, v.Needs...), "; ")})
	}
	return out
}
