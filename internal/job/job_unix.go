//go:build unix

package job

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Supported reports whether commands can be run on this platform.
const Supported = true

// Check accepts every command, because arguments reach it unchanged.
func Check([]string) error { return nil }

// Forwarded are the signals that a caller passes on to the command.
var Forwarded = []os.Signal{unix.SIGINT, unix.SIGTERM, unix.SIGHUP, unix.SIGQUIT, unix.SIGUSR1, unix.SIGUSR2}

// WritersGone reports whether every process has closed the other end of a pipe, which may still hold unread data.
func WritersGone(pipe *os.File) (gone bool) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // it fails only for a closed file
		polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		_, err := ignoringEINTR(func() (int, error) { return unix.Poll(polled, 0) })
		gone = err == nil && polled[0].Revents&unix.POLLHUP != 0
	})
	return gone
}

// OutputEnded reports whether the whole group has exited, and no process that left it can write to the pipe of its
// output. It asks the kernel, so it may be true before Done is closed.
func (j *Job) OutputEnded(pipe *os.File) bool { return !j.running() && WritersGone(pipe) }

// Job is one running command.
type Job struct {
	lifetime
	options  Options
	pid      int // of the first process and of its group
	terminal *terminal

	mu        sync.Mutex
	census    census
	others    descendants
	reaped    bool // the first process
	groupGone bool // the first process's group has ended, and its number may belong to another
	gone      bool // the other groups have ended too
}

// Start starts the command. The error is that of the operating system.
func Start(o Options) (*Job, error) {
	j := &Job{lifetime: newLifetime(), options: o, terminal: controllingTerminal(o.Stdin)}
	j.status = Status{Code: 1} // unless the kernel reports one
	if err := theGuard.prepare(); err != nil && o.Stderr != nil {
		fmt.Fprintf(o.Stderr, "fitz: if fitz is killed, this command's children will keep running: %v\n", err)
	}
	started := make(chan error)
	go j.run(started)
	if err := <-started; err != nil {
		return nil, err
	}
	return j, nil
}

// run starts the command and waits for it on one thread of its own: the death signal of Linux is tied to the thread that started the
// command, so that thread must live as long as this process does.
func (j *Job) run(started chan<- error) {
	runtime.LockOSThread() // for ever: the thread ends with the goroutine
	command := j.command()
	err := j.others.track(command.SysProcAttr, j.terminal != nil)
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		started <- err
		return
	}
	j.pid = command.Process.Pid
	theGuard.watch(j.pid)
	started <- nil
	defer close(j.done)
	defer func() { _ = command.Process.Release() }()
	j.awaitFirstProcess()
	// The terminal returns to this process, as it would to a shell. A script's background processes ignore the
	// interrupt key, so nothing could end them otherwise.
	stops := make(chan os.Signal, 1)
	if j.terminal != nil {
		signal.Notify(stops, unix.SIGTSTP)
		defer signal.Stop(stops)
	}
	j.terminal.takeBack()
	close(j.exited)
	awaitGroup(j.awaitedGroup, j.running, func(d time.Duration) { j.pause(d, stops) }, j.options.Waiting)
	theGuard.forget(j.pid)
}

// awaitedGroup names a group that keeps the command running.
func (j *Job) awaitedGroup() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	group := j.pid
	if others := j.otherGroups(); j.groupGone && len(others) > 0 {
		group = others[0]
	}
	return fmt.Sprint("process group ", group)
}

// anyChild makes Wait4 wait for every child of this process.
const anyChild = -1

// awaitFirstProcess returns when the first process has been reaped, here or by running. It reaps adopted orphans
// meanwhile.
func (j *Job) awaitFirstProcess() {
	awaited := j.pid
	if j.others.adopts() {
		awaited = anyChild
	}
	for {
		var status unix.WaitStatus
		pid, err := ignoringEINTR(func() (int, error) { return unix.Wait4(awaited, &status, unix.WUNTRACED, nil) })
		if err == nil && pid != j.pid {
			continue
		}
		if err == nil && status.Stopped() {
			j.onStop()
			continue
		}
		j.mu.Lock()
		if err == nil {
			j.status = statusOf(status)
		}
		j.reaped = true
		j.mu.Unlock()
		return
	}
}

