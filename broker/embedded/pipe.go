package embedded

import (
	"errors"
	"io"
	"net"
	"syscall"
	"time"
)

type pipeAddr struct{}

func (pipeAddr) Network() string { return "memory" }
func (pipeAddr) String() string  { return "memory" }

// pipe is one end of an in-memory connection. It has a net.Pipe for each direction, so that one direction can close
// alone, as on a socket. It buffers nothing.
type pipe struct{ in, out net.Conn }

func (p *pipe) Read(b []byte) (int, error) { return p.in.Read(b) }

// Write reports a closed peer as a socket does. The broker frees a client's leases at once only on such a proof.
func (p *pipe) Write(b []byte) (int, error) {
	n, err := p.out.Write(b)
	if err == io.ErrClosedPipe {
		err = syscall.EPIPE
	}
	return n, err
}

func (p *pipe) CloseWrite() error    { return p.out.Close() }
func (p *pipe) Close() error         { return errors.Join(p.out.Close(), p.in.Close()) }
func (p *pipe) LocalAddr() net.Addr  { return pipeAddr{} }
func (p *pipe) RemoteAddr() net.Addr { return pipeAddr{} }

func (p *pipe) SetDeadline(t time.Time) error {
	return errors.Join(p.SetReadDeadline(t), p.SetWriteDeadline(t))
}

// SetReadDeadline never fails: net.Pipe would once the peer has closed, which is for the next read to report.
func (p *pipe) SetReadDeadline(t time.Time) error {
	_ = p.in.SetReadDeadline(t)
	return nil
}

// SetWriteDeadline never fails, like SetReadDeadline.
func (p *pipe) SetWriteDeadline(t time.Time) error {
	_ = p.out.SetWriteDeadline(t)
	return nil
}
