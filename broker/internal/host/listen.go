package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/internal/namedpipe"
)

// Addresses of the name localhost, in the order in which they are bound.
var loopbacks = []string{"127.0.0.1", "::1"}

// portAttempts is how often a free port is looked for that both addresses of localhost have.
const portAttempts = 16

// openSockets binds a listener of the configuration. at is that listener, or the same with one address of its host.
func (h *Host) openSockets(ctx context.Context, l, at config.Listener) ([]net.Listener, error) {
	if sockets := h.StandIn.take(l); sockets != nil {
		return sockets, nil
	}
	switch {
	case l.Transport == config.TransportQUIC:
		return h.openQUIC(ctx, l, at)
	case l.Pipe != "":
		return openPipe(l)
	case l.Path == "":
		return listenAt(ctx, at, h.ListenTCP)
	}
	socket, err := transport.ListenUnix(l.Path, l.Mode)
	if err != nil {
		return nil, Placed(l.From, err)
	}
	return []net.Listener{socket}, nil
}

// openPipe is openSockets for a named pipe.
func openPipe(l config.Listener) ([]net.Listener, error) {
	pipe, err := namedpipe.Listen(l.Pipe, namedpipe.Options{Allow: l.Allowed()})
	switch {
	case errors.Is(err, namedpipe.ErrInUse):
		return nil, fmt.Errorf("%s: pipe %s is in use by another process; choose another name with %s", l.From, l.Pipe, l.Change)
	case err != nil:
		return nil, bindError(l, err)
	}
	return []net.Listener{pipe}, nil
}

// opener binds one address.
type opener func(ctx context.Context, address string) (net.Listener, error)

// listenAt opens one socket, or for localhost one for each loopback address that this machine has,
// with the same port.
func listenAt(ctx context.Context, l config.Listener, open opener) ([]net.Listener, error) {
	if l.Host != "localhost" {
		socket, err := open(ctx, l.Address())
		if err != nil {
			return nil, bindError(l, err)
		}
		return []net.Listener{socket}, nil
	}
	for attempt := 1; ; attempt++ {
		sockets, err := listenLoopback(ctx, l.Port, open)
		if err == nil {
			return sockets, nil
		}
		if l.Port != 0 || attempt == portAttempts || !isInUse(err) {
			return nil, bindError(l, err)
		}
	}
}

// listenLoopback opens a port at every loopback address. With port 0 the first address picks it.
func listenLoopback(ctx context.Context, port uint16, open opener) ([]net.Listener, error) {
	var sockets []net.Listener
	var missing error
	for _, host := range loopbacks {
		socket, err := open(ctx, net.JoinHostPort(host, strconv.Itoa(int(port))))
		if isMissing(err) {
			missing = err
			continue
		}
		if err != nil {
			for _, s := range sockets {
				_ = s.Close() // nothing was accepted
			}
			return nil, err
		}
		sockets = append(sockets, socket)
		port = socket.Addr().(interface{ AddrPort() netip.AddrPort }).AddrPort().Port()
	}
	if len(sockets) == 0 {
		return nil, missing
	}
	return sockets, nil
}

// isMissing reports whether the machine does not have the address.
func isMissing(err error) bool {
	return errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT) ||
		errors.Is(err, errAddrNotAvailWindows) || errors.Is(err, errAFNoSupportWindows)
}

// isInUse reports whether another socket has the address.
func isInUse(err error) bool {
	return errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, errAddrInUseWindows)
}

// Winsock's errors, which package syscall does not map to those of Unix.
const (
	errAFNoSupportWindows  = syscall.Errno(10047)
	errAddrInUseWindows    = syscall.Errno(10048)
	errAddrNotAvailWindows = syscall.Errno(10049)
)

// isNotUp reports whether no interface has the address yet, or the interface of its zone is missing.
func isNotUp(err error) bool {
	return errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.ENODEV) || errors.Is(err, errAddrNotAvailWindows)
}

// lateListener stands in for a socket whose address was not up at the start. Accept must not be
// called before it is bound.
type lateListener struct {
	config config.Listener // its host is an IP address, so it has one socket
	socket atomic.Pointer[net.Listener]
}

func newLateListener(l config.Listener) *lateListener {
	if l.Host == "localhost" {
		l.Host = loopbacks[0]
	}
	return &lateListener{config: l}
}

func (l *lateListener) Accept() (net.Conn, error) { return (*l.socket.Load()).Accept() }

// SetDeadline lets admission interrupt Accept.
func (l *lateListener) SetDeadline(t time.Time) error {
	if tcp, ok := (*l.socket.Load()).(*net.TCPListener); ok {
		return tcp.SetDeadline(t)
	}
	return nil // admission holds a QUIC stream until a slot is free
}

func (l *lateListener) Close() error {
	if socket := l.socket.Load(); socket != nil {
		return (*socket).Close()
	}
	return nil
}

// Addr returns the configured address until the socket is bound.
func (l *lateListener) Addr() net.Addr {
	if socket := l.socket.Load(); socket != nil {
		return (*socket).Addr()
	}
	ip, _ := netip.ParseAddr(l.config.Host) // the configuration has checked it
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(ip, l.config.Port))
}

func listenTCP(ctx context.Context, address string) (net.Listener, error) {
	return new(net.ListenConfig).Listen(ctx, "tcp", address)
}

// InUseError says that another socket has a listener's address.
type InUseError struct{ Listener config.Listener }

func (e *InUseError) Error() string {
	l := e.Listener
	return fmt.Sprintf("%s: address %s is in use; choose another with %s (port 0 picks a free one)", l.From, l.Address(), l.Change)
}

// bindError is one line that names what is in the way and how to change it.
func bindError(l config.Listener, err error) error {
	if isInUse(err) {
		return &InUseError{l}
	}
	return fmt.Errorf("%s: cannot listen on %s: %w", l.From, l.Address(), err)
}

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