// pause waits between two checks of the group. The stop key stops the group along with this process, which could not
// watch over it meanwhile.
func (j *Job) pause(d time.Duration, stops <-chan os.Signal) {
	select {
	case <-time.After(d):
	case <-stops:
		_ = j.Signal(unix.SIGSTOP) // an orphaned group would discard SIGTSTP
		if j.stopUntilResumed() {
			_ = j.Signal(unix.SIGCONT)
		}
	}
}

// running reports whether a process of the command has not exited yet.
func (j *Job) running() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.gone {
		return false
	}
	if !j.reaped {
		if j.others.adopts() {
			return true // awaitFirstProcess waits for any child, so it would not notice that this one was reaped here
		}
		var status unix.WaitStatus
		switch pid, _ := unix.Wait4(j.pid, &status, unix.WNOHANG, nil); pid {
		case 0:
			return true
		case j.pid: // otherwise awaitFirstProcess has the status
			j.status = statusOf(status)
		}
		j.reaped = true
	}
	if j.sessionIsReused() {
		j.gone = true
		return false
	}
	j.reapOrphans()
	defer j.reapOrphans() // those that exit during the checks
	if !j.groupGone {
		j.groupGone = j.numberIsReused() || !exists(-j.pid) || j.census.onlyZombies(j.pid)
		if j.groupGone && j.others.adopts() {
			theGuard.forget(j.pid) // no session keeps the number from being reused
		}
	}
	j.gone = j.groupGone && !j.others.running(j.pid)
	return !j.gone
}

// sessionIsReused is numberIsReused for a command whose other groups, if any, keep the number in use as their session's.
// The caller holds mu.
func (j *Job) sessionIsReused() bool { return !j.others.adopts() && j.numberIsReused() }

// otherGroups returns the groups that the command's descendants have started. The caller holds mu.
func (j *Job) otherGroups() []int {
	if j.gone || j.sessionIsReused() {
		return nil
	}
	return j.others.groups(j.pid)
}

// numberIsReused reports whether a new process has the group's number, which the kernel allows only after the group
// has ended. The caller holds mu.
func (j *Job) numberIsReused() bool { return j.reaped && exists(j.pid) }

// reapOrphans removes the group's zombies that this process has inherited as the first process of a container, and
// those that it has adopted.
func (j *Job) reapOrphans() {
	awaited := -j.pid
	if j.others.adopts() {
		awaited = anyChild
	}
	for {
		if pid, _ := unix.Wait4(awaited, nil, unix.WNOHANG, nil); pid <= 0 {
			return
		}
	}
}

// exists reports whether there is such a process, or for a negative number such a group, even one of another user.
func exists(pid int) bool { return !errors.Is(unix.Kill(pid, 0), unix.ESRCH) }

func (j *Job) command() *exec.Cmd {
	command := &exec.Cmd{
		Path: j.options.Argv[0], Args: j.options.Argv, Env: j.options.Env, ExtraFiles: j.options.ExtraFiles,
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}
	if j.options.Stdin != nil {
		command.Stdin = j.options.Stdin
	}
	if j.options.Stdout != nil {
		command.Stdout = j.options.Stdout
	}
	if j.options.Stderr != nil {
		command.Stderr = j.options.Stderr
	}
	killWithParent(command.SysProcAttr)
	if j.terminal.inForeground() {
		command.SysProcAttr.Foreground = true
		command.SysProcAttr.Ctty = j.terminal.fd
	}
	return command
}

