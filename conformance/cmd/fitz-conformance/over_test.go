//go:build unix

package main

import (
	"strings"
	"testing"
)

// Invariant 8: the scenarios of a broker process hold unchanged in the other topologies. The task conformance:local
// runs the other columns and SDKs.
func TestSuiteOverUnixSocketsAndEmbedded(t *testing.T) {
	if testing.Short() {
		t.Skip("runs the suite twice")
	}
	programs := t.TempDir()
	for _, over := range []string{"unix", "embedded"} {
		code, stdout, stderr := call(t, "run", "--over", over, "--language", "go", "--auth", "anonymous", "--labels", "on",
			"--programs", programs, "--quiet")
		if code != exitOK {
			t.Errorf("--over %s: exit %d\n%s%s", over, code, stdout, stderr)
		}
		t.Log(strings.TrimSpace(stdout))
	}
}

// W-15: the Go SDK and the broker pass the cases that can run over QUIC. The task conformance:quic runs every column,
// and the Rust SDK.
func TestSuiteOverQUIC(t *testing.T) {
	if testing.Short() {
		t.Skip("runs the suite")
	}
	code, stdout, stderr := call(t, "run", "--over", "quic", "--language", "go", "--auth", "token", "--labels", "on", "--quiet")
	if code != exitOK {
		t.Errorf("exit %d\n%s%s", code, stdout, stderr)
	}
	t.Log(strings.TrimSpace(stdout))
}
