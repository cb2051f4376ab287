package zmq

import "fmt"

// pattern is the behaviour of a socket type. Its methods run under the socket's lock, and never block.
type pattern interface {
	// vacancy returns an error if the socket takes no further peer.
	vacancy() error
	// screen returns an error if attach would refuse a newcomer with this routing id.
	screen(routingID []byte) error
	// attach accepts or refuses a connection after its handshake.
	attach(*link) error
	// detach is called once for each attached connection, when it takes no more messages.
	detach(*link)
	// exhausted is called when a peer's connection has delivered its last message, and again when the peer is finished.
	exhausted(p *peer, cause error)
	// forget is called when a peer will have no more connections.
	forget(*peer)
	// arrive stores or drops a message, also from a detached connection. An error ends the connection.
	arrive(*link, Message) error
	// send and recv serve the socket's methods of those names. They return errWait to be called again.
	send(Message) error
	recv() (Message, error)
	// recvCancelled is called when Recv returns its context's error.
	recvCancelled()
}

func newPattern(s *Socket) pattern {
	base := dealer{s}
	switch s.config.Type {
	case Push:
		return push{base}
	case Pull:
		return pull{base}
	case Pair:
		return pair{base}
	case Pub:
		return pub{base}
	case XPub:
		return &xpub{pub: pub{base}}
	case Sub, XSub:
		return &sub{dealer: base}
	case Req:
		return &req{dealer: base}
	case Rep:
		return &rep{dealer: base}
	case Router:
		return &router{dealer: base, routes: map[string]*peer{}}
	}
	return base
}

// dealer sends to its peers in turn, and receives from them in turn. The other patterns override parts of it.
type dealer struct{ *Socket }

func (dealer) vacancy() error         { return nil }
func (dealer) attach(*link) error     { return nil }
func (dealer) detach(*link)           {}
func (dealer) forget(*peer)           {}
func (dealer) recvCancelled()         {}
func (dealer) screen([]byte) error    { return nil }
func (dealer) exhausted(*peer, error) {}

func (d dealer) arrive(l *link, m Message) error {
	d.store(l.peer, m)
	return nil
}

func (d dealer) send(m Message) error {
	_, err := d.balance(m)
	return err
}

func (d dealer) recv() (Message, error) {
	m, _, err := d.next()
	return m, err
}

func (s *Socket) unsupported(method string) error {
	return fmt.Errorf("%w: a %s socket has no %s", ErrUnsupported, s.config.Type, method)
}

// push is a dealer that only sends.
type push struct{ dealer }

func (p push) arrive(*link, Message) error {
	p.dropped.Unwanted++
	return nil
}

func (p push) recv() (Message, error) { return nil, p.unsupported("Recv") }

// pull is a dealer that only receives.
type pull struct{ dealer }

func (p pull) send(Message) error { return p.unsupported("Send") }

// pair is a dealer with one peer.
type pair struct{ dealer }

func (p pair) vacancy() error {
	if len(p.targets) > 0 {
		return fmt.Errorf("%w: a PAIR socket has one", ErrTooManyPeers)
	}
	return nil
}

// attach checks again, because another peer may have finished its handshake first.
func (p pair) attach(l *link) error {
	if l.peer.dialled {
		return nil
	}
	return p.vacancy()
}
