package lease

import (
	"encoding/binary"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// subscribe executes SUBSCRIBE (L-70).
func (f *family) subscribe(p peer.Session, call peer.Call, sel pattern.Selector) {
	s := f.open(p)
	f.registrations.Subscribe(p, call, sel)
	f.forget(s)
}

// unsubscribe executes UNSUBSCRIBE (W-95).
func (f *family) unsubscribe(p peer.Session, call peer.Call, sel pattern.Selector) {
	f.registrations.Remove(f.registrations.ByText(p.Number(), sel.Text()))
	f.reply(p, call, &wire.LeaseUnsubscribeReply{})
}

// registrationCharge is what a registration counts for lease_session_bytes_max and lease_family_bytes_max.
func registrationCharge(sel pattern.Selector) int64 { return int64(len(sel.Text())) + itemOverhead }

// Fits is part of domain.Registrar.
func (f *family) Fits(p peer.Session, sel pattern.Selector) (session, family bool) {
	charge := registrationCharge(sel)
	return f.sessions[p.Number()].bytes+charge <= f.limits.LeaseSessionBytesMax, f.bytes+charge <= f.limits.LeaseFamilyBytesMax
}

// Add is part of domain.Registrar.
func (f *family) Add(r *domain.Registration) {
	if f.index == nil {
		f.index = subscription.New[peer.Session]()
	}
	f.index.Add(r)
	f.reserve(f.sessions[r.Value.Number()], registrationCharge(r.Selector))
}

// Remove is part of domain.Registrar.
func (f *family) Remove(r *domain.Registration) {
	f.index.Remove(r)
	f.reserve(f.sessions[r.Value.Number()], -registrationCharge(r.Selector))
}

// Confirm is part of domain.Registrar.
func (f *family) Confirm(p peer.Session, call peer.Call, id uint64) bool {
	f.replies.subscribe.SubscriptionID = id
	return f.reply(p, call, &f.replies.subscribe)
}

// EndLost is part of domain.Family.
func (f *family) EndLost(p peer.Session) { f.registrations.EndLost(p) }

// job is the rest of a fan-out that did not fit into one slice (L-92). It keeps no list of targets: the index yields them in
// order of their ids, so that the last one notified is enough. Registrations that were made after the change are above upTo;
// removed ones are not found any more.
type job struct {
	lease    *lease
	revision uint64 // of the change
	held     bool   // the lease was granted; false: it ended
	ttl      uint64 // seconds that it was granted for
	after    uint64 // last registration notified
	upTo     uint64 // last registration that existed at the change
}

// appendChanged appends the value of CHANGED. The item is the one that was encoded at the grant (L-61, LI-06).
func (j *job) appendChanged(dst []byte, id uint64) []byte {
	if !j.held {
		return append(wire.AppendLeaseChangedHead(dst, id, j.revision, wire.LeaseChangeKindReleased), j.lease.encodedRoute()...)
	}
	dst = append(wire.AppendLeaseChangedHead(dst, id, j.revision, wire.LeaseChangeKindHeld), j.lease.early...)
	return wire.AppendLeaseItemLate(dst, j.ttl, 0)
}

// Due is part of domain.Family.
func (f *family) Due() clock.Instant {
	if f.fanout.Len() > 0 || f.postponed.Len() > 0 {
		return 0
	}
	next := min(f.expiries.Next(), f.horizon.due(), f.orders.due())
	if f.timeouts != nil {
		next = min(next, f.timeouts.Next())
	}
	return next
}

// Paused reports whether so many fan-outs are unfinished that the family takes no further command (lease_fanout_jobs_max).
func (f *family) Paused() bool { return int64(f.fanout.Len()) > f.limits.LeaseFanoutJobsMax }

// crowded reports whether what happens by itself, the end of many leases, must wait for fan-outs. It leaves the commands of sessions half of
// lease_fanout_jobs_max, so that they are not held up.
func (f *family) crowded() bool { return int64(f.fanout.Len()) > f.limits.LeaseFanoutJobsMax/2 }

// notify sends every matching registration the change of the held set at the route of l (L-71). While earlier fan-outs are
// unfinished it lines up behind them, so that every registration sees the changes in their order (W-45, LI-07). It is called right
// after the change.
func (f *family) notify(l *lease, at moment) {
	if f.registrations.Len() == 0 {
		return
	}
	j := job{lease: l, revision: f.revision, held: !l.ended.Load(), ttl: wholeSeconds(l.expiry().Sub(at.now)), upTo: f.feed.LastID()}
	if f.fanout.Len() > 0 {
		f.fanout.Push(j)
		return
	}
	if _, finished := f.tell(&j, int(f.limits.FanoutSliceMax)); !finished {
		f.fanout.Push(j)
	}
}

// serve continues the unfinished fan-outs in their order, by at most one slice of notifications (L-92).
func (f *family) serve() { f.fanout.Serve(int(f.limits.LeaseSlicePushesMax), f.tell) }

// tell notifies at most budget targets of the job. It returns what is left of the budget and whether the job is finished.
func (f *family) tell(j *job, budget int) (int, bool) {
	var m subscription.Matches[peer.Session]
	before := f.index.Work()
	segments := j.lease.segments()
	f.index.Match(&m, segments[:], j.after, j.upTo)
	finished := true
	var out pushes
	for r := m.Next(); r != nil; r = m.Next() {
		if budget == 0 {
			finished = false
			break
		}
		budget--
		f.pushes++
		j.after = r.ID
		if !f.tellOne(r, j, &out) {
			f.index.Match(&m, segments[:], j.after, j.upTo) // the registration is gone
		}
	}
	f.metrics.m.NotifySentTotal.Add(float64(out.sent))
	f.metrics.matched(before, f.index.Work())
	return budget, finished
}

// pushes is what the targets of one call of tell share.
type pushes struct {
	encoded wire.MessageType // of the value in scratch, which begins with the id of the registration
	sent    int
}

// tellOne enqueues one push, in the form that the session has now (LI-05). One that finds no room ends the registration, or the session if
// it cannot be notified (W-83). It reports false when the registration was removed.
func (f *family) tellOne(r *domain.Registration, j *job, out *pushes) bool {
	p := r.Value
	typ := wire.TypeLeaseNotify
	if p.LiveInventory() {
		typ = wire.TypeLeaseChanged
	}
	switch typ {
	case out.encoded:
		binary.BigEndian.PutUint64(f.scratch, r.ID)
	case wire.TypeLeaseChanged:
		f.scratch = j.appendChanged(f.scratch[:0], r.ID)
	default:
		f.scratch = wire.AppendLeaseNotifyEncoded(f.scratch[:0], r.ID, j.lease.encodedRoute())
	}
	out.encoded = typ
	switch p.Notify(typ, f.scratch) {
	case peer.Enqueued:
		out.sent++
	case peer.Full:
		f.metrics.m.NotifyDroppedTotal.Inc()
		if !p.Negotiated() {
			p.Close(wire.CloseSlowConsumer)
			break
		}
		f.registrations.End(r, wire.CodeSubSlowConsumer, 1, wire.CloseSlowConsumer.Text)
		return false
	case peer.Closing: // CloseSession or EndLost follows
	}
	return true
}
