// Package queue is the queue domain of the broker: durable work that is delivered at least once (queue.md).
//
// Order, state and times of all messages are in memory. Bodies are in the store, and are read by their id on a goroutine of the session
// that gets them.
package queue

import (
	"bytes"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Domain implements domain.Stored and dispatch.QueueHandler.
type Domain struct {
	*domain.Durable[*family]
	metrics *metrics.Queue
	seed    [32]byte // of tokens

	draining atomic.Bool
	bodies   cache

	ids             sync.Mutex
	lastID, idLimit uint64
}

// New returns a domain without queues. Tokens are drawn from the seed.
func New(env domain.Env, m *metrics.Queue, seed [32]byte) *Domain {
	d := &Domain{metrics: m, seed: seed}
	d.Durable = domain.NewDurable(env, domain.Traits{
		Notify: wire.TypeQueueNotify, Subscribed: func(id uint64) domain.Message { return &wire.QueueSubscribeReply{SubscriptionID: id} },
		Cap: wire.CodeQueueSubscriptionLimit, NotAccepted: wire.CodeQueueFull, Lost: wire.CodeQueueBackendError,
		DeadlineMs:    env.Limits.CommandDeadlineQueueMs,
		RequestsTotal: m.RequestsTotal, FailuresTotal: m.FailuresTotal, Latency: m.LatencySeconds,
		Subscriptions: m.Subscriptions, Dropped: m.NotifyDroppedTotal, Ended: m.SubEndedTotal,
	}, d.newFamily)
	return d
}

// idBlock is how many ids one flush sets aside. A start leaves out the rest of the block.
const idBlock = 1 << 16

// nextID returns an id that no crash brings back: the change that has it is done after the flush of its block.
func (d *Domain) nextID() uint64 {
	d.ids.Lock()
	defer d.ids.Unlock()
	if d.lastID++; d.lastID > d.idLimit {
		d.idLimit += idBlock
		var batch store.Batch
		batch.Set(store.QueueIDs.Key(1, "", nil), store.AppendNumbers(nil, d.idLimit))
		d.Store.Submit(store.Change{Batch: batch})
	}
	return d.lastID
}

func seconds(n uint64) time.Duration {
	return time.Duration(min(n, uint64(time.Duration(clock.Never)/time.Second))) * time.Second
}

// Enqueue is.
func (d *Domain) Enqueue(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueEnqueueRequestView) {
	body := bytes.Clone(req.Body)
	d.Execute(s, call, store.Adding, len(req.Route)+len(body), func(f *family, now clock.Instant) {
		f.Serve(now)
		f.enqueue(s, call, r, body, req.Delay)
	})
}

// Reserve is.
func (d *Domain) Reserve(s peer.Session, call peer.Call, sel pattern.Selector, req wire.QueueReserveRequestView) {
	r := &request{time: seconds(req.Reservation), batch: max(int(req.Batch), 1), wait: seconds(min(req.Wait, bounds.QueueWaitSecsMax))}
	r.filed.Selector, r.filed.Value = sel.Clone(), r
	need := store.Reading
	if d.Limits.QueueAttemptsMax > 0 { // the end of each reservation may be a change
		need = store.Removing
	}
	d.Execute(s, call, need, len(req.Selector), func(f *family, now clock.Instant) {
		f.Serve(now)
		r.client, r.call = f.client(s), s.Hold(call)
		f.reserve(r)
	})
}

// Cancel is W-72.
func (d *Domain) Cancel(s peer.Session, call peer.Call) (cancelled bool) {
	b := d.Mailbox(s.Family())
	b.Do(func() { cancelled = b.Family.cancel(b.Family.client(s), call.Label) })
	return cancelled
}

// Extend is Q-09.
func (d *Domain) Extend(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueExtendRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		if m := f.reserved(s, call, r, req.MessageID, req.Token, now); m != nil {
			m.at = now.Add(seconds(req.Reservation))
			f.wheel.Moved(m)
			s.Reply(call, domain.Success)
		}
	})
}

// Complete is.
func (d *Domain) Complete(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueCompleteRequestView) {
	d.Execute(s, call, store.Removing, len(req.Route), func(f *family, now clock.Instant) {
		if m := f.reserved(s, call, r, req.MessageID, req.Token, now); m != nil {
			f.complete(m, f.Hold(s, call))
		}
	})
}

// Subscribe is W-91 to W-93.
func (d *Domain) Subscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.QueueSubscribeRequestView) {
	d.Register(s, call, sel)
}

// Unsubscribe is W-95.
func (d *Domain) Unsubscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.QueueUnsubscribeRequestView) {
	d.Unregister(s, call, sel)
}

// Drain announces the end of the broker. Sessions that end from now on are not held against their messages.
func (d *Domain) Drain() { d.draining.Store(true) }

// Load is part of domain.Stored.
func (d *Domain) Load() error {
	err := d.Store.Each(store.QueueIDs, func(_ store.Key, value []byte) bool {
		_, ok := store.ReadNumbers(value, &d.idLimit)
		return ok
	})
	if err != nil {
		return err
	}
	d.lastID = d.idLimit
	now, wall := d.Clock.Now(), d.Clock.Wall()
	return d.Store.Each(store.QueueMessages, func(k store.Key, value []byte) (right bool) {
		m, right := decode(k, value, now, wall)
		if !right || m.id > d.idLimit {
			return false
		}
		b := d.Mailbox(k.Family)
		b.Do(func() { right = b.Family.load(k.Name, m) })
		return right
	})
}

func (f *family) load(path string, m *message) bool {
	q, known := f.queues.Get(path)
	if !known {
		r, valid := domain.RouteOf(&route.Queue, path)
		if !valid {
			return false
		}
		q = f.create(r)
	}
	stored := m.state
	f.add(q, m)
	f.move(m, stored)
	return true
}

// Check is part of domain.Stored: every message has an id of its own and its body, and every body has its message.
func (d *Domain) Check() (string, error) {
	messages := map[uint64]*message{}
	for _, b := range d.All {
		for _, q := range b.Family.queues.All {
			for id, m := range q.messages.Scan {
				if messages[id] != nil {
					return "", store.Damage(m.key())
				}
				messages[id] = m
			}
		}
	}
	summary := fmt.Sprintf("queue: %d messages", len(messages))
	err := d.Store.Each(store.QueueBodies, func(k store.Key, body []byte) bool {
		id, _ := k.Number()
		m := messages[id]
		delete(messages, id)
		return m != nil && m.queue.family.Number == k.Family && int(m.size) == len(body)
	})
	if err != nil {
		return "", err
	}
	for _, m := range messages {
		return "", store.Damage(m.bodyKey())
	}
	return summary, nil
}
