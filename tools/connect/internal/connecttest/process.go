//go:build unix

package connecttest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

const (
	// patience is how long a test waits for anything. Only a failing test waits that long.
	patience = 2 * time.Minute
	poll     = 20 * time.Millisecond
)

// Address returns a loopback address that stays free while its server is down: the port is below those of outgoing
// connections, and on Linux the host is one of millions.
func Address(t testing.TB) string {
	t.Helper()
	var err error
	for range 100 {
		port := 10_000 + rand.N(8000)
		var l net.Listener
		if l, err = net.Listen("tcp", onLoopback(port)); err == nil {
			defer l.Close()
			return onLoopback(port) // another host: a child that is being started can keep l open for a moment
		}
	}
	t.Fatal(err)
	return ""
}

// onLoopback returns an address with the port, whose host is random on Linux.
func onLoopback(port int) string {
	if runtime.GOOS != "linux" {
		return fmt.Sprintf("127.0.0.1:%d", port)
	}
	return fmt.Sprintf("127.%d.%d.%d:%d", 1+rand.N(250), rand.N(256), 1+rand.N(250), port)
}

// Await polls until done returns true, and fails the test if that takes too long.
func Await(t testing.TB, what string, done func() bool) {
	t.Helper()
	if !eventually(done) {
		t.Fatalf("still waiting for %s after %v", what, patience)
	}
}

func eventually(done func() bool) bool {
	ticker, late := time.NewTicker(poll), time.After(patience)
	defer ticker.Stop()
	for !done() {
		select {
		case <-ticker.C:
		case <-late:
			return false
		}
	}
	return true
}

// Process is a program that a test starts, kills and starts again. Only the test's goroutine may use it.
type Process struct {
	Args    []string // the program and its arguments
	Env     []string // further variables
	Address string   // that Start waits for; may be empty

	t       testing.TB
	logFile string
	cmd     *exec.Cmd // nil while it is stopped
	exited  chan struct{}
}

// StartServer starts a program, and waits until it accepts connections.
func StartServer(t testing.TB, address, program string, args ...string) *Process {
	t.Helper()
	p := &Process{Args: append([]string{program}, args...), Address: address}
	p.Launch(t)
	return p
}

// Launch starts the process for the first time. It is killed when the test ends, and a failed test shows its log.
func (p *Process) Launch(t testing.TB) {
	t.Helper()
	p.t, p.logFile = t, filepath.Join(t.TempDir(), "log")
	t.Cleanup(func() {
		p.Kill()
		if log := p.Log(); t.Failed() {
			t.Logf("log of %s:\n%s", filepath.Base(p.Args[0]), log[max(0, len(log)-4000):])
		}
	})
	p.Start()
}

// Start starts the process after Kill.
func (p *Process) Start() {
	p.t.Helper()
	log, err := os.OpenFile(p.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		p.t.Fatal(err)
	}
	defer log.Close()
	cmd := localcluster.Command(context.Background(), p.Args[0], p.Args[1:]...)
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setpgid = true
	cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Env, p.Env...), log, log
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	exited := make(chan struct{})
	p.cmd, p.exited = cmd, exited
	go func() {
		defer close(exited)
		_ = cmd.Wait() // Stop reads the exit code
	}()
	if p.Address == "" {
		return
	}
	Await(p.t, p.Args[0]+" to listen", func() bool {
		select {
		case <-exited:
			p.t.Fatalf("%s has exited: %v", p.Args[0], cmd.ProcessState)
		default:
		}
		c, err := net.DialTimeout("tcp", p.Address, time.Second)
		return err == nil && c.Close() == nil
	})
}

// Pid returns the ID of the running process.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

func (p *Process) signal(s syscall.Signal) {
	_ = syscall.Kill(-p.Pid(), s) // fails if it has exited
}

// Kill kills the process with its children, if it runs, and waits for it.
func (p *Process) Kill() {
	if p.cmd != nil {
		p.signal(syscall.SIGKILL)
		<-p.exited
		p.cmd = nil
	}
}

// Stop asks the process to end, and returns its exit code.
func (p *Process) Stop() int {
	p.t.Helper()
	p.signal(syscall.SIGTERM)
	select {
	case <-p.exited:
	case <-time.After(patience):
		p.t.Fatalf("%s does not end", p.Args[0])
	}
	code := p.cmd.ProcessState.ExitCode()
	p.cmd = nil
	return code
}

// Freeze stops the process without closing its connections.
func (p *Process) Freeze() { p.signal(syscall.SIGSTOP) }

// Thaw lets it continue.
func (p *Process) Thaw() { p.signal(syscall.SIGCONT) }

// Log returns what the process has written in all its lives.
func (p *Process) Log() string {
	text, _ := os.ReadFile(p.logFile) // empty if it never ran
	return string(text)
}
