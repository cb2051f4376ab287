package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

// site is a broker as commands see it: behind a proxy, and with an admin token.
type site struct {
	t       *testing.T
	proxy   *proxy
	admin   string
	environ []string
}

const siteToken = "right"

func newSite(t *testing.T, args ...string) *site {
	t.Helper()
	return siteOf(t, startBroker(t, append(args, "--admin-token-file", fileWith(t, siteToken))...))
}

func siteOf(t *testing.T, b *broker.Broker) *site {
	return &site{t, startProxy(t, b.Addresses()["tcp"]), adminURL(b.Addresses()["admin"]), []string{settings.SettingAdminToken.Env + "=" + siteToken}}
}

// args returns the arguments of a command line whose words have single spaces between them, and in which ~ is a space and @ the flag
// with the admin address.
func (s *site) args(line string) []string {
	args := []string{"--url", s.proxy.url()}
	for word := range strings.SplitSeq(line, " ") {
		if word == "@" {
			word = "--admin=" + s.admin
		}
		args = append(args, strings.ReplaceAll(word, "~", " "))
	}
	return args
}

// run runs a command in this process.
func (s *site) run(line, input string) (code int, stdout, stderr string) {
	stdin, w, err := os.Pipe()
	if err != nil {
		panic(err)
	}
	defer stdin.Close()
	go func() {
		_, _ = w.WriteString(input) // a command need not read it
		_ = w.Close()
	}()
	var out, errs strings.Builder
	code = run(s.t.Context(), cli.Stdio{Args: s.args(line), Environ: s.environ, Stdin: stdin, Stdout: &out, Stderr: &errs})
	return code, out.String(), errs.String()
}

// ok runs a command that succeeds, and returns its output.
func (s *site) ok(line, input string) string {
	s.t.Helper()
	code, out, errs := s.run(line, input)
	if code != exitOK {
		s.t.Fatalf("%.80q: exit code %d: %s", line, code, errs)
	}
	return out
}

// object runs a command that succeeds with --json, and decodes its only object.
func (s *site) object(line string, into any) {
	s.t.Helper()
	if err := json.Unmarshal([]byte(s.ok(line+" --json", "")), into); err != nil {
		s.t.Fatalf("%.80q: %v", line, err)
	}
}

// step is a command with its input, and what it does.
type step struct {
	line, input string
	code        int
	out         string
	message     string // part of standard error, which is empty without it
}

func (s *site) steps(steps ...step) {
	s.t.Helper()
	for _, want := range steps {
		code, out, errs := s.run(want.line, want.input)
		if code != want.code || out != want.out || !strings.Contains(errs, want.message) || want.message == "" && errs != "" {
			s.t.Errorf("%.100q with %.40q: exit code %d, output %.300q, message %.300q\nwant %d, %.300q, %q",
				want.line, want.input, code, out, errs, want.code, want.out, want.message)
		}
	}
}

// piped is a fitz whose input a test writes, and whose messages it reads while it runs.
type piped struct {
	*process
	input    *os.File
	messages *process // its output is standard error
}

func (s *site) start(line string) *piped {
	t := s.t
	t.Helper()
	if strings.Contains(line, " -- sh ") {
		needsUnix(t, "sh")
	}
	cmd := exec.Command(os.Args[0], s.args(line)...)
	cmd.Env = append(fitzEnv(""), s.environ...)
	stdin, input := pipe(t)
	output, stdout := pipe(t)
	messages, stderr := pipe(t)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_, _, _ = stdin.Close(), stdout.Close(), stderr.Close()
	p := &process{t: t, cmd: cmd, stdout: bufio.NewScanner(output), stderr: &strings.Builder{}}
	hung := time.AfterFunc(soon, func() { _ = cmd.Process.Kill() })
	t.Cleanup(func() {
		if hung.Stop(); !p.ended {
			_, _ = cmd.Process.Kill(), cmd.Wait()
		}
	})
	return &piped{p, input, &process{t: t, stdout: bufio.NewScanner(messages), stderr: p.stderr}}
}

func pipe(t *testing.T) (r, w *os.File) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	return r, w
}

func (p *piped) write(text string) {
	p.t.Helper()
	if _, err := p.input.WriteString(text); err != nil {
		p.t.Fatal(err)
	}
}

// end closes the input, and waits for the process.
func (p *piped) end(code int) {
	p.t.Helper()
	_ = p.input.Close()
	if got := p.wait(); got != code {
		p.t.Fatalf("exit code %d, want %d: %q", got, code, p.messages.rest())
	}
}

// next expects the next lines of the output.
func (p *process) next(lines ...string) {
	p.t.Helper()
	for _, want := range lines {
		if got := p.line(""); got != want {
			p.t.Fatalf("line %q, want %q", got, want)
		}
	}
}

// numbers are lines like those of seq.
func numbers(from, to int) string {
	var b strings.Builder
	for i := from; i <= to; i++ {
		fmt.Fprintln(&b, i)
	}
	return b.String()
}

// playBroker is a broker with a data directory, until it is killed. A manual clock begins at the time of the second argument,
// and the signal tick moves it by a second.
func playBroker(manual bool) {
	args := []string{"--tcp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--data-dir", os.Args[1]}
	c, _, err := config.Load(args, os.Getenv, io.Discard)
	if err != nil {
		panic(err)
	}
	dir := disk.Options{Dir: c.DataDir, Limits: &c.Limits, Fail: func(err error) { panic(err) }}
	options := []broker.Option{broker.WithDisk(func() (store.Engine, error) { return disk.Open(dir) })}
	wall, err := time.Parse(time.RFC3339, os.Args[2])
	if err != nil {
		panic(err)
	}
	moved := clock.NewManual(wall)
	if manual {
		options = append(options, broker.WithClock(moved))
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, tick)
	b, err := broker.Start(context.Background(), c, options...)
	if err != nil {
		panic(err)
	}
	fmt.Println("at", b.Addresses()["tcp"])
	for range signals {
		if err := b.Settle(context.Background()); err != nil { // its next timer is set
			panic(err)
		}
		moved.Advance(time.Second)
	}
}

// mortal is a site whose broker is a process.
type mortal struct {
	*site
	role, dir string
	wall      time.Time
	broker    *process
}

func newMortal(t *testing.T, role string) *mortal {
	m := &mortal{site: &site{t: t, proxy: startProxy(t, "")}, role: role, dir: t.TempDir(), wall: time.Date(2030, 1, 1, 0, 0, 59, 0, time.UTC)}
	m.begin()
	return m
}

func (m *mortal) begin() {
	cmd := exec.Command(os.Args[0], m.dir, m.wall.Format(time.RFC3339))
	cmd.Env = slices.Concat(os.Environ(), []string{roleEnv + "=" + m.role})
	m.broker = startProcess(m.t, cmd)
	m.proxy.retarget(strings.TrimPrefix(m.broker.line("at "), "at "))
}

// kill is kill -9, and a new start.
func (m *mortal) kill() {
	m.proxy.retarget("") // the port may go to another test
	m.broker.signal(syscall.SIGKILL)
	m.broker.wait()
	m.begin()
}
