//go:build unix

package transport

import (
	"io"
	"net"
	"os"
	"syscall"
)

// direct calls the system on the descriptor of a connection, which never waits. Arguments and results are fields, so that no call
// allocates a closure.
type direct struct {
	conn syscall.RawConn

	tryRead func(fd uintptr) bool
	into    []byte
	got     int
	err     error

	tryWrite func(fd uintptr)
	from     []byte
	took     int
	failed   error
}

// openDirect returns nil for a connection without a descriptor.
func openDirect(s *stream) *direct {
	switch s.Conn.(type) {
	case *net.TCPConn, *net.UnixConn:
	default: // a wrapper's descriptor would bypass the wrapper
		return nil
	}
	conn, err := s.Conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return nil
	}
	d := &direct{conn: conn}
	d.tryRead = func(fd uintptr) bool {
		space := s.space(d.into)
		for d.err = syscall.EINTR; d.err == syscall.EINTR; {
			d.got, d.err = receive(int(fd), space)
		}
		if d.err != nil {
			s.release()
		}
		return d.err != syscall.EAGAIN
	}
	d.tryWrite = func(fd uintptr) { d.took, d.failed = send(int(fd), d.from) }
	return d
}

// read waits without a buffer, and then reads into the space of the stream.
func (d *direct) read(s *stream, p []byte) (int, error) {
	if d == nil {
		return s.readBlocking(p)
	}
	d.into = p
	err := d.conn.Read(d.tryRead)
	switch d.into = nil; {
	case err != nil:
		return 0, err
	case d.err != nil:
		return 0, os.NewSyscallError("read", d.err)
	case d.got == 0:
		return 0, io.EOF
	}
	return d.got, nil
}

// write returns how much the socket takes at once, which needs no deadline and so no timer.
func (d *direct) write(p []byte) (int, error) {
	if d == nil {
		return 0, nil
	}
	d.from = p
	err := d.conn.Control(d.tryWrite)
	switch d.from = nil; {
	case err != nil, d.failed == syscall.EAGAIN, d.failed == syscall.EINTR:
		return 0, err
	case d.failed != nil: // the system reports it once
		return 0, os.NewSyscallError("write", d.failed)
	}
	return d.took, nil
}
