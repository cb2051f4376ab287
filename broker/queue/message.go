package queue

import (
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
}

func (m *message) charge() int64 { return int64(m.size) + bounds.QueueMessageOverhead }

func (m *message) key() []byte {
	return store.QueueMessages.At(m.queue.family.Number, m.queue.route.Path(), m.id)
}

func (m *message) bodyKey() []byte { return store.QueueBodies.At(m.queue.family.Number, "", m.id) }

// save adds to a batch what a start needs of the message.
func (m *message) save(batch *store.Batch, s state) {
	batch.Set(m.key(), store.AppendNumbers(make([]byte, 0, 16), uint64(m.dueMs), uint64(m.size), uint64(m.attempts), uint64(s)))
}

func (m *message) erase(batch *store.Batch) {
	batch.Delete(m.key())
	batch.Delete(m.bodyKey())
}

func decode(k store.Key, value []byte) (m *message, s state, ok bool) {
	var due, size, attempts, stored uint64
	id, _ := k.Number()
	_, ok = store.ReadNumbers(value, &due, &size, &attempts, &stored)
	return &message{id: id, dueMs: int64(due), size: uint32(size), attempts: uint32(attempts)}, state(stored), ok && id != 0 && stored <= uint64(dead)
}

// add puts a message into a queue as storing.
func (f *family) add(q *queue, m *message) {
	m.queue, m.state = q, storing
	q.messages.Load(m.id, m)
	q.counts[storing]++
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
		delete(f.clients[m.session].reserved, m)
	}
	q.counts[m.state]--
	q.counts[to]++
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
		f.clients[m.session].reserved[m] = struct{}{}
	case gone:
		q.messages.Delete(m.id)
		q.bytes -= m.charge()
		f.indexBytes -= bounds.QueueMessageOverhead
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
		f.takeBack(m)
	}
}

// takeBack ends a reservation without COMPLETE.
func (f *family) takeBack(m *message) {
	f.domain.metrics.ReturnedTotal.Inc()
	if f.Limits.QueueAttemptsMax == 0 {
		f.release(m)
		return
	}
	if m.attempts++; int64(m.attempts) >= f.Limits.QueueAttemptsMax {
		f.move(m, dead)
	} else {
		f.release(m)
	}
	var batch store.Batch
	m.save(&batch, m.state)
	f.Store.Submit(store.Change{Batch: batch, Within: store.Buffered})
}

func (f *family) enqueue(s peer.Session, call peer.Call, r pattern.Route, body []byte, delay time.Duration) {
	m := &message{size: uint32(len(body)), dueMs: f.Clock.Wall().Add(delay).UnixMilli()}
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
	m.save(&batch, first)
	batch.Set(m.bodyKey(), body)
	c, request := f.client(s), f.Hold(s, call)
	c.storing[q] = m
	f.Submit(batch, domain.Ms(f.Limits.QueueLossWindowMs), func() {
		request.Reply(domain.Encode(&wire.QueueEnqueueReply{MessageID: m.id}))
		if f.move(m, first); first == ready {
			f.arouse(q)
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
	case q != nil && int64(q.messages.Len()) >= f.Limits.QueueDepthMax:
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
