package fitzquic

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// leaveWait limits how long a stream waits for the broker's end, in real time.
const leaveWait = 2 * time.Second

var errConnectionClosed = errors.New("the QUIC connection of the main session is closed")

// connection is a QUIC connection with its own socket. It closes with its last stream.
type connection struct {
	socket   *roamingSocket
	endpoint *quic.Transport
	quic     *quic.Conn // nil if the handshake has failed

	mu      sync.Mutex
	streams int // that are open or being opened
	closed  bool
}

func (c *connection) open(ctx context.Context) (sdk.QUICStream, error) {
	if !c.retain() {
		return nil, errConnectionClosed
	}
	opened, err := c.quic.OpenStreamSync(ctx)
	if err != nil {
		c.release()
		return nil, err
	}
	s := &stream{Stream: opened, of: c, over: make(chan struct{})}
	s.markOver = sync.OnceFunc(func() { close(s.over) })
	opened.SetReceiveFinalSizeCallback(func(int64) { s.markOver() })
	return s, nil
}

// retain counts a stream, unless the connection is closed.
func (c *connection) retain() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.streams++
	}
	return !c.closed
}

// release undoes retain.
func (c *connection) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams--
	if c.streams == 0 {
		c.closed = true
		c.close()
	}
}

// close returns when CONNECTION_CLOSE is sent, because no kernel sends it for a program that has exited.
func (c *connection) close() {
	if c.quic != nil {
		_ = c.quic.CloseWithError(0, "") // it never fails
	}
	_, _ = c.endpoint.Close(), c.socket.Close() // nothing is left to do about an error
}

// stream is an sdk.QUICStream.
type stream struct {
	*quic.Stream
	of       *connection
	over     chan struct{} // closed when the broker has ended its side, or by Close
	markOver func()
	closing  sync.Once
}

func (s *stream) Open(ctx context.Context) (sdk.QUICStream, error) { return s.of.open(ctx) }

// Leave waits because a reset or CONNECTION_CLOSE would discard what the broker has not read yet (W-16).
func (s *stream) Leave() {
	_ = s.Stream.Close() // it fails if the broker has reset the stream
	select {
	case <-s.over:
	case <-s.of.quic.Context().Done():
	case <-time.After(leaveWait):
	}
}

func (s *stream) Close() error {
	s.closing.Do(func() {
		s.markOver()
		s.CancelWrite(0)
		s.CancelRead(0)
		s.of.release()
	})
	return nil
}
