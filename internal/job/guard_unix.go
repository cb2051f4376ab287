//go:build unix

package job

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// guardName is the name under which this program runs as its own guard.
const guardName = "fitz-job-guard"

// init takes over a process that was started as a guard, so that every program with this package can be one.
func init() {
	if len(os.Args) == 1 && os.Args[0] == guardName {
		signal.Ignore(Forwarded...)
		killGroupsAtEOF(os.Stdin)
		os.Exit(0)
	}
}

// killGroupsAtEOF reads process group numbers, each negated once its command has ended, and kills the groups that are
// left when the input ends.
func killGroupsAtEOF(input io.Reader) {
	groups := map[int]bool{}
	for {
		var group int
		if _, err := fmt.Fscanln(input, &group); err != nil {
			break
		}
		if group > 1 {
			groups[group] = true
		} else {
			delete(groups, -group)
		}
	}
	for group := range groups {
		_ = unix.Kill(-group, unix.SIGKILL) // the group may have ended by itself
	}
	for group := range groups {
		killOtherGroups(new(descendants), group)
	}
}

// guard is a second process that kills the groups of running commands when this one dies. A death signal would reach
// only the commands, not their children. The kernel closes the pipe to the guard however this process ends.
type guard struct {
	mu     sync.Mutex
	pipe   io.WriteCloser // nil while no guard runs
	groups map[int]bool
}

var theGuard = guard{groups: map[int]bool{}}

// prepare starts the guard, unless it runs.
func (g *guard) prepare() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pipe != nil {
		return nil
	}
	program, err := ownProgram()
	if err != nil {
		return err
	}
	// A session of its own keeps it out of reach of signals to this process's group.
	command := &exec.Cmd{Path: program, Args: []string{guardName}, Dir: "/", SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	pipe, err := command.StdinPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		return err
	}
	g.pipe = pipe
	for group := range g.groups {
		g.tell(group)
	}
	go func() {
		_ = command.Wait() // somebody has killed it; the next command starts another
		g.mu.Lock()
		defer g.mu.Unlock()
		g.pipe = nil
	}()
	return nil
}

// ownProgram returns a path that starts this program, on Linux even after an upgrade has replaced its file.
func ownProgram() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	return os.Executable()
}

// watch has a group killed if this process dies before it calls forget.
func (g *guard) watch(group int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.groups[group] = true
	g.tell(group)
}

func (g *guard) forget(group int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.groups, group)
	g.tell(-group)
}

func (g *guard) tell(number int) {
	if g.pipe != nil {
		_, _ = fmt.Fprintln(g.pipe, number) // it fails only if the guard has died, and the next one learns all groups
	}
}
