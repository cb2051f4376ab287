package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"syscall"
	"time"
)

// Memory is a net.Listener for clients in the broker's own process. It is safe for concurrent use.
type Memory struct{ *Handoff }

// NewMemory returns an open listener.
func NewMemory() Memory { return Memory{NewHandoff(memoryAddr{})} }

// Dial returns a connection once Accept has taken its other end. It ignores network and address. The
// error is net.ErrClosed or that of ctx.
func (m Memory) Dial(ctx context.Context, _, _ string) (net.Conn, error) {
	brokerIn, clientOut := net.Pipe()
	clientIn, brokerOut := net.Pipe()
	if err := m.Pass(ctx, &memoryConn{brokerIn, brokerOut}); err != nil {
		return nil, err
	}
	return &memoryConn{clientIn, clientOut}, nil
}

type memoryAddr struct{}

func (memoryAddr) Network() string { return "memory" }
func (memoryAddr) String() string  { return "memory" }

// memoryConn is one end of an in-memory connection. It has a net.Pipe for each direction, so that one direction can close
// alone, as on a socket. It buffers nothing.
type memoryConn struct{ in, out net.Conn }

func (p *memoryConn) Read(b []byte) (int, error) { return p.in.Read(b) }

// Write reports a closed peer as a socket does. The broker frees a client's leases at once only on such a proof.
func (p *memoryConn) Write(b []byte) (int, error) {
	n, err := p.out.Write(b)
	if err == io.ErrClosedPipe {
		err = syscall.EPIPE
	}
	return n, err
}

func (p *memoryConn) CloseWrite() error    { return p.out.Close() }
func (p *memoryConn) Close() error         { return errors.Join(p.out.Close(), p.in.Close()) }
func (p *memoryConn) LocalAddr() net.Addr  { return memoryAddr{} }
func (p *memoryConn) RemoteAddr() net.Addr { return memoryAddr{} }

func (p *memoryConn) SetDeadline(t time.Time) error {
	return errors.Join(p.SetReadDeadline(t), p.SetWriteDeadline(t))
}

// SetReadDeadline never fails: net.Pipe would once the peer has closed, which is for the next read to report.
func (p *memoryConn) SetReadDeadline(t time.Time) error {
	_ = p.in.SetReadDeadline(t)
	return nil
}

// SetWriteDeadline never fails, like SetReadDeadline.
func (p *memoryConn) SetWriteDeadline(t time.Time) error {
	_ = p.out.SetWriteDeadline(t)
	return nil
}
