//go:build unix

package transport

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// served returns both ends of a real connection of that kind.
func served(t *testing.T, in *Inbound, secure, webSocket bool) (Conn, *rawclient.Client) {
	near, far := socketPair(t)
	below := &stream{Conn: near}
	accepted := &Accepted{Conn: below, stream: below, raw: near}
	if secure {
		o, authority, _ := files(t)
		server, client := joined(t, o, authority, below, far, func(c *tls.Config) { c.DynamicRecordSizingDisabled = true })
		accepted.Conn, far = server, client
	}
	if !webSocket {
		return NewTCP(accepted, bounds.FrameRecvMax, in), rawclient.New(t, far)
	}
	upgraded := make(chan Conn, 1)
	_ = http.Serve(&single{conn: accepted}, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, _ := (&Upgrader{MaxMessage: bounds.FrameRecvMax, Inbound: in}).Upgrade(w, r) // the client notices a failure
		upgraded <- conn
	}))
	client := rawclient.Upgrade(t, far)
	return <-upgraded, client
}

// single is a listener with one connection.
type single struct {
	net.Listener
	conn net.Conn
}

func (s *single) Close() error { return nil }

func (s *single) Accept() (conn net.Conn, err error) {
	if conn, s.conn = s.conn, nil; conn == nil {
		err = net.ErrClosed
	}
	return conn, err
}

// A burst is taken with one system call, and so answered with one, on every kind of connection. Beyond read_ahead_buffers_max it takes more.
func TestBurstIsOneRead(t *testing.T) {
	const messages = 100
	for kind := range 8 {
		secure, webSocket, inUse := kind&1 != 0, kind&2 != 0, int64(bounds.ReadAheadBuffersMax-1+kind/4)
		in := NewInbound(bounds.InboundTotalBytesMax, bounds.FrameRecvMax, nil)
		in.ahead.Store(inUse)
		conn, client := served(t, in, secure, webSocket)
		hooks := establish(t, conn, client)
		payload := bytes.Repeat([]byte{7}, 100)
		client.Raw(bytes.Repeat(client.Framed(payload), messages))
		for range messages {
			if got, err := conn.ReadMessage(); err != nil || !bytes.Equal(got, payload) {
				t.Fatalf("TLS %v, WebSocket %v: %x, %v", secure, webSocket, got, err)
			}
		}
		if (hooks.waiting == 1) != (inUse < bounds.ReadAheadBuffersMax) || in.ahead.Load() != inUse {
			t.Errorf("TLS %v, WebSocket %v: %d reads; %d buffers in use before, %d after", secure, webSocket, hooks.waiting, inUse, in.ahead.Load())
		}
	}
}

func TestBurstIsParsedInPlaceAtEveryAlignment(t *testing.T) {
	const messages = 8
	in := NewInbound(bounds.InboundTotalBytesMax, bounds.FrameRecvMax, nil)
	conn, client := served(t, in, false, false)
	establish(t, conn, client)
	for size := 1; size < smallestBuffer+2*prefixSize; size++ {
		var burst []byte
		for i := range byte(messages) {
			burst = append(burst, framed(bytes.Repeat([]byte{i}, size))...)
		}
		client.Raw(burst)
		for i := range byte(messages) {
			if got, err := conn.ReadMessage(); err != nil || !bytes.Equal(got, bytes.Repeat([]byte{i}, size)) {
				t.Fatalf("message %d of %d bytes: %x, %v", i, size, got, err)
			}
			if size > inlineBuffer && i > 0 && i < messages-1 && in.Used() != 0 {
				t.Fatalf("message %d of %d bytes was copied to a receive buffer", i, size)
			}
		}
		if in.ahead.Load() != 0 {
			t.Fatalf("the last message of %d bytes keeps the read-ahead buffer", size)
		}
	}
}

func TestInvalidLengthInsideABurstIsAViolation(t *testing.T) {
	const most = 2 * inlineBuffer
	for size, want := range map[int]wire.CloseReason{0: wire.CloseBadFrame, most + 1: wire.CloseFrameTooLarge} {
		conn, client := served(t, NewInbound(bounds.InboundTotalBytesMax, bounds.FrameRecvMax, nil), false, false)
		establish(t, conn, client)
		conn.SetMaxMessage(most)
		valid := framed(make([]byte, most))
		client.Raw(bytes.Join([][]byte{valid, valid, framed(make([]byte, size)), valid}, nil))
		for range 2 {
			if _, err := conn.ReadMessage(); err != nil {
				t.Fatal(err)
			}
		}
		var violation *Violation
		if _, err := conn.ReadMessage(); !errors.As(err, &violation) || violation.Reason != want {
			t.Errorf("a length of %d: %v", size, err)
		}
	}
}

func TestUnreadBytesAreGivenBack(t *testing.T) {
	near, far := socketPair(t)
	in := NewInbound(bounds.InboundTotalBytesMax, bounds.FrameRecvMax, nil)
	conn := NewTCP(near, bounds.FrameRecvMax, in)
	establish(t, conn, rawclient.New(t, far))
	rawclient.New(t, far).Raw(bytes.Repeat(framed([]byte{1}), 100))
	if _, err := conn.ReadMessage(); err != nil || in.ahead.Load() != 1 {
		t.Fatalf("%d buffers, %v", in.ahead.Load(), err)
	}
	conn.Abort()
	if conn.Await(); in.ahead.Load() != 0 {
		t.Error("the buffer is still counted")
	}
}

// W-66: a record of TLS that never ends does not keep a session alive.
func TestPartOfARecordIsNotReceived(t *testing.T) {
	conn, client := served(t, NewInbound(bounds.InboundTotalBytesMax, bounds.FrameRecvMax, nil), true, false)
	hooks := establish(t, conn, client)
	below := client.Conn.(*tls.Conn).NetConn()
	rawclient.New(t, below).Hex("17 0303 0100 00")
	_ = closeWrite(below)
	if _, err := conn.ReadMessage(); err == nil || hooks.received != 0 {
		t.Errorf("%d times received, %v", hooks.received, err)
	}
}

// establish passes the first message, and returns the hooks for what follows.
func establish(t *testing.T, conn Conn, client *rawclient.Client) *counter {
	hooks := &counter{}
	conn.Bind(hooks)
	client.Send([]byte{1})
	if _, err := conn.ReadMessage(); err != nil {
		t.Fatal(err)
	}
	*hooks = counter{}
	return hooks
}
