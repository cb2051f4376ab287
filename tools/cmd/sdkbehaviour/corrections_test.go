package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

const scenarioText = "id: A\nsubject: client\nsteps: [one, two]\n"

func replacing(version, expected, instead string) *correction {
	return &correction{Releases: []string{version}, Scenario: "A", Expected: expected, Instead: instead, Corrects: "a loss"}
}

func TestEachControlLacksOneCorrection(t *testing.T) {
	files := scenarioFiles{"A": {"queue", scenarioText}}
	all := []*correction{replacing("0.2.0", "one", "1"), replacing("0.3.0", "steps", "x"), replacing("0.2.0", "two", "2")}
	controls, err := files.correct(all, "0.2.0")
	if err != nil || len(controls) != 2 || controls["A-UNCORRECTED-1"] != all[0] || controls["A-UNCORRECTED-2"] != all[2] {
		t.Fatalf("%v, %v", controls, err)
	}
	for id, steps := range map[string]string{"A": "[1, 2]", "A-UNCORRECTED-1": "[one, 2]", "A-UNCORRECTED-2": "[1, two]"} {
		if want := fmt.Sprintf("id: %s\nsubject: client\nsteps: %s\n", id, steps); files[id].text != want {
			t.Errorf("%s is %q, want %q", id, files[id].text, want)
		}
	}
}

func TestCorrectionMustNameOnePlaceInAClientScenario(t *testing.T) {
	for text, want := range map[string]string{
		"": "no client scenario A", "id: A\nsubject: broker\none": "no client scenario A",
		"id: A\nsubject: client\n": "0 times", scenarioText + "one": "2 times",
	} {
		_, err := scenarioFiles{"A": {text: text}}.correct([]*correction{replacing("0.2.0", "one", "1")}, "0.2.0")
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestOnlyListedDifferencesPass(t *testing.T) {
	listed := replacing("0.2.0", "one", "1")
	for _, c := range []struct {
		verdict engine.Verdict
		reason  string
		omitted *correction
		want    string
	}{
		{engine.Pass, "", nil, ""},
		{engine.Fail, engine.ReasonExpectation, nil, "fail: expectation"},
		{engine.Unsupported, engine.ReasonFeature, nil, "unsupported"},
		{engine.Fail, engine.ReasonExpectation, listed, ""},
		{engine.Fail, engine.ReasonBrokerCrash, listed, "fail: broker.crash"},
		{engine.Pass, "", listed, "is listed as corrected, but it holds"},
	} {
		got := verdict(engine.Case{Verdict: c.verdict, Reason: c.reason}, c.omitted)
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestCorrectionsAreComplete(t *testing.T) {
	list, err := releases.Since("../../..", firstRelease)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile("corrections.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parseCorrections(text, list); err != nil {
		t.Error(err)
	}
	for entry, want := range map[string]string{
		"releases: [0.2.0]": "needs releases", "releases: [0.1.0], corrects: c": "0.1.0 do not run", "why: w": "why not found",
	} {
		_, err := parseCorrections([]byte("- {scenario: A, expected: a, instead: b, "+entry+"}"), list)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", entry, err, want)
		}
	}
}
