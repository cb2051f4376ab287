package skips

import "testing"

func TestSkipsOfEveryTestRunnerAreFound(t *testing.T) {
	for line, want := range map[string]bool{
		"    ok 3 - sockets # SKIP":              true,
		"﹣ sockets (0.1ms) # no Linux":           true,
		"SKIPPED [1] test/test_x.py:3: no tool":  true,
		"test package::builds ... ignored, slow": true,
		"    Tests.UnixTests.Connects [SKIP]":    true,
		"--- SKIP: TestFaults (0.00s)":           true,
		"# skipped 0":                            false,
		"test result: ok. 3 passed; 0 ignored":   false,
		"test unknown_fields_are_ignored ... ok": false,
	} {
		if _, got := In(line); got != want {
			t.Errorf("%q: got %v", line, got)
		}
	}
}
