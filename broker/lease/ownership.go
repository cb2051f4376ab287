package lease

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// stamp is the text of acquired_at, which the grants of one millisecond share. It is 24 bytes in every year
// of four digits.
type stamp struct {
	milliseconds int64
	text         []byte
}

// of returns the text of a time, which is valid until the next call.
func (s *stamp) of(wall time.Time) string {
	if at := wall.UnixMilli(); s.text == nil || at != s.milliseconds {
		s.milliseconds, s.text = at, wall.UTC().AppendFormat(s.text[:0], domain.MilliTime)
	}
	return codec.Alias(s.text)
}

// settle applies what is due at a route before a command of it is executed: the end of its holder, the grants that follow, and
// waiters whose time is over (lease.md section 5 step 7, L-41, L-45). Its frames come before the reply of the command (W-45).
// l is the lease that is held at now, nil if there is none. expired reports that the command found a lease of an open
// session that had expired and was not swept (L-41).
func (f *family) settle(text string, at moment) (l *lease, expired bool) {
	if f.horizon != nil {
		f.settleWithheld(text, at)
	}
	l = f.leases[text]
	expired = l != nil && l.over(at.now) && !l.closed()
	for l != nil && l.over(at.now) {
		f.end(l, at)
		l = f.leases[text]
	}
	if l != nil && l.queue != nil && l.queue.earliest <= at.now {
		all := l.queue.count
		f.timeOut(l.queue, at.now, &all)
	}
	return l, expired
}

// acquire executes steps 7 and 8 of ACQUIRE (L-20 to L-26).
func (f *family) acquire(p peer.Session, call peer.Call, r pattern.Route, owner []byte, ttl uint64, wait uint32, at moment) {
	l, _ := f.settle(r.Text(), at)
	switch {
	case f.horizon.withholds(at.now):
		f.acquireWithheld(p, call, r.Text(), owner, ttl, wait, at)
	case l == nil:
		f.acquireFree(p, call, r, owner, ttl, at)
	case l.ownedBy(p, owner):
		f.answerAcquire(p, call, wire.LeaseGrantKindAlreadyHeld, l.token) // L-22
	case wait == 0:
		f.replyError(p, call, wire.CodeLeaseHeld, wire.TextHeldByOther(l.owner())) // L-23
	default:
		f.enqueue(p, call, l, owner, ttl, wait, at)
	}
}

// acquireFree is L-20 and L-21.
func (f *family) acquireFree(p peer.Session, call peer.Call, r pattern.Route, owner []byte, ttl uint64, at moment) {
	s := f.open(p)
	early := f.encodeEarly(r.Text(), owner, s.holder, at)
	if !f.roomForLease(s, early) {
		f.turnAway(s, p, call, wire.CodeLeaseQueueFull, wire.TextLeaseLimit)
		return
	}
	token, ok := f.nextToken()
	if !ok {
		f.turnAway(s, p, call, wire.CodeLeaseQueueFull, wire.TextLeaseLimit)
		return
	}
	l := f.grant(s, early, token, at.now.Add(seconds(ttl)))
	if f.answerAcquire(p, call, wire.LeaseGrantKindAcquired, token) {
		f.notify(l, at)
		return
	}
	f.takeBack(l, at)
	f.forget(s)
}

// answerAcquire enqueues the reply of an ACQUIRE.
func (f *family) answerAcquire(p peer.Session, call peer.Call, kind wire.LeaseGrantKind, token uint64) bool {
	f.replies.acquire = wire.LeaseAcquireReply{Kind: kind, FencingToken: token}
	return f.reply(p, call, &f.replies.acquire)
}

// roomForLease reports whether the session and the family may get one more lease with that encoded form (L-20).
func (f *family) roomForLease(s *session, early []byte) bool {
	return int64(s.held) < f.limits.LeasesPerSessionMax && int64(f.held) < f.limits.LeasesPerFamilyMax &&
		f.fits(s, int64(len(early))+itemOverhead)
}

