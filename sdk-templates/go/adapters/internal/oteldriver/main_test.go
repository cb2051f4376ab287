package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
	"github.com/fitzwire/fitz/sdk-templates/go/adapters/internal/adaptertest"
)

// The conformance suite runs this scenario with the other SDKs.
func TestAdapterPassesTheTelemetryScenario(t *testing.T) {
	driver := filepath.Join(t.TempDir(), "oteldriver")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", driver, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	quoted := func(program string) string {
		path, err := testtool.Build(program)
		adaptertest.Check(t, err)
		return fmt.Sprintf("'%s'", path)
	}
	runner, err := testtool.Build("conformance/cmd/fitz-conformance")
	adaptertest.Check(t, err)
	out, err := exec.CommandContext(t.Context(), runner, "run", "--scenario", "TELEMETRY-SDK", "--junit", "-",
		"--driver", "'"+driver+"'",
		"--broker", quoted("broker/cmd/fitzd"), "--broker-virtual", quoted("broker/cmd/fitzd-test")).CombinedOutput()
	if report := string(out); err != nil || !strings.Contains(report, "<testcase") || strings.Contains(report, "<skipped") {
		t.Fatalf("%v\n%s", err, out)
	}
}
