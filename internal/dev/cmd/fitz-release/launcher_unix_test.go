//go:build unix

package main

import (
	"bufio"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

var hostTarget = target{runtime.GOOS, runtime.GOARCH}

// reporter stands in for both programs. It prints its name and arguments, and then each signal, until its input ends.
const reporter = `#!/bin/sh
for signal in INT HUP USR1; do trap "echo $signal" $signal; done
trap 'exit 7' TERM
echo "${0##*/} $*"
case $1 in exit) exit "$2" ;; die) kill -KILL $$ ;; esac
exec 3<&0
cat <&3 >/dev/null 2>&1 &
until wait $!; do :; done
`

func reporters(target) []file {
	return []file{{"fitzd", modeProgram, []byte(reporter)}, {"fitz", modeProgram, []byte(reporter)}}
}

// sh runs a script with the test's environment, and returns its output.
func sh(t testing.TB, dir, script string, args ...string) string {
	t.Helper()
	out, err := output(t.Context(), dir, nil, "sh", append([]string{"-ec", script, "sh"}, args...)...)
	must(t, err)
	return out
}

func writeRelease(t testing.TB, contents map[string][]byte) string {
	t.Helper()
	r, dir := &release{}, t.TempDir()
	for name, content := range contents {
		r.files = append(r.files, file{name, modeFile, content})
	}
	must(t, r.write(dir))
	return dir
}

func TestPythonLauncher(t *testing.T) {
	testtool.Require(t, "python3")
	dist, dir := writeRelease(t, brokerPackages(t, source{made: someDay}, []target{hostTarget}, reporters)), t.TempDir()
	const pip = `python3 -m pip --isolated --quiet --python venv/bin/python install --no-index `
	sh(t, dir, "python3 -m venv --without-pip venv\n"+pip+`--find-links "$1" fitzwire-broker`, dist)
	checkLauncher(t, filepath.Join(dir, "venv/bin/fitzwire-broker"))

	const find = `import fitzwire_broker as b, os; print(*(os.path.relpath(p) for p in (b.find_fitzd(), b.find_fitz())))`
	sh(t, dir, pip+`--target target --find-links "$1" fitzwire-broker`, dist)
	for path, want := range map[string]string{"": "venv/bin/fitzd venv/bin/fitz", "target": "target/bin/fitzd target/bin/fitz"} {
		if got := sh(t, dir, `PYTHONPATH=$1 venv/bin/python -c "$2"`, path, find); got != want {
			t.Errorf("found %s, want %s", got, want)
		}
	}
	must(t, os.Remove(filepath.Join(dir, "venv/bin/fitzd")))
	checkOneLine(t, "pip install --force-reinstall", filepath.Join(dir, "venv/bin/fitzwire-broker"))

	elsewhere := writeRelease(t, brokerPackages(t, source{made: someDay}, []target{{"windows", "arm64"}}, standIns))
	sh(t, dir, pip+`--force-reinstall --find-links "$1" fitzwire-broker`, elsewhere)
	checkOneLine(t, "has no fitzd for "+runtime.GOOS, filepath.Join(dir, "venv/bin/fitzwire-broker"))
}

func TestNodeLauncher(t *testing.T) {
	testtool.Require(t, "npm")
	dist, dir := writeRelease(t, brokerPackages(t, source{made: someDay}, []target{hostTarget}, reporters)), t.TempDir()
	const install = `echo {} >package.json; npm install --offline --no-audit --cache cache `
	sh(t, dir, install+`"$1"/*.tgz`, dist)
	fitzd := filepath.Join(dir, "node_modules/.bin/fitzd")
	checkLauncher(t, fitzd)
	for script, want := range map[string]string{
		`npx --offline @fitzwire/broker exit 0`:                         "fitzd exit 0",
		`node_modules/.bin/fitz exit 0`:                                 "fitz exit 0",
		`"$(node -p 'require("@fitzwire/broker").fitzdPath()')" exit 0`: "fitzd exit 0",
		`"$(node --input-type module -e 'import { fitzPath } from "@fitzwire/broker"; console.log(fitzPath())')" exit 0`: "fitz exit 0",
	} {
		if got := sh(t, dir, script); got != want {
			t.Errorf("%s: %q, want %q", script, got, want)
		}
	}
	// The shell must run the launcher as its child, as dash does. With the trap, bash does so too.
	shell := filepath.Join(dir, "forking-sh")
	must(t, os.WriteFile(shell, []byte("#!/bin/sh\nexec /bin/sh -c \"trap : USR2; $2\"\n"), modeProgram))
	sh(t, dir, `npm pkg set scripts.worker='true && fitz dev'`)
	checkStopsWithNpm(t, dir, "fitzd dev", "npx", "--offline", "--script-shell", shell, "fitzd", "dev")
	checkStopsWithNpm(t, dir, "fitz dev", "npm", "run", "--silent", "--script-shell", shell, "worker")
	carrier := filepath.Join(dir, "node_modules", npmBroker+hostTarget.npmSuffix())
	must(t, os.Remove(filepath.Join(carrier, "bin/fitzd")))
	checkOneLine(t, "has lost its fitzd", fitzd)
	must(t, os.RemoveAll(carrier))
	checkOneLine(t, "npm install --include=optional", fitzd)

	elsewhere, dir := writeRelease(t, brokerPackages(t, source{made: someDay}, []target{{"windows", "arm64"}}, standIns)), t.TempDir()
	sh(t, dir, install+`"$1"`, filepath.Join(elsewhere, npmLauncherFile))
	checkOneLine(t, "has no fitzd for "+runtime.GOOS, filepath.Join(dir, "node_modules/.bin/fitzd"))
}

// checkStopsWithNpm checks that SIGTERM to npm stops the program, although npm passes it only to its shell.
func checkStopsWithNpm(t *testing.T, dir, firstLine, npm string, args ...string) {
	t.Helper()
	input, feed, err := os.Pipe()
	must(t, err)
	defer feed.Close()
	printed, out, err := os.Pipe()
	must(t, err)
	defer printed.Close()
	command := exec.CommandContext(t.Context(), npm, args...)
	command.Dir, command.Stdin, command.Stdout = dir, input, out
	must(t, errors.Join(command.Start(), input.Close(), out.Close(), printed.SetReadDeadline(time.Now().Add(time.Minute))))
	lines := bufio.NewReader(printed)
	if line, err := lines.ReadString('\n'); line != firstLine+"\n" {
		t.Fatalf("%q, %v; want %s", line, err, firstLine)
	}
	must(t, command.Process.Signal(syscall.SIGTERM))
	if _, err := io.ReadAll(lines); err != nil {
		t.Errorf("%s outlived %s: %v", firstLine, npm, err)
	}
	_ = command.Wait() // npm dies of the signal
}

// checkOneLine checks that a launcher fails with one line, which has the cure.
func checkOneLine(t *testing.T, want, launcher string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), launcher, "dev")
	out, _ := command.CombinedOutput()
	if command.ProcessState.ExitCode() != 1 || strings.Count(string(out), "\n") != 1 || !strings.Contains(string(out), want) ||
		!strings.Contains(string(out), `run "`) {
		t.Errorf("%v, want 1 and one line with %q:\n%s", command.ProcessState, want, out)
	}
}

