package quic

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	quicgo "github.com/quic-go/quic-go"

	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// W-16, L-80.
func TestOnlyAnExplicitCloseProvesThatThePeerHasGone(t *testing.T) {
	r := newRig(t)
	l := r.listen(transport.NewSlots(10), defaults)
	for name, end := range map[string]func(*quicgo.Conn, *quicgo.Stream){
		"FIN":              func(_ *quicgo.Conn, s *quicgo.Stream) { _ = s.Close() },
		"RESET_STREAM":     func(_ *quicgo.Conn, s *quicgo.Stream) { s.CancelWrite(7) },
		"CONNECTION_CLOSE": func(c *quicgo.Conn, _ *quicgo.Stream) { _ = c.CloseWithError(7, "") },
	} {
		conn := r.dial()
		s := r.open(conn)
		nc := r.accept(l)
		end(conn, s)
		if _, err := nc.Read(make([]byte, 1)); !transport.PeerClosed(err) {
			t.Errorf("%s is no proof: %v", name, err)
		}
	}

	s := r.open(r.dial())
	nc := r.accept(l)
	nc.(*stream).reset()
	_, _ = s.Read(make([]byte, 1)) // until the client's library has answered
	if _, err := nc.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after the broker's own reset: %v", err)
	}
	for _, lost := range []error{&quicgo.IdleTimeoutError{}, &quicgo.StatelessResetError{}, &quicgo.ApplicationError{}, &quicgo.TransportError{}} {
		if err := socketError(lost); transport.PeerClosed(err) || errors.As(err, new(net.Error)) {
			t.Errorf("%T passes for a close or a deadline", lost)
		}
	}
}

// expectRefusal dials, and wants the connection refused at a limit.
func (r *rig) expectRefusal(bound string) {
	r.Helper()
	_, err := r.dialFrom(r.endpoint(), r.clientTLS(), nil)
	if e, ok := errors.AsType[*quicgo.TransportError](err); !ok || e.ErrorCode != quicgo.ConnectionRefused {
		r.Fatalf("beyond %s: %v", bound, err)
	}
	if got := <-r.refusedAtBound; got != bound {
		r.Fatalf("refused at %s, want %s", got, bound)
	}
}

func TestHandshakesAreLimited(t *testing.T) {
	r := newRig(t)
	slots := transport.NewSlots(10)
	l := r.listen(slots, func(limits *bounds.Limits) { limits.QUICHandshakesMax = 1 })
	reached, resume, result := make(chan struct{}), make(chan struct{}), make(chan error)
	slow, endpoint := r.clientTLS(), r.endpoint()
	slow.VerifyConnection = func(tls.ConnectionState) error {
		close(reached)
		select {
		case <-resume:
		case <-r.ctx.Done():
		}
		return errors.New("not this one")
	}
	go func() {
		_, err := r.dialFrom(endpoint, slow, nil)
		result <- err
	}()
	<-reached
	if slots.Used() != 1 {
		t.Errorf("a handshake takes %d slots", slots.Used())
	}
	r.expectRefusal(transport.BoundHandshakes)
	close(resume)
	<-result
	r.await("the failed handshake is forgotten", func() bool { return slots.Used() == 0 })
	for range 2 { // a completed one is forgotten too
		r.open(r.dial())
		r.accept(l)
	}
}

func TestConnectionsAndStreamsCountAsConnections(t *testing.T) {
	r := newRig(t)
	slots := transport.NewSlots(2)
	slots.Addresses = transport.NewAddresses(3, func() {})
	admission := transport.Listen(r.listen(slots, defaults), slots, transport.NewPreauth(newClock(), 10, 10, nil), nil)
	conn := r.dial()
	var accepted []net.Conn
	for want := 1; want <= 2; want++ {
		r.open(conn)
		nc, err := admission.Accept()
		r.must(err)
		if accepted = append(accepted, nc); slots.Used() != want {
			t.Fatalf("%d streams take %d slots", want, slots.Used())
		}
	}
	r.expectRefusal(transport.BoundConnections)
	for _, nc := range accepted {
		r.must(nc.Close())
	}
	if slots.Used() != 1 {
		t.Errorf("a connection without streams takes %d slots", slots.Used())
	}
	r.must(conn.CloseWithError(0, ""))
	r.await("the slot is free", func() bool { return slots.Used() == 0 })
}

func TestConnectionsOfOneAddressAreLimited(t *testing.T) {
	r := newRig(t)
	slots := transport.NewSlots(10)
	slots.Addresses = transport.NewAddresses(1, func() {})
	r.listen(slots, defaults)
	r.dial()
	r.expectRefusal(transport.BoundConnectionsPerAddress)
}

