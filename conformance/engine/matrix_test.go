package engine_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/conformance/scenario"
)

func TestLanguageThatRunsAScenarioElsewhereGetsNoCase(t *testing.T) {
	scenarios := []*scenario.Scenario{{
		ID: "X", Subject: scenario.Client, Labels: []string{"on"}, Transports: []string{"ws"}, Auth: []string{"token"},
		Elsewhere: map[string]any{"go": "another task"},
	}}
	cells := engine.Matrix(scenarios, []string{"go", "rust", ""}, engine.Selection{})
	if len(cells) != 2 || cells[0].Language != "rust" || cells[1].Language != "" {
		t.Errorf("want cases for rust and for a driver that is given as a command, got %v", cells)
	}
}

func TestSparseKeepsEveryTransportAndModeOfAClientScenario(t *testing.T) {
	on, transports, modes := []string{"on"}, []string{"tcp", "ws"}, []string{"anonymous", "token"}
	scenarios := []*scenario.Scenario{
		{ID: "BOTH", Subject: scenario.Client, Labels: on, Transports: transports, Auth: modes},
		{ID: "TCP", Subject: scenario.Client, Labels: on, Transports: transports[:1], Auth: modes},
		{ID: "TOKEN", Subject: scenario.Client, Labels: on, Transports: transports, Auth: modes[1:]},
		{ID: "BROKER", Subject: scenario.Broker, Labels: on, Transports: transports, Auth: modes},
	}
	var names []string
	for _, c := range engine.Matrix(scenarios, []string{"go"}, engine.Selection{Sparse: true}) {
		names = append(names, c.Name())
	}
	want := "BOTH/tcp/on/anonymous/go BOTH/ws/on/token/go TCP/tcp/on/anonymous/go TCP/tcp/on/token/go TOKEN/tcp/on/token/go TOKEN/ws/on/token/go " +
		"BROKER/tcp/on/anonymous BROKER/tcp/on/token BROKER/ws/on/anonymous BROKER/ws/on/token"
	if got := strings.Join(names, " "); got != want {
		t.Errorf("the cases are %s", got)
	}
}

func TestSampleRunsAClientScenarioOncePerLanguageAndInEveryCell(t *testing.T) {
	on, transports, modes := []string{"on"}, []string{"tcp", "ws"}, []string{"anonymous", "token"}
	scenarios := []*scenario.Scenario{
		{ID: "CLIENT", Subject: scenario.Client, Labels: on, Transports: transports, Auth: modes},
		{ID: "BROKER", Subject: scenario.Broker, Labels: on, Transports: transports, Auth: modes},
	}
	languages := []string{"go", "typescript", "python", "rust", "dotnet"}
	seen := map[string]bool{}
	for key := range 50 {
		cells := engine.Matrix(scenarios, languages, engine.Selection{Sample: strconv.Itoa(key)})
		if len(cells) != len(languages)+4 {
			t.Fatalf("key %d picks %d cases", key, len(cells))
		}
		pairs := map[string]bool{}
		for i, language := range languages {
			if cells[i].Language != language {
				t.Errorf("key %d: case %d is %s", key, i, cells[i].Name())
			}
			pairs[cells[i].Transport+cells[i].Auth], seen[cells[i].Name()] = true, true
		}
		if len(pairs) != 4 {
			t.Errorf("key %d covers only %v", key, pairs)
		}
	}
	if len(seen) != 4*len(languages) {
		t.Errorf("the keys together pick only %v", seen)
	}
}
