//go:build linux || darwin

package transport

import (
	"net"

	"golang.org/x/sys/unix"
)

// LimitUnsent is part of Conn. TCP_NOTSENT_LOWAT leaves the bytes in flight unlimited, unlike a small
// send buffer, so it costs no throughput on a long link.
func (s *socket) LimitUnsent(bytes int) { LimitUnsent(s.stream.Conn, bytes) }

// LimitUnsent is Conn.LimitUnsent for any connection. It affects only TCP.
func LimitUnsent(nc net.Conn, bytes int) {
	tcp, ok := nc.(*net.TCPConn)
	if !ok {
		return
	}
	// These fail only on a connection that is gone, or on a kernel without the option.
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes)
		})
	}
}
