package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/conformance/engine"
)

func TestEachScenarioRunsInItsFirstCell(t *testing.T) {
	const listing = "A/tcp/on/anonymous/go client\nA/ws/on/token/go client\nB/ws/on/token/go client\nC/tcp/on/token/go client\n"
	groups, err := firstCells(listing, func(id string) bool { return id != "C" })
	if got := fmt.Sprint(groups, err); got != "map[[tcp on anonymous]:[A] [ws on token]:[B]] <nil>" {
		t.Error(got)
	}
}

func TestOnlyACaseThatRanOutOfTimeIsRepeated(t *testing.T) {
	cases, late := withoutLate([]engine.Case{
		{ID: "A"}, {ID: "B", Reason: engine.ReasonDeadline}, {ID: "C", Reason: engine.ReasonMissing},
	})
	if len(cases) != 2 || fmt.Sprint(late) != "[B]" {
		t.Errorf("keeps %d cases, and repeats %v", len(cases), late)
	}
}

func TestIncompleteOrUntidyRunIsAnError(t *testing.T) {
	for report, want := range map[string]string{
		`{"cases": []}`: "0 cases for 1 scenarios", `{"cases": [{}], "left": ["a process"]}`: "left behind: a process",
	} {
		if _, err := readReport([]byte(report), 1); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", report, err, want)
		}
	}
}
