package httpapi

import (
	"bytes"
	"encoding/binary"
	"net"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/transport"
)

// frameHeader is the size of the length before each message in a mailbox.
const frameHeader = 4

// mailbox is the transport.Conn of a short session. It holds one write, as a socket with a small buffer
// would, so the rest waits in the session's queue, under that queue's limits.
type mailbox struct {
	accepted *transport.Accepted
	written  chan []byte   // whole frames
	expired  chan struct{} // holds an ExpireWrite
	ended    func()        // called when the session begins to end

	unread     chan struct{} // closed by InterruptWrite
	unreadOnce sync.Once
}

func newMailbox(accepted *transport.Accepted, ended func()) *mailbox {
	return &mailbox{
		accepted: accepted, ended: ended,
		written: make(chan []byte, 1), expired: make(chan struct{}, 1), unread: make(chan struct{}),
	}
}

func (m *mailbox) Write(p []byte, timeout time.Duration) (int, error) {
	frames := bytes.Clone(p)
	if timeout > 0 { // the writer may be the request's own goroutine, so waiting would not help
		select {
		case <-m.expired:
		default:
		}
		select {
		case m.written <- frames:
			return len(p), nil
		default:
			return 0, transport.ErrTimeout
		}
	}
	select {
	case m.written <- frames:
		return len(p), nil
	case <-m.expired:
		return 0, transport.ErrTimeout
	case <-m.unread:
		return 0, transport.ErrInterrupted
	}
}

func (m *mailbox) ExpireWrite() {
	select {
	case m.expired <- struct{}{}:
	default:
	}
}

func (m *mailbox) InterruptRead()  { m.ended() }
func (m *mailbox) InterruptWrite() { m.unreadOnce.Do(func() { close(m.unread) }) }

func (m *mailbox) Transport() string      { return transport.HTTP }
func (m *mailbox) RemoteAddr() net.Addr   { return m.accepted.RemoteAddr() }
func (m *mailbox) Proof() transport.Proof { return transport.Proof{Key: m.accepted.CertificateKey()} }

func (m *mailbox) HeaderSize(int) int { return frameHeader }

func (m *mailbox) AppendHeader(dst []byte, payload int) []byte {
	return binary.BigEndian.AppendUint32(dst, uint32(payload))
}

func (m *mailbox) NextFrame(frames []byte) (payload, rest []byte) {
	end := frameHeader + binary.BigEndian.Uint32(frames)
	return frames[frameHeader:end], frames[end:]
}

// A short session reads nothing, and its socket belongs to the HTTP server, so the rest has no effect.

func (m *mailbox) ReadMessage() ([]byte, error)                      { return nil, transport.ErrPeerClosed }
func (m *mailbox) AppendPong(dst, _ []byte) []byte                   { return dst }
func (m *mailbox) AppendClose(dst []byte, _ uint16, _ string) []byte { return dst }
func (m *mailbox) Bind(transport.Hooks)                              {}
func (m *mailbox) SetMaxMessage(int)                                 {}
func (m *mailbox) SetFamily(uint32)                                  {}
func (m *mailbox) LimitUnsent(int)                                   {}
func (m *mailbox) EndRead()                                          {}
func (m *mailbox) Abort()                                            {}
func (m *mailbox) Linger(time.Duration, int) bool                    { return true }
func (m *mailbox) Await() bool                                       { return true }
