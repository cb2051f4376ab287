package queue

import (
	"math"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// request is a RESERVE or TAKE that is held in its session.
type request struct {
	deadline
	filed      subscription.Registration[*request] // among the parked ones, with its selector
	client     *client
	call       peer.Call
	time, wait time.Duration
	batch      int
	after      *message       // the last ENQUEUE of its session that it must see (ST-04)
	waited     bool           // it has outlasted its command
	terms      terms          // of TAKE
	showsLimit bool           // its deliveries name the limit of attempts
	takes      domain.Payload // the greatest that it may be given
}

func newRequest(reservationSecs uint64, batch uint32, waitSecs uint64) *request {
	return &request{time: seconds(reservationSecs), batch: max(int(batch), 1), wait: seconds(min(waitSecs, bounds.QueueWaitSecsMax))}
}

func (r *request) awaitsStore() bool { return r.after != nil && r.after.state == storing }

func (r *request) routed() bool { return r.filed.Selector.Wildcard() }

func unlabelled(r *request) bool { return r.call.Label == 0 }

func (f *family) reserve(r *request) {
	f.noteInterest(r)
	for q, m := range r.client.storing {
		if r.filed.Selector.Matches(q.route) && (r.after == nil || m.id > r.after.id) {
			r.after = m
		}
	}
	if r.after != nil {
		r.at = f.Clock.Now().Add(domain.Ms(f.Limits.CommandDeadlineQueueMs))
		f.wheel.Add(r)
	}
	r.client.behind = append(r.client.behind, r)
	f.advance(r.client)
	r.waited = true
}

// advance examines the requests of a session that nothing keeps behind any more, until they have taken a slice of messages.
func (f *family) advance(c *client) {
	blocked, end := slices.ContainsFunc(c.parked, unlabelled), f.moves+bounds.StorageSliceMax
	c.behind = slices.DeleteFunc(c.behind, func(r *request) bool {
		if f.moves >= end {
			f.visit(c)
			return false
		}
		waits := r.awaitsStore() || unlabelled(r) && blocked
		if !waits {
			f.wheel.Remove(r)
			f.examine(r)
		}
		blocked = blocked || unlabelled(r) && (waits || r.call.Parked)
		return !waits
	})
}

func (f *family) examine(r *request) {
	s, sel := r.client.session, r.filed.Selector
	switch {
	case r.routed() && f.matching(sel.Masks()) > f.Limits.QueueWildcardQueuesMax:
		f.ReplyError(s, r.call, wire.CodeQueueBadRequest, "the selector matches more than queue_wildcard_queues_max queues")
	case f.credit(r.client) == 0:
		f.ReplyError(s, r.call, wire.CodeQueueFull, "queue_reservations_per_session_max is reached")
	default:
		if answered := f.grant(r, nil); !answered {
			f.await(r)
		}
	}
}

// await parks a request for which nothing is ready, if it may wait.
func (f *family) await(r *request) {
	s, sel := r.client.session, r.filed.Selector
	switch {
	case r.wait == 0:
		s.Reply(r.call, r.emptyReply(0))
	case int64(len(r.client.parked)) >= f.Limits.QueueParkedPerSessionMax:
		f.ReplyError(s, r.call, wire.CodeQueueFull, "queue_parked_per_session_max is reached")
	case f.parkedOn[sel.Path()] >= f.Limits.QueueWaitersPerQueueMax:
		f.ReplyError(s, r.call, wire.CodeQueueFull, "queue_waiters_per_queue_max is reached")
	default:
		f.park(r)
	}
}

// grant answers a request with messages of one queue, or for nil of all that match. It returns false
// if there is none for it, and a parked request then stays parked.
func (f *family) grant(r *request, only *queue) bool {
	taken, cutShort := f.pick(r, only)
	if len(taken) == 0 && !cutShort {
		return false
	}
	waited := f.parkedFor(r)
	if r.call.Parked {
		f.unpark(r)
	}
	deliver := func() { f.deliver(r, taken, waited) }
	if r.waited { // this may be the goroutine of the store, of the domain or of another session
		f.Then(func() { r.client.session.Resume(deliver) })
	} else {
		f.Then(deliver)
	}
	return true
}

// pick reserves the messages of a reply, from each queue once in a round. It sets aside
// those that the session must not get, and is cut short after a slice of them.
func (f *family) pick(r *request, only *queue) (taken []reservation, cutShort bool) {
	now, room, setAside := f.Clock.Now(), r.room(), 0
	for want := min(r.batch, f.credit(r.client)); len(taken) < want && setAside < bounds.StorageSliceMax; {
		q := only
		if q == nil {
			q = f.nextReady(r)
		}
		if q == nil || !q.hasReady(r.takes) {
			break
		}
		m := q.firstReady(r.takes)
		f.domain.metrics.ExaminedTotal.Inc()
		if f.setAside(r, m, now) {
			setAside++
			continue
		}
		x := reservation{message: m, details: m.details}
		if r.showsLimit {
			x.attemptLimit = f.attemptLimit(m)
		}
		x.keepFirst = r.terms.has(keepsLast) && f.onLastAttempt(m)
		size, _ := r.size(x)
		if room -= size; room < 0 {
			break
		}
		m.session, m.token, m.at, m.terms = r.client.session.Number(), f.token(), now.Add(r.time), r.termsFor(x)
		x.token, x.ahead = m.token, m.leadsBacklog()
		taken = append(taken, x)
		q.spendToken(now)
		q.lane(m.payload()).stranding = served
		f.move(m, reserved)
		if r.routed() {
			q.rotate(r.takes)
		}
	}
	return taken, setAside == bounds.StorageSliceMax
}

// setAside takes a ready message out of a request's way, if it has expired before its timer has
// fired, must not be redelivered, is blocked by a review that has not reached it, or would be the
// session's second suspect.
func (f *family) setAside(r *request, m *message, now clock.Instant) bool {
	switch {
	case m.expired(now):
		f.decide(m, expiredFate(*m.details))
	case f.unconfirmedTooOften(m): // its last count arrived while another outcome was being stored
		f.decide(m, unconfirmedFate(*m.details, ""))
	case m.queue.review != nil && m.lined() && !m.queue.atFront(m):
		f.refresh(m)
	case r.terms.has(endsWithSettle) && m.suspect() && r.client.suspects > 0:
		f.enact(m, f.requeued(*m.details, f.jitter(domain.Ms(bounds.QueueSuspectDelayMs)))) // not worth a write
	default:
		return false
	}
	return true
}

// parkedFor returns how long a request has been parked.
func (f *family) parkedFor(r *request) time.Duration {
	if !r.call.Parked {
		return 0
	}
	return r.wait - r.at.Sub(f.Clock.Now())
}

func (f *family) park(r *request) {
	f.sequence++
	r.call, r.filed.ID, r.at = r.client.session.Park(r.call), f.sequence, f.Clock.Now().Add(r.wait)
	r.client.parked = append(r.client.parked, r)
	if f.parked++; !r.client.skipped {
		f.lines[r.takes].Add(&r.filed)
	}
	f.wheel.Add(r)
	if !r.routed() {
		f.parkedOn[r.filed.Selector.Path()]++
	}
}

func (f *family) unpark(r *request) {
	r.client.parked = slices.DeleteFunc(r.client.parked, func(other *request) bool { return other == r })
	f.parked--
	f.lines[r.takes].Remove(&r.filed)
	f.wheel.Remove(r)
	if unlabelled(r) && len(r.client.behind) > 0 {
		f.visit(r.client) // in a step of its own, behind the requests that were parked before
	}
	if path := r.filed.Selector.Path(); f.parkedOn[path] > 1 {
		f.parkedOn[path]--
	} else if delete(f.parkedOn, path); !r.routed() {
		if q, known := f.queues.Get(path); known {
			f.used(q)
		}
	}
}

// serveParked gives the ready messages of a queue to parked requests, first in, first out.
func (f *family) serveParked(q *queue) {
	for r := f.firstParked(q); r != nil; r = f.firstParked(q) {
		if f.hasRoom(r.client) {
			f.grant(r, q)
		} else {
			f.skip(r.client)
		}
	}
}

// firstParked returns the request that has waited longest among those for which a queue has a message, or nil.
func (f *family) firstParked(q *queue) (first *request) {
	var matches subscription.Matches[*request]
	for takes, line := range f.lines {
		if line.Len() == 0 || !q.hasReady(domain.Payload(takes)) {
			continue
		}
		domain.Match(line, &matches, q.route, 0, math.MaxUint64)
		if next := matches.Next(); next != nil && (first == nil || next.ID < first.filed.ID) {
			first = next.Value
		}
	}
	return first
}

// withdraw removes a request that is not examined yet.
func (f *family) withdraw(r *request) {
	r.client.behind = slices.DeleteFunc(r.client.behind, func(other *request) bool { return other == r })
	f.wheel.Remove(r)
	f.visit(r.client)
}

// expire is Q-14, and E-11 for a request that waits for the store.
func (r *request) expire(f *family) {
	if r.call.Parked {
		f.unpark(r)
		r.client.session.Reply(r.call, r.emptyReply(f.parkedFor(r)))
	} else if r.awaitsStore() {
		f.withdraw(r)
		f.ReplyError(r.client.session, r.call, wire.CodeQueueFull, domain.TextStoreLate)
	}
}

func (f *family) cancel(c *client, label uint64) bool {
	named := func(r *request) bool { return r.call.Label == label }
	var r *request
	if at := slices.IndexFunc(c.parked, named); at >= 0 {
		r = c.parked[at]
		f.unpark(r)
	} else if at := slices.IndexFunc(c.behind, named); at >= 0 {
		r = c.behind[at]
		f.withdraw(r)
	} else {
		return false
	}
	f.ReplyError(c.session, r.call, wire.CodeRequestCancelled, wire.TextCancelled)
	return true
}
