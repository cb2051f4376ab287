package queue

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// family has the queues of one family. It belongs to the lock of its mailbox.
type family struct {
	domain.Base
	domain     *Domain
	queues     btree.Map[string, *queue] // by path
	groups     map[pattern.Mask]*group
	clients    map[uint64]*client // by number of the session
	parked     *subscription.Index[*request]
	parkedOn   map[string]int64 // requests without a wildcard, by path
	aroused    []*queue         // in which messages have become ready in this step
	wheel      domain.Wheel[timed]
	secret     [sha256.Size]byte // from which tokens are drawn
	sequence   uint64            // orders parked requests, and queues in their groups
	indexBytes int64
}

// newFamily is called for one family at a time.
func (d *Domain) newFamily() *family {
	d.seed = sha256.Sum256(d.seed[:])
	return &family{
		domain: d, groups: map[pattern.Mask]*group{}, clients: map[uint64]*client{}, parked: subscription.New[*request](),
		parkedOn: map[string]int64{}, secret: sha256.Sum256(append(d.seed[:], 0)),
	}
}

// token returns one that nobody can guess from others.
func (f *family) token() uint64 {
	f.secret = sha256.Sum256(f.secret[:])
	return binary.BigEndian.Uint64(f.secret[:])
}

// timed is a message, a queue or a parked request.
type timed interface {
	Due() clock.Instant
	Links() *domain.WheelLinks[timed]
	expire(f *family)
}

// deadline is embedded in what is timed.
type deadline struct {
	links domain.WheelLinks[timed]
	at    clock.Instant
}

func (d *deadline) Due() clock.Instant               { return d.at }
func (d *deadline) Links() *domain.WheelLinks[timed] { return &d.links }

type queue struct {
	deadline
	family                *family
	route                 pattern.Route
	messages, ready, dead btree.Map[uint64, *message] // by id, which is their order
	counts                [states]uint64
	bytes                 int64
	members               [groupsPerQueue]member
	joined                uint64 // when, by family.sequence
	aroused               bool
}

func (q *queue) inflight() uint64 { return q.counts[reserved] + q.counts[completing] }

func queueCharge(r pattern.Route) int64 { return bounds.QueueOverhead + int64(len(r.Text())) }

func (f *family) create(r pattern.Route) *queue {
	q := &queue{family: f, route: r}
	f.queues.Set(r.Path(), q)
	f.indexBytes += queueCharge(r)
	q.enrol()
	return q
}

// used begins the idle time of a queue anew.
func (f *family) used(q *queue) {
	if q.messages.Len() > 0 {
		return
	}
	if q.at = f.Clock.Now().Add(seconds(uint64(f.Limits.QueueIdleSecs))); !q.links.Filed() {
		f.wheel.Add(q)
	}
}

// expire is Q-23.
func (q *queue) expire(f *family) {
	if q.messages.Len() == 0 && f.parkedOn[q.route.Path()] == 0 {
		f.queues.Delete(q.route.Path())
		f.indexBytes -= queueCharge(q.route)
		q.withdraw()
	}
}

// arouse notes that a message of the queue has become ready.
func (f *family) arouse(q *queue) {
	if !q.aroused {
		q.aroused, f.aroused = true, append(f.aroused, q)
	}
}

// announce ends a step: parked requests are served, and what they leave is notified.
func (f *family) announce() {
	for _, q := range f.aroused {
		q.aroused = false
		if f.serveParked(q); q.ready.Len() > 0 {
			f.Notify(q.route, func() domain.Message {
				return &wire.QueueNotify{ConcreteRoute: q.route.Text(), Ready: q.counts[ready], Delayed: q.counts[delayed], Inflight: q.inflight()}
			})
		}
	}
	clear(f.aroused)
	f.aroused = f.aroused[:0]
}

// Due is part of domain.Family.
func (f *family) Due() clock.Instant { return min(f.Base.Due(), f.wheel.Next()) }

// Serve is part of domain.DurableFamily. Every operation begins with it.
func (f *family) Serve(now clock.Instant) {
	if f.wheel.Next() > now {
		return
	}
	for x := range f.wheel.Expired(now, bounds.StorageSliceMax) {
		x.expire(f)
	}
	f.announce()
}

// client is what a session has in the domain.
type client struct {
	session  peer.Session
	reserved map[*message]struct{}
	storing  map[*queue]*message // its last ENQUEUE that is not done
	parked   []*request
	behind   []*request // not examined yet, in their order (W-40, W-43)
}

func (f *family) client(s peer.Session) *client {
	c := f.clients[s.Number()]
	if c == nil {
		c = &client{session: s, reserved: map[*message]struct{}{}, storing: map[*queue]*message{}}
		f.clients[s.Number()] = c
	}
	return c
}

// Drop is part of domain.DurableFamily.
func (f *family) Drop(session uint64) {
	c := f.clients[session]
	if c == nil {
		return
	}
	for c.behind = nil; len(c.parked) > 0; {
		f.unpark(c.parked[0])
	}
	for m := range c.reserved {
		f.takeBack(m)
	}
	delete(f.clients, session)
	f.announce()
}
