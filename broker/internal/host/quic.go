package host

import (
	"context"
	"fmt"
	"net"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
)

// openQUIC is openSockets for a QUIC listener.
func (h *Host) openQUIC(ctx context.Context, l, at config.Listener) ([]net.Listener, error) {
	if h.ListenQUIC == nil {
		return nil, fmt.Errorf("%s: only fitzd can listen for QUIC", l.From)
	}
	m := h.metrics.tls
	for _, bound := range transport.QUICBounds {
		m.QUICRefusalsTotal.WithLabelValues(bound)
	}
	options := transport.QUICOptions{
		TLS: h.keys.secure[l], Limits: &h.Config.Limits, Slots: h.Acceptor.Slots,
		Refused:     func(bound string) { m.QUICRefusalsTotal.WithLabelValues(bound).Inc() },
		Connections: m.QUICConnections.WithLabelValues(l.Name).Add,
	}
	return listenAt(ctx, at, func(_ context.Context, address string) (net.Listener, error) {
		socket, err := h.ListenQUIC(address, options)
		if err != nil {
			return nil, err
		}
		h.quic = append(h.quic, socket)
		return socket, nil
	})
}

// endQUIC closes the QUIC connections and sockets. They outlast the closing of their doors, because sessions drain
// through them.
func (h *Host) endQUIC() {
	for _, socket := range h.quic {
		socket.End()
	}
}
