package version

import (
	"runtime/debug"
	"strings"
	"testing"
)

func TestCommitComesFromTheBuildInfo(t *testing.T) {
	for module, want := range map[string]string{
		"v0.0.0-20261226152127-a28a822f0123":         "a28a822f0123",
		"v0.1.1-0.20261226152127-a28a822f0123":       "a28a822f0123",
		"v0.1.1-0.20261226152127-a28a822f0123+dirty": "a28a822f0123",
		"v0.1.0":  "v0.1.0",
		"(devel)": "unknown",
		"":        "unknown",
	} {
		build := &debug.BuildInfo{Main: debug.Module{Version: module}}
		if got := commitOf(build); got != want {
			t.Errorf("version %q: commit %q, want %q", module, got, want)
		}
		build.Settings = []debug.BuildSetting{{Key: "vcs.revision", Value: "abc"}}
		if got := commitOf(build); got != "abc" {
			t.Errorf("version %q with a revision: commit %q", module, got)
		}
	}
}

func TestOnlyALeadingFlagAsksForTheVersion(t *testing.T) {
	for line, want := range map[string]string{
		"--version": "version", "--json --version": "--json version", "--version --json": "version --json",
		"kv put r k --version": "kv put r k --version", "-- --version": "-- --version", "": "",
	} {
		if got := strings.Join(AsCommand(strings.Fields(line)), " "); got != want {
			t.Errorf("%q becomes %q, want %q", line, got, want)
		}
	}
}
