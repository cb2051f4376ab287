package domain

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Turns is what a family uses of its Mailbox.
type Turns interface {
	Do(f func())
	Then(f func())
	Turn() uint64
}

// TextStoreLate is the message of a request whose deadline has passed (E-11).
const TextStoreLate = "the store did not answer in time"

// Base is embedded in the families of a Durable. It has their registrations, the events on the way to those, and the requests that wait for
// the store. It belongs to the lock of the mailbox, except for Shared, Number, Store, Do and uploads.
type Base struct {
	*Shared
	Turns
	Registrations
	Number uint32
	// Store hides that of Shared, so that the quota and the shares of this family apply.
	Store store.Tenant

	uploads chan struct{} // one element for each upload that is being decoded

	index   *subscription.Index[peer.Session]
	events  Fanout[event]
	pending Queue[*Pending] // by deadline; the first is not answered
	writers writers
	readers int
	turn    uint64 // in which budget was given
	budget  int    // pushes that are left of it
}

// event is one NOTIFY for the registrations with after < id <= upTo.
type event struct {
	route       pattern.Route
	value       []byte // begins with the id of the registration
	after, upTo uint64
	offer       *Offer // nil for a push of Notify
	wraps       bool   // it goes on with the registrations up to the offer's last receiver
	taken       bool   // some session had room for it
}

// Offer is a push whose sender learns whether anybody took it.
type Offer struct {
	// Message returns the type and value for a session. The value begins with the id of the registration.
	Message func(to peer.Session) (wire.MessageType, []byte)
	// Receiver, if not nil, limits the push to the first registration with room. The search begins after the id that it
	// points to, which the receiver's id then replaces.
	Receiver *uint64
	// Done is called with the family lock when every registration has been tried.
	Done func(taken bool)
}

//lint:ignore U1000 it is called through the constraint of Durable, which staticcheck does not follow
func (b *Base) base() *Base { return b }

func (b *Base) init(d *Shared, number uint32, turns Turns) {
	b.uploads = make(chan struct{}, bounds.BatchUploadsMax)
	b.Shared, b.Number, b.Turns, b.index = d, number, turns, subscription.New[peer.Session]()
	b.Store = d.Store.For(number)
	b.Registrations = NewRegistrations(&d.common, registrar{b})
}

// Paused is part of Family.
func (b *Base) Paused() bool { return b.events.Len() >= bounds.StorageFanoutJobsMax }

// Due is the part of Family.Due that concerns the base.
func (b *Base) Due() clock.Instant {
	switch {
	case b.events.Len() > 0:
		return 0
	case b.pending.Len() > 0:
		return min((*b.pending.First()).deadline, b.writers.wheel.Next())
	}
	return b.writers.wheel.Next()
}

// fanOut goes on with the events. A turn has one slice for all of them (W-96).
func (b *Base) fanOut() {
	if turn := b.Turn(); turn != b.turn {
		b.turn, b.budget = turn, int(b.Limits.FanoutSliceMax)
	}
	b.budget = b.events.Serve(b.budget, func(e *event, budget int) (left int, finished bool) {
		if left, finished = b.tell(e, budget); finished && e.offer != nil {
			e.offer.Done(e.taken)
		}
		return left, finished
	})
}

func (b *Base) serve(now clock.Instant) {
	b.fanOut()
	b.expireWriters(now)
	for n := 0; n < bounds.StorageSliceMax && b.pending.Len() > 0 && (*b.pending.First()).deadline <= now; n++ {
		p := *b.pending.First()
		p.Take()
		b.common.Requests.replyError(p.Session, p.Call, p.code, TextStoreLate, true)
	}
}

// Notify pushes a message to every registration that matches a route, which it may keep (W-94, W-96).
func (b *Base) Notify(r pattern.Route, message func() Message) {
	if b.subscribed(r) {
		b.begin(event{route: r, value: Encode(message())})
	}
}

// Offer is Notify for an offer.
func (b *Base) Offer(r pattern.Route, o *Offer) {
	switch {
	case !b.subscribed(r):
		o.Done(false)
	case o.Receiver != nil:
		b.begin(event{route: r, offer: o, after: *o.Receiver, wraps: true})
	default:
		b.begin(event{route: r, offer: o})
	}
}

func (b *Base) subscribed(r pattern.Route) bool {
	if b.Len() == 0 {
		return false
	}
	var matches subscription.Matches[peer.Session]
	Match(b.index, &matches, r, 0, b.common.LastID())
	return matches.Next() != nil
}

func (b *Base) begin(e event) {
	e.upTo = b.common.LastID()
	b.events.Push(e)
	b.fanOut()
}

// Notifying reports whether pushes wait for a later slice.
func (b *Base) Notifying() bool { return b.events.Len() > 0 }

// Match is subscription.Index.Match for a route.
func Match[T any](x *subscription.Index[T], m *subscription.Matches[T], r pattern.Route, after, upTo uint64) {
	mask := r.Mask(0)
	x.Match(m, mask.Segments[:mask.Depth], after, upTo)
}

func (b *Base) push(to *Registration, e *event) peer.NotifyResult {
	typ, value := b.traits.Notify, e.value
	if e.offer != nil {
		typ, value = e.offer.Message(to.Value)
	}
	binary.BigEndian.PutUint64(value, to.ID)
	result := to.Value.Notify(typ, value)
	e.taken = e.taken || result == peer.Enqueued
	if result == peer.Full {
		b.common.Dropped.Inc()
	}
	return result
}

