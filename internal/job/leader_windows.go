package job

import (
	"fmt"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/windows"
)

// Terminate needs a process group, but Windows disables Ctrl-C in a new group, and only a member can enable it again.
// So a command in the foreground is started by a leader: this program, which enables Ctrl-C for the command to inherit.

// leaderName is the name under which this program runs as a leader.
const leaderName = "fitz-job-leader"

// notRunnableCode is a shell's exit code for a command that cannot be started.
const notRunnableCode = 126

var setConsoleCtrlHandler = windows.NewLazySystemDLL("kernel32.dll").NewProc("SetConsoleCtrlHandler")

// init takes over a process that was started as a leader, so that every program with this package can be one.
func init() {
	if len(os.Args) == 3 && os.Args[0] == leaderName {
		os.Exit(lead(os.Args[1], os.Args[2]))
	}
}

// lead runs a program with a command line, and returns its exit code.
func lead(program, line string) int {
	signal.Notify(make(chan os.Signal, 1), Forwarded...) // the command decides what they mean
	_, _, _ = setConsoleCtrlHandler.Call(0, 0)           // stops ignoring Ctrl-C; without a console there is none
	var state *os.ProcessState
	process, err := os.StartProcess(program, nil, &os.ProcAttr{
		Files: []*os.File{os.Stdin, os.Stdout, os.Stderr}, Sys: &syscall.SysProcAttr{CmdLine: line},
	})
	if err == nil {
		state, err = process.Wait()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "fitz:", err)
		return notRunnableCode
	}
	return state.ExitCode()
}

// throughLeader returns the program and command line of a leader that runs the given ones.
func throughLeader(program, line string) (self, leaderLine string, err error) {
	recordEvents()
	self, err = os.Executable()
	return self, windows.ComposeCommandLine([]string{leaderName, program, line}), err
}

// lastEvent is the latest console event. Go reports Ctrl-C and Ctrl-Break as the same signal.
var lastEvent atomic.Uint32

// recordEvents keeps lastEvent up to date. The newest handler runs first, and this one passes each event on to Go's.
var recordEvents = sync.OnceFunc(func() {
	lastEvent.Store(windows.CTRL_BREAK_EVENT) // the command has missed an event that came before it
	handler := windows.NewCallback(func(event uintptr) uintptr {
		lastEvent.Store(uint32(event))
		return 0
	})
	_, _, _ = setConsoleCtrlHandler.Call(handler, 1) // if it fails, Ctrl-C is followed by Ctrl-Break
})
