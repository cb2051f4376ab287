package lease

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// replyCost is what a reply to a postponed LIST counts towards a batch, on top of the leases that
// its page examined.
const replyCost = 16

// postponedList is a LIST that waits for an order to be built (L-50). Its session is read
// meanwhile, so that the session's renewals and heartbeats do not wait with it.
type postponedList struct {
	session  peer.Session
	call     peer.Call // held
	selector pattern.Selector
	limit    int
	came     clock.Instant
}

// readyToList asks for the orders that a LIST needs, and reports whether they are complete.
func (f *family) readyToList(sel pattern.Selector, now clock.Instant) bool {
	if _, point := sel.Point(); point {
		return true
	}
	// An order outlives its snapshots, which are charged only for what they do not share with it (L-66).
	return f.needOrders(sel.Masks(), now.Add(max(orderIdle, f.snapshots.age())))
}

// postpone queues a LIST until its orders are complete, or rejects it if too many wait. It ends the command.
func (c *command) postpone(s peer.Session, sel pattern.Selector, limit int) {
	f := c.family
	// A session whose slots were all taken by listings would not be read, and so lose its leases.
	sessionMax := max(f.limits.SessionInFlightMax/2, 1)
	if int64(f.postponed.Len()) >= f.limits.DomainMailboxMax || f.postponedBy[s.Number()] >= sessionMax {
		f.replyError(s, c.call, wire.CodeLeaseQueueFull, textNotAccepted)
		c.end()
		return
	}
	f.postponed.Push(postponedList{session: s, call: s.Hold(c.call), selector: sel.Clone(), limit: limit, came: c.start})
	f.postponedBy[s.Number()]++
	c.mailbox.Leave()
}

// popPostponed removes the oldest postponed LIST.
func (f *family) popPostponed() postponedList {
	w := f.postponed.Pop()
	number := w.session.Number()
	f.postponedBy[number]--
	if f.postponedBy[number] == 0 {
		delete(f.postponedBy, number)
	}
	return w
}

// serveOrders does one batch of work: it answers postponed listings, oldest first, or else builds.
func (d *Domain) serveOrders(f *family) {
	budget := f.orderBatch
	for budget > 0 && f.postponed.Len() > 0 {
		now := d.clock.Now()
		if !f.readyToList(f.postponed.First().selector, now) {
			break
		}
		w := f.popPostponed()
		p := d.newPage(w.session, w.limit)
		p.builtAt = now
		f.list(w.session, w.call, w.selector, &p)
		d.metrics.Answered(w.call.Type, d.clock.Now().Sub(w.came))
		d.recycle(&p)
		budget -= replyCost + p.examined
	}
	if budget == f.orderBatch {
		f.buildOrder()
	}
	if f.postponed.Len() == 0 {
		f.orders.dropIdle(d.clock.Now())
	}
}

// refusePostponed tells every postponed LIST that the inventory is unavailable (E-12).
func (f *family) refusePostponed() {
	for f.postponed.Len() > 0 {
		w := f.popPostponed()
		f.replyError(w.session, w.call, wire.CodeLeaseTimeout, wire.TextInventoryUnavailable)
	}
}
