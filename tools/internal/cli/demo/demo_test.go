package demo

import "testing"

func TestDemoWorkersDifferInTheirFirstLetters(t *testing.T) {
	workers, seen := troupe{suffix: demoSuffix()}, map[string]bool{}
	for n := 1; n <= 3*len(birds); n++ {
		seen[workers.name(n)[:6]] = true
	}
	if len(seen) != 3*len(birds) {
		t.Error(seen)
	}
}
