package windowstest

import (
	"bufio"
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/internal/testenv/console"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

// program is a running fitzd or fitz.
type program struct {
	*testing.T
	cmd    *exec.Cmd
	output *bufio.Scanner // standard output and error
	seen   []string
}

// patience ends a program that hangs. It is far more than a busy machine needs.
const patience = 3 * time.Minute

func start(t *testing.T, name, input string, args ...string) *program {
	t.Helper()
	path, err := testtool.Build(name)
	r, w, pipeErr := os.Pipe()
	if err := errors.Join(err, pipeErr); err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	cmd := exec.Command(path, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), w, w
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	hung := time.AfterFunc(patience, func() { _, _ = cmd.Process.Kill(), r.Close() })
	t.Cleanup(func() { _, _, _, _ = hung.Stop(), cmd.Process.Kill(), cmd.Wait(), r.Close() })
	return &program{T: t, cmd: cmd, output: bufio.NewScanner(r)}
}

// await reads up to a line that contains a string.
func (p *program) await(part string) {
	p.Helper()
	for p.output.Scan() {
		p.seen = append(p.seen, p.output.Text())
		if strings.Contains(p.output.Text(), part) {
			return
		}
	}
	p.Fatalf("no line has %q in:\n%s", part, strings.Join(p.seen, "\n"))
}

// exits expects an exit code, and returns all output. That ends only when the program's descendants have exited too.
func (p *program) exits(code int) string {
	p.Helper()
	for p.output.Scan() {
		p.seen = append(p.seen, p.output.Text())
	}
	_ = p.cmd.Wait() // the code is compared
	all := strings.Join(p.seen, "\n")
	if got := p.cmd.ProcessState.ExitCode(); got != code || p.output.Err() != nil {
		p.Fatalf("%q: exit code %d, want %d; %v:\n%s", p.cmd.Args, got, code, p.output.Err(), all)
	}
	return all
}

func (p *program) send(event uint32) {
	p.Helper()
	if err := console.Send(p.cmd.Process.Pid, event); err != nil {
		p.Fatal(err)
	}
}

func (p *program) kill() {
	p.Helper()
	if err := p.cmd.Process.Kill(); err != nil {
		p.Fatal(err)
	}
	p.exits(1)
}

// site is a data directory, and the pipe of its broker.
type site struct {
	*testing.T
	dir, pipe string
}

func newSite(t *testing.T) site { return site{t, t.TempDir(), "fitz-test-" + rand.Text()} }

func (s site) fitzd(args ...string) *program {
	s.Helper()
	return start(s.T, "broker/cmd/fitzd", "", args...)
}

// serve starts a broker whose drain never ends while a client stays.
func (s site) serve() *program {
	s.Helper()
	const free = "127.0.0.1:0"
	broker := s.fitzd("--data-dir", s.dir, "--pipe", s.pipe, "--tcp", free, "--http", free, "--admin", free,
		"--limit", "drain_grace_ms=600000")
	broker.await("msg=started")
	return broker
}

func (s site) fitzWith(input string, args ...string) *program {
	s.Helper()
	return start(s.T, "tools/cmd/fitz", input, append([]string{"--url", "pipe://" + s.pipe}, args...)...)
}

// fitz starts fitz with the words of a line, and then those of a command.
func (s site) fitz(line string, command ...string) *program {
	s.Helper()
	return s.fitzWith("", append(strings.Fields(line), command...)...)
}

// prints runs fitz, and compares its output.
func (s site) prints(want, line string, command ...string) {
	s.Helper()
	if got := s.fitz(line, command...).exits(0); got != want {
		s.Errorf("%s printed %d bytes, %.200q; want %d, %.200q", line, len(got), got, len(want), want)
	}
}
