package transport

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// prefixSize is the size of the length before each message on TCP.
const prefixSize = 4

// socket is what both transports share: a receive buffer, and a connection whose reads and writes can
// be interrupted for good.
type socket struct {
	nc          net.Conn
	stream      *stream // nc, or what is below it
	in          *Inbound
	buf         growing
	hooks       Hooks
	partial     bool // the read in progress is for the rest of a message
	waited      bool // it has asked the system
	established bool // a message was complete
	plain       bool // it is established, and no layer such as TLS lies above the stream
	readEnds    atomic.Bool
	writeEnds   atomic.Bool
	expired     atomic.Bool // ExpireWrite was called for the write in progress
}

var longAgo = time.Unix(1, 0)

func (s *socket) RemoteAddr() net.Addr { return shownAddress(s.nc.RemoteAddr()) }

// open sets the connection.
func (s *socket) open(nc net.Conn, in *Inbound) {
	if accepted, ok := nc.(*Accepted); ok {
		s.stream = accepted.stream
	} else {
		s.stream = &stream{Conn: nc}
		nc = s.stream
	}
	s.nc, s.in, s.buf.claim.in = nc, in, in
}

// Bind is part of Conn.
func (s *socket) Bind(h Hooks) { s.hooks = h }

// establish notes a complete message.
func (s *socket) establish() {
	if !s.established {
		s.established = true
		accepted, ok := s.nc.(*Accepted)
		s.plain = !ok || accepted.Conn == net.Conn(s.stream)
		s.stream.direct.Store(openDirect(s.stream))
	}
}

func (s *socket) waiting() {
	s.waited = true
	s.hooks.Waiting(s.partial)
}

// read lets the stream call waiting: only the lowest layer knows whether a read has to ask the system. The first message is read
// plainly: the hook cannot write inside a handshake of TLS, and a peer that never completes one keeps the smallest stack.
func (s *socket) read(p []byte, partial bool) (n int, err error) {
	if s.readEnds.Load() {
		return 0, ErrInterrupted
	}
	s.partial, s.waited = partial, false
	if s.established {
		s.stream.reader = s
	} else {
		s.waiting()
	}
	n, err = s.nc.Read(p)
	s.stream.reader = nil
	if n > 0 && s.waited { // not in the stream: a part of a record of TLS is no sign of life
		s.hooks.Received()
	}
	if err != nil && errors.Is(err, os.ErrDeadlineExceeded) {
		err = ErrInterrupted
	}
	return n, err
}

// Write is part of Conn.
func (s *socket) Write(p []byte, timeout time.Duration) (n int, err error) {
	if accepted, ok := s.nc.(*Accepted); ok && timeout > 0 && !s.writeEnds.Load() {
		if n, err = accepted.tryWrite(p); n == len(p) || err != nil {
			return n, err
		}
	}
	more, err := s.writeUntil(p[n:], timeout)
	return n + more, err
}

func (s *socket) writeUntil(p []byte, timeout time.Duration) (int, error) {
	deadline := time.Time{}
	if timeout > 0 {
		s.expired.Store(false)
		deadline = time.Now().Add(timeout)
	}
	// The deadline is before the flags are looked at, and who sets a flag does it the other way round: one of the two sees it.
	if err := s.nc.SetWriteDeadline(deadline); err != nil {
		return 0, err
	}
	switch {
	case s.writeEnds.Load():
		return 0, ErrInterrupted
	case s.expired.Load():
		return 0, ErrTimeout
	}
	n, err := s.nc.Write(p)
	if err != nil && errors.Is(err, os.ErrDeadlineExceeded) {
		err = ErrTimeout
		if s.writeEnds.Load() {
			err = ErrInterrupted
		}
	}
	return n, err
}

// ExpireWrite is part of Conn.
func (s *socket) ExpireWrite() {
	s.expired.Store(true)
	_ = s.nc.SetWriteDeadline(longAgo) // fails only when the connection is closed, and then nothing waits
}

// InterruptWrite is part of Conn.
func (s *socket) InterruptWrite() {
	s.writeEnds.Store(true)
	_ = s.nc.SetWriteDeadline(longAgo) // fails only when the connection is closed, and then nothing waits
}

// InterruptRead is part of Conn.
func (s *socket) InterruptRead() {
	s.readEnds.Store(true)
	_ = s.nc.SetReadDeadline(longAgo)
	s.buf.claim.abort()
}

// EndRead is part of Conn.
func (s *socket) EndRead() { s.buf.release() }

// SetFamily is part of Conn.
func (s *socket) SetFamily(family uint32) { s.buf.claim.setFamily(family) }

// Abort is part of Conn.
func (s *socket) Abort() {
	if accepted, ok := s.nc.(*Accepted); ok {
		accepted.Reset()
		return
	}
	_ = s.nc.Close()
}

