package contracts

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// testTypedFlow runs a program that has every call of the guide's table for Python or TypeScript.
func testTypedFlow(t *testing.T, w *workspace) {
	heading, source := "TypeScript", "order.ts"
	if w.language == "python" {
		heading, source = "Python", "order.py"
	}
	_, table, _ := strings.Cut(read(t, filepath.Join(w.root, guidePage)), "| to | "+heading+" |")
	table, _, _ = strings.Cut(table, "\n\n")
	calls := regexp.MustCompile("`(.+)`").FindAllStringSubmatch(table, -1)
	if len(calls) == 0 {
		t.Fatalf("the guide has no table for %s", heading)
	}
	program := read(t, filepath.Join(w.dir, source))
	for _, call := range calls {
		if !strings.Contains(program, call[1]) {
			t.Errorf("%s lacks the guide's call %s", source, call[0])
		}
	}
	w.run(t, append(flowCommand(w), startBroker(t).url)...)
}

// flowCommand starts the program with the typed flow.
func flowCommand(w *workspace) []string {
	if w.language == "python" {
		return []string{"env", "PYTHONPATH=" + filepath.Join(w.sdk, "src"), pythonProgram(w, "python"), "order.py"}
	}
	return []string{"node", "dist/order.js"}
}
