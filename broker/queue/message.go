package queue

import (
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// state is where a message is. The numbers of the first three are in the store.
type state uint8

const (
	ready state = iota
	delayed
	dead
	storing // its ENQUEUE is not done, and it cannot be seen (ST-04)
	reserved
	completing // its COMPLETE is not done, and it looks reserved
	gone
	states
)

type message struct {
	deadline       // of its delay or reservation
	queue          *queue
	id             uint64
	dueMs          int64  // Unix time at which it is first ready
	session, token uint64 // of its last reservation
	size, attempts uint32
	state          state
	erased         bool // its removal is submitted, and nothing more of it may be
}

func (m *message) charge() int64 { return int64(m.size) + bounds.QueueMessageOverhead }

func (m *message) key() []byte {
	return store.QueueMessages.At(m.queue.family.Number, m.queue.route.Path(), m.id)
}

func (m *message) bodyKey() []byte { return store.QueueBodies.At(m.queue.family.Number, "", m.id) }

// save adds to a batch what a start needs of the message.
func (m *message) save(batch *store.Batch, s state, delaySecs uint64) {
	batch.Set(m.key(), store.AppendNumbers(make([]byte, 0, 16), uint64(m.dueMs), uint64(m.size), uint64(m.attempts), uint64(s), delaySecs))
}

func (m *message) erase(batch *store.Batch) {
	m.erased = true
	batch.Delete(m.key())
	batch.Delete(m.bodyKey())
}

// decode returns a message in the state that it has at a start. A clock that was set back does not make it wait longer than its delay.
func decode(k store.Key, value []byte, now clock.Instant, wall time.Time) (m *message, ok bool) {
	var due, size, attempts, stored, delaySecs uint64
	id, _ := k.Number()
	rest, ok := store.ReadNumbers(value, &due, &size, &attempts, &stored, &delaySecs)
	if !ok || len(rest) > 0 || id == 0 || size > bounds.RecordValueMax || attempts > math.MaxUint32 || stored > uint64(dead) {
		return nil, false
	}
	m = &message{id: id, dueMs: int64(due), size: uint32(size), attempts: uint32(attempts), state: state(stored)}
	if m.state == delayed {
		if m.at = now.Add(min(time.UnixMilli(m.dueMs).Sub(wall), seconds(delaySecs))); m.at <= now {
			m.state = ready
		}
	}
	return m, true
}

// add puts a message into a queue as storing.
func (f *family) add(q *queue, m *message) {
	m.queue, m.state = q, storing
	q.messages.Load(m.id, m)
	q.counts[storing]++
	f.counts[storing]++
	q.bytes += m.charge()
	f.indexBytes += bounds.QueueMessageOverhead
}

// move changes the state of a message, and every table that follows from it. Its deadline and session are set before.
func (f *family) move(m *message, to state) {
	q := m.queue
	f.wheel.Remove(m)
	switch m.state {
	case ready:
		if q.ready.Delete(m.id); q.ready.Len() == 0 {
			q.leaveGroups()
		}
	case dead:
		q.dead.Delete(m.id)
	case reserved:
		c := f.clients[m.session]
		if c.reserved.Delete(m.id); c.skipped && f.credit(c) == 1 {
			f.visit(c)
		}
	}
	if m.state < completing && to >= completing { // an ENQUEUE that takes the room is flushed behind the COMPLETE (W-40)
		q.bytes -= m.charge()
		f.indexBytes -= bounds.QueueMessageOverhead
	}
	q.counts[m.state]--
	f.counts[m.state]--
	q.counts[to]++
	f.counts[to]++
	f.moves++
	switch m.state = to; to {
	case ready:
		if q.ready.Load(m.id, m); q.ready.Len() == 1 {
			q.joinGroups()
		}
	case dead:
		q.dead.Set(m.id, m)
	case delayed:
		f.wheel.Add(m)
	case reserved:
		f.wheel.Add(m)
		f.clients[m.session].reserved.Load(m.id, m)
	case gone:
		q.messages.Delete(m.id)
		f.used(q)
	}
}

// release makes a message ready. The step ends with announce.
func (f *family) release(m *message) {
	f.move(m, ready)
	f.arouse(m.queue)
}

func (m *message) expire(f *family) {
	if m.state == delayed {
		f.release(m)
	} else {
		f.takeBack(m, true)
	}
}

// takeBack ends a reservation without COMPLETE.
func (f *family) takeBack(m *message, attempted bool) {
	f.domain.metrics.ReturnedTotal.Inc()
	if !attempted || m.erased || f.Limits.QueueAttemptsMax == 0 {
		f.release(m)
		return
	}
	if m.attempts++; int64(m.attempts) >= f.Limits.QueueAttemptsMax {
		f.move(m, dead)
	} else {
		f.release(m)
	}
	var batch store.Batch
	m.save(&batch, m.state, 0)
	f.Store.Submit(store.Change{Batch: batch, Within: store.Buffered})
}

func (f *family) enqueue(s peer.Session, call peer.Call, r pattern.Route, body []byte, delaySecs uint64) {
	delay := seconds(delaySecs)
	m := &message{size: uint32(len(body)), dueMs: f.Clock.Wall().Add(delay).Add(time.Millisecond - 1).UnixMilli()} // never early
	q, known := f.queues.Get(r.Path())
	if bound := f.full(q, r, m); bound != "" {
		f.Decline(s, call, wire.CodeQueueFull, bound+" is reached")
		return
	}
	if !known {
		q = f.create(r.Clone())
	}
	m.id, m.at = f.domain.nextID(), f.Clock.Now().Add(delay)
	f.add(q, m)
	first := ready
	if delay > 0 {
		first = delayed
	}
	batch := make(store.Batch, 0, 2)
	m.save(&batch, first, delaySecs)
	batch.Set(m.bodyKey(), body)
	if first == ready && q.counts[ready]+q.counts[storing] <= shortQueue {
		f.domain.bodies.put(m.id, body)
	}
	c, request := f.client(s), f.Hold(s, call)
	c.storing[q] = m
	f.Submit(batch, domain.Ms(f.Limits.QueueLossWindowMs), func() {
		request.Reply(domain.Encode(&wire.QueueEnqueueReply{MessageID: m.id}))
		if m.at > f.Clock.Now() {
			f.move(m, delayed)
		} else {
			f.release(m)
			f.announce()
		}
		if c.storing[q] == m {
			delete(c.storing, q)
		}
		f.advance(c)
	})
}

// full returns the bound that leaves no room for a message in q, which is nil for a new queue.
func (f *family) full(q *queue, r pattern.Route, m *message) (bound string) {
	index, bytes := f.indexBytes+bounds.QueueMessageOverhead, m.charge()
	if q == nil {
		index += queueCharge(r)
	} else {
		bytes += q.bytes
	}
	switch {
	case q == nil && int64(f.queues.Len()) >= f.Limits.QueuesPerFamilyMax:
		return "queues_per_family_max"
	case q != nil && int64(q.messages.Len())-int64(q.counts[completing]) >= f.Limits.QueueDepthMax:
		return "queue_depth_max"
	case bytes > f.Limits.QueueBytesMax:
		return "queue_bytes_max"
	case index > f.Limits.QueueIndexBytesMax:
		return "queue_index_bytes_max"
	}
	return ""
}

// reserved returns the message of a reservation, or answers why there is none (queue.md section 4, Q-21).
func (f *family) reserved(s peer.Session, call peer.Call, r pattern.Route, id, token uint64, now clock.Instant) *message {
	f.Serve(now)
	q, known := f.queues.Get(r.Path())
	if !known {
		f.Decline(s, call, wire.CodeQueueNotFound, wire.TextQueueNotFound)
		return nil
	}
	notFound := func(call peer.Call) { f.Decline(s, call, wire.CodeQueueMessageNotFound, wire.TextMessageNotFound) }
	switch m, _ := q.messages.Get(id); {
	case m == nil || m.session != s.Number():
		notFound(call)
	case m.state == completing:
		f.AfterFlush(s, call, notFound) // ST-04
	case m.state != reserved || m.at <= now:
		f.Decline(s, call, wire.CodeQueueInflightExpired, wire.TextInflightExpired)
	case m.token != token:
		f.Decline(s, call, wire.CodeQueueInvalidToken, wire.TextInvalidToken)
	default:
		return m
	}
	return nil
}

func (f *family) complete(m *message, request *domain.Pending) {
	f.move(m, completing)
	batch := make(store.Batch, 0, 2)
	m.erase(&batch)
	f.Submit(batch, domain.Ms(f.Limits.QueueLossWindowMs), func() {
		f.move(m, gone)
		request.Reply(domain.Success)
	})
}
