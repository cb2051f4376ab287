package deploy

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/codegen/model"
)

// runnerSource returns the source of the runner, whose module this one cannot import.
func runnerSource(t *testing.T) string {
	t.Helper()
	files, err := filepath.Glob(root + "/tools/connect/internal/runner/*.go")
	if err != nil {
		t.Fatal(err)
	}
	var source strings.Builder
	for _, file := range files {
		if !strings.HasSuffix(file, "_test.go") {
			source.WriteString(read(t, file))
		}
	}
	return source.String()
}

// runnerMetrics returns the metrics that fitz-connect declares, by name, with the label that all of them have.
func runnerMetrics(t *testing.T) map[string]*model.Metric {
	t.Helper()
	metrics := map[string]*model.Metric{}
	for _, declared := range regexp.MustCompile(`\bdescribe\(\s*"(\w+)"`).FindAllStringSubmatch(runnerSource(t), -1) {
		m := &model.Metric{Type: "gauge", Labels: []string{"connector"}}
		m.Name = "fitz_connect_" + declared[1]
		if strings.HasSuffix(m.Name, "_total") {
			m.Type = "counter"
		}
		metrics[m.Name] = m
	}
	for _, declared := range regexp.MustCompile(`NewDesc\("(fitz_connect_\w+)",`).FindAllStringSubmatch(runnerSource(t), -1) {
		m := &model.Metric{Type: "gauge", Labels: []string{"endpoint"}}
		m.Name = declared[1]
		metrics[m.Name] = m
	}
	return metrics
}

func TestRunnerUnitIsHardenedLikeTheBrokers(t *testing.T) {
	_, hardening, found := strings.Cut(read(t, unitFile), "\nStateDirectoryMode=0700\n")
	if !found {
		t.Fatal("the broker's restrictions do not follow its state directory")
	}
	u := assignments(read(t, runnerUnitFile))
	for name, want := range assignments(hardening) {
		if !slices.Equal(u[name], want) {
			t.Errorf("%s=%q, and the broker has %q", name, u[name], want)
		}
	}
}

// The unit is skipped without the runner's file, and never starts a broker.
func TestRunnerUnitWaitsForItsFile(t *testing.T) {
	u := assignments(read(t, runnerUnitFile))
	file := only(t, u["ConditionPathExists"], "ConditionPathExists")
	if got, want := only(t, u["ExecStart"], "ExecStart"), "/usr/bin/fitz-connect run --config "+file; got != want {
		t.Errorf("it starts %q, want %q", got, want)
	}
	for name, values := range u {
		if names := strings.Contains(strings.Join(values, " "), "fitzd.service"); names != (name == "After") {
			t.Errorf("%s=%q: only After= names the broker", name, values)
		}
	}
}

func TestRunnerUnitOutwaitsTheDrain(t *testing.T) {
	declared := regexp.MustCompile(`\bDrainTimeout += (\d+) \* time\.Second`).FindStringSubmatch(runnerSource(t))
	if declared == nil {
		t.Fatal("the runner has no DrainTimeout in seconds")
	}
	drain, _ := time.ParseDuration(declared[1] + "s") // matched as digits
	stop, err := time.ParseDuration(only(t, assignments(read(t, runnerUnitFile))["TimeoutStopSec"], "TimeoutStopSec") + "s")
	if err != nil || stop <= drain+5*time.Second {
		t.Errorf("TimeoutStopSec is %v, %v; the runner drains for %v", stop, err, drain)
	}
}

// The Dockerfile's command for a runner names a program on the image's PATH.
func TestImageHasTheRunner(t *testing.T) {
	copies := func(i instruction) bool {
		return i.word == "COPY" && strings.Contains(i.rest, " /out/fitz-connect ") && strings.HasSuffix(i.rest, " "+environment(t)["PATH"]+"/")
	}
	if !slices.ContainsFunc(dockerfile(t)[1], copies) {
		t.Error("fitz-connect is not on the image's PATH")
	}
}
