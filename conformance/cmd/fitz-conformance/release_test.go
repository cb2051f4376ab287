package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/conformance/kit"
)

// asRunner is the variable that makes the test binary run main.
const asRunner = "FITZ_TEST_AS_RUNNER"

// unpackedRelease lays out a release's archive around a copy of the test binary, and returns that runner's path.
func unpackedRelease(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	self, err := os.ReadFile(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	runner := filepath.Join(dir, "fitz-conformance")
	if err := os.WriteFile(runner, self, 0o700); err != nil {
		t.Fatal(err)
	}
	suite := tree(t, map[string]string{"C-1": "title: t\nproves: [L-20]\nsubject: client\ntime: real\nsteps:\n  - connect: c1\n"})
	if err := os.WriteFile(filepath.Join(suite, "conformance", "known-failures.yaml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	// These scenarios run in real time, so any file can stand for fitzd-test. fitz-release verifies the real one.
	for name, target := range map[string]string{kit.SuiteFolder: suite, "fitzd": fitzd(t), "fitzd-test": fitzd(t)} {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return runner
}

func TestReleasedRunnerNeedsNoGoAndNoCheckout(t *testing.T) {
	runner, elsewhere := unpackedRelease(t), t.TempDir()
	expect := func(args []string, code int, text string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir, cmd.Env = elsewhere, []string{asRunner + "=1", "PATH=", "FITZ_LANGUAGES=all", "CI=true"}
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), text) {
			t.Fatalf("%q: %v, want exit code %d and %q:\n%s", args, err, code, text, out)
		}
		return string(out)
	}
	// Broker scenarios need no driver, whatever the languages.
	out := expect([]string{runner, "run", "--scenario", "A-*", "--answer-timeout", "1m"}, exitFailed, "1 pass, 1 fail")
	_, command, _ := strings.Cut(out, "\nrepeat: ")
	command, _, _ = strings.Cut(command, "  # ")
	args, err := kit.Split(command)
	if err != nil || !strings.Contains(command, "--answer-timeout 1m0s") {
		t.Fatalf("%v:\n%s", err, out)
	}
	expect(args, exitFailed, "0 pass, 1 fail")

	// The cases are listed as a run with --driver names them.
	expect([]string{runner, "list", "--scenario", "C-1"}, exitOK, "C-1/tcp/on/anonymous ")

	expect([]string{runner, "run", "--scenario", "C-1"}, exitUsage, "name your client's driver with --driver")
	expect([]string{runner, "run", "--scenario", "A-1", "--language", "cobol"}, exitUsage, "cobol")
	if err := os.Remove(filepath.Join(filepath.Dir(runner), "fitzd-test")); err != nil {
		t.Fatal(err)
	}
	expect([]string{runner, "run", "--scenario", "A-1"}, exitTool, "unpack the release's whole archive")
}
