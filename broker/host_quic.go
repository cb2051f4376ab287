package broker

import (
	"context"
	"fmt"
	"net"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
)

// WithQUIC sets what opens QUIC listeners. Without it such a listener is an error, so that the embedded broker and
// the test kit do not link QUIC.
func WithQUIC(listen transport.ListenQUIC) Option {
	return option(func(s *setup) { s.listenQUIC = listen })
}

// openSockets binds a listener of the configuration. at is that listener, or the same with one address of its host.
func (h *host) openSockets(ctx context.Context, l, at config.Listener) ([]net.Listener, error) {
	if l.Transport != config.TransportQUIC {
		return h.listen(ctx, at)
	}
	if h.listenQUIC == nil {
		return nil, fmt.Errorf("%s: only fitzd can listen for QUIC", l.From)
	}
	m := h.observed.tls
	for _, bound := range transport.QUICBounds {
		m.QUICRefusalsTotal.WithLabelValues(bound)
	}
	options := transport.QUICOptions{
		TLS: h.keys.secure[l], Limits: &h.config.Limits, Slots: h.acceptor.slots,
		Refused:     func(bound string) { m.QUICRefusalsTotal.WithLabelValues(bound).Inc() },
		Connections: m.QUICConnections.WithLabelValues(l.Name).Add,
	}
	return listenAt(ctx, at, func(_ context.Context, address string) (net.Listener, error) {
		socket, err := h.listenQUIC(address, options)
		if err != nil {
			return nil, err
		}
		h.quic = append(h.quic, socket)
		return socket, nil
	})
}

// endQUIC closes the QUIC connections and sockets. They outlast the closing of their doors, because sessions drain
// through them.
func (h *host) endQUIC() {
	for _, socket := range h.quic {
		socket.End()
	}
}