// Signal sends a signal to every process of the command. A command that has ended is no error.
func (j *Job) Signal(s os.Signal) error {
	number, ok := s.(syscall.Signal)
	if !ok {
		return fmt.Errorf("signal %v cannot be sent", s)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.gone || j.sessionIsReused() {
		return nil
	}
	var groups []int
	if !j.groupGone && !j.numberIsReused() {
		groups = append(groups, j.pid)
	}
	if number == unix.SIGKILL {
		defer killOtherGroups(&j.others, j.pid)
	} else {
		groups = append(groups, j.otherGroups()...) // found first, so that a group which a signal handler starts is spared
	}
	var err error
	for _, group := range groups {
		err = errors.Join(err, signalGroup(group, number))
	}
	return err
}

// killOtherGroups kills the groups that a command's descendants have started, including those that appear meanwhile.
func killOtherGroups(others *descendants, first int) {
	for killed := []int(nil); ; {
		groups := others.groups(first)
		for _, group := range groups {
			_ = signalGroup(group, unix.SIGKILL) // a valid signal has no other errors than those that it ignores
		}
		if !slices.ContainsFunc(groups, func(group int) bool { return !slices.Contains(killed, group) }) {
			return
		}
		killed = append(killed, groups...)
	}
}

func signalGroup(group int, number syscall.Signal) error {
	err := unix.Kill(-group, number)
	if errors.Is(err, unix.ESRCH) || errors.Is(err, unix.EPERM) { // EPERM: only zombies are left, on some systems
		return nil
	}
	return err
}

// Terminate asks the group to end: SIGTERM, and SIGCONT in case that it is stopped.
func (j *Job) Terminate() error {
	return errors.Join(j.Signal(unix.SIGTERM), j.Signal(unix.SIGCONT))
}

// Kill ends the group at once.
func (j *Job) Kill() error { return j.Signal(unix.SIGKILL) }

// onStop does for a command that was stopped from the terminal what a shell expects of this process: it stops, too, and what it does
// when it is continued depends on Options.Resume.
func (j *Job) onStop() {
	if j.terminal == nil {
		return // the command was stopped on purpose
	}
	j.terminal.takeBack()
	j.mu.Lock()
	for _, group := range j.otherGroups() { // the terminal stops only one group
		_ = signalGroup(group, unix.SIGSTOP)
	}
	j.mu.Unlock()
	if !j.stopUntilResumed() {
		return
	}
	if j.terminal.inForeground() {
		j.terminal.give(j.pid)
	}
	_ = j.Signal(unix.SIGCONT)
}

// stopUntilResumed stops this process, and reports afterwards whether the command may continue.
func (j *Job) stopUntilResumed() bool {
	stopSelf()
	return j.options.Resume == nil || j.options.Resume()
}

// stopSelf stops the whole group of this process, as the terminal would have done, and returns when it is continued.
func stopSelf() {
	if os.Getpid() == 1 {
		return // the first process of a container cannot stop itself, and no shell would continue it
	}
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, unix.SIGCONT)
	defer signal.Stop(continued)
	if unix.Kill(0, unix.SIGSTOP) == nil {
		<-continued
	}
}

// terminal is the controlling terminal of this process. All methods of a nil terminal do nothing.
type terminal struct {
	fd   int
	file *os.File
	own  int // process group of this process
	gave bool
}

// controllingTerminal returns the terminal that the command would read from, or nil.
func controllingTerminal(stdin *os.File) *terminal {
	if stdin == nil {
		return nil
	}
	fd := int(stdin.Fd())
	if _, err := foreground(fd); err != nil {
		return nil // no terminal, or not ours
	}
	return &terminal{fd: fd, file: stdin, own: unix.Getpgrp()}
}

// inForeground reports whether this process may read from the terminal.
func (t *terminal) inForeground() bool {
	if t == nil {
		return false
	}
	group, err := foreground(t.fd)
	t.gave = t.gave || err == nil && group == t.own
	return err == nil && group == t.own
}

// give lets a process group read from the terminal.
func (t *terminal) give(group int) {
	if t == nil {
		return
	}
	// Only a foreground process may set the group; any other is stopped by SIGTTOU unless it ignores it.
	signal.Ignore(unix.SIGTTOU)
	defer signal.Reset(unix.SIGTTOU)
	_ = setForeground(t.fd, group) // the terminal may be gone; the command finds out by itself
}

// takeBack makes this process the one that reads, if it was before.
func (t *terminal) takeBack() {
	if t != nil && t.gave {
		t.give(t.own)
	}
}

func foreground(fd int) (int, error) { return unix.IoctlGetInt(fd, unix.TIOCGPGRP) }

func setForeground(fd, group int) error { return unix.IoctlSetPointerInt(fd, unix.TIOCSPGRP, group) }

func statusOf(status unix.WaitStatus) Status {
	if status.Signaled() {
		return Status{Signal: status.Signal()}
	}
	return Status{Code: status.ExitStatus()}
}

func ignoringEINTR(call func() (int, error)) (int, error) {
	for {
		n, err := call()
		if !errors.Is(err, unix.EINTR) {
			return n, err
		}
	}
}
