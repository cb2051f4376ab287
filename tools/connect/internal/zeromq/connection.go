// Package zeromq implements the kind zeromq: a PULL or SUB socket as a source, and a PUSH or PUB socket as a sink. The
// runner connects to one peer, which binds.
//
// It uses the library's handshake and encoding on a socket of its own. The library's sockets reconnect unseen, do not
// buffer, and allocate whatever size a peer announces.
package zeromq

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"

	"github.com/go-zeromq/zmq4"
	"github.com/go-zeromq/zmq4/security/null"
	"github.com/go-zeromq/zmq4/security/plain"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

// Kind is ZeroMQ.
var Kind = kind.Kind{Name: "zeromq", Endpoint: readEndpoint, Source: readSource, Sink: readSink}

const (
	bufferBytes        = 64 << 10
	credentialBytesMax = 255
)

func readEndpoint(f *fields.Map, e *kind.Endpoint) {
	a := remote.ReadAddress(f, e, remote.Schemes{Plain: "tcp", Secure: "tls"})
	if host, _, _ := net.SplitHostPort(a.Host); host == "*" {
		f.Fail("url", "the runner connects to a peer that binds: name the peer's host")
	}
	if len(e.Username) > credentialBytesMax || len(e.Password) > credentialBytesMax {
		f.Fail("username", "a username and a password have at most %d bytes each", credentialBytesMax)
	}
	e.Extra = a
}

// socketSpec is what a source and a sink have in common.
type socketSpec struct {
	kind.Options
	socket zmq4.SocketType
	topic  string
}

func (socketSpec) Claim() kind.Proof {
	const why = "ZeroMQ has no acknowledgements"
	return kind.Proof{
		Delivery: kind.AtMostOnce, Level: kind.Unacknowledged, Duplicates: kind.Possible,
		WhyDelivery: why, WhyLevel: why, WhyDuplicates: "ZeroMQ has no lasting message id",
	}
}

func (s socketSpec) Proof() kind.Proof { return s.Claim() }

// connection is a ZMTP connection after its handshake.
type connection struct {
	stream *stream
	life   context.Context // ends with the error as its cause
	fail   context.CancelCauseFunc
	read   chan struct{} // closed when the reader has ended

	mu     sync.Mutex // for writing
	zmtp   *zmq4.Conn
	unsent chan struct{} // signals that the write buffer is not empty
}

func connect(ctx context.Context, e *kind.Endpoint, socket zmq4.SocketType) (*connection, error) {
	conn, err := e.Extra.(remote.Address).Dial(ctx)
	if err != nil {
		return nil, err
	}
	defer remote.Interrupt(ctx, conn)()
	security := null.Security()
	if e.Username != "" || e.Password != "" {
		security = plain.Security(e.Username, e.Password)
	}
	c := &connection{
		stream: &stream{
			Conn: conn,
			in:   bufio.NewReaderSize(conn, bufferBytes), out: bufio.NewWriterSize(conn, bufferBytes),
			left: greetingBytes,
		},
		read: make(chan struct{}), unsent: make(chan struct{}, 1),
	}
	if err := c.handshake(security, socket); err != nil {
		conn.Close()
		return nil, cmp.Or(ctx.Err(), c.stream.refusal, err)
	}
	c.life, c.fail = context.WithCancelCause(context.Background())
	go c.flush()
	return c, nil
}

func (c *connection) handshake(security zmq4.Security, socket zmq4.SocketType) (err error) {
	defer func() {
		if cause := recover(); cause != nil { // the library panics at an unknown socket type or malformed metadata
			err = fmt.Errorf("the peer's handshake is invalid: %v", cause)
		}
	}()
	if c.zmtp, err = zmq4.Open(c.stream, security, socket, nil, false, nil); err != nil {
		return err
	}
	return c.stream.out.Flush()
}

// write adds to the write buffer, and blocks while that is full.
func (c *connection) write(send func(*zmq4.Conn) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.life.Err() != nil {
		return context.Cause(c.life)
	}
	select {
	case c.unsent <- struct{}{}:
	default:
	}
	return send(c.zmtp)
}

// flush writes the buffer in the background, so that a burst of messages shares a system call.
func (c *connection) flush() {
	for {
		select {
		case <-c.life.Done():
			return
		case <-c.unsent:
		}
		c.mu.Lock()
		if err := c.stream.out.Flush(); err != nil {
			c.fail(err)
		}
		c.mu.Unlock()
	}
}

// listen passes the peer's messages to deliver and answers its heartbeats, until the connection ends.
func (c *connection) listen(messageBytes int, deliver func(kind.Message)) {
	defer close(c.read)
	for c.life.Err() == nil {
		m, isCommand, err := readMessage(c.stream.in, messageBytes)
		if err != nil {
			c.fail(fmt.Errorf("the connection to the peer ended: %w", err))
		} else if !isCommand {
			deliver(m)
		} else if echo, isPing := pingContext(m.Body); isPing {
			if err := c.write(func(zmtp *zmq4.Conn) error { return zmtp.SendCmd(zmq4.CmdPong, echo) }); err != nil {
				c.fail(err)
			}
		}
	}
}

// Close ends the connection at once.
func (c *connection) Close() error {
	c.fail(net.ErrClosed)
	c.stream.Close()
	<-c.read
	return nil
}
