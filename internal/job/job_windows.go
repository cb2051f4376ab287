package job

import (
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Supported reports whether commands can be run on this platform.
const Supported = true

// Forwarded are the signals that a caller passes on to the command. Go reports Ctrl-C and Ctrl-Break as the first, and
// a console's close, a logoff and a shutdown as the second.
var Forwarded = []os.Signal{os.Interrupt, syscall.SIGTERM}

// killedCode is the exit code of a killed process, as a Unix shell would report it.
const killedCode = signalBase + uint32(syscall.SIGKILL)

// Job is one running command, in a job object that its children cannot leave. Only this process has a handle of the
// object, and Windows kills the members when that handle is closed, however this process exits.
type Job struct {
	lifetime
	foreground bool
	group      uint32 // of console events; the ID of the first process

	mu      sync.Mutex
	object  windows.Handle // 0 once it has no members
	process windows.Handle // keeps the group's ID from being reused
}

// Start starts the command. The error is that of Check or of the operating system.
func Start(o Options) (*Job, error) {
	program, line, err := commandLine(o.Argv)
	if err == nil && o.Foreground {
		program, line, err = throughLeader(program, line)
	}
	if err != nil {
		return nil, err
	}
	object, err := newJobObject()
	if err != nil {
		return nil, fmt.Errorf("create a job object: %w", err)
	}
	process, id, err := createProcess(object, program, line, o)
	if err != nil {
		_ = windows.CloseHandle(object) // it has no members
		return nil, &os.PathError{Op: "run", Path: o.Argv[0], Err: err}
	}
	j := &Job{lifetime: newLifetime(), foreground: o.Foreground, group: id, object: object, process: process}
	go j.run(o.Waiting)
	return j, nil
}

// run waits for the first process and then for the other members, and closes the handles.
func (j *Job) run(waiting func(group string)) {
	defer close(j.done)
	code := uint32(1) // neither call fails for a valid handle
	_, _ = windows.WaitForSingleObject(j.process, windows.INFINITE)
	_ = windows.GetExitCodeProcess(j.process, &code)
	j.status = Status{Code: int(code)}
	close(j.exited)
	awaitGroup(func() string { return fmt.Sprint("the job object of process ", j.group) }, j.running, time.Sleep, waiting)
	j.mu.Lock()
	defer j.mu.Unlock()
	_, _ = windows.CloseHandle(j.object), windows.CloseHandle(j.process)
	j.object = 0
}

func newJobObject() (windows.Handle, error) {
	object, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return 0, err
	}
	var limits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	limits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE
	_, err = windows.SetInformationJobObject(object, windows.JobObjectExtendedLimitInformation,
		uintptr(unsafe.Pointer(&limits)), uint32(unsafe.Sizeof(limits)))
	if err != nil {
		_ = windows.CloseHandle(object) // it has no members
		return 0, err
	}
	return object, nil
}

// accounting is JOBOBJECT_BASIC_ACCOUNTING_INFORMATION.
type accounting struct {
	_               [4]int64  // CPU times
	_               [2]uint32 // page faults, and all processes so far
	activeProcesses uint32
	_               uint32
}

// running reports whether the command or one of its descendants has not exited yet.
func (j *Job) running() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.object == 0 {
		return false
	}
	var counts accounting
	err := windows.QueryInformationJobObject(j.object, windows.JobObjectBasicAccountingInformation,
		uintptr(unsafe.Pointer(&counts)), uint32(unsafe.Sizeof(counts)), nil)
	return err != nil || counts.activeProcesses > 0
}

// OutputEnded reports whether no process can write to the command's output any more. It asks the job object, because
// a query of the pipe would wait behind a pending read.
func (j *Job) OutputEnded(*os.File) bool { return !j.running() }

// Signal passes on a signal that this process has received. A command in the foreground has had Ctrl-C from the
// console already. Everything else becomes Terminate.
func (j *Job) Signal(s os.Signal) error {
	if j.foreground && s == os.Interrupt && lastEvent.Load() == windows.CTRL_C_EVENT {
		return nil
	}
	return j.Terminate()
}

// Terminate asks the command and its children to exit with Ctrl-Break, the only event that Windows can send to one
// process group. Without a console there is no way to ask, so it kills them.
func (j *Job) Terminate() error {
	j.mu.Lock()
	sent := j.object == 0 || sendEvent(windows.CTRL_BREAK_EVENT, j.group) == nil
	j.mu.Unlock()
	if sent {
		return nil
	}
	return j.Kill()
}

// sendEvent is replaced in tests, because Wine cannot send Ctrl-Break.
var sendEvent = windows.GenerateConsoleCtrlEvent

// Kill kills the command and all its descendants.
func (j *Job) Kill() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.object == 0 {
		return nil
	}
	return windows.TerminateJobObject(j.object, killedCode)
}
