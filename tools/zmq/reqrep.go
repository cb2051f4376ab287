package zmq

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
)

// req sends a request to the next peer in turn, and accepts one reply from that peer.
type req struct {
	dealer
	request
	// numbered puts a number into each request's envelope, which its reply must repeat. It is set once a late reply can
	// arrive over a new connection.
	numbered bool
	number   uint32
}

// request is the state of a REQ socket's current request.
type request struct {
	asked     *peer   // nil while there is no request
	envelope  Message // with its delimiter
	answered  bool    // the reply is in the peer's queue
	lost      error   // why the reply cannot arrive any more
	abandoned bool    // a Recv has failed, so Send may replace the request
}

func (r *req) attach(l *link) error {
	l.peer.remote = l.conn.Peer().Type
	return nil
}

func (r *req) send(m Message) error {
	if r.asked != nil && !r.abandoned {
		return fmt.Errorf("%w: a REQ socket must receive the reply before it sends again", ErrState)
	}
	if r.replyOutlivesConnection() {
		if r.asked.remote != Rep { // a ROUTER's program may not expect a longer envelope
			return fmt.Errorf("%w: a REQ socket that binds or has a RoutingID could mistake a ROUTER's late reply",
				ErrState)
		}
		r.numbered = true
	}
	envelope := Message{nil}
	if r.numbered {
		r.number++
		envelope = Message{binary.BigEndian.AppendUint32(nil, r.number), nil}
	}
	m = slices.Concat(envelope, m)
	if _, err := r.measure(m); err != nil {
		return err
	}
	if r.asked != nil {
		r.abandon()
	}
	var err error
	r.asked, err = r.balance(m)
	r.envelope = envelope
	return err
}

// replyOutlivesConnection reports whether a peer has the request, and could answer it over a later connection. libzmq
// does that for a routing id that returns, and from the queue of its own Connect.
func (r *req) replyOutlivesConnection() bool {
	p := r.asked
	pending := p != nil && !r.answered && p.remote != "" && p.out.waiting.size == 0
	return pending && !r.numbered && (!p.dialled || len(r.options.RoutingID) > 0)
}

// abandon makes sure that the current request's reply is never received. Replies have no id unless they are numbered,
// so only a new connection can tell the next one from a late one.
func (r *req) abandon() {
	p := r.asked
	switch {
	case r.answered:
		r.next()
		r.dropped.Unwanted++
	case p.out.waiting.size > 0:
		r.dropped.Unsent += uint64(p.out.clear())
	case p.link != nil && r.lost == nil:
		r.reset(p.link, ErrRequestAbandoned)
	}
	r.request = request{}
	r.receivers.wake()
}

func (r *req) arrive(l *link, m Message) error {
	sent := l.peer == r.asked && l.used && l.peer.out.waiting.size == 0
	size := len(r.envelope)
	if !sent || r.answered || len(m) <= size || !slices.EqualFunc(m[:size], r.envelope, bytes.Equal) {
		r.dropped.Unwanted++
		return nil
	}
	r.answered = true
	r.store(l.peer, m)
	return nil
}

// exhausted fails the request, unless it is still queued for the next connection.
func (r *req) exhausted(p *peer, cause error) {
	if p == r.asked && !r.answered && r.lost == nil && p.out.waiting.size == 0 {
		r.lost = fmt.Errorf("%w, at %s: %w", ErrNoReply, p.endpoint, cause)
		r.receivers.wake()
	}
}

func (r *req) recv() (Message, error) {
	if r.asked == nil {
		return nil, fmt.Errorf("%w: a REQ socket must send a request before it receives", ErrState)
	}
	if r.lost != nil {
		r.abandoned = true
		return nil, r.lost
	}
	m, _, err := r.next()
	if err != nil {
		return nil, err
	}
	m = m[len(r.envelope):]
	r.request = request{}
	return m, nil
}

func (r *req) recvCancelled() { r.abandoned = r.asked != nil }

// rep receives a request, and sends the reply over the connection that brought it.
type rep struct {
	dealer
	envelope Message // of the request, with its delimiter; nil while there is none
	from     *link   // nil if the connection had ended
	// failed lets Recv skip the reply after ErrTooLarge, because a peer's envelope may leave room for none.
	failed bool
}

// envelopeSize returns the number of frames up to the first empty one, or 0 without it.
func envelopeSize(m Message) int {
	return 1 + slices.IndexFunc(m, func(frame []byte) bool { return len(frame) == 0 })
}

func (r *rep) arrive(l *link, m Message) error {
	if size := envelopeSize(m); size == 0 || size == len(m) {
		r.dropped.Unwanted++
		return nil
	}
	r.store(l.peer, m)
	return nil
}

func (r *rep) recv() (Message, error) {
	if r.envelope != nil && !r.failed {
		return nil, fmt.Errorf("%w: a REP socket must send the reply before it receives again", ErrState)
	}
	m, from, err := r.next()
	if err != nil {
		return nil, err
	}
	size := envelopeSize(m)
	*r = rep{dealer: r.dealer, envelope: m[:size], from: from}
	return m[size:], nil
}

func (r *rep) send(m Message) error {
	if r.envelope == nil {
		return fmt.Errorf("%w: a REP socket must receive a request before it sends", ErrState)
	}
	reply := slices.Concat(r.envelope, m)
	charge, err := r.measure(reply)
	if err != nil {
		r.failed = true
		return err
	}
	if from := r.from; from == nil || from.peer.link != from || from.peer.retired {
		r.drop("NoRoute", &r.dropped.NoRoute, 1, errPeerLeft)
	} else {
		r.offer(from.peer, reply, charge)
	}
	*r = rep{dealer: r.dealer}
	return nil
}

// detach drops the queued replies, which the next connection's peer would take for its own.
func (r *rep) detach(l *link) { r.dropUnsent(l.peer.out.clear(), l.peer, errPeerLeft) }
