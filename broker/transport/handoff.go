package transport

import (
	"context"
	"net"
	"sync"
)

// Handoff is a net.Listener whose connections come from Pass. It is safe for concurrent use.
type Handoff struct {
	address net.Addr
	conns   chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

// NewHandoff returns an open handoff that reports this address.
func NewHandoff(address net.Addr) *Handoff {
	return &Handoff{address: address, conns: make(chan net.Conn), closed: make(chan struct{})}
}

// Pass waits until Accept has taken the connection. The error is net.ErrClosed or that of ctx.
func (h *Handoff) Pass(ctx context.Context, nc net.Conn) error {
	select {
	case h.conns <- nc:
		return nil
	case <-h.closed:
		return net.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Addr is part of net.Listener.
func (h *Handoff) Addr() net.Addr { return h.address }

// Accept is part of net.Listener.
func (h *Handoff) Accept() (net.Conn, error) {
	select {
	case nc := <-h.conns:
		return nc, nil
	case <-h.closed:
		return nil, net.ErrClosed
	}
}

// Close is part of net.Listener.
func (h *Handoff) Close() error {
	h.once.Do(func() { close(h.closed) })
	return nil
}
