package queue

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// request is a RESERVE that is held in its session.
type request struct {
	deadline
	filed      subscription.Registration[*request] // among the parked ones, with its selector
	client     *client
	call       peer.Call
	time, wait time.Duration
	batch      int
	after      *message // the last ENQUEUE of its session that it must see (ST-04)
	waited     bool     // it has outlasted its command
}

func (r *request) awaitsStore() bool { return r.after != nil && r.after.state == storing }

func (r *request) routed() bool { return r.filed.Selector.Wildcard() }

func unlabelled(r *request) bool { return r.call.Label == 0 }

// The reply without messages, and the bytes of a message beside its route and body.
var (
	nothing      = domain.Encode(&wire.QueueReserveReply{})
	messageFrame = len(domain.Encode(&wire.QueueReservedMessage{}))
	routedFrame  = len(domain.Encode(&wire.QueueRoutedMessage{}))
)

func (f *family) reserve(r *request) {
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
		f.Decline(s, r.call, wire.CodeQueueBadRequest, "the selector matches more than queue_wildcard_queues_max queues")
	case f.credit(r.client) == 0:
		f.Decline(s, r.call, wire.CodeQueueFull, "queue_reservations_per_session_max is reached")
	case f.nextReady(sel) != nil:
		f.grant(r, nil)
	case r.wait == 0:
		s.Reply(r.call, nothing)
	case int64(len(r.client.parked)) >= f.Limits.QueueParkedPerSessionMax:
		f.Decline(s, r.call, wire.CodeQueueFull, "queue_parked_per_session_max is reached")
	case f.parkedOn[sel.Path()] >= f.Limits.QueueWaitersPerQueueMax:
		f.Decline(s, r.call, wire.CodeQueueFull, "queue_waiters_per_queue_max is reached")
	default:
		f.park(r)
	}
}

// reservation is a message on its way to a session.
type reservation struct {
	message *message
	token   uint64
	ahead   bool // the bodies behind it are read with its own
}

// grant reserves messages of one queue, or for nil of all that match, each once in a round.
func (f *family) grant(r *request, only *queue) {
	var taken []reservation
	room, expiry := bounds.ReplyValueMax-len(nothing), f.Clock.Now().Add(r.time)
	for range min(r.batch, f.credit(r.client)) {
		q := only
		if q == nil {
			q = f.nextReady(r.filed.Selector)
		}
		if q == nil || q.ready.Len() == 0 {
			break
		}
		_, m, _ := q.ready.Min()
		f.domain.metrics.ExaminedTotal.Inc()
		if room -= r.size(m); room < 0 {
			break
		}
		m.session, m.token, m.at = r.client.session.Number(), f.token(), expiry
		taken = append(taken, reservation{m, m.token, m.leadsBacklog()})
		if f.move(m, reserved); r.routed() && q.ready.Len() > 0 {
			q.leaveGroups()
			q.joinGroups()
		}
	}
	deliver := func() { f.deliver(r, taken) }
	if r.waited { // this may be the goroutine of the store, of the domain or of another session
		f.Then(func() { r.client.session.Resume(deliver) })
	} else {
		f.Then(deliver)
	}
}

// size returns the bytes of a message in the reply.
func (r *request) size(m *message) int {
	if r.routed() {
		return routedFrame + len(m.queue.route.Text()) + int(m.size)
	}
	return messageFrame + int(m.size)
}

// delivery is the memory of a reply, which is reused.
type delivery struct {
	routed wire.QueueReserveRoutedReply
	plain  wire.QueueReserveReply
	value  []byte
}

var deliveries = sync.Pool{New: func() any { return new(delivery) }}

// deliver reads the bodies and answers, without the lock.
func (f *family) deliver(r *request, taken []reservation) {
	d := deliveries.Get().(*delivery)
	for _, x := range taken {
		m := x.message
		switch body, found := m.body(x.ahead); {
		case !found: // purged, or expired and completed by another, while the disk was slow
		case r.routed():
			d.routed.Messages = append(d.routed.Messages, wire.QueueRoutedMessage{ConcreteRoute: m.queue.route.Text(), MessageID: m.id, Token: x.token, Body: body})
		default:
			d.plain.Messages = append(d.plain.Messages, wire.QueueReservedMessage{MessageID: m.id, Token: x.token, Body: body})
		}
	}
	var reply domain.Message = &d.plain
	if r.routed() {
		reply = &d.routed
	}
	if d.value = domain.Append(d.value[:0], reply); !r.client.session.Reply(r.call, d.value) {
		f.Do(func() { f.undo(taken) })
	}
	d.plain.Messages, d.routed.Messages = emptied(d.plain.Messages), emptied(d.routed.Messages)
	deliveries.Put(d)
}

// emptied keeps the memory of a slice, and none of the bodies to which it points.
func emptied[T any](s []T) []T { return slices.Delete(s, 0, len(s)) }

// undo returns the reservations of a reply that was not taken.
func (f *family) undo(taken []reservation) {
	for _, x := range taken {
		if m := x.message; m.state == reserved && m.token == x.token {
			f.takeBack(m, false)
		}
	}
	f.announce()
}

func (f *family) park(r *request) {
	f.sequence++
	r.call, r.filed.ID, r.at = r.client.session.Park(r.call), f.sequence, f.Clock.Now().Add(r.wait)
	r.client.parked = append(r.client.parked, r)
	if f.parked++; !r.client.skipped {
		f.line.Add(&r.filed)
	}
	f.wheel.Add(r)
	if !r.routed() {
		f.parkedOn[r.filed.Selector.Path()]++
	}
}

func (f *family) unpark(r *request) {
	r.client.parked = slices.DeleteFunc(r.client.parked, func(other *request) bool { return other == r })
	f.parked--
	f.line.Remove(&r.filed)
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
	var matches subscription.Matches[*request]
	for q.ready.Len() > 0 {
		domain.Match(f.line, &matches, q.route, 0, math.MaxUint64)
		next := matches.Next()
		if next == nil {
			return
		}
		if r := next.Value; f.hasRoom(r.client) {
			f.unpark(r)
			f.grant(r, q)
		} else {
			f.skip(r.client)
		}
	}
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
		r.client.session.Reply(r.call, nothing)
	} else if r.awaitsStore() {
		f.withdraw(r)
		f.Decline(r.client.session, r.call, wire.CodeQueueFull, domain.TextStoreLate)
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
	f.Decline(c.session, r.call, wire.CodeRequestCancelled, wire.TextCancelled)
	return true
}
