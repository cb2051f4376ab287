package console

import (
	"fmt"
	"time"

	"golang.org/x/sys/windows"
)

var (
	ctrlRoutine        = windows.NewLazySystemDLL("kernelbase.dll").NewProc("CtrlRoutine")
	createRemoteThread = windows.NewLazySystemDLL("kernel32.dll").NewProc("CreateRemoteThread")
)

// exitWaitMs is how long a process that is exiting may need for that.
const exitWaitMs = 30_000

// exitCheck is how often Send checks for the exit of a process that has not taken the event yet.
const exitCheck = 100 * time.Millisecond

// Send delivers an event such as windows.CTRL_CLOSE_EVENT to one process as a console does: with a new thread that
// runs the process's handlers. GenerateConsoleCtrlEvent needs a shared console and has no event for a close, and Wine 8
// lacks its Ctrl-Break.
//
// If the process exits while Wine creates that thread, the call never returns. Send then leaves a goroutine behind.
func Send(pid int, event uint32) error {
	if err := ctrlRoutine.Find(); err != nil {
		return err
	}
	const rights = windows.PROCESS_CREATE_THREAD | windows.PROCESS_QUERY_INFORMATION | windows.PROCESS_VM_OPERATION |
		windows.PROCESS_VM_READ | windows.PROCESS_VM_WRITE | windows.SYNCHRONIZE
	process, err := windows.OpenProcess(rights, false, uint32(pid))
	if err != nil {
		return fmt.Errorf("open process %d: %w", pid, err)
	}
	sent, returned := make(chan error, 1), make(chan struct{})
	defer close(returned)
	go func() {
		defer windows.CloseHandle(process)
		sent <- runHandlers(process, event)
		<-returned
	}()
	for {
		select {
		case err := <-sent:
			if err != nil && !exitsWithin(process, exitWaitMs) {
				return fmt.Errorf("send event %d to process %d: %w", event, pid, err)
			}
			return nil
		case <-time.After(exitCheck):
			if exitsWithin(process, 0) {
				return nil
			}
		}
	}
}

// runHandlers starts the thread for an event. It is created suspended, so that the event cannot end the process during
// the creation.
func runHandlers(process windows.Handle, event uint32) error {
	// A system DLL has the same address in every process.
	thread, _, err := createRemoteThread.Call(uintptr(process), 0, 0, ctrlRoutine.Addr(), uintptr(event),
		windows.CREATE_SUSPENDED, 0)
	if thread == 0 {
		return err
	}
	defer windows.CloseHandle(windows.Handle(thread))
	_, err = windows.ResumeThread(windows.Handle(thread))
	return err
}

func exitsWithin(process windows.Handle, ms uint32) bool {
	state, _ := windows.WaitForSingleObject(process, ms)
	return state == windows.WAIT_OBJECT_0
}
