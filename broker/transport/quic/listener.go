// Package quic accepts sessions over QUIC (W-15 to W-18). It makes each stream look like a TCP connection, so that
// admission, sessions and the relay of a cluster treat both alike. Only fitzd links it.
package quic

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	quicgo "github.com/quic-go/quic-go"

	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// protocol is the ALPN of Fitz.
const protocol = "fitz"

// packetSize is the UDP payload that every path of QUIC must carry (RFC 9000, section 14).
const packetSize = 1200

// listener is a transport.QUICListener.
type listener struct {
	options  transport.QUICOptions
	socket   net.PacketConn
	endpoint *quicgo.Transport
	backlog  chan *stream
	closed   chan struct{} // by Close, while mu is held

	starting sync.Once
	failed   chan error // why no more connections arrive
	ending   sync.Once
	running  sync.WaitGroup

	mu          sync.Mutex
	handshakes  int64
	established map[*quicgo.Conn]struct{}
}

// Listen binds a UDP address. Packets wait in the kernel until the first Accept, as connections do in TCP's backlog.
func Listen(address string, o transport.QUICOptions) (transport.QUICListener, error) {
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		return nil, err
	}
	l := &listener{
		options: o, socket: socket, backlog: make(chan *stream, bounds.QUICBacklogMax), closed: make(chan struct{}),
		failed: make(chan error, 1), established: map[*quicgo.Conn]struct{}{},
	}
	l.endpoint = &quicgo.Transport{
		Conn: socket, ConnContext: l.admit, StatelessResetKey: new(quicgo.StatelessResetKey),
		// A forged source address must neither take a slot nor count against its real owner.
		VerifySourceAddress: func(net.Addr) bool { return true },
	}
	_, _ = rand.Read(l.endpoint.StatelessResetKey[:]) // it never fails
	return l, nil
}

func (l *listener) connectWait() time.Duration {
	return time.Duration(l.options.Limits.ConnectWaitMs) * time.Millisecond
}

func (l *listener) config() *quicgo.Config {
	window := uint64(l.options.Limits.QUICWindowBytes)
	// The library renews the connection's window when a quarter is read. So it needs room beyond the streams'
	// windows, or stalled streams would hold up the others.
	shared := 2 * bounds.QUICStreamsMax * window
	return &quicgo.Config{
		Versions:                       []quicgo.Version{quicgo.Version1},
		HandshakeIdleTimeout:           l.connectWait() / 2, // the whole handshake gets twice this
		MaxIdleTimeout:                 bounds.QUICIdleMs * time.Millisecond,
		MaxIncomingStreams:             bounds.QUICStreamsMax,
		MaxIncomingUniStreams:          -1,
		InitialStreamReceiveWindow:     window,
		MaxStreamReceiveWindow:         window,
		InitialConnectionReceiveWindow: shared,
		MaxConnectionReceiveWindow:     shared,
		// The library never lowers a packet size, so a client that moves to a tunnel would stall.
		InitialPacketSize:       packetSize,
		DisablePathMTUDiscovery: true,
	}
}

// start begins to answer handshakes.
func (l *listener) start() {
	handshaken, err := l.endpoint.Listen(l.options.TLS.QUICConfig(protocol), l.config())
	if err != nil {
		l.failed <- err
		return
	}
	l.running.Go(func() {
		for {
			conn, err := handshaken.Accept(context.Background())
			if err != nil {
				l.failed <- err
				return
			}
			l.running.Go(func() { l.serve(conn) })
		}
	})
}

// Accept returns the next stream of any connection.
func (l *listener) Accept() (net.Conn, error) {
	l.starting.Do(l.start)
	select {
	case s := <-l.backlog:
		return s, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case err := <-l.failed:
		l.failed <- err
		if l.isClosed() {
			return nil, net.ErrClosed
		}
		return nil, errors.New(err.Error()) // the library's errors pass for net.ErrClosed, which nobody would log
	}
}

// connectionKey is the context key of a *connection.
type connectionKey struct{}

// errRefused makes the library answer CONNECTION_REFUSED.
var errRefused = errors.New("refused")

// admit counts a connection before its handshake, or refuses it. ctx ends with the connection.
func (l *listener) admit(ctx context.Context, client *quicgo.ClientInfo) (context.Context, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isClosed() {
		return nil, errRefused
	}
	if l.handshakes >= l.options.Limits.QUICHandshakesMax {
		l.options.Refused(transport.BoundHandshakes)
		return nil, errRefused
	}
	release, bound := l.options.Slots.Hold(client.RemoteAddr)
	if release == nil {
		l.options.Refused(bound)
		return nil, errRefused
	}
	l.handshakes++
	l.options.Connections(1)
	c := &connection{slots: l.options.Slots, remote: client.RemoteAddr, release: release}
	context.AfterFunc(ctx, func() {
		l.endHandshake(c, handshakeError(context.Cause(ctx)))
		c.end()
		l.options.Connections(-1)
	})
	return context.WithValue(ctx, connectionKey{}, c), nil
}

// endHandshake notes the outcome of a connection's handshake. Only the first call counts.
func (l *listener) endHandshake(c *connection, err error) {
	c.handshake.Do(func() {
		l.mu.Lock()
		l.handshakes--
		l.mu.Unlock()
		l.options.TLS.NoteHandshake(c.remote, err)
	})
}

// serve puts the streams of a connection into the backlog, until the connection ends.
func (l *listener) serve(conn *quicgo.Conn) {
	c := conn.Context().Value(connectionKey{}).(*connection)
	l.endHandshake(c, nil)
	if !l.enter(conn) {
		closeConnection(conn)
		return
	}
	defer l.leave(conn)
	c.establish(conn, l.connectWait())
	for {
		opened, err := conn.AcceptStream(context.Background())
		if err != nil {
			return
		}
		if s := c.open(opened); !l.enqueue(s) {
			s.reset()
		}
	}
}

// enter lists a connection for End. False: the listener is closed.
func (l *listener) enter(conn *quicgo.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isClosed() {
		return false
	}
	l.established[conn] = struct{}{}
	return true
}

func (l *listener) leave(conn *quicgo.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.established, conn)
}

// enqueue reports false if the listener is closed or its backlog is full.
func (l *listener) enqueue(s *stream) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isClosed() {
		return false
	}
	select {
	case l.backlog <- s:
		return true
	default:
		l.options.Refused(transport.BoundBacklog)
		return false
	}
}

func (l *listener) isClosed() bool {
	select {
	case <-l.closed:
		return true
	default:
		return false
	}
}

// Close refuses new connections and streams, and resets those in the backlog. Accepted streams stay open.
func (l *listener) Close() error {
	l.mu.Lock()
	if !l.isClosed() {
		close(l.closed)
	}
	l.mu.Unlock()
	for {
		select {
		case s := <-l.backlog:
			s.reset()
		default:
			return nil
		}
	}
}

// End is part of transport.QUICListener. No kernel tells the peers when this process exits.
func (l *listener) End() {
	l.ending.Do(func() {
		_ = l.Close()            // it never fails
		l.starting.Do(func() {}) // waits for a start, or prevents it
		l.mu.Lock()
		left := slices.Collect(maps.Keys(l.established))
		l.mu.Unlock()
		for _, conn := range left {
			closeConnection(conn)
		}
		_, _ = l.endpoint.Close(), l.socket.Close() // nothing is left to do about an error
		l.running.Wait()
	})
}

func (l *listener) Addr() net.Addr { return l.socket.LocalAddr() }
