package main

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/internal/dev/budget"
)

func TestObjectsMayReachTheirLimitsAndNotExceedThem(t *testing.T) {
	limits := budget.Objects{Megabytes: 100, Large: []string{"listed"}}
	for _, c := range []struct {
		object
		want string
	}{
		{object{"", 0, 105}, ""},
		{object{"", 0, 106}, "compile to 106 MB"},
		{object{"short", 999, 5}, ""},
		{object{"short", 999, 5.1}, "short has 999 lines and compiles to 5.1 MB"},
		{object{"long", 1000, 50}, ""},
		{object{"listed", 10, 50}, ""},
	} {
		got := strings.Join(checkObjects(io.Discard, limits, []object{c.object}), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: %q", c.object, got)
		}
	}
}

func TestListedMinutesMayReachTheTotalAndNotExceedIt(t *testing.T) {
	b := &budget.Budget{Minutes: 0.3, Parts: []budget.Part{{Minutes: 0.1}, {Minutes: 0.2}}}
	if faults := checkMinutes(io.Discard, b); len(faults) > 0 {
		t.Errorf("at the total: %q", faults)
	}
	b.Parts = append(b.Parts, budget.Part{Minutes: 0.1})
	if faults := checkMinutes(io.Discard, b); len(faults) != 1 || !strings.Contains(faults[0], "list 0.4 minutes, and the total is 0.3") {
		t.Errorf("above the total: %q", faults)
	}
}

func TestOnlyATestThatCostsTooMuchTwiceIsAFault(t *testing.T) {
	times := budget.Times{"p TestBrief": 2, "p TestWaits": 60, "p TestDisturbed": 3, "p TestHeavy": 3}
	seconds := map[string][]time.Duration{"TestWaits": {1}, "TestDisturbed": {5, 4}, "TestHeavy": {5, 6}}
	faults, err := checkTests(io.Discard, times, 4*time.Second, func(_, test string) (time.Duration, error) {
		if len(seconds[test]) == 0 {
			t.Fatalf("%s is measured once too often", test)
		}
		took := seconds[test][0] * time.Second
		seconds[test] = seconds[test][1:]
		return took, nil
	})
	if err != nil || len(faults) != 1 || !strings.HasPrefix(faults[0], "p TestHeavy costs 1.5 times") {
		t.Errorf("%q, %v", faults, err)
	}
}
