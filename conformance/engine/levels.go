package engine

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fitzwire/fitz/conformance/scenario"
)

// Level is the conformance level that a run shows for one client.
type Level struct {
	Language string   `json:"language,omitempty"` // as in the names of its cases
	Reached  int      `json:"reached"`            // 0 if the run does not show the first level
	Areas    []string `json:"areas,omitempty"`    // the areas of the first level that are complete
	Next     *Gap     `json:"next,omitempty"`     // nil at the top level
}

// Gap is what a client lacks for a level. Each scenario that has not passed is in exactly one list.
type Gap struct {
	Level       int      `json:"level"`
	Scenarios   int      `json:"scenarios"`
	Passed      int      `json:"passed"`
	Features    []string `json:"features,omitempty"` // that the driver does not announce
	Failed      []string `json:"failed,omitempty"`
	Unsupported []string `json:"unsupported,omitempty"`
	CouldNotRun []string `json:"could_not_run,omitempty"`
	NotRun      []string `json:"not_run,omitempty"` // left out by the selection
}

// levels returns the level of each client. A run without a case of the first level has none, because it is about
// something else.
func (e *Engine) levels(run *Run) (levels []Level) {
	for i, d := range e.Drivers {
		if level, tried := levelOf(e.Scenarios, run.Cases, d.Language, run.Subjects[i].Features); tried {
			levels = append(levels, level)
		}
	}
	return levels
}

// levelOf returns one client's level, and whether it had a case of the first level.
func levelOf(all []*scenario.Scenario, cases []Case, language string, features []string) (level Level, tried bool) {
	verdicts := verdictsOf(cases, language)
	level.Language = language
	var own []*scenario.Scenario
	incomplete := map[string]bool{} // by area
	for _, sc := range all {
		if sc.Subject != scenario.Client || sc.Elsewhere[language] != nil {
			continue
		}
		own = append(own, sc)
		if sc.Area != "" {
			tried = tried || verdicts[sc.ID] != ""
			incomplete[sc.Area] = incomplete[sc.Area] || verdicts[sc.ID] != Pass
		}
	}
	for _, area := range slices.Sorted(maps.Keys(incomplete)) {
		if !incomplete[area] {
			level.Areas = append(level.Areas, area)
		}
	}
	for level.Reached < scenario.TopLevel {
		if gap := gapTo(level.Reached+1, own, verdicts, features); gap.Passed < gap.Scenarios {
			level.Next = &gap
			break
		}
		level.Reached++
	}
	return level, tried
}

// precedence decides a scenario's verdict among those of its cases: the later one wins. A client may therefore lack a
// transport or JWTs, but must not fail with one that it has.
var precedence = []Verdict{CouldNotRun, Unsupported, Pass, Fail}

// verdictsOf returns the verdict of each scenario that has run with a client. A known failure is a failure.
func verdictsOf(cases []Case, language string) map[string]Verdict {
	verdicts := map[string]Verdict{}
	for i := range cases {
		c := &cases[i]
		if c.Language == language && slices.Index(precedence, c.Verdict) > slices.Index(precedence, verdicts[c.ID]) {
			verdicts[c.ID] = c.Verdict
		}
	}
	return verdicts
}

// gapTo compares a client's verdicts and features with the scenarios of a level and of those below it.
func gapTo(level int, scenarios []*scenario.Scenario, verdicts map[string]Verdict, features []string) Gap {
	gap := Gap{Level: level}
	lists := map[Verdict]*[]string{Fail: &gap.Failed, Unsupported: &gap.Unsupported, CouldNotRun: &gap.CouldNotRun}
	lacking := map[string]bool{}
	for _, sc := range scenarios {
		if sc.Level() > level {
			continue
		}
		gap.Scenarios++
		if verdicts[sc.ID] == Pass {
			gap.Passed++
			continue
		}
		list := cmp.Or(lists[verdicts[sc.ID]], &gap.NotRun)
		*list = append(*list, sc.ID)
		for _, feature := range neededInEveryCell(sc) {
			if features != nil && !slices.Contains(features, feature) { // nil: the driver has sent no hello
				lacking[feature] = true
			}
		}
	}
	gap.Features = slices.Sorted(maps.Keys(lacking))
	return gap
}

// neededInEveryCell returns the features without which a driver can run no case of a scenario.
func neededInEveryCell(sc *scenario.Scenario) []string {
	needs := slices.Clone(sc.Needs)
	if sc.Time == scenario.Virtual {
		needs = append(needs, "virtual")
	}
	if len(sc.Transports) == 1 {
		needs = append(needs, sc.Transports[0])
	}
	if slices.Equal(sc.Auth, []string{scenario.Token}) {
		needs = append(needs, "token")
	}
	return needs
}
