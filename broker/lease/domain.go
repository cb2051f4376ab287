package lease

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"sync"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/dispatch"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Texts for people that no contract fixes.
const (
	textNotAccepted     = "the lease domain is busy"
	textStopped         = "the lease domain was stopped"
	textTooManyJoined   = "too many requests joined this waiter"
	textTooManyListings = "too many unfinished listings: " // and the bound
)

// Options are what a Domain needs.
type Options struct {
	Limits   bounds.Limits
	Families uint32         // that have shares of the broker-wide limits
	Clock    clock.Clock    // nil: the clock of the process
	Lifetime [16]byte       // broker_lifetime_id; its first three bytes tag snapshot ids (L-62)
	Metrics  *metrics.Lease // nil: collectors that are not read
	Log      *slog.Logger   // nil: silent
}

// ErrStopped means that the domain was stopped, so that its inventory is unavailable and not empty (E-12).
var ErrStopped = errors.New("the lease domain was stopped")

// Domain is the lease domain of one broker lifetime: the universes of all families behind the handler that dispatch calls. It is
// safe for concurrent use. It starts no goroutine: Run is the only one it needs.
type Domain struct {
	*domain.Families[*family]
	shared
	clock    clock.Clock
	log      *slog.Logger
	lifetime [16]byte

	pages sync.Pool // *[]byte, memory of LIST replies
}

type mailbox = domain.Mailbox[*family]

var _ dispatch.LeaseHandler = (*Domain)(nil)