// Linger is part of Conn.
func (s *socket) Linger(timeout time.Duration, bytes int) bool {
	if err := closeWrite(s.nc); err != nil {
		s.Abort()
		return PeerClosed(err)
	}
	if s.nc.SetReadDeadline(time.Now().Add(timeout)) != nil {
		s.Abort()
		return false
	}
	buf := GetBuffer(smallestBuffer)
	defer PutBuffer(buf)
	for bytes > 0 {
		n, err := s.nc.Read(buf)
		bytes -= n
		if accepted, ok := s.nc.(*Accepted); ok && err != nil && isTimeout(err) {
			accepted.CloseUnread()
			return false
		}
		if err != nil {
			_ = s.nc.Close()
			return PeerClosed(err)
		}
	}
	_ = s.nc.Close()
	return false
}

// Await is part of Conn.
func (s *socket) Await() bool {
	s.stream.release()
	accepted, ok := s.nc.(*Accepted)
	return ok && accepted.await()
}

// tcpConn is a connection with length-prefixed messages.
type tcpConn struct {
	socket
	max   int // bytes of a message
	start int // first byte of the buffer that belongs to no returned message
	end   int // end of the received bytes
}

// NewTCP returns a connection over nc that accepts messages of at most maxMessage bytes (W-10).
func NewTCP(nc net.Conn, maxMessage int, in *Inbound) Conn {
	c := &tcpConn{max: maxMessage}
	c.open(nc, in)
	return c
}

func (c *tcpConn) Transport() string { return TCP }

// SetMaxMessage is part of Conn.
func (c *tcpConn) SetMaxMessage(n int) { c.max = n }

func (c *tcpConn) HeaderSize(int) int { return prefixSize }

func (c *tcpConn) AppendHeader(dst []byte, payload int) []byte {
	return binary.BigEndian.AppendUint32(dst, uint32(payload))
}

func (c *tcpConn) NextFrame(frames []byte) (payload, rest []byte) {
	end := prefixSize + int(binary.BigEndian.Uint32(frames))
	return frames[prefixSize:end], frames[end:]
}

func (c *tcpConn) AppendPong(dst, _ []byte) []byte                   { return dst }
func (c *tcpConn) AppendClose(dst []byte, _ uint16, _ string) []byte { return dst }

// ReadMessage is part of Conn.
func (c *tcpConn) ReadMessage() ([]byte, error) {
	if c.start == c.end {
		c.start, c.end = 0, 0
		c.buf.release()
		if message := c.nextInPlace(); message != nil {
			return message, nil
		}
	}
	for {
		message, err := c.next()
		if message != nil || err != nil {
			return message, err
		}
		if err := c.fill(); err != nil {
			c.buf.release()
			return nil, err
		}
	}
}

// nextInPlace returns the payload of the next message without copying it out of the stream's buffer, or
// nil. It leaves invalid messages to next. It also leaves the last one, so that a session never keeps one
// of the read_ahead_buffers_max only to execute a request.
func (c *tcpConn) nextInPlace() []byte {
	unread := c.stream.unread
	if !c.plain || len(unread) <= prefixSize || c.readEnds.Load() {
		return nil
	}
	length := int64(binary.BigEndian.Uint32(unread))
	size := prefixSize + length
	if length == 0 || length > int64(c.max) || size >= int64(len(unread)) {
		return nil
	}
	c.stream.unread = unread[size:]
	return unread[prefixSize:size:size]
}

// next returns the payload of the next message when it is complete.
func (c *tcpConn) next() ([]byte, error) {
	received := c.buf.bytes()[c.start:c.end]
	if len(received) < prefixSize {
		return nil, nil
	}
	length := binary.BigEndian.Uint32(received)
	switch {
	case length == 0:
		return nil, &Violation{wire.CloseBadFrame}
	case uint64(length) > uint64(c.max):
		return nil, &Violation{wire.CloseFrameTooLarge}
	}
	size := prefixSize + int(length)
	if len(received) < size {
		return nil, nil
	}
	c.start += size
	c.establish()
	return received[prefixSize:size:size], nil
}

// fill reads more bytes behind the partial message.
func (c *tcpConn) fill() error {
	if c.start > 0 {
		b := c.buf.bytes()
		c.end = copy(b, b[c.start:c.end])
		c.start = 0
	}
	size, limit := len(c.buf.bytes()), c.max+prefixSize
	if size < limit && c.end == size {
		if !c.buf.grow(c.end, limit, c.hooks) {
			return ErrInterrupted
		}
	}
	space := c.buf.bytes()
	if c.plain && c.end >= prefixSize && len(c.stream.unread) > 0 {
		// Copy only the rest of this message, so that nextInPlace finds the following ones.
		space = space[:min(len(space), prefixSize+int(binary.BigEndian.Uint32(space)))]
	}
	n, err := c.read(space[c.end:], c.end > 0)
	if n > 0 {
		c.end += n
		return nil
	}
	if err == io.EOF && c.end == 0 {
		return ErrPeerClosed
	}
	return err
}
