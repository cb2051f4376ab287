// Package job runs one command in a process group of its own, passes signals on to the whole group, and hands the terminal over like a
// shell does. The command lasts until every process of the group has exited. On Linux that includes the groups
// that its descendants start: see descendants.
// The group is killed when this process dies, however that happens. On Windows a job object takes the group's place.
package job

import (
	"errors"
	"math"
	"os"
	"runtime"
	"syscall"
)

// ErrNotProgram is the error of Check for a file that Windows cannot start.
var ErrNotProgram = errors.New("not a program or a batch file")

// Options defines what to run.
type Options struct {
	Argv []string // the program, as found by exec.LookPath, and its arguments
	Env  []string // NAME=value, the whole environment
	// Stdin, Stdout and Stderr are handed to the command as they are.
	Stdin, Stdout, Stderr *os.File
	// ExtraFiles become the command's file descriptors from 3 on. Windows has none.
	ExtraFiles []*os.File
	// Foreground lets the console's Ctrl-C reach the command on Windows. On Unix a terminal as Stdin has that effect.
	Foreground bool
	// Resume, if set, is asked before a command that was stopped from the terminal goes on. False: it is not continued, because what it
	// relied on is gone, and the caller ends it.
	Resume func() bool
	// Waiting, if set, is called once, in a goroutine of its own, when the group outlasts the first process by Patience.
	// It gets a name by which a user can find the group.
	Waiting func(group string)
}

// Status is how a command ended.
type Status struct {
	Code   int       // exit status, when Signal is nil
	Signal os.Signal // signal that ended it, or nil
}

// SignalNumber returns the number of a signal.
func SignalNumber(s os.Signal) int {
	if n, ok := s.(syscall.Signal); ok {
		return int(n)
	}
	return 0
}

// CodeMax returns the largest exit status: Windows has 32 bits for it, and Unix 8.
func CodeMax() int64 {
	if runtime.GOOS == "windows" {
		return math.MaxUint32
	}
	return math.MaxUint8
}

// signalBase is what shells add to the number of a signal.
const signalBase = 128

// ExitCode is the status as a shell would report it.
func (s Status) ExitCode() int {
	if s.Signal == nil {
		return s.Code
	}
	return signalBase + SignalNumber(s.Signal)
}
