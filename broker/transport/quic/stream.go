package quic

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	quicgo "github.com/quic-go/quic-go"
)

// stream is a QUIC stream that behaves like a *net.TCPConn (W-16).
type stream struct {
	quic   *quicgo.Stream
	of     *connection
	remote net.Addr // when it was opened: limits are released for the address that they were taken for
	abrupt atomic.Bool
	closed atomic.Bool
}

func (s *stream) Read(p []byte) (int, error) {
	n, err := s.quic.Read(p)
	return n, s.failure(err)
}

func (s *stream) Write(p []byte) (int, error) {
	n, err := s.quic.Write(p)
	return n, s.failure(err)
}

// failure translates an error. After Close nothing proves anything: the peer's library answers a reset by itself.
func (s *stream) failure(err error) error {
	if err != nil && s.closed.Load() {
		return net.ErrClosed
	}
	return socketError(err)
}

// CloseWrite sends FIN after what was written.
func (s *stream) CloseWrite() error {
	if s.quic.Close() != nil { // the sending side was cancelled
		return s.failure(context.Cause(s.quic.Context()))
	}
	return nil
}

// SetLinger with 0 makes Close reset the stream, as on TCP.
func (s *stream) SetLinger(seconds int) error {
	s.abrupt.Store(seconds == 0)
	return nil
}

// Close ends both directions, and interrupts Read and Write.
func (s *stream) Close() error {
	if s.closed.Swap(true) {
		return nil
	}
	if s.abrupt.Load() {
		s.quic.CancelWrite(0)
	} else {
		_ = errors.Join(s.quic.SetWriteDeadline(time.Unix(1, 0)), s.quic.Close()) // the peer may have reset it
	}
	s.quic.CancelRead(0)
	s.of.streamClosed()
	return nil
}

// reset closes the stream so that the client tries again, here or elsewhere (C-26).
func (s *stream) reset() {
	s.abrupt.Store(true)
	_ = s.Close() // it never fails
}

// ClientKey is for transport.ClientKey.
func (s *stream) ClientKey() string { return s.of.key }

func (s *stream) LocalAddr() net.Addr                { return s.of.conn.LocalAddr() }
func (s *stream) RemoteAddr() net.Addr               { return s.remote }
func (s *stream) SetDeadline(t time.Time) error      { return s.quic.SetDeadline(t) }
func (s *stream) SetReadDeadline(t time.Time) error  { return s.quic.SetReadDeadline(t) }
func (s *stream) SetWriteDeadline(t time.Time) error { return s.quic.SetWriteDeadline(t) }
