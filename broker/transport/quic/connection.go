package quic

import (
	"net"
	"sync"
	"time"

	quicgo "github.com/quic-go/quic-go"

	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// connection counts a QUIC connection while none of its streams does, and closes it if it stays that way (W-17).
type connection struct {
	slots     *transport.Slots
	remote    net.Addr // at the handshake
	handshake sync.Once

	// These are set by establish, before the first stream.
	conn *quicgo.Conn
	key  string

	mu      sync.Mutex
	streams int
	release func()      // of its slot; nil while it has streams
	unused  *time.Timer // closes it; nil while it has streams
	ended   bool
}

// establish notes the end of the handshake. The first stream must come within wait.
func (c *connection) establish(conn *quicgo.Conn, wait time.Duration) {
	c.conn = conn
	if chain := conn.ConnectionState().TLS.PeerCertificates; len(chain) > 0 {
		c.key = transport.KeyHash(chain[0])
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ended {
		c.closeAfter(wait)
	}
}

// open counts a stream. The first takes the connection's place in connections_max.
func (c *connection) open(opened *quicgo.Stream) *stream {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams++
	c.releaseSlot()
	return &stream{quic: opened, of: c, remote: c.conn.RemoteAddr()}
}

// streamClosed undoes open. After the last stream the client has close_unread_ms to take what was sent, if a slot is
// free for that time.
func (c *connection) streamClosed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams--
	if c.streams > 0 || c.ended {
		return
	}
	c.release, _ = c.slots.Hold(c.remote)
	if c.release == nil {
		c.closeAfter(0)
		return
	}
	c.closeAfter(bounds.CloseUnreadMs * time.Millisecond)
}

// end frees what the connection holds, once it is closed or lost.
func (c *connection) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	c.releaseSlot()
}

// closeAfter uses real time, as all timers of QUIC do. The lock is held.
func (c *connection) closeAfter(wait time.Duration) {
	c.unused = time.AfterFunc(wait, func() { closeConnection(c.conn) })
}

// releaseSlot frees the connection's own slot and stops its timer. The lock is held.
func (c *connection) releaseSlot() {
	if c.release != nil {
		c.release()
	}
	if c.unused != nil {
		c.unused.Stop()
	}
	c.release, c.unused = nil, nil
}

// closeConnection returns when CONNECTION_CLOSE is sent.
func closeConnection(conn *quicgo.Conn) {
	_ = conn.CloseWithError(0, "") // it never fails
}
