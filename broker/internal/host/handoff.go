package host

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
)

// LifetimeAcceptor returns the acceptor of a cluster's lifetime. It has metrics of its own, and a door
// for each of the host's listeners, whose connections come from Pass.
func (h *Host) LifetimeAcceptor(s *Setup) *Acceptor {
	own := newMetrics(h, s)
	own.Auth = h.metrics.Auth
	a := newAcceptor(h, s, own)
	s.Doors = nil
	for _, d := range h.Doors {
		if socket := a.newHandoff(d); socket != nil {
			s.Doors = append(s.Doors, &Door{Config: d.Config, Socket: socket, forwarded: d.IsAdmin()})
		}
	}
	return a
}

// ServePassed serves the connections that Pass gets for the WebSocket listeners of a host's acceptor.
func (a *Acceptor) ServePassed(handler http.Handler) {
	for _, d := range a.Doors {
		if d.Config.Transport != config.TransportWebSocket {
			continue
		}
		if socket := a.newHandoff(d); socket != nil {
			listener := transport.Listen(socket, a.Slots, a.Preauth, a.acceptFailed(d.Config.Name))
			listener.Secure(a.Host.keys.secure[d.Config])
			a.ServeWebSocket(listener, handler)
		}
	}
}

// ErrNoListener is the error of Pass for an unknown name.
var ErrNoListener = errors.New("the leader has no listener of this name")

// Pass waits until the listener with a name has accepted the connection.
func (a *Acceptor) Pass(ctx context.Context, listener string, nc net.Conn) error {
	h := a.handoffs[listener]
	if h == nil {
		return ErrNoListener
	}
	select {
	case h.conns <- nc:
		return nil
	case <-h.closed:
		return net.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// handoff is a listener whose connections come from Pass.
type handoff struct {
	address net.Addr
	conns   chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

// newHandoff returns the handoff of a door's listener, or nil for the second socket of localhost.
func (a *Acceptor) newHandoff(d *Door) *handoff {
	if a.handoffs[d.Config.Name] != nil {
		return nil
	}
	h := &handoff{address: d.Socket.Addr(), conns: make(chan net.Conn), closed: make(chan struct{})}
	a.handoffs[d.Config.Name] = h
	return h
}

func (h *handoff) Addr() net.Addr { return h.address }

func (h *handoff) Accept() (net.Conn, error) {
	select {
	case nc := <-h.conns:
		return nc, nil
	case <-h.closed:
		return nil, net.ErrClosed
	}
}

func (h *handoff) Close() error {
	h.once.Do(func() { close(h.closed) })
	return nil
}
