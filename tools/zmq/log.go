package zmq

import (
	"errors"
	"io"
	"syscall"
	"time"
)

// warnEvery is the least time between two warnings of one kind from a socket.
const warnEvery = time.Minute

// mayWarn reports whether a warning of a kind is due, and notes that it is given. It needs the lock.
func (s *Socket) mayWarn(kind string) bool {
	if last, warned := s.warned[kind]; s.closed || warned && time.Since(last) < warnEvery {
		return false
	}
	s.warned[kind] = time.Now()
	return true
}

func (s *Socket) warn(message string, attributes ...any) {
	s.options.Logger.Warn(message, append([]any{"socket", string(s.config.Type)}, attributes...)...)
}

// drop adds lost messages to the field of Drops with that name, and warns of them. It needs the lock.
func (s *Socket) drop(name string, field *uint64, count int, cause error) {
	*field += uint64(count)
	if s.mayWarn(name) {
		total := *field
		s.running.Go(func() { s.warn("zmq: messages dropped", "cause", name, "total", total, "error", cause) })
	}
}

// warnOfFailure logs why a connection has ended, unless OnEvent is told or the end is an ordinary one.
func (s *Socket) warnOfFailure(l *link, e Event) {
	probe := e.Kind == Failed && !l.peer.dialled && // such as a load balancer's check of the port
		(errors.Is(e.Err, io.ErrUnexpectedEOF) || errors.Is(e.Err, syscall.ECONNRESET) ||
			errors.Is(e.Err, syscall.EPIPE))
	ordinary := l.stream == nil || e.Err == io.EOF ||
		errors.Is(e.Err, ErrClosed) || errors.Is(e.Err, ErrRequestAbandoned)
	if s.options.OnEvent != nil || probe || ordinary {
		return
	}
	s.mu.Lock()
	due := s.mayWarn(string(e.Kind))
	s.mu.Unlock()
	if due {
		s.warn("zmq: connection failed", "endpoint", e.Endpoint, "peer", e.Address, "error", e.Err)
	}
}
