package disk

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// aio flushes logs through the asynchronous calls of Linux, and waits for the end in the network poller.
//
// A goroutine that waits in fdatasync keeps its processor until the monitor of the runtime gives that to another thread, and each time the
// monitor then wakes every 20 µs for some milliseconds. With a flush in every millisecond that takes a fifth of a core.
type aio struct {
	mu      sync.Mutex
	tried   bool // the context is made for the first flush, because its end delays that of the process
	context uintptr
	signal  *os.File // an eventfd; nil without a context
	request *iocb    // on the heap, where it does not move
}

// iocb and ioEvent are the structures of linux/aio_abi.h.
type iocb struct {
	_              [2]uint64
	opcode         uint16
	_              int16
	fd             uint32
	buffer, length uint64
	_              [2]uint64
	flags, signal  uint32
}

type ioEvent struct {
	_      [2]uint64
	result int64
	_      int64
}

const (
	iocbFdatasync = 3 // IOCB_CMD_FDSYNC
	iocbSignals   = 1 // IOCB_FLAG_RESFD
)

// syncData is fdatasync. When the system has not begun it, as before Linux 4.18 or under a filter of calls, nothing has failed.
func (a *aio) syncData(fd uintptr) (begun bool, err error) {
	return a.do(iocb{opcode: iocbFdatasync, fd: uint32(fd)})
}

func (a *aio) do(request iocb) (begun bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.tried {
		a.open()
	}
	if a.signal == nil {
		return false, nil
	}
	request.flags, request.signal = iocbSignals, a.request.signal
	*a.request = request
	// Neither call waits, so the scheduler need not know of them.
	if n, _, _ := unix.RawSyscall(unix.SYS_IO_SUBMIT, a.context, 1, uintptr(unsafe.Pointer(&a.request))); n != 1 {
		return false, nil
	}
	var count [8]byte
	if _, err := a.signal.Read(count[:]); err != nil {
		return true, err
	}
	var event ioEvent
	n, _, errno := unix.RawSyscall6(unix.SYS_IO_GETEVENTS, a.context, 0, 1, uintptr(unsafe.Pointer(&event)), 0, 0)
	switch {
	case n != 1:
		return true, fmt.Errorf("the result of a flush is missing: %w", errno)
	case event.result < 0:
		return true, unix.Errno(-event.result)
	}
	return true, nil
}

func (a *aio) open() {
	a.tried = true
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		return
	}
	if _, _, errno := unix.Syscall(unix.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&a.context)), 0); errno != 0 {
		_ = unix.Close(fd) // nothing was written to it
		return
	}
	a.signal, a.request = os.NewFile(uintptr(fd), "eventfd"), &iocb{signal: uint32(fd)}
}

// close waits for a flush that is begun. No later one begins.
func (a *aio) close() (err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.tried = true; a.signal == nil {
		return nil
	}
	if _, _, errno := unix.Syscall(unix.SYS_IO_DESTROY, a.context, 0, 0); errno != 0 {
		err = os.NewSyscallError("io_destroy", errno)
	}
	err, a.signal = errors.Join(err, a.signal.Close()), nil
	return err
}
