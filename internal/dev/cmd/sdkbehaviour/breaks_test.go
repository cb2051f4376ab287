package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

// listing returns a command for a tree whose only break has the given keys.
func listing(t *testing.T, keys string) *command {
	t.Helper()
	const changelog = "### Before you upgrade\n| sees | do |\n|---|---|\n| a change | adapt |\n## 1.0.0\n"
	root := t.TempDir()
	err := errors.Join(os.MkdirAll(filepath.Join(root, filepath.Dir(releases.BreaksFile)), 0o755),
		os.WriteFile(filepath.Join(root, releases.BreaksFile), []byte("[{step: a change, "+keys+"}]"), 0o600),
		os.WriteFile(filepath.Join(root, releases.ChangelogFile), []byte(changelog), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	breaks, err := releases.ReadBreaks(root, releases.Release{Version: "1.0.0"})
	if err != nil {
		t.Fatal(err)
	}
	return &command{scenario: "*", breaks: breaks}
}

func TestListedScenarioMustDifferInAnExpectation(t *testing.T) {
	differs := engine.Case{ID: "A", Verdict: engine.Fail, Reason: engine.ReasonExpectation}
	other := engine.Case{ID: "B", Verdict: engine.Fail, Reason: engine.ReasonExpectation}
	for name, c := range map[string]struct {
		cases    []engine.Case
		findings bool
	}{
		"listed":      {[]engine.Case{differs, {ID: "B", Verdict: engine.Pass}}, false},
		"not listed":  {[]engine.Case{differs, other}, true},
		"passes":      {[]engine.Case{{ID: "A", Verdict: engine.Pass}}, true},
		"out of time": {[]engine.Case{{ID: "A", Verdict: engine.Fail, Reason: engine.ReasonDeadline}}, true},
	} {
		if findings, _ := listing(t, "scenarios: [A]").scenarioFindings(c.cases); (len(findings) > 0) != c.findings {
			t.Errorf("%s: %q", name, findings)
		}
	}
}

func TestOnlyAScenarioThatTheReleasedDriverCannotRunIsLeftOut(t *testing.T) {
	var out strings.Builder
	ran := (&command{out: &out}).withoutUnsupported([]engine.Case{
		{ID: "A", Verdict: engine.Unsupported, Reason: engine.ReasonFeature},
		{ID: "B", Verdict: engine.Unsupported, Reason: engine.ReasonNoTransport},
	})
	if len(ran) != 1 || ran[0].ID != "B" || !strings.Contains(out.String(), "A did not run") {
		t.Errorf("kept %+v, and printed %q", ran, &out)
	}
}

func TestOnlyAListedLimitOrCapacityMayShrink(t *testing.T) {
	breaks := listing(t, "limits: [a_max], capacity: [flow]").breaks
	found := lowered(map[string]bound{"a_max": {Default: 2}, "b_max": {Default: 2}},
		map[string]bound{"a_max": {Default: 1}, "b_max": {Default: 1}}, breaks)
	if len(found) != 1 || !strings.Contains(found[0], "b_max") {
		t.Errorf("limits: %q", found)
	}
	found = shrunk(capacities{"1.0.0", map[string]capacity{"flow": {1, 1}, "group": {1, 1}}}, capacities{}, breaks)
	if len(found) != 1 || !strings.Contains(found[0], "group") {
		t.Errorf("capacity: %q", found)
	}
}

func TestListedOutputMayDifferButItsProgramMustSucceed(t *testing.T) {
	runs, listed := []outcome{{printed: "1"}, {printed: "2"}, {printed: "3"}}, func() bool { return true }
	if got := difference(runs, listed); got != "" {
		t.Error(got)
	}
	runs[2].err = errors.New("exit 1")
	if got := difference(runs, listed); !strings.Contains(got, "exit 1") {
		t.Errorf("a failure gives %q", got)
	}
}

func TestUpgradeCommentCountsOnlyInAListedProgram(t *testing.T) {
	c := listing(t, "examples: [a.py]")
	const commented = "# upgrade: step()"
	if source, works := c.forTodaysSDK("a.py", []byte(commented)); string(source) != "step()" || !works {
		t.Errorf("listed: %q, %v", source, works)
	}
	if source, works := c.forTodaysSDK("b.py", []byte(commented)); string(source) != commented || !works {
		t.Errorf("not listed: %q, %v", source, works)
	}
	if _, works := c.forTodaysSDK("a.py", []byte("old()")); works {
		t.Error("a listed program without its step runs with today's SDK")
	}
}
