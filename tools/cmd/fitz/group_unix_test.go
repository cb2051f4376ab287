//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// gate is a FIFO at which a script's background process waits until the test opens it.
type gate struct {
	path string
	file *os.File
}

func newGate(t *testing.T) gate {
	path := filepath.Join(t.TempDir(), "gate")
	if err := mkfifo(path); err != nil {
		t.Fatal(err)
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	return gate{path, file}
}

// wait is the shell command that waits at the gate, and says "listening" once the gate cannot be missed.
func (g gate) wait() string { return "{ echo listening; read line; } <" + g.path }

func (g gate) open(t *testing.T) {
	if _, err := g.file.WriteString("\n"); err != nil {
		t.Fatal(err)
	}
}

// script is the end of a command line for site.start that runs a shell script.
func script(text string) string { return " -- sh -c " + strings.ReplaceAll(text, " ", "~") }

const (
	waitsForTheRest = "fitz: the command has exited; waiting for the rest of process group "
	// stubbornProgram runs in the background, and only reports SIGTERM.
	stubbornProgram = `(trap "echo got TERM" TERM; echo listening; while :; do sleep 1000 & wait; done) &`
)

// eachLock runs a test with the command line that holds a lease, and with the one that holds a key. isHeld tries to
// take the same lock.
func eachLock(t *testing.T, test func(t *testing.T, s *site, hold string, isHeld func() bool)) {
	t.Parallel()
	for name, hold := range map[string]string{"lease": "lease acquire " + leased, "key": "kv hold kv://r/a/k leader"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			test(t, s, hold+" --ttl 1h", func() bool {
				code, _, errs := s.run(hold+" --wait 0s -- /bin/sh -c :", "")
				if code != exitOK && code != exitFailure {
					t.Fatalf("exit code %d: %s", code, errs)
				}
				return code == exitFailure
			})
		})
	}
}

func TestLockLastsUntilTheBackgroundProgramHasExited(t *testing.T) {
	eachLock(t, func(t *testing.T, s *site, hold string, isHeld func() bool) {
		g := newGate(t)
		f := s.start(hold + script("("+g.wait()+"; echo finished) & exit 3"))
		f.next("listening")
		f.messages.line(waitsForTheRest)
		if !isHeld() {
			t.Error("the lock is free while the program runs")
		}
		g.open(t)
		f.next("finished")
		f.end(3)
		if rest := f.messages.rest(); len(rest) > 0 || isHeld() {
			t.Errorf("the lock is still held, or there are more messages: %q", rest)
		}
	})
}

func TestProgramOfAStoppedScriptFinishesUnderTheLock(t *testing.T) {
	eachLock(t, func(t *testing.T, s *site, hold string, isHeld func() bool) {
		g := newGate(t)
		f := s.start(hold + " --kill-after 0s" + script(`(trap "" TERM; `+g.wait()+"; echo finished); echo unreached"))
		f.next("listening")
		f.signal(syscall.SIGTERM)
		f.messages.line(waitsForTheRest)
		if !isHeld() {
			t.Error("the lock is free while the program runs")
		}
		g.open(t)
		f.next("finished")
		f.end(terminatedCode)
	})
}

// The background processes of a script ignore SIGINT, so the first interrupt must arrive as SIGTERM.
func TestSecondInterruptKillsWhatIsLeft(t *testing.T) {
	eachLock(t, func(t *testing.T, s *site, hold string, isHeld func() bool) {
		f := s.start(hold + " --kill-after 0s" + script(stubbornProgram))
		f.next("listening")
		f.messages.line(waitsForTheRest)
		f.signal(syscall.SIGINT)
		f.next("got TERM")
		if !isHeld() {
			t.Error("the lock is free after one interrupt")
		}
		f.signal(syscall.SIGINT)
		f.end(exitSignal + int(syscall.SIGINT)) // the output has ended, so the program is gone
		if isHeld() {
			t.Error("the lock is still held")
		}
	})
}

func TestLostLeaseGivesTheBackgroundProgramItsGrace(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	g := newGate(t)
	f := s.start("lease acquire " + leased + " --ttl 1h --kill-after 10m" +
		script(`(trap "" TERM; `+g.wait()+"; echo finished) & wait"))
	f.next("listening")
	s.proxy.cut()
	f.messages.line("fitz: lost " + leased)
	f.messages.line(waitsForTheRest)
	g.open(t)
	f.next("finished")
	f.end(exitLost)
}

func TestLostLeaseKillsWhatIsLeft(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	f := s.start("lease acquire " + leased + " --ttl 1h --kill-after 100ms" + script(stubbornProgram))
	f.next("listening")
	f.messages.line(waitsForTheRest)
	s.proxy.cut()
	f.end(exitLost) // the output has ended, so the program is gone
}

func TestKilledFitzTakesWhatIsLeftWithIt(t *testing.T) {
	t.Parallel()
	f := newSite(t).start("lease acquire " + leased + script(stubbornProgram))
	f.next("listening")
	f.messages.line(waitsForTheRest)
	f.signal(syscall.SIGKILL)
	f.end(-1) // the output has ended, so the program is gone
}

// daemon returns a script that starts a shell command in a session of its own, and exits.
func daemon(command string) string {
	return roleEnv + "=daemon " + os.Args[0] + " '" + command + "'"
}

func init() {
	if os.Getenv(roleEnv) == "daemon" {
		cmd := exec.Command("sh", "-c", os.Args[1])
		cmd.Stdout, cmd.SysProcAttr = os.Stdout, &syscall.SysProcAttr{Setsid: true}
		if err := cmd.Start(); err != nil {
			panic(err)
		}
		os.Exit(0)
	}
}

func TestDaemonOutlivesTheLock(t *testing.T) {
	t.Parallel()
	g := newGate(t)
	f := newSite(t).start("lease acquire " + leased + script(daemon(g.wait()+"; echo survived")))
	f.next("listening")
	f.messages.rest() // until fitz and its group have exited
	g.open(t)
	f.next("survived")
	f.end(exitOK)
}

const groupQueue = "queue://r/a/k"

func (s *site) expectJob(parts ...string) {
	s.t.Helper()
	got := s.ok("queue get "+groupQueue+" 1 --json", "")
	for _, part := range parts {
		if !strings.Contains(got, part) {
			s.t.Errorf("the job lacks %s: %s", part, got)
		}
	}
}

func TestJobRunsUntilItsLastProcessHasExited(t *testing.T) {
	t.Parallel()
	for waitsFor, start := range map[string]func(command string) string{
		"the rest of process group ":  func(command string) string { return command + " >/dev/null 2>&1 &" },
		"a process outside its group": daemon,
	} {
		t.Run(waitsFor, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			g := newGate(t)
			s.ok("queue send "+groupQueue+" body --keep-finished 1h", "")
			f := s.start("queue work " + groupQueue + script(start("read line <"+g.path)))
			f.messages.line("fitz: a command has exited; waiting for " + waitsFor)
			f.signal(syscall.SIGTERM)
			f.messages.line("fitz: finishing")
			s.expectJob(`"state":"running"`)
			g.open(t)
			f.end(exitOK)
			s.expectJob(`"state":"completed"`)
		})
	}
}

func TestTimeoutOfTheBackgroundProgramFailsTheJob(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok("queue send "+groupQueue+" body", "")
	f := s.start("queue work " + groupQueue + " --timeout 1s" + script("sleep 1000 >/dev/null 2>&1 &"))
	f.messages.line("fitz: " + groupQueue + ": message 1 failed at attempt 1: timed out after 1s")
}
