package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/conformance/kit"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

const (
	runnerPackage   = "./conformance/cmd/fitz-conformance"
	scenariosFolder = "conformance/scenarios"
	vectorsFolder   = "generated/vectors" // which a runner reads even if it runs none
	// exitFailed is the runner's exit code if cases failed.
	exitFailed = 100
)

// buildSuite returns a folder with a release's runner, Go driver, spec, vectors and scenarios.
func buildSuite(ctx context.Context, r releases.Release, log io.Writer) (string, error) {
	return releases.Cached(".", r, "suite", func(tree, into string) error {
		fmt.Fprintf(log, "behaviour: %s: building the runner and the Go driver of %.8s\n", r.Version, r.Commit)
		build := exec.CommandContext(ctx, "go", "build", "-C", tree, "-buildvcs=false", "-ldflags=-s -w", "-o", into,
			runnerPackage, kit.DriverPackage)
		if text, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %w\n%s", build, err, text)
		}
		return copyFolders(tree, into, "spec", vectorsFolder, scenariosFolder)
	})
}

func copyFolders(from, to string, folders ...string) error {
	for _, folder := range folders {
		if err := os.CopyFS(filepath.Join(to, folder), os.DirFS(filepath.Join(from, folder))); err != nil {
			return err
		}
	}
	return nil
}

// suite runs scenarios with a release's programs.
type suite struct {
	built       string // by buildSuite
	root        string // the source tree that the runner reads
	broker      engine.BrokerSource
	environment []string // of the brokers
	log         io.Writer
}

// prepare writes the root anew.
func (s suite) prepare() error {
	if err := os.RemoveAll(s.root); err != nil {
		return err
	}
	return copyFolders(s.built, s.root, "spec", vectorsFolder, scenariosFolder)
}

func (s suite) runner(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(s.built, path.Base(runnerPackage)), args...)
	cmd.Dir = s.root
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // so that it stops its brokers and drivers
	return cmd
}

// run runs each chosen client scenario once, in its first cell.
func (s suite) run(ctx context.Context, chosen func(id string) bool) (cases []engine.Case, _ error) {
	var stderr bytes.Buffer
	list := s.runner(ctx, "list", "--subject", "client")
	list.Stderr = &stderr
	listing, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("%v: %w\n%s", list, err, &stderr)
	}
	groups, err := firstCells(string(listing), chosen)
	if err != nil {
		return nil, err
	}
	for _, c := range slices.SortedFunc(maps.Keys(groups), func(a, b cell) int { return slices.Compare(a[:], b[:]) }) {
		more, err := s.runCell(ctx, c, groups[c])
		if err != nil {
			return nil, err
		}
		cases = append(cases, more...)
	}
	return cases, nil
}

// cell is a transport, whether correlation IDs are on, and an authentication mode.
type cell [3]string

// firstCells groups the chosen scenarios of a listing by the first cell that each has.
func firstCells(listing string, chosen func(id string) bool) (map[cell][]string, error) {
	groups, seen := map[cell][]string{}, map[string]bool{}
	for line := range strings.Lines(listing) {
		name, _, _ := strings.Cut(line, " ")
		parts := strings.Split(name, "/")
		if len(parts) < 1+len(cell{}) {
			return nil, fmt.Errorf("the runner lists %q, which is no case", line)
		}
		if id, c := parts[0], cell(parts[1:]); !seen[id] && chosen(id) {
			seen[id], groups[c] = true, append(groups[c], id)
		}
	}
	return groups, nil
}

// runCell runs scenarios in one cell. A busy machine can use up a scenario's budget of real time, which says nothing
// about the broker, and a release's budgets cannot be raised. So such cases run once more, one at a time.
func (s suite) runCell(ctx context.Context, c cell, ids []string) ([]engine.Case, error) {
	report := filepath.Join(s.root, strings.Join(c[:], "-"))
	const defaultSlots = 0
	cases, err := s.runOnce(ctx, c, ids, defaultSlots, report)
	cases, late := withoutLate(cases)
	if err != nil || len(late) == 0 {
		return cases, err
	}
	fmt.Fprintf(s.log, "behaviour: out of time, so running again alone: %s\n", strings.Join(late, " "))
	again, err := s.runOnce(ctx, c, late, 1, report+"-again")
	return append(cases, again...), err
}

// withoutLate returns the cases that did not run out of time, and the ids of the others.
func withoutLate(all []engine.Case) (cases []engine.Case, late []string) {
	for _, c := range all {
		if c.Reason == engine.ReasonDeadline {
			late = append(late, c.ID)
		} else {
			cases = append(cases, c)
		}
	}
	return cases, late
}

// runOnce starts the runner, which writes its reports to report.json and report.html. A failed case is no error.
func (s suite) runOnce(ctx context.Context, c cell, ids []string, slots int, report string) ([]engine.Case, error) {
	quoted := func(program string) string { return `"` + program + `"` }
	broker := func(program string) string {
		return strings.Join(slices.Concat([]string{"env"}, s.environment, []string{quoted(program)}), " ")
	}
	text, err := s.runner(ctx, "run", "--quiet", "--seed", "1", "--subject", "client", "--no-vectors", "--slots", fmt.Sprint(slots),
		"--scenario", strings.Join(ids, ","), "--transport", c[0], "--labels", c[1], "--auth", c[2],
		"--driver", quoted(filepath.Join(s.built, path.Base(kit.DriverPackage))),
		"--broker", broker(s.broker.Real[0]), "--broker-virtual", broker(s.broker.Virtual[0]),
		"--json", report+".json", "--html", report+".html").CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != exitFailed) {
		return nil, fmt.Errorf("the runner: %w\n%s", err, text)
	}
	if text, err = os.ReadFile(report + ".json"); err != nil {
		return nil, err
	}
	cases, err := readReport(text, len(ids))
	for i := range cases {
		cases[i].Replay = "./task check:compat:behaviour -- --scenario " + cases[i].ID
	}
	return cases, err
}

// readReport returns the cases of a report, which must have the wanted number.
func readReport(text []byte, want int) (cases []engine.Case, _ error) {
	var report struct {
		Cases []struct {
			engine.Case
			// A report has these in another form than the engine.
			Links  json.RawMessage `json:"links"`
			Events json.RawMessage `json:"events"`
		}
		Left []string
	}
	switch err := json.Unmarshal(text, &report); {
	case err != nil:
		return nil, fmt.Errorf("the runner's report: %w", err)
	case len(report.Cases) != want:
		return nil, fmt.Errorf("the runner reports %d cases for %d scenarios", len(report.Cases), want)
	case len(report.Left) > 0:
		return nil, fmt.Errorf("the run left behind: %s", strings.Join(report.Left, ", "))
	}
	for _, c := range report.Cases {
		cases = append(cases, c.Case)
	}
	return cases, nil
}