// tell continues an event. What follows a push without room is W-83.
func (b *Base) tell(e *event, budget int) (left int, finished bool) {
	info, _ := wire.LookupMessage(b.traits.Notify)
	var matches subscription.Matches[peer.Session]
	for Match(b.index, &matches, e.route, e.after, e.upTo); budget > 0; budget-- {
		to := matches.Next()
		if to == nil && e.wraps {
			e.after, e.upTo, e.wraps = 0, *e.offer.Receiver, false
			return b.tell(e, budget)
		}
		if to == nil {
			return budget - 1, true
		}
		e.after = to.ID
		switch result := b.push(to, e); {
		case result == peer.Enqueued && e.offer != nil && e.offer.Receiver != nil:
			*e.offer.Receiver = to.ID
			return budget - 1, true
		case result != peer.Full || info.Lossy:
		case to.Value.Negotiated():
			b.End(to, wire.CodeSubSlowConsumer, 1, wire.CloseSlowConsumer.Text)
			Match(b.index, &matches, e.route, e.after, e.upTo)
		default:
			to.Value.Close(wire.CloseSlowConsumer)
		}
	}
	return 0, false
}

// registrar implements Registrar. The number of registrations is their only bound.
type registrar struct{ b *Base }

func (registrar) Fits(peer.Session, pattern.Selector) (session, family bool) { return true, true }
func (x registrar) Add(r *Registration)                                      { x.b.index.Add(r) }
func (x registrar) Remove(r *Registration)                                   { x.b.index.Remove(r) }

func (x registrar) Confirm(s peer.Session, call peer.Call, id uint64) bool {
	return s.Reply(call, Encode(x.b.traits.Subscribed(id)))
}

// Submit hands a batch to the store. done runs in a turn of the family; within is that of store.Change.
func (b *Base) Submit(batch store.Batch, within time.Duration, done func()) {
	b.Store.Submit(store.Change{Batch: batch, Within: within, Done: func() { b.Do(done) }})
}

// AfterFlush starts a flush, and postpones a read until that is over. read runs without the lock on a goroutine of its session, so that
// neither the store nor other sessions wait for it.
func (b *Base) AfterFlush(s peer.Session, call peer.Call, read func(call peer.Call)) {
	if reason := b.Store.Refusal(store.Removing); reason != "" {
		b.ReplyError(s, call, b.traits.NotAccepted, reason)
		return
	}
	p := b.Postpone(s, call)
	p.read = read
	b.readers++
	b.Store.Submit(store.Change{Flushed: func() { b.Do(p.resume) }})
}

func (p *Pending) resume() {
	if read := p.read; p.Take() {
		p.base.Then(func() { p.Session.Resume(func() { read(p.Call) }) })
	}
}

// Readers returns how many requests of AfterFlush wait.
func (b *Base) Readers() int { return b.readers }

// Waiting returns about how many requests wait for the store.
func (b *Base) Waiting() int { return b.pending.Len() }

// Pending is a request that waits for the store. At its deadline it is answered as E-11 describes.
type Pending struct {
	Session peer.Session
	Call    peer.Call

	base     *Base
	deadline clock.Instant
	code     wire.Code
	taken    bool
	read     func(call peer.Call) // of AfterFlush; a stalled store does not keep it beyond the deadline
}

// Hold returns a request whose change is about to be submitted.
func (b *Base) Hold(s peer.Session, call peer.Call) *Pending { return b.hold(s, call, b.traits.Lost) }

// Postpone returns a request that starts when the changes before it are done.
func (b *Base) Postpone(s peer.Session, call peer.Call) *Pending {
	return b.hold(s, call, b.traits.NotAccepted)
}

func (b *Base) hold(s peer.Session, call peer.Call, code wire.Code) *Pending {
	p := &Pending{Session: s, Call: s.Hold(call), base: b, code: code, deadline: b.Clock.Now().Add(Ms(b.traits.DeadlineMs))}
	b.pending.Push(p)
	return p
}

// Taken reports whether the request is answered.
func (p *Pending) Taken() bool { return p.taken }

// Take reports whether the request is still to be answered, which the caller then does.
func (p *Pending) Take() bool {
	open := !p.taken
	p.taken = true
	if p.read != nil {
		p.read = nil
		p.base.readers--
	}
	for q := &p.base.pending; q.Len() > 0 && (*q.First()).taken; {
		q.Pop()
	}
	return open
}

// Reply answers the request, unless its deadline has.
func (p *Pending) Reply(value []byte) {
	if p.Take() {
		p.Session.Reply(p.Call, value)
	}
}

// Line has postponed requests that wait for the same thing. The zero value is empty.
type Line []postponed

type postponed struct {
	*Pending
	start func(call peer.Call)
}

// Add puts a request at the end.
func (l *Line) Add(p *Pending, start func(call peer.Call)) {
	if len(*l) == cap(*l) { // however long the disk stalls, the line stays within storage_waiting_max
		*l = slices.DeleteFunc(*l, func(other postponed) bool { return other.taken })
	}
	*l = append(*l, postponed{p, start})
}

// Start empties the line, and starts in order the requests whose deadline has not passed.
func (l *Line) Start() {
	waiting := *l
	*l = nil
	for _, p := range waiting {
		if p.Take() {
			p.start(p.Call)
		}
	}
}
