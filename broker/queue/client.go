package queue

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// client is what a session has in the domain.
type client struct {
	deadline    // at which it is asked for room again
	session     peer.Session
	reserved    messages
	storing     map[*queue]*message // its last ENQUEUE that is not done
	parked      []*request
	waiters     []*waiter
	behind      []*request // not examined yet, in their order (W-40, W-43)
	skipped     bool       // it had no room, and its parked requests are not in the index
	busy, ended bool
	suspects    int  // among its reservations that end with SETTLE
	lostOthers  bool // it has lost a reservation since it last held none

	interests     map[interestKey]*interest
	interestBytes int
}

func (f *family) client(s peer.Session) *client {
	c := f.clients[s.Number()]
	if c == nil {
		c = &client{session: s, storing: map[*queue]*message{}, interests: map[interestKey]*interest{}}
		f.clients[s.Number()] = c
	}
	return c
}

// attach counts a reservation for its session, if it has one.
func (f *family) attach(m *message) {
	c := f.clients[m.session]
	if c == nil {
		return
	}
	c.reserved.Load(m.id, m)
	if m.settles() && m.suspect() {
		c.suspects++
	}
}

// detach undoes attach.
func (f *family) detach(m *message) {
	c := f.clients[m.session]
	if c == nil {
		return
	}
	c.reserved.Delete(m.id)
	if m.settles() && m.suspect() {
		c.suspects--
	}
	if c.reserved.Len() == 0 {
		c.lostOthers = false
	}
	if c.skipped && f.credit(c) == 1 {
		f.visit(c)
	}
}

// visit leaves work for a client to a later step.
func (f *family) visit(c *client) {
	if !c.busy {
		c.busy = true
		f.busy.Push(c)
	}
}

func (c *client) expire(f *family) { f.visit(c) }

// attend does a bounded part of that work.
func (f *family) attend(c *client) {
	if c.busy = false; c.ended {
		f.dismiss(c)
		return
	}
	if f.advance(c); c.skipped {
		f.readmit(c)
	}
}

// credit returns how many more messages a session may reserve. Resuming kept reservations can take it beyond its limit.
func (f *family) credit(c *client) int {
	return max(int(f.Limits.QueueReservationsPerSessionMax)-c.reserved.Len(), 0)
}

func (f *family) hasRoom(c *client) bool { return f.credit(c) > 0 && !c.session.Congested() }

// skip takes the parked requests of a client out of line, so that it costs the messages that pass it nothing. A session does not report
// that it has room again, so it is asked from time to time.
func (f *family) skip(c *client) {
	c.skipped = true
	for _, r := range c.parked {
		f.lines[r.takes].Remove(&r.filed)
	}
	f.askAgain(c)
}

func (f *family) askAgain(c *client) {
	f.wheel.Remove(c)
	c.at = f.Clock.Now().Add(bounds.QueueParkedRetryMs * time.Millisecond)
	f.wheel.Add(c)
}

// readmit serves one request of a skipped client from what the others have left. When there is nothing, they all get their places back.
func (f *family) readmit(c *client) {
	if len(c.parked) > 0 && !f.hasRoom(c) {
		f.askAgain(c)
		return
	}
	if at := slices.IndexFunc(c.parked, func(r *request) bool { return f.nextReady(r) != nil }); at >= 0 {
		f.grant(c.parked[at], nil)
		f.visit(c)
		return
	}
	c.skipped = false
	for _, r := range c.parked {
		f.lines[r.takes].Add(&r.filed)
	}
}

// Drop is part of domain.DurableFamily.
func (f *family) Drop(session uint64) {
	if c := f.clients[session]; c != nil {
		c.ended = true
		f.dismiss(c)
	}
}

// dismiss ends the requests of a session that has ended, and a slice of its reservations, the oldest messages first.
func (f *family) dismiss(c *client) {
	for _, r := range c.behind {
		f.wheel.Remove(r)
	}
	for _, x := range c.interests {
		f.forgetInterest(x)
	}
	for len(c.waiters) > 0 {
		f.dropWaiter(c.waiters[0])
	}
	for c.behind = nil; len(c.parked) > 0; {
		f.unpark(c.parked[0])
	}
	for range min(c.reserved.Len(), bounds.StorageSliceMax) {
		_, m, _ := c.reserved.Min()
		f.abandon(m)
	}
	if f.wheel.Remove(c); c.reserved.Len() > 0 {
		f.visit(c)
	} else {
		delete(f.clients, c.session.Number())
	}
	f.announce()
}
