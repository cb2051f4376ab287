package zmq

import (
	"encoding/binary"
	"fmt"
)

// generatedIDSize is the size of the routing id for an anonymous peer: a zero byte and a counter, as in libzmq.
const generatedIDSize = 5

// router puts the sender's routing id before each incoming message, and sends each message to the peer that its first
// frame names.
type router struct {
	dealer
	routes map[string]*peer // at most one entry for each peer
	lastID uint32
}

func (r *router) screen(id []byte) error {
	if len(id) == generatedIDSize && id[0] == 0 {
		return fmt.Errorf("%w: %q has the form of a generated one", ErrRoutingID, id)
	}
	holder := r.routes[string(id)]
	if holder != nil && holder.link != nil && !holder.retired && !r.options.RouterHandover {
		return fmt.Errorf("%w: another peer has %q", ErrRoutingID, id)
	}
	return nil
}

func (r *router) attach(l *link) error {
	p, id := l.peer, l.conn.Peer().RoutingID
	if err := r.screen(id); err != nil {
		return err
	}
	if len(id) == 0 {
		id = r.generateID()
	}
	if holder := r.routes[string(id)]; holder != nil && holder != p {
		r.evict(holder, fmt.Errorf("%w: a newer peer has taken %q", ErrRoutingID, id))
	}
	if p.routeID != string(id) { // after a redial, the queued messages are for someone else
		r.evict(p, fmt.Errorf("%w: the peer has come back with another one", ErrRoutingID))
	}
	p.routeID, l.routingID = string(id), id
	r.routes[p.routeID] = p
	return nil
}

func (r *router) generateID() []byte {
	for {
		r.lastID++
		if id := binary.BigEndian.AppendUint32([]byte{0}, r.lastID); r.routes[string(id)] == nil {
			return id
		}
	}
}

// evict takes a peer's routing id away, with the messages that were addressed to it.
func (r *router) evict(p *peer, cause error) {
	r.forget(p)
	r.dropUnsent(p.out.clear(), p, cause)
	if p.link != nil {
		r.reset(p.link, cause)
	}
}

// detach keeps the route only where the same peer can return: after Connect, and with an id of its own.
func (r *router) detach(l *link) {
	if !l.peer.dialled || len(l.conn.Peer().RoutingID) == 0 {
		r.evict(l.peer, errPeerLeft)
	}
}

func (r *router) forget(p *peer) {
	delete(r.routes, p.routeID)
	p.routeID = ""
}

func (r *router) send(m Message) error {
	if len(m) < 2 {
		return fmt.Errorf("%w: a ROUTER needs a routing id and at least one more frame", ErrInvalidMessage)
	}
	id, body := m[0], m[1:]
	charge, err := r.measure(body)
	if err != nil {
		return err
	}
	p := r.routes[string(id)]
	known := p != nil && !p.retired
	switch {
	case !known && r.options.RouterMandatory:
		return fmt.Errorf("%w %.255q", ErrNoRoute, id)
	case !known:
		r.drop("NoRoute", &r.dropped.NoRoute, 1, ErrNoRoute)
	case p.out.full() && r.options.RouterMandatory:
		return fmt.Errorf("%w: routing id %q", ErrFull, id)
	default:
		r.offer(p, body, charge)
	}
	return nil
}