// encodeEarly encodes the part of the item that never changes, at its exact size and without a reference to the request (L-61).
func (f *family) encodeEarly(text string, owner []byte, h *holder, at moment) []byte {
	item := wire.LeaseItem{
		Route:             text,
		OwnerID:           codec.Alias(owner), // read before this function returns
		HolderIncarnation: h.incarnation,      // L-13
		AcquiredAt:        f.stamp.of(at.day.Wall()),
	}
	encoded, err := wire.AppendLeaseItemEarly(f.scratch[:0], &item)
	if err != nil {
		// Route and owner passed the bounds of the request, which are not above those of an item.
		panic("lease: an item does not fit its own bounds: " + err.Error())
	}
	f.scratch = encoded
	early := make([]byte, len(encoded))
	copy(early, encoded)
	return early
}

// grant makes the session hold a free route. The caller has checked the bounds; it enqueues the reply and then
// notifies.
func (f *family) grant(s *session, early []byte, token uint64, expiry clock.Instant) *lease {
	l := newLease(early, s.holder, token, expiry)
	l.born = f.pins.leases.generation
	f.leases[l.text] = l
	f.orders.add(l)
	f.expiries.Add(l)
	if l.nextOfSession = s.leases; s.leases != nil {
		s.leases.prevOfSession = l
	}
	s.leases = l
	s.held++
	f.held++
	f.reserve(s, l.charge())
	f.revision++
	f.metrics.m.Held.Inc()
	return l
}

// remove takes a lease out of the held set. The caller notifies and then advances the queue, which stays at the lease.
func (f *family) remove(l *lease) {
	delete(f.leases, l.text)
	f.orders.remove(l)
	f.expiries.Remove(l)
	f.revision++
	l.ended.Store(true)
	f.pins.leases.retire(l.born, l.pinnedBytes())
	s := l.holder.session
	if s == nil {
		return // the session was closed, which settled the accounts
	}
	if l.prevOfSession != nil {
		l.prevOfSession.nextOfSession = l.nextOfSession
	} else {
		s.leases = l.nextOfSession
	}
	if l.nextOfSession != nil {
		l.nextOfSession.prevOfSession = l.prevOfSession
	}
	l.nextOfSession, l.prevOfSession = nil, nil
	s.held--
	f.held--
	f.reserve(s, -l.charge())
	f.metrics.m.Held.Dec()
}

// end is what happens to a lease that ends without a request of its owner: remove, NOTIFY, advance (L-45, L-80).
func (f *family) end(l *lease, at moment) {
	if l.placeholder() {
		f.dropPlaceholder(l)
		f.advance(l, at)
		return
	}
	if !l.closed() {
		f.metrics.expired(at.now.Sub(l.expiry()))
	}
	f.remove(l)
	f.notify(l, at)
	f.advance(l, at)
}

// takeBack removes a grant that could not be delivered: two changes of the held set, each with its NOTIFY (L-81). The caller
// advances.
func (f *family) takeBack(l *lease, at moment) {
	f.notify(l, at)
	f.remove(l)
	f.notify(l, at)
}

// renew executes RENEW (L-40 to L-44).
func (f *family) renew(p peer.Session, call peer.Call, r pattern.Route, owner []byte, token, ttl uint64, at moment) {
	l, expired := f.settle(r.Text(), at)
	switch {
	case expired:
		f.replyError(p, call, wire.CodeLeaseExpired, wire.TextExpired) // L-41
	case l == nil || !l.ownedBy(p, owner):
		f.replyError(p, call, wire.CodeLeaseNotFound, wire.TextNotHeld) // L-40, L-42
	case l.token != token:
		f.metrics.m.FenceRejectsTotal.Inc()
		f.replyError(p, call, wire.CodeLeaseInvalidFence, wire.TextFenced) // L-43
	default:
		l.deadline.Store(int64(at.now.Add(seconds(ttl)))) // L-44
		f.expiries.Moved(l)
		if n := l.renewals.Load(); n != ^uint32(0) {
			l.renewals.Store(n + 1)
		}
		f.replies.renew.FencingToken = l.token
		f.reply(p, call, &f.replies.renew)
	}
}