// checkLauncher checks that arguments, signals and exit statuses pass through a launcher of the reporter.
func checkLauncher(t *testing.T, launcher string) {
	t.Helper()
	// Under nohup this process ignores SIGHUP, and the stand-in would inherit that. A handler is not inherited.
	if signal.Ignored(syscall.SIGHUP) {
		handled := make(chan os.Signal, 1)
		signal.Notify(handled, syscall.SIGHUP)
		defer signal.Stop(handled)
	}
	for args, want := range map[string]string{"exit 0": "exit status 0", "exit 3": "exit status 3", "die": "signal: killed"} {
		command := exec.CommandContext(t.Context(), launcher, strings.Fields(args)...)
		if out, _ := command.Output(); command.ProcessState.String() != want || string(out) != "fitzd "+args+"\n" {
			t.Errorf("%s: %v, %q; want %s", args, command.ProcessState, out, want)
		}
	}
	for last, want := range map[syscall.Signal]string{syscall.SIGTERM: "exit status 7", syscall.SIGKILL: "signal: killed"} {
		// These pipes outlive the launcher, so the output ends only when the program has exited too.
		input, feed, err := os.Pipe()
		must(t, err)
		t.Cleanup(func() { _ = feed.Close() })
		printed, out, err := os.Pipe()
		must(t, err)
		t.Cleanup(func() { _ = printed.Close() })
		command := exec.CommandContext(t.Context(), launcher, "dev", "two words")
		command.Stdin, command.Stdout = input, out
		must(t, errors.Join(command.Start(), input.Close(), out.Close(), printed.SetReadDeadline(time.Now().Add(time.Minute))))
		lines := bufio.NewReader(printed)
		for _, step := range []struct {
			line string
			then syscall.Signal
		}{{"fitzd dev two words", syscall.SIGINT}, {"INT", syscall.SIGHUP}, {"HUP", syscall.SIGUSR1}, {"USR1", last}} {
			if line, err := lines.ReadString('\n'); line != step.line+"\n" {
				t.Fatalf("%q, %v; want %s", line, err, step.line)
			}
			must(t, command.Process.Signal(step.then))
		}
		if rest, err := io.ReadAll(lines); len(rest) > 0 || err != nil {
			t.Errorf("the program outlived %v: %q, %v", last, rest, err)
		}
		if _ = command.Wait(); command.ProcessState.String() != want {
			t.Errorf("after %v: %v, want %s", last, command.ProcessState, want)
		}
	}
}
