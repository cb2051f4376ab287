package engine

import (
	"reflect"
	"testing"

	"github.com/fitzwire/fitz/conformance/scenario"
)

func TestLevelFollowsTheVerdictsOfAllCells(t *testing.T) {
	all := []*scenario.Scenario{
		{ID: "L", Subject: scenario.Client, Area: "lease", Needs: []string{"lease"}},
		{ID: "Q", Subject: scenario.Client, Area: "queue", Needs: []string{"queue"}},
		{ID: "V", Subject: scenario.Client, Time: scenario.Virtual, Transports: []string{"ws"}},
		{ID: "E", Subject: scenario.Client, Elsewhere: map[string]any{"go": "another task"}},
		{ID: "B", Subject: scenario.Broker},
	}
	of := func(id string, v Verdict) Case { return Case{ID: id, Verdict: v, Language: "go"} }
	lease, both := []string{"lease"}, []string{"lease", "queue"}
	for name, c := range map[string]struct {
		cases    []Case
		features []string
		want     Level
	}{
		"a feature is missing": {[]Case{of("L", Pass), of("Q", Unsupported)}, lease,
			Level{"go", 0, lease, &Gap{Level: 1, Scenarios: 2, Passed: 1, Features: []string{"queue"}, Unsupported: []string{"Q"}}}},
		"one cell fails": {[]Case{of("L", Pass), of("Q", Fail), of("Q", Pass)}, both,
			Level{"go", 0, lease, &Gap{Level: 1, Scenarios: 2, Passed: 1, Failed: []string{"Q"}}}},
		"only another language passes": {[]Case{of("L", Pass), {ID: "Q", Verdict: Pass, Language: "rust"}}, both,
			Level{"go", 0, lease, &Gap{Level: 1, Scenarios: 2, Passed: 1, NotRun: []string{"Q"}}}},
		"one transport is missing": {[]Case{of("L", Unsupported), of("L", Pass), of("Q", Pass), of("V", CouldNotRun)}, both,
			Level{"go", 1, both, &Gap{Level: 2, Scenarios: 3, Passed: 2, Features: []string{"virtual", "ws"}, CouldNotRun: []string{"V"}}}},
		"all pass": {[]Case{of("L", Pass), of("Q", Pass), of("V", Pass)}, both, Level{"go", 2, both, nil}},
	} {
		if got, tried := levelOf(all, c.cases, "go", c.features); !tried || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: tried %v, %+v with %+v, want %+v with %+v", name, tried, got, got.Next, c.want, c.want.Next)
		}
	}
	if _, tried := levelOf(all, []Case{of("V", Pass)}, "go", both); tried {
		t.Error("a run without a case of the first level has a level")
	}
	if cells := Matrix([]*scenario.Scenario{withOneCell(all[0]), withOneCell(all[2]), withOneCell(all[4])}, nil, Selection{Level: 1}); len(cells) != 1 {
		t.Errorf("the first level has the cells %v", cells)
	}
}

func withOneCell(sc *scenario.Scenario) *scenario.Scenario {
	one := *sc
	one.Transports, one.Labels, one.Auth = []string{scenario.TCP}, []string{scenario.LabelsOn}, []string{scenario.Anonymous}
	return &one
}