// ownedBy reports whether session and logical owner are those of the lease, which is held (L-11).
func (l *lease) ownedBy(p peer.Session, owner []byte) bool {
	return l.holder.session.number == p.Number() && l.owner() == string(owner)
}

// release executes RELEASE (L-40 to L-44).
func (f *family) release(p peer.Session, call peer.Call, r pattern.Route, owner []byte, token uint64, at moment) {
	l, expired := f.settle(r.Text(), at)
	switch {
	case expired || l == nil:
		f.reply(p, call, &wire.LeaseReleaseReply{}) // L-40, L-41: success, for any session
	case !l.ownedBy(p, owner):
		f.replyError(p, call, wire.CodeLeaseNotFound, wire.TextNotHeld) // L-42
	case l.token != token:
		f.metrics.m.FenceRejectsTotal.Inc()
		f.replyError(p, call, wire.CodeLeaseInvalidFence, wire.TextFenced) // L-43
	default:
		f.remove(l) // L-44
		f.reply(p, call, &wire.LeaseReleaseReply{})
		f.notify(l, at)
		f.advance(l, at)
	}
}

// query executes QUERY (L-35, L-40 to L-44, L-48).
func (f *family) query(p peer.Session, call peer.Call, r pattern.Route, at moment) {
	l, _ := f.settle(r.Text(), at)
	reply := &f.replies.query
	*reply = wire.LeaseQueryReply{}
	if l != nil {
		*reply = wire.LeaseQueryReply{
			Held: true, OwnerID: l.owner(), TTLRemaining: wholeSeconds(l.expiry().Sub(at.now)), PendingWaiters: uint32(l.queue.pending()),
		}
	}
	f.reply(p, call, reply)
	reply.OwnerID = "" // it belongs to the lease
}

// expire ends leases and waiters that are due, within the budget of looks, which it counts down (L-17, L-18). Waiters that end when
// their lease does count too, because each is notified; the line of one lease is not divided (L-31). It stops early when the family is
// paused by its fan-outs (L-92).
func (f *family) expire(at moment, budget *int) {
	last := f.pushes + f.limits.LeaseSlicePushesMax
	for f.pushes < last && !f.crowded() {
		l, ok := f.expiries.Pop(at.now, budget)
		if !ok {
			break
		}
		before := f.waiting
		f.end(l, at)
		*budget = max(0, *budget-(before-f.waiting))
	}
	for f.timeouts != nil && !f.crowded() {
		w, ok := f.timeouts.Pop(at.now, budget)
		if !ok {
			break
		}
		*budget++ // w is counted when it ends, which may be after others of its line
		f.timeOut(w.queue, at.now, budget)
		if w.queue != nil {
			f.timeouts.Add(w) // it keeps its place, or its turn comes with the next slice
		}
	}
}

// reply enqueues a reply. False: the session is closing (L-81).
func (f *family) reply(p peer.Session, call peer.Call, v domain.Message) bool {
	return p.Reply(call, f.encode(v))
}

// encode encodes a reply into memory of the family, which is valid until the next one.
func (f *family) encode(v domain.Message) []byte {
	f.scratch = domain.Append(f.scratch[:0], v)
	return f.scratch
}

// replyError enqueues an error reply and counts it.
func (f *family) replyError(p peer.Session, call peer.Call, code wire.Code, message string) bool {
	return f.metrics.ReplyError(p, call, code, message)
}

// turnAway refuses what needed the state of s, which open may have made for it, and leaves none behind.
func (f *family) turnAway(s *session, p peer.Session, call peer.Call, code wire.Code, message string) {
	f.forget(s)
	f.replyError(p, call, code, message)
}