func TestStreamsAreLimited(t *testing.T) {
	r := newRig(t)
	l := r.listen(transport.NewSlots(10), defaults)
	for range bounds.QUICBacklogMax / bounds.QUICStreamsMax {
		conn, before := r.dial(), len(l.backlog)
		for range bounds.QUICStreamsMax {
			r.open(conn)
		}
		if _, err := conn.OpenStream(); err == nil {
			t.Fatal("a stream beyond quic_streams_max")
		}
		if _, err := conn.OpenUniStream(); err == nil {
			t.Fatal("a unidirectional stream")
		}
		r.await("the streams wait", func() bool { return len(l.backlog) == before+bounds.QUICStreamsMax })
	}
	if _, err := r.open(r.dial()).Read(make([]byte, 1)); !errors.As(err, new(*quicgo.StreamError)) {
		t.Fatalf("beyond the backlog: %v", err)
	}
	if got := <-r.refusedAtBound; got != transport.BoundBacklog {
		t.Errorf("refused at %s", got)
	}
}

func TestConnectionWithoutAStreamIsClosed(t *testing.T) {
	r := newRig(t)
	l := r.listen(transport.NewSlots(10), func(limits *bounds.Limits) { limits.ConnectWaitMs = 4000 })
	unused, used, kept := r.dial(), r.dial(), r.dial()
	r.open(used)
	r.must(r.accept(l).Close())
	r.open(kept)
	r.accept(l)
	r.await("both are closed", func() bool { return unused.Context().Err() != nil && used.Context().Err() != nil })
	for _, conn := range []*quicgo.Conn{unused, used} {
		if _, err := conn.OpenStream(); !closedByPeer(err) {
			t.Errorf("it has ended with %v", err)
		}
	}
	r.must(kept.Context().Err())
}

// Invariant 4. Every stream but one has filled its window, and nobody reads them.
func TestStalledStreamsHoldUpNoOther(t *testing.T) {
	r := newRig(t)
	const window = 1 << 16
	l := r.listen(transport.NewSlots(10), func(limits *bounds.Limits) { limits.QUICWindowBytes = window })
	conn := r.dial()
	for range bounds.QUICStreamsMax - 1 {
		s := r.open(conn)
		r.accept(l)
		_, err := s.Write(make([]byte, window-1))
		r.must(err)
		if err := s.TryWriteAll([]byte{1}); !errors.Is(err, quicgo.ErrWouldBlock) {
			t.Fatalf("a byte beyond quic_window_bytes: %v", err)
		}
	}
	const size = 3 * bounds.QUICStreamsMax * window // more than the connection's window
	s := r.open(conn)
	nc := r.accept(l)
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() {
		_, _ = s.Write(make([]byte, size)) // the reader notices a failure
		_ = s.Close()
	})
	r.must(nc.SetReadDeadline(time.Now().Add(patience / 2)))
	if n, err := io.Copy(io.Discard, nc); n != size || err != nil {
		s.CancelWrite(0)
		t.Fatalf("%d of %d bytes have passed the stalled streams: %v", n, size, err)
	}
}

// Sessions interrupt their reads and writes with deadlines.
func TestDeadlineLeavesAStreamUsable(t *testing.T) {
	r := newRig(t)
	l := r.listen(transport.NewSlots(10), defaults)
	s := r.open(r.dial())
	nc := r.accept(l)
	r.must(nc.SetReadDeadline(time.Unix(1, 0)))
	if _, err := nc.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal(err)
	}
	_, err := nc.Write([]byte("last"))
	r.must(errors.Join(err, nc.Close()))
	if got, err := io.ReadAll(s); string(got) != "last" || err != nil {
		t.Errorf("the client has read %q: %v", got, err)
	}
}

// W-15: without a ticket there is no key for 0-RTT data.
func TestNoSessionIsResumed(t *testing.T) {
	r := newRig(t)
	l := r.listen(transport.NewSlots(10), defaults)
	secure := r.clientTLS()
	secure.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	for range 2 {
		conn, err := r.endpoint().DialEarly(r.ctx, l.Addr(), secure, nil)
		r.must(err)
		s := r.open(conn)
		r.must(r.accept(l).Close())
		_, err = io.ReadAll(s) // a ticket would have come before this end
		r.must(err)
		if state := conn.ConnectionState(); state.Used0RTT || state.TLS.DidResume {
			t.Errorf("0-RTT: %v, resumed: %v", state.Used0RTT, state.TLS.DidResume)
		}
	}
}
