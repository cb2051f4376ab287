//go:build unix

package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

func TestSummary(t *testing.T) {
	var out strings.Builder
	s := &lineFilter{out: &out, hides: isAboutOneLease}
	for _, part := range []string{"joined ada\nta", "ken  00  ada\nmoved  00  ada -> grace\nfreed  00  grace\nle", "ft   ada\nfresh\n"} {
		fmt.Fprint(s, part)
	}
	if want := "joined ada\nleft   ada\nfresh\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

// session is a running fitz-up.
type session struct {
	t      *testing.T
	cmd    *exec.Cmd
	reader io.Closer // of the output
	output *bufio.Scanner
	stderr bytes.Buffer
}

// bin holds the programs.
var bin string

// build builds the programs once.
var build = sync.OnceValue(func() error {
	for _, program := range []string{"broker/cmd/fitzd", "tools/cmd/fitz", "tools/cmd/fitz-up", "sdk-templates/go/examples/shop"} {
		binary, err := testtool.Build(program)
		if err != nil {
			return err
		}
		bin = filepath.Dir(binary)
	}
	return nil
})

// startUp starts fitz-up beside the other programs, with workers in these languages.
func startUp(t *testing.T, written ...string) *session {
	t.Helper()
	return startWith(t, []string{"--data-dir", t.TempDir(), verboseFlag}, written)
}

func startWith(t *testing.T, args, written []string) *session {
	t.Helper()
	args = append(args, "--tcp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--admin", "127.0.0.1:0")
	if err := build(); err != nil {
		t.Fatal(err)
	}
	s := &session{t: t, cmd: exec.Command(filepath.Join(bin, "fitz-up"), args...)}
	s.cmd.Dir, s.cmd.Stderr = "../../..", &s.stderr
	s.cmd.Env = append(os.Environ(), languages.Variable+"="+strings.Join(written, ","))
	out, err := s.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s.reader, s.output = out, bufio.NewScanner(out)
	t.Cleanup(func() {
		if s.cmd.ProcessState == nil {
			_ = s.cmd.Process.Signal(syscall.SIGTERM) // it ends what it started
			_ = s.cmd.Wait()
		}
	})
	return s
}

// find reads up to a line that matches and returns its last group.
func (s *session) find(pattern string) string { s.t.Helper(); return s.findAll(pattern)[0] }

// findAll reads until every pattern was matched by some line, in any order, and returns their last groups.
func (s *session) findAll(patterns ...string) []string {
	s.t.Helper()
	found, missing := make([]string, len(patterns)), map[int]*regexp.Regexp{}
	for i, pattern := range patterns {
		missing[i] = regexp.MustCompile(pattern)
	}
	for len(missing) > 0 && s.output.Scan() {
		for i, expression := range missing {
			if match := expression.FindStringSubmatch(s.output.Text()); match != nil {
				found[i] = match[len(match)-1]
				delete(missing, i)
			}
		}
	}
	if len(missing) > 0 {
		s.t.Fatalf("the output ended before %v: %s", missing, s.stderr.String())
	}
	return found
}

func (s *session) signal(pid string, signal syscall.Signal) {
	s.t.Helper()
	number, err := strconv.Atoi(pid)
	if err != nil || number <= 1 {
		s.t.Fatalf("process %q", pid)
	}
	if err := syscall.Kill(number, signal); err != nil {
		s.t.Fatal(err)
	}
}

// settled is the line of a fleet that is balanced; how many workers there are changes all the time.
const settled = `^spread \d workers, 60 of 60 held.* settled$`

// end interrupts fitz-up and expects that it ends everything.
func (s *session) end() {
	s.t.Helper()
	if err := s.cmd.Process.Signal(syscall.SIGINT); err != nil {
		s.t.Fatal(err)
	}
	s.find("^stopping$")
	for s.output.Scan() {
	}
	if err := s.cmd.Wait(); err != nil {
		s.t.Errorf("%v: %s", err, s.stderr.String())
	}
}

// awaitSale orders what fitz-up proposes, and waits until the shop has sold it into a log that has a rule of retention.
func (s *session) awaitSale(address, admin string) {
	s.t.Helper()
	ctx, stop := context.WithTimeout(s.t.Context(), 2*time.Minute)
	defer stop()
	client, err := fitz.Connect(ctx, address)
	if err != nil {
		s.t.Fatal(err)
	}
	defer client.Close()
	id, err := client.Queue().Send(ctx, "queue://shop/orders/tea", []byte(`{"quantity":100}`), nil)
	if err != nil {
		s.t.Fatal(err)
	}
	for sale, err := range client.Stream().Follow("stream://shop/sales/tea", nil).All(ctx) {
		if err != nil {
			s.t.Fatal(err)
		}
		if string(sale.Body) == fmt.Sprintf(`{"order":%d,"cents":45000}`, id) {
			break
		}
	}
	status, err := exec.Command(filepath.Join(bin, "fitz"), "status", "--json", "--admin", admin).CombinedOutput()
	if err != nil || !strings.Contains(string(status), "stream://shop/sales/*") {
		s.t.Errorf("no rule of retention: %v: %s", err, status)
	}
}

// The fleet survives kill -9 of a worker, which is told and stays away, and of the broker, which comes back at the same address, as does the shop;
// everything ends at an interrupt.
func TestUp(t *testing.T) {
	t.Parallel()
	s := startUp(t)
	admin := s.find(`console +(http://\S+)/`)
	page, err := http.Get(admin)
	if err != nil || page.Body.Close() != nil || !strings.HasPrefix(page.Header.Get("Content-Type"), "text/html") {
		t.Fatalf("the console: %v, %v", page, err)
	}
	address := s.find(`TCP +(fitz://\S+)`)
	worker := s.find(`^  ada +process (\d+)$`)
	list := exec.Command(filepath.Join(filepath.Dir(s.cmd.Path), "fitz"), "queue", "ls")
	list.Env = strings.Fields(s.find(`^  export (.*)$`))
	if text, err := list.CombinedOutput(); err != nil {
		t.Errorf("with %v: %v: %s", list.Env, err, text)
	}
	broker := s.find(`kill -9 (\d+) .*broker dies`)
	s.find(`^joined +ada$`) // a fleet can be settled before its last worker has come
	s.find(settled)
	s.signal(worker, syscall.SIGKILL)
	s.findAll(`^up     worker ada ended \(signal: killed\); start another one: .* demo --worker --name ada$`, `^left +ada$`)
	s.find(settled)
	s.signal(broker, syscall.SIGKILL)
	again := s.findAll(`^up     the broker runs again, process (\d+)$`, `^fresh$`)[0] // the demo may be back before fitz-up says so
	s.find(settled)
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(10 * time.Millisecond) { // a worker that leaves now frees it for a moment
		query := exec.Command(filepath.Join(filepath.Dir(s.cmd.Path), "fitz"), "lease", "query", "lease://demo/fleet/00", "--url", address)
		text, err := query.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		if strings.Contains(string(text), "held by") {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("nobody holds it: %s", text)
		}
	}
	s.awaitSale(address, admin)
	s.end()
	if number, err := strconv.Atoi(again); err != nil || syscall.Kill(number, 0) == nil {
		t.Errorf("the broker runs on (%v)", err)
	}
}

// By default the description is the last output, although the fleet forms and a job becomes a dead letter.
func TestUpFallsQuiet(t *testing.T) {
	t.Parallel()
	s := startWith(t, []string{"--data-dir", t.TempDir()}, nil)
	client, err := fitz.Connect(t.Context(), s.find(`TCP +(fitz://\S+)`))
	if err != nil {
		t.Fatal(err)
	}
	s.find(`^Open (http://\S+/) and unlock it with \w+$`)
	s.find(`^Ctrl-C`)
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(10 * time.Millisecond) {
		info, err := client.Queue().Info(t.Context(), mailQueue, nil)
		if err != nil || time.Now().After(deadline) {
			t.Fatalf("no dead letter: %v", err)
		}
		if info.Dead > 0 {
			break
		}
	}
	_ = client.Close()
	s.signal(strconv.Itoa(s.cmd.Process.Pid), syscall.SIGINT)
	if next := s.find(`^.*$`); next != "stopping" {
		t.Errorf("after the description: %q", next)
	}
	if err := s.cmd.Wait(); err != nil || strings.Contains(s.stderr.String(), "level=") { // the shop warns as it stops
		t.Errorf("%v: %s", err, s.stderr.String())
	}
}

// A worker in each other language joins the fleet, takes its share, and leaves it to the others when it is killed.
func TestUpLanguages(t *testing.T) {
	chosen, missing, err := languages.FromEnvironment(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var names, started, working []string
	for _, l := range chosen {
		if l.Name != languages.Go {
			names = append(names, l.Name)
			started = append(started, `^up +worker `+l.Name+` is process (\d+)$`)
			working = append(working, "^joined +"+l.Name+"$")
		}
	}
	if len(names) == 0 {
		t.Skipf("needs another language in %s: CI and test:full run it as fleet:sdk:LANGUAGE", languages.Variable)
	}
	for _, reason := range missing {
		t.Run("missing", func(t *testing.T) { t.Skip(reason) })
	}
	s := startUp(t, names...)
	processes := s.findAll(append(started, working...)...)
	for i, name := range names {
		s.find(`^spread \d+ workers, 60 of 60 held, [1-9].* settled$`) // each has a share
		s.signal(processes[i], syscall.SIGKILL)
		s.findAll(`^up +worker `+name+` ended \(signal: killed\); start another one: .* `+name+`$`, `^left +`+name+`$`)
	}
	s.find(settled)
	s.end()
}

// A worker that is stopped for longer than the ttl is left out, and has its share again when it goes on.
func TestUpStoppedWorker(t *testing.T) {
	t.Parallel()
	s := startUp(t)
	worker := s.find(`^  grace +process (\d+)$`)
	s.find(`^joined +grace$`)
	s.find(settled)
	s.signal(worker, syscall.SIGSTOP)
	s.find(`^left +grace$`)
	s.find(settled)
	s.signal(worker, syscall.SIGCONT)
	s.find(`^joined +grace$`)
	s.find(settled)
	s.end()
	if number, err := strconv.Atoi(worker); err != nil || syscall.Kill(number, 0) == nil {
		t.Errorf("the worker runs on (%v)", err)
	}
}

// When nobody reads its output any more, fitz-up ends everything that it started.
func TestUpWithoutReader(t *testing.T) {
	t.Parallel()
	s := startUp(t)
	broker := s.find(`kill -9 (\d+) .*broker dies`)
	if err := s.reader.Close(); err != nil {
		t.Fatal(err)
	}
	_ = s.cmd.Wait() // it may see the end of the demo first, which nobody reads either
	if number, err := strconv.Atoi(broker); err != nil || syscall.Kill(number, 0) == nil {
		t.Errorf("the broker runs on (%v)", err)
	}
}
