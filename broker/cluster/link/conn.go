package link

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Silence is how long a connection may receive nothing before it counts as lost.
const Silence = bounds.ClusterLinkSilenceMs * time.Millisecond

// KeepAlive is the longest time between two writes of a connection that has nothing to say.
const KeepAlive = Silence / 4

// Conn is a connection between two nodes, after its hello.
type Conn struct {
	// In fails after Silence without a byte, unless the kind is Files. One goroutine reads it.
	In *bufio.Reader
	// Checked means that the leader has compared a relay's policy. The leader sets it before Reply.
	Checked bool

	socket *socket
	stream net.Conn // the socket, or TLS on it

	mu    sync.Mutex
	stops []func() bool
}

// socket is the layer below TLS.
type socket struct {
	net.Conn
	watched  bool        // reads fail after Silence
	consumed atomic.Bool // a read has returned bytes since the last pulse
	// A write of crypto/tls that meets its deadline spoils the connection. So a relay's writes are
	// deferred to memory, and flush hands them to the OS, where a deadline spoils nothing.
	deferred bool
	mu       sync.Mutex
	pending  []byte
}

func (s *socket) Read(p []byte) (int, error) {
	if s.watched {
		_ = s.SetReadDeadline(time.Now().Add(Silence)) // on a closed connection the read fails too
	}
	n, err := s.Conn.Read(p)
	if n > 0 {
		s.consumed.Store(true)
	}
	return n, err
}

func (s *socket) Write(p []byte) (int, error) {
	if !s.deferred {
		return s.Conn.Write(p)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.pending) > 2*relayFrameMax { // only TLS's answers to a peer that never reads can add up
		return 0, errors.New("the other node asks for more than it reads")
	}
	s.pending = append(s.pending, p...)
	return len(p), nil
}

// flush writes what is pending. One goroutine at a time calls it.
func (s *socket) flush() error {
	s.mu.Lock()
	pending := s.pending
	s.mu.Unlock()
	if len(pending) == 0 {
		return nil
	}
	n, err := s.Conn.Write(pending)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending = s.pending[:copy(s.pending, s.pending[n:])]
	if len(s.pending) == 0 && cap(s.pending) > idleBuffer {
		s.pending = nil
	}
	return err
}

// idleBuffer is the size of the buffers that an idle connection keeps.
const idleBuffer = 4 << 10

func newConn(nc net.Conn, secure func(net.Conn) net.Conn) *Conn {
	c := &Conn{socket: &socket{Conn: nc}}
	c.stream = secure(c.socket)
	c.In = bufio.NewReaderSize(c.stream, idleBuffer)
	return c
}

func unsecured(nc net.Conn) net.Conn { return nc }

// Open sends the hello on a connection that this node has dialled, and waits for the reply until ctx
// ends. With a TLS configuration the other node must prove the name hello.To. The error is a
// *Rejection if trying again cannot help. Open closes nc when it fails.
func Open(ctx context.Context, nc net.Conn, config *tls.Config, hello Hello) (*Conn, error) {
	secure := unsecured
	if config != nil {
		config = config.Clone()
		config.ServerName = hello.To
		secure = func(nc net.Conn) net.Conn { return tls.Client(nc, config) }
	}
	c := newConn(nc, secure)
	stop := context.AfterFunc(ctx, func() { _ = nc.Close() })
	out := bufio.NewWriter(c.stream)
	_, _ = out.WriteString(greeting) // an error stays in the buffer
	err := WriteJSON(out, hello)
	if err == nil {
		err = out.Flush()
	}
	var r reply
	if err == nil {
		err = ReadJSON(c.In, &r)
	}
	if !stop() {
		err = fmt.Errorf("no reply: %w", ctx.Err())
	} else if err == nil {
		err = r.err()
	}
	if err != nil {
		c.Close()
		return nil, asRejection(err)
	}
	c.socket.watched = hello.Kind != Files
	return c, nil
}