// New returns an empty domain (L-03).
func New(o Options) *Domain {
	if o.Clock == nil {
		o.Clock = clock.System()
	}
	if o.Metrics == nil {
		o.Metrics = metrics.NewLease(nil)
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	d := &Domain{clock: o.Clock, log: o.Log, lifetime: o.Lifetime}
	d.limits = o.Limits
	d.orderBatch = orderBatch
	d.metrics = newInstruments(o.Metrics)
	d.snapshots = newSnapshots(&d.limits, o.Families, o.Clock, d.metrics, o.Lifetime)
	d.feed = &domain.Feed{
		Domain: wire.TypeLeaseNotify.DomainNumber(), Cap: wire.CodeLeaseBadRequest, NotAccepted: wire.CodeLeaseQueueFull, Limits: &d.limits,
		Requests: d.metrics.Requests, Kinds: domain.NewKinds(o.Metrics.Subscriptions), Dropped: o.Metrics.NotifyDroppedTotal, Ended: o.Metrics.SubEndedTotal,
	}
	d.Families = domain.NewFamilies(domain.Options[*family]{
		Limits: &d.limits, Clock: o.Clock, Patience: domain.Ms(o.Limits.CommandDeadlineControlMs),
		New: d.newFamily, Serve: d.serve,
	})
	d.pages.New = func() any { return new([]byte) }
	return d
}

func (d *Domain) newFamily(number uint32, b *mailbox) *family {
	f := newFamily(&d.shared, number)
	if d.failover != nil {
		f.horizon = d.failover.newHorizon(number, b)
	}
	return f
}

// moment returns the time for a command that starts now.
func (d *Domain) moment() moment { return moment{d.clock.Now(), d.clock} }

// serve is one turn: a slice of the unfinished fan-outs, then a slice of the due deadlines (L-17, L-18, L-92), then a batch
// of work on the orders.
func (d *Domain) serve(b *mailbox) {
	b.Family.serve()
	budget := int(d.limits.LeaseExpirySliceMax)
	at := d.moment()
	b.Family.expire(at, &budget)
	b.Family.horizon.lower(at.now)
	d.serveOrders(b.Family)
}

// Stop ends the domain (E-12): waiting requests and all later ones are refused, LIST never answers an empty page, registrations of
// negotiated sessions get SUB_ENDED.
func (d *Domain) Stop() {
	if d.Stopped() {
		return
	}
	families := 0
	d.StopAll(func(f *family) {
		f.stop()
		families++
	})
	d.snapshots.stop()
	d.log.Info("lease domain stopped", "families", families)
}

// Disconnect ends what the session cannot use without its connection: its waiters, its registrations and its snapshots. It reports whether
// the session holds leases, which stay until they expire or CloseSession is called. It is called after the session refuses to enqueue.
func (d *Domain) Disconnect(s peer.Session) bool {
	b := d.Find(s.Family())
	if b == nil {
		return false
	}
	b.Lock()
	defer b.Leave()
	return b.Family != nil && b.Family.disconnect(s.Number())
}

// CloseSession ends everything that the session has here (L-80). It is called once, after the session refuses to enqueue. What it
// held is free in one step; notifying and advancing the queues goes on in slices until it returns.
func (d *Domain) CloseSession(s peer.Session) {
	b := d.Find(s.Family())
	if b == nil {
		return
	}
	slice := int(d.limits.LeaseExpirySliceMax)
	b.Lock()
	if b.Family == nil {
		b.Unlock()
		return
	}
	doomed := b.Family.closeSession(s.Number())
	if len(doomed) > slice {
		b.Leave()
		inSegmentOrder(doomed)
		b.Lock()
	} else {
		inSegmentOrder(doomed)
	}
	for b.Family != nil {
		if doomed = b.Family.bury(doomed, slice, d.moment()); len(doomed) == 0 {
			break
		}
		b.Leave()
		runtime.Gosched()
		b.Lock()
		if b.Family != nil && b.Family.crowded() {
			b.Family.serve() // the end of a session does not depend on Run
		}
	}
	b.Leave()
}

// begin counts a request and waits for its turn. False: it was answered, because it was not accepted.
func (d *Domain) begin(s peer.Session, call peer.Call, bytes int) (command, bool) {
	c := command{domain: d, call: call, mailbox: d.Mailbox(s.Family())}
	d.metrics.Requested(call.Type)
	var ok bool
	if c.start, c.at.now, ok = c.mailbox.Enter(bytes); ok {
		c.at.day = d.clock
		c.family = c.mailbox.Family
		return c, true
	}
	d.refuseUnaccepted(s, call)
	return c, false
}

// refuseUnaccepted answers a request that is not executed (E-10, E-12).
func (d *Domain) refuseUnaccepted(s peer.Session, call peer.Call) {
	code, text := wire.CodeLeaseQueueFull, textNotAccepted
	if d.Stopped() {
		text = textStopped
		if call.Type == wire.TypeLeaseList {
			code, text = wire.CodeLeaseTimeout, wire.TextInventoryUnavailable
		}
	}
	d.metrics.ReplyError(s, call, code, text)
}

// command is a request while it executes.
type command struct {
	domain  *Domain
	mailbox *mailbox
	family  *family
	call    peer.Call
	start   clock.Instant
	at      moment
}

func (c *command) end() {
	c.mailbox.Leave()
	c.domain.metrics.Answered(c.call.Type, c.domain.clock.Now().Sub(c.start))
}

// Acquire implements dispatch.LeaseHandler (L-20 to L-26).
func (d *Domain) Acquire(s peer.Session, call peer.Call, r pattern.Route, req wire.LeaseAcquireRequestView) {
	if c, ok := d.beginGrant(s, call, len(req.Route)+len(req.OwnerID), req.TTL); ok {
		defer c.end()
		c.family.acquire(s, call, r, req.OwnerID, req.TTL, req.Wait, c.at)
	}
}

// Renew implements dispatch.LeaseHandler (L-40 to L-46).
func (d *Domain) Renew(s peer.Session, call peer.Call, r pattern.Route, req wire.LeaseRenewRequestView) {
	if c, ok := d.beginGrant(s, call, len(req.Route)+len(req.OwnerID), req.TTL); ok {
		defer c.end()
		c.family.renew(s, call, r, req.OwnerID, req.FencingToken, req.TTL, c.at)
	}
}

// Release implements dispatch.LeaseHandler (L-40 to L-44).
func (d *Domain) Release(s peer.Session, call peer.Call, r pattern.Route, req wire.LeaseReleaseRequestView) {
	if c, ok := d.begin(s, call, len(req.Route)+len(req.OwnerID)); ok {
		defer c.end()
		c.family.release(s, call, r, req.OwnerID, req.FencingToken, c.at)
	}
}

// Query implements dispatch.LeaseHandler (L-35, L-40 to L-44, L-48).
func (d *Domain) Query(s peer.Session, call peer.Call, r pattern.Route, req wire.LeaseQueryRequestView) {
	if c, ok := d.begin(s, call, len(req.Route)); ok {
		defer c.end()
		c.family.query(s, call, r, c.at)
	}
}

// Subscribe implements dispatch.LeaseHandler (L-70, W-91 to W-93).
func (d *Domain) Subscribe(s peer.Session, call peer.Call, sel pattern.Selector, req wire.LeaseSubscribeRequestView) {
	if c, ok := d.begin(s, call, len(req.Selector)); ok {
		defer c.end()
		c.family.subscribe(s, call, sel)
	}
}

// Unsubscribe implements dispatch.LeaseHandler (W-95).
func (d *Domain) Unsubscribe(s peer.Session, call peer.Call, sel pattern.Selector, req wire.LeaseUnsubscribeRequestView) {
	if c, ok := d.begin(s, call, len(req.Selector)); ok {
		defer c.end()
		c.family.unsubscribe(s, call, sel)
	}
}

// Refuse implements dispatch.LeaseHandler: such requests are in the metrics of the domain, too (lease.md section 13).
func (d *Domain) Refuse(s peer.Session, call peer.Call, _ string, code wire.Code, text string) {
	d.metrics.Requested(call.Type)
	d.metrics.ReplyError(s, call, code, text)
}

// Cancel implements dispatch.LeaseHandler (W-70, W-71, W-76). It is never refused and changes nothing but the line, so it does not
// wait for a paused family.
func (d *Domain) Cancel(s peer.Session, call peer.Call) bool {
	b := d.Find(s.Family())
	if b == nil || call.Label == 0 {
		return false
	}
	b.Lock()
	defer b.Leave()
	return b.Family != nil && b.Family.cancel(s.Number(), call, d.moment())
}

// List implements dispatch.LeaseHandler: one page (lease.md section 8).
func (d *Domain) List(s peer.Session, call peer.Call, sel pattern.Selector, req wire.LeaseListRequestView) {
	p := d.newPage(s, int(req.EffectiveLimit()))
	defer d.recycle(&p)
	if req.HasCursor {
		d.nextPage(s, call, sel, req.Cursor, &p)
		return
	}
	c, ok := d.begin(s, call, len(req.Selector))
	if !ok {
		return
	}
	if !c.family.readyToList(sel, c.at.now) {
		c.postpone(s, sel, p.limit)
		return
	}
	p.builtAt = c.at.now
	c.family.list(s, call, sel, &p)
	c.end()
}

// newPage returns an empty page for at most limit items. The caller recycles it.
func (d *Domain) newPage(s peer.Session, limit int) page {
	p := page{
		clock:  d.clock,
		live:   s.LiveInventory(),
		limit:  limit,
		most:   int(d.limits.LeaseListExaminedMax),
		slice:  domain.Ms(d.limits.LeaseListSliceMs),
		buffer: d.pages.Get().(*[]byte),
	}
	p.begin(*p.buffer)
	return p
}

// recycle counts the work of a page and returns its memory to the pool.
func (d *Domain) recycle(p *page) {
	d.metrics.paged(p)
	*p.buffer = p.value
	d.pages.Put(p.buffer)
}

// nextPage builds a page from a kept snapshot, outside the lock of the family (L-93).
func (d *Domain) nextPage(s peer.Session, call peer.Call, sel pattern.Selector, cursor wire.LeaseCursorView, p *page) {
	p.builtAt = d.clock.Now()
	d.metrics.Requested(call.Type)
	kept, position, misuse := d.takeSnapshot(s, sel, cursor, p.builtAt)
	if d.Stopped() { // looked at behind the snapshot: Stop ends it, and what ended because of that was not evicted (E-12)
		d.refuseUnaccepted(s, call)
		return
	}
	if misuse != 0 {
		d.metrics.m.ListCursorMismatchesTotal.WithLabelValues(misuse.String()).Inc()
		d.metrics.Failed(call.Type, wire.CodeLeaseInvalidListCursor)
		s.Refuse(call, wire.CodeLeaseInvalidListCursor, wire.TextInvalidListCursor(misuse.String()))
		return
	}
	d.metrics.m.ListCursorResumesTotal.Inc()
	more := position.fill(p)
	next := wire.LeaseCursor{SnapshotID: cursor.SnapshotID, Offset: cursor.Offset + uint32(p.examined)}
	d.snapshots.proceed(kept, position, next.Offset, more)
	if !s.Reply(call, p.finish(next, more, position.revision)) {
		d.snapshots.drop(next.SnapshotID)
	}
	d.metrics.Answered(call.Type, d.clock.Now().Sub(p.builtAt))
}

// takeSnapshot checks the cursor in the order of lease.md section 8.4.
func (d *Domain) takeSnapshot(s peer.Session, sel pattern.Selector, cursor wire.LeaseCursorView, now clock.Instant,
) (*snapshot, listing, wire.LeaseCursorMisuse) {
	if _, point := sel.Point(); point {
		return nil, listing{}, wire.LeaseCursorMisuseExactSelector // LC-01
	}
	return d.snapshots.take(cursor, s.Family(), s.Number(), sel.Text(), now)
}

// list builds the first page of a listing and keeps its snapshot if there is a second one (L-50 to L-55, L-64). The caller
// has checked readyToList.
func (f *family) list(p peer.Session, call peer.Call, sel pattern.Selector, page *page) {
	if r, point := sel.Point(); point {
		page.examined = 1
		if l := f.leases[r.Text()]; l != nil && l.visible(page.builtAt, f.sequence) {
			page.add(l)
		}
		p.Reply(call, page.finish(wire.LeaseCursor{}, false, f.revision))
		return
	}
	g := listing{trees: f.orders.complete(), masks: sel.Masks(), captured: page.builtAt, sequence: f.sequence, revision: f.revision}
	if !g.fill(page) {
		p.Reply(call, page.finish(wire.LeaseCursor{}, false, f.revision))
		return
	}
	owned := sel.Clone()
	g.masks = owned.Masks()
	g.trees = g.trees.keep(g.masks[g.mask:])
	next, bound := f.snapshots.keep(&snapshot{
		family: f.number, session: p.Number(), selector: owned.Text(), pins: &f.pins, listing: g, offset: uint32(page.examined),
	}, page.builtAt)
	if bound != "" {
		f.metrics.m.ListRefusedTotal.WithLabelValues(bound).Inc()
		page.items = 0 // of the metrics: none is returned
		f.replyError(p, call, wire.CodeLeaseQueueFull, textTooManyListings+bound)
		return
	}
	if !p.Reply(call, page.finish(next, true, f.revision)) {
		f.snapshots.drop(next.SnapshotID)
	}
}

// Inventory yields the leases of a family that match the selector, held at one instant, for the admin interface. Fields that change
// are those of the moment of the call. It holds the lock only to build orders in batches and to take a snapshot; yield may take its
// time. One listing runs at a time; others wait for it. The error is that of ctx or ErrStopped.
func (d *Domain) Inventory(ctx context.Context, number uint32, sel pattern.Selector, yield func(Item) bool) error {
	end, err := d.BeginListing(ctx)
	if err != nil {
		return err
	}
	defer end()
	b := d.Find(number)
	switch {
	case d.Stopped():
		return ErrStopped
	case b == nil:
		return nil
	}
	g, err := d.capture(ctx, b, sel)
	if err != nil {
		return err
	}
	return g.each(ctx, d.clock, yield)
}

// capture takes a snapshot for the admin interface. It builds missing orders itself, and lets commands run between the batches.
func (d *Domain) capture(ctx context.Context, b *mailbox, sel pattern.Selector) (listing, error) {
	b.Lock()
	defer b.Leave()
	for b.Family != nil {
		if g, ok := b.Family.capture(sel, d.clock.Now()); ok {
			return g, nil
		}
		if err := ctx.Err(); err != nil {
			return listing{}, err
		}
		b.Family.buildOrder()
		b.Leave()
		runtime.Gosched()
		b.Lock()
		b.Yield()
	}
	return listing{}, ErrStopped
}

// capture returns a snapshot for the admin interface, or false while an order is incomplete. A point selector needs no order.
func (f *family) capture(sel pattern.Selector, now clock.Instant) (g listing, ok bool) {
	g = listing{masks: sel.Masks(), captured: now, sequence: f.sequence}
	if r, point := sel.Point(); point {
		g.trees[0] = newTree(0, new(ledger))
		if l := f.leases[r.Text()]; l != nil {
			g.trees[0].insert(l, new(hint))
		}
		return g, true
	}
	if !f.needOrders(g.masks, now.Add(adminOrderIdle)) {
		return g, false
	}
	g.trees = f.orders.complete().keep(g.masks)
	return g, true
}

// Capacities are the sizes of tables that must not exist for a session that uses none of their features (invariant 12).
type Capacities struct {
	Labels    int // waiting labelled requests of the session, at least 1 when the table exists
	Waiters   int // waiters of the session, at least 1 when the family has a table of deadlines for them
	Snapshots int // kept snapshots of the broker; its tables exist only with one
	Cursors   int // room for remembered endings of snapshots of the broker
}

// Capacities returns the sizes that concern one session.
func (d *Domain) Capacities(number uint32, session uint64) Capacities {
	var c Capacities
	if b := d.Find(number); b != nil {
		b.Lock()
		c = b.Family.capacities(session)
		b.Unlock()
	}
	d.snapshots.mu.Lock()
	defer d.snapshots.mu.Unlock()
	c.Snapshots, c.Cursors = len(d.snapshots.kept), cap(d.snapshots.order)
	return c
}

func (f *family) capacities(session uint64) (c Capacities) {
	if f == nil {
		return c
	}
	if f.timeouts != nil {
		c.Waiters = 1
	}
	if s := f.sessions[session]; s != nil {
		c.Waiters = max(c.Waiters, s.waiting)
		if s.labels != nil {
			c.Labels = max(1, len(s.labels))
		}
	}
	return c
}
