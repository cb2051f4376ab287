package proxy

import (
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// inlet tells whether a socket has received something that the proxy has not recorded yet. On a busy machine the
// goroutine that reads may wait long for a processor, both before and after its read.
type inlet struct {
	socket syscall.RawConn // nil while nobody reads
	taking bool            // from the moment that something is readable until it is recorded
}

// watch starts to observe a socket. The caller holds the proxy's lock.
func (i *inlet) watch(socket syscall.Conn) {
	i.socket, _ = socket.SyscallConn() // it fails only for a closed socket, which receives nothing
}

// await blocks until the next read will not, and marks the inlet as taking. It is called with the lock held, and
// releases it while waiting.
func (i *inlet) await(lock sync.Locker) {
	socket := i.socket
	if socket == nil {
		return
	}
	lock.Unlock()
	_ = socket.Read(readable) // the read that follows reports the error
	lock.Lock()
	i.taking = true
}

// behind reports whether something has arrived that is not recorded. The caller holds the proxy's lock.
func (i *inlet) behind() bool {
	arrived := i.taking
	if !arrived && i.socket != nil {
		_ = i.socket.Control(func(fd uintptr) { arrived = readable(fd) })
	}
	return arrived
}

// readable uses poll, because peeking would consume a pending reset.
func readable(fd uintptr) bool {
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		if err != unix.EINTR {
			return n > 0
		}
	}
}
