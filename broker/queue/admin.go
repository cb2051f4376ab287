package queue

import (
	"context"
	"encoding/base64"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

func (q *queue) describe(now time.Time) adminapi.Queue {
	item := adminapi.Queue{Route: q.route.Text(), Ready: q.counts[ready], Delayed: q.counts[delayed], Reserved: q.inflight(), Dead: q.counts[dead]}
	if _, first, ok := q.ready.Min(); ok {
		item.OldestSeconds = float64(max(now.UnixMilli()-first.dueMs, 0)) / 1000
	}
	return item
}

func (d *Domain) census() (s adminapi.QueueStatus, oldest float64) {
	now := d.Clock.Wall()
	for _, b := range d.All {
		s.Parked += uint64(b.Family.parked.Len())
		s.Subscriptions += uint64(b.Family.Len())
		for _, q := range b.Family.queues.Scan {
			item := q.describe(now)
			s.Queues, s.Ready, s.Delayed, s.Reserved, s.Dead = s.Queues+1, s.Ready+item.Ready, s.Delayed+item.Delayed, s.Reserved+item.Reserved, s.Dead+item.Dead
			oldest = max(oldest, item.OldestSeconds)
		}
	}
	return s, oldest
}

// Status is part of domain.Domain.
func (d *Domain) Status(s *adminapi.Status) { s.Queue, _ = d.census() }

// Sample is part of domain.Domain.
func (d *Domain) Sample() {
	s, oldest := d.census()
	d.metrics.Queues.Set(float64(s.Queues))
	d.metrics.Parked.Set(float64(s.Parked))
	d.metrics.OldestSeconds.Set(oldest)
	for state, n := range map[string]uint64{"ready": s.Ready, "delayed": s.Delayed, "reserved": s.Reserved, "dead": s.Dead} {
		d.metrics.Messages.WithLabelValues(state).Set(float64(n))
	}
}

func queuesOf(f *family) domain.Ordered[*queue] { return &f.queues }

// Queues lists queues for the admin interface.
func (d *Domain) Queues(ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.Queue) bool) error {
	return domain.ListTable(ctx, d.Durable, number, yield, queuesOf, func(q *queue) (adminapi.Queue, bool) {
		return q.describe(d.Clock.Wall()), sel.Matches(q.route)
	})
}

// DeadLetters lists dead letters for the admin interface.
func (d *Domain) DeadLetters(ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.DeadLetter) bool) error {
	each := func(q *queue) bool {
		for m := q.deadFrom(0); m.id != 0; m = q.deadFrom(m.id + 1) {
			if body, found := d.Store.Get(m.bodyKey()); found && !yield(adminapi.DeadLetter{
				Route: q.route.Text(), ID: strconv.FormatUint(m.id, 10), Attempts: m.attempts,
				DueAt: time.UnixMilli(m.dueMs).UTC().Format(domain.MilliTime), Body: base64.StdEncoding.EncodeToString(body),
			}) {
				return false
			}
		}
		return true
	}
	return domain.ListTable(ctx, d.Durable, number, each, queuesOf, func(q *queue) (*queue, bool) { return q, sel.Matches(q.route) })
}

// deadFrom takes a turn and returns a copy of the first dead letter from an id on, or the zero message.
func (q *queue) deadFrom(id uint64) (m message) {
	q.family.Do(func() {
		if it := q.dead.Iter(); it.Seek(id) {
			m = *it.Value()
		}
	})
	return m
}

// Retry makes the chosen dead letters of a queue ready again.
func (d *Domain) Retry(ctx context.Context, number uint32, r pattern.Route, chosen func(id uint64) bool) (adminapi.Changed, error) {
	return d.change(ctx, number, r, ready, func(m *message) bool { return m.state == dead && chosen(m.id) })
}

// DropDead removes them.
func (d *Domain) DropDead(ctx context.Context, number uint32, r pattern.Route, chosen func(id uint64) bool) (adminapi.Changed, error) {
	return d.change(ctx, number, r, gone, func(m *message) bool { return m.state == dead && chosen(m.id) })
}

// Purge removes the messages of a queue.
func (d *Domain) Purge(ctx context.Context, number uint32, r pattern.Route) (adminapi.Changed, error) {
	return d.change(ctx, number, r, gone, func(m *message) bool { return m.state != storing && m.state != completing })
}

// change moves the chosen messages of those that a queue has now, in slices with a flush behind each.
func (d *Domain) change(ctx context.Context, number uint32, r pattern.Route, to state, chosen func(*message) bool) (total adminapi.Changed, err error) {
	var from, last uint64
	flush := func(store.Batch) bool { d.Store.Flush(); return true }
	err = domain.Slices(ctx, d.Durable, number, flush, func(f *family) (_ []store.Batch, more bool) {
		q, known := f.queues.Get(r.Path())
		if !known {
			return nil, false
		}
		if from == 0 {
			last, _, _ = q.messages.Max()
		}
		var batch store.Batch
		for range bounds.StorageSliceMax {
			it := q.messages.Iter()
			if more = it.Seek(from) && it.Key() <= last; !more {
				break
			}
			m := it.Value()
			if from = m.id + 1; chosen(m) {
				total.Count, total.Bytes = total.Count+1, total.Bytes+uint64(m.size)
				f.force(m, to, &batch)
			}
		}
		f.Store.Submit(store.Change{Batch: batch})
		f.announce()
		return []store.Batch{batch}, more
	})
	return total, err
}

// force removes a message, or makes it ready without attempts.
func (f *family) force(m *message, to state, batch *store.Batch) {
	if f.move(m, to); to == gone {
		m.erase(batch)
		return
	}
	m.attempts = 0
	m.save(batch, to)
	f.arouse(m.queue)
}
