package disk

import (
	"cmp"
	"fmt"
	"os"
	"sync"
	"syscall"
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
	signal  *os.File        // an eventfd; nil without a context
	poller  syscall.RawConn // of signal
	request *iocb           // on the heap, where it does not move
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
	var event ioEvent
	var events uintptr
	var errno unix.Errno
	// Read forgets earlier signals at its start, so the request is submitted in its first call. Every signal wakes the poller, although
	// the counter is never reset. No call here waits, so the scheduler need not know of them.
	err = a.poller.Read(func(uintptr) (done bool) {
		if !begun {
			submitted, _, _ := unix.RawSyscall(unix.SYS_IO_SUBMIT, a.context, 1, uintptr(unsafe.Pointer(&a.request)))
			begun = submitted == 1
			return !begun // refused
		}
		events, errno = a.takeEvent(&event)
		return events == 1 || errno != 0 && errno != unix.EINTR
	})
	switch {
	case !begun:
		return false, nil
	case events != 1:
		return true, fmt.Errorf("the result of an fsync is missing: %w", cmp.Or(err, error(errno)))
	case event.result < 0:
		return true, unix.Errno(-event.result)
	}
	return true, nil
}

// takeEvent returns 1 with the result of a request that has ended, or 0.
func (a *aio) takeEvent(event *ioEvent) (n uintptr, errno unix.Errno) {
	n, _, errno = unix.RawSyscall6(unix.SYS_IO_GETEVENTS, a.context, 0, 1, uintptr(unsafe.Pointer(event)), 0, 0)
	return n, errno
}

func (a *aio) open() {
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil { // a descriptor may be free for the next flush
		return
	}
	a.tried, a.signal, a.request = true, os.NewFile(uintptr(fd), "eventfd"), &iocb{signal: uint32(fd)}
	a.poller, _ = a.signal.SyscallConn() // fails only for nil
	_, _, errno := unix.Syscall(unix.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&a.context)), 0)
	if errno == 0 {
		_, errno = a.takeEvent(new(ioEvent)) // a filter may allow one call and not the other
	}
	if errno != 0 && errno != unix.EINTR {
		a.release()
	}
}

// release leaves what it cannot free to the end of the process: no data depends on it.
func (a *aio) release() {
	_, _, _ = unix.Syscall(unix.SYS_IO_DESTROY, a.context, 0, 0)
	_ = a.signal.Close()
	a.signal = nil
}

// close waits for a flush that is begun. No later one begins.
func (a *aio) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.signal != nil {
		a.release()
	}
	a.tried = true
}
