package zmq

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/fitzwire/fitz/tools/zmq/zmtp"
)

// link is one connection to a peer. The socket's lock guards the fields after the first group.
type link struct {
	peer   *peer
	conn   *zmtp.Conn
	stream *stream
	life   context.Context // its end closes the connection
	fail   context.CancelCauseFunc

	routingID     []byte // of a ROUTER's peer, which precedes each of its messages; fixed once attached
	subscriptions prefixes
	changes       changes // of a subscriber's subscriptions, which the peer has not been sent
	used          bool    // a message was written, so the connection must be closed gracefully
	writer        waiters // the writing goroutine, while it has nothing to write
}

// converse opens one connection and serves it to its end, whose reason it reports and returns.
func (s *Socket) converse(p *peer, open func(context.Context) (net.Conn, error)) error {
	event := Event{Kind: Failed, Endpoint: p.endpoint}
	l := &link{peer: p}
	l.life, l.fail = context.WithCancelCause(p.life)
	defer l.fail(nil)
	if event.Err = s.establish(l, open, &event); event.Err == nil {
		event.Kind = Connected
		s.report(event)
		event.Kind, event.Err = Disconnected, s.serve(l)
	}
	if event.Kind == Disconnected || !errors.Is(event.Err, ErrClosed) {
		s.warnOfFailure(l, event)
		s.report(event)
	}
	return event.Err
}

// establish makes a connection ready, and adds what it learns to the event.
func (s *Socket) establish(l *link, open func(context.Context) (net.Conn, error), event *Event) error {
	ctx, cancel := context.WithTimeoutCause(l.life, s.options.HandshakeIvl, ErrHandshakeTimeout)
	defer cancel()
	conn, err := open(ctx)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	event.Address = remoteAddress(conn)
	l.stream = &stream{Conn: conn, patience: forever}
	config := s.config
	if config.Type == Router && !l.peer.dialled {
		config.Admit = s.screen
	}
	if l.conn, err = zmtp.Handshake(ctx, l.stream, config); err != nil {
		return err
	}
	event.Peer = l.conn.Peer()
	if err := s.attach(l); err != nil {
		l.conn.Close()
		return err
	}
	if l.routingID != nil {
		event.Peer.RoutingID = append([]byte(nil), l.routingID...)
	}
	return nil
}

// screen refuses a peer before it can send messages, which it would lose with the connection.
func (s *Socket) screen(newcomer zmtp.Peer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pattern.screen(newcomer.RoutingID)
}

func remoteAddress(conn net.Conn) string {
	if address := conn.RemoteAddr(); address != nil {
		return address.String()
	}
	return ""
}

// attach makes a connection the one that takes its peer's messages.
func (s *Socket) attach(l *link) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := l.peer
	if err := context.Cause(l.life); err != nil {
		return err
	}
	if err := s.pattern.attach(l); err != nil {
		return err
	}
	p.link, p.stale = l, p.in.used.messages
	if !p.dialled {
		s.addTarget(p)
	}
	return nil
}

// detach gives a connection no more messages. It needs the lock, and may be called repeatedly.
func (s *Socket) detach(l *link) {
	p := l.peer
	if p.link != l {
		return
	}
	p.link = nil
	l.writer.wake()
	if !p.dialled {
		s.removeTarget(p)
	}
	s.pattern.detach(l)
}

// reset closes a connection at once. It needs the lock.
func (s *Socket) reset(l *link, cause error) {
	l.fail(cause)
	s.detach(l)
}

// serve runs a connection's goroutines, and returns why it has ended. Only the reader ends it: after a failed write,
// the peer's last messages may still be unread.
func (s *Socket) serve(l *link) error {
	var helpers sync.WaitGroup
	var writeError error
	helpers.Go(func() { writeError = s.writeAll(l) })
	helpers.Go(func() {
		<-l.life.Done()
		l.conn.Close()
	})
	if s.options.HeartbeatIvl != forever && l.conn.Peer().Heartbeats {
		l.stream.patience = min(s.options.HeartbeatIvl+s.options.HeartbeatTimeout, forever)
		helpers.Go(func() { s.pingAll(l) })
	}
	l.conn.OnPing = func(ttl time.Duration) { l.stream.ttl = ttl }

	err := s.readAll(l)
	s.mu.Lock()
	s.reset(l, err)
	s.mu.Unlock()
	helpers.Wait()

	cause := context.Cause(l.life)
	if cause == io.EOF && writeError != nil && !errors.Is(writeError, net.ErrClosed) {
		cause = writeError // the kernel reports a reset only once
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	unread := cause == ErrLinger && l.peer.in.used.messages > 0 // so the kernel may hold more
	if l.used && cause != io.EOF || unread {
		s.noteLoss(l.peer, cause)
	}
	s.pattern.exhausted(l.peer, cause)
	return cause
}
