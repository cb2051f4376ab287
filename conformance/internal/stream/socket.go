package stream

import (
	"context"
	"net"
	"path/filepath"
	"syscall"
)

// Socket is a TCP connection or a Unix socket.
type Socket interface {
	net.Conn
	syscall.Conn
	CloseWrite() error
	SetReadBuffer(bytes int) error
}

// Network returns unix for an absolute path, and tcp for host:port.
func Network(address string) string {
	if filepath.IsAbs(address) {
		return "unix"
	}
	return "tcp"
}

// Dial connects to host:port or to the path of a Unix socket.
func Dial(ctx context.Context, dialer *net.Dialer, address string) (Socket, error) {
	nc, err := dialer.DialContext(ctx, Network(address), address)
	if err != nil {
		return nil, err
	}
	return nc.(Socket), nil
}

// Reset ends a connection with RST: what was not sent is lost, and the other side notices it. A Unix socket has no
// reset, and is closed.
func Reset(s Socket) {
	if tcp, ok := s.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	_ = s.Close()
}