// asRejection turns a failure of either side's certificate into a Rejection.
func asRejection(err error) error {
	var unverified *tls.CertificateVerificationError
	var op *net.OpError
	switch {
	case errors.As(err, new(tls.RecordHeaderError)):
		return &Rejection{"it does not use TLS; all nodes need the same cluster.tls"}
	case errors.As(err, &unverified):
		return &Rejection{"its certificate does not fit this node's cluster.tls: " + unverified.Err.Error()}
	case errors.As(err, &op) && op.Op == "remote error":
		return &Rejection{"it does not accept this node's certificate: " + op.Err.Error()}
	}
	return err
}

// Accept reads the hello of a connection that another node has dialled. With a TLS configuration that
// node must prove the name hello.From. Reply must follow. Accept closes nc when it fails.
func Accept(nc net.Conn, config *tls.Config) (*Conn, Hello, error) {
	secure := unsecured
	if config != nil {
		secure = func(nc net.Conn) net.Conn { return tls.Server(nc, config) }
	}
	c := newConn(nc, secure)
	_ = nc.SetDeadline(time.Now().Add(Silence)) // on a closed connection the read fails too
	hello, err := readHello(c.In)
	if errors.Is(err, ErrSpeaksTLS) || errors.As(err, new(tls.RecordHeaderError)) {
		_ = WriteJSON(nc, reply{Rejected: "it requires TLS; all nodes need the same cluster.tls"}) // a node with TLS sees only that this is none
		_, _ = io.Copy(io.Discard, io.LimitReader(nc, bounds.ClusterMessageBytesMax))              // closing with unread bytes could discard it
	}
	if err != nil {
		c.Close()
		return nil, hello, err
	}
	_ = nc.SetDeadline(time.Time{})
	if secured, ok := c.stream.(*tls.Conn); ok && !provesName(secured.ConnectionState(), hello.From) {
		err := &Rejection{fmt.Sprintf("the certificate of node %q is for another name", hello.From)}
		return nil, hello, c.Reply(err)
	}
	c.socket.watched = hello.Kind != Files
	return c, hello, nil
}

func provesName(state tls.ConnectionState, name string) bool {
	return len(state.VerifiedChains) > 0 && state.VerifiedChains[0][0].VerifyHostname(name) == nil
}

// Reply accepts the connection if why is nil. Otherwise it tells the other node why, closes the
// connection and returns why.
func (c *Conn) Reply(why error) error {
	r := reply{Checked: c.Checked}
	if rejection := new(*Rejection); errors.As(why, rejection) {
		r.Rejected = why.Error()
	} else if why != nil {
		r.Busy = why.Error()
	}
	if err := WriteJSON(c.stream, r); why == nil {
		why = err
	}
	if why != nil {
		c.Close()
	}
	return why
}

// Write waits as long as the other node reads nothing. Close interrupts it.
func (c *Conn) Write(p []byte) (int, error) { return c.stream.Write(p) }

// CloseWith closes the connection when ctx ends.
func (c *Conn) CloseWith(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stops = append(c.stops, context.AfterFunc(ctx, c.Close))
}

// Close closes the connection without waiting.
func (c *Conn) Close() {
	_ = c.socket.Close() // it may be closed already
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, stop := range c.stops {
		stop()
	}
	c.stops = nil
}

// A pulse is one of these bytes.
const (
	pulseAlive    byte = iota
	pulseProgress      // the node has also read from the connection since its last pulse
)

// Pulse tells the dialling node that this one is alive, until the connection closes or ctx ends. The
// accepting side of every kind but Relayed and Files calls it, and sends nothing else.
func (c *Conn) Pulse(ctx context.Context) {
	ticker := time.NewTicker(KeepAlive)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		pulse := pulseAlive
		if c.socket.consumed.Swap(false) {
			pulse = pulseProgress
		}
		if _, err := c.Write([]byte{pulse}); err != nil {
			return
		}
	}
}

// Watch is the dialling side of Pulse. It closes the connection and returns when the other node has
// closed it or is silent.
func (c *Conn) Watch() error { return c.WatchProgress(func() {}) }

// WatchProgress is Watch, and calls progress whenever the other node reports that it has read more. A
// blocked Write does not show that, because the kernel wakes it only after megabytes have been read.
func (c *Conn) WatchProgress(progress func()) error {
	defer c.Close()
	for {
		pulse, err := c.In.ReadByte()
		if err != nil {
			return err
		}
		if pulse == pulseProgress {
			progress()
		}
	}
}
