package proxy

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/quic-go/quic-go"

	"github.com/fitzwire/fitz/conformance/internal/stream"
)

// This file puts QUIC on both sides of the transport TCP, whose framing a stream has (W-15). Each stream is one
// connection of the proxy, so that rules and traces apply unchanged.

// withProtocol returns a copy of a configuration with the ALPN of W-15.
func withProtocol(config *tls.Config) *tls.Config {
	config = config.Clone()
	config.NextProtos = []string{"fitz"}
	return config
}

// ServeQUIC opens a loopback port in front of the proxy at which clients speak QUIC, until Close, and returns its
// address.
func (p *Proxy) ServeQUIC(config *tls.Config) (string, error) {
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("proxy: %w", err)
	}
	endpoint := &quic.Transport{Conn: socket}
	l, err := endpoint.Listen(withProtocol(config), nil)
	if err != nil {
		_ = socket.Close()
		return "", fmt.Errorf("proxy: %w", err)
	}
	p.done.Go(func() {
		var conns sync.WaitGroup
		for conn, err := l.Accept(p.ctx); err == nil; conn, err = l.Accept(p.ctx) {
			conns.Go(func() { p.serveStreams(conn) })
		}
		conns.Wait()
		_, _ = endpoint.Close(), socket.Close()
	})
	return socket.LocalAddr().String(), nil
}

// serveStreams connects each stream of a client to the proxy's TCP port.
func (p *Proxy) serveStreams(conn *quic.Conn) {
	defer func() { _ = conn.CloseWithError(0, "") }()
	for s, err := conn.AcceptStream(p.ctx); err == nil; s, err = conn.AcceptStream(p.ctx) {
		p.done.Go(func() {
			plain, err := stream.Dial(p.ctx, &net.Dialer{}, p.Address(TCP))
			if err != nil {
				resetStream(s)
				return
			}
			splice(p.ctx, s, plain)
		})
	}
}

// BridgeToQUIC opens a loopback TCP port whose connections reach a broker's QUIC listener, each as a stream of its
// own connection. stop closes it and returns when nothing is left.
func BridgeToQUIC(address string, config *tls.Config) (port string, stop func(), err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, fmt.Errorf("proxy: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for near, err := l.Accept(); err == nil; near, err = l.Accept() {
			running.Go(func() { bridge(ctx, near.(stream.Socket), address, withProtocol(config)) })
		}
	})
	return l.Addr().String(), func() {
		cancel()
		_ = l.Close()
		running.Wait()
	}, nil
}

func bridge(ctx context.Context, near stream.Socket, address string, config *tls.Config) {
	conn, err := quic.DialAddr(ctx, address, config, &quic.Config{KeepAlivePeriod: dialTimeout})
	if err != nil {
		stream.Reset(near)
		return
	}
	defer func() { _ = conn.CloseWithError(0, "") }()
	s, err := conn.OpenStreamSync(ctx)
	if err != nil {
		stream.Reset(near)
		return
	}
	splice(ctx, s, near)
}

// splice copies both ways until both have ended. An orderly end goes through as one, and so does a reset (W-16).
func splice(ctx context.Context, s *quic.Stream, socket stream.Socket) {
	reset := func() {
		resetStream(s)
		stream.Reset(socket)
	}
	defer context.AfterFunc(ctx, reset)()
	var up sync.WaitGroup
	up.Go(func() {
		if _, err := io.Copy(patient{s}, socket); err != nil {
			reset()
			return
		}
		_ = s.Close()
	})
	if _, err := io.Copy(patient{socket}, s); err != nil {
		reset()
	} else {
		_ = socket.CloseWrite()
	}
	up.Wait()
	_ = socket.Close()
}

// patient drops what a peer no longer takes. What that peer has sent before decides how the connection ends.
type patient struct{ to io.Writer }

func (p patient) Write(b []byte) (int, error) {
	_, _ = p.to.Write(b)
	return len(b), nil
}

func resetStream(s *quic.Stream) {
	s.CancelWrite(0)
	s.CancelRead(0)
}
