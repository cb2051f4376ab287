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
	item := adminapi.Queue{Route: q.route.Text(), Ready: q.counts[ready], Delayed: q.counts[delayed], Reserved: q.counts.inflight(), Dead: q.counts[dead]}
	if q.ready.Len() > 0 {
		item.OldestSeconds = float64(max(now.UnixMilli()-q.ready.First().lastDueMs(), 0)) / 1000
	}
	return item
}

// Status is part of domain.Domain.
func (d *Domain) Status(status *adminapi.Status) {
	s := &status.Queue
	for _, b := range d.All {
		f := b.Family
		s.Queues, s.Parked, s.Subscriptions = s.Queues+uint64(f.queues.Len()), s.Parked+f.parked, s.Subscriptions+uint64(f.Len())
		s.Ready, s.Delayed = s.Ready+f.counts[ready], s.Delayed+f.counts[delayed]
		s.Reserved, s.Dead = s.Reserved+f.counts.inflight(), s.Dead+f.counts[dead]
	}
}

// oldest returns the largest age of a first ready message. Others get the lock of a family between two slices of its queues.
func (d *Domain) oldest() (age float64) {
	now := d.Clock.Wall()
	for _, b := range d.All {
		for from, more := "", b.Family.counts[ready] > 0; more; {
			from, more = domain.TableSlice(queuesOf(b.Family), from, func(q *queue) { age = max(age, q.describe(now).OldestSeconds) })
			b.Unlock()
			b.Lock()
			b.Yield()
		}
	}
	return age
}

// Sample is part of domain.Domain.
func (d *Domain) Sample() {
	var status adminapi.Status
	d.Status(&status)
	s := status.Queue
	d.metrics.Queues.Set(float64(s.Queues))
	d.metrics.Parked.Set(float64(s.Parked))
	d.metrics.OldestSeconds.Set(d.oldest())
	for state, n := range map[string]uint64{"ready": s.Ready, "delayed": s.Delayed, "reserved": s.Reserved, "dead": s.Dead} {
		d.metrics.Messages.WithLabelValues(state).Set(float64(n))
	}
	var keys, kept uint64
	for _, b := range d.All {
		keys += uint64(len(b.Family.keys))
		kept += b.Family.kept
	}
	d.metrics.Keys.Set(float64(keys))
	d.metrics.Kept.Set(float64(kept))
}

// exportLabels creates the labelled counters at 0, so that a rate shows their first event.
func (d *Domain) exportLabels() {
	for _, label := range settlementLabels {
		d.metrics.SettledTotal.WithLabelValues(label)
	}
	for _, label := range []string{deadOfAttempts, deadOfRejection, deadOfExpiry, deadOfCorruption} {
		d.metrics.DeadLettersTotal.WithLabelValues(label)
	}
}

func queuesOf(f *family) domain.Ordered[*queue] { return f.queues }

// Queues lists queues for the admin interface.
func (d *Domain) Queues(ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.Queue) bool) error {
	return domain.ListTable(ctx, d.Durable, number, yield, queuesOf, func(q *queue) (adminapi.Queue, bool) {
		return q.describe(d.Clock.Wall()), sel.Matches(q.route)
	})
}

// DeadLetters lists dead letters for the admin interface. One that cannot be read is marked as corrupt, so that it can be found and dropped.
func (d *Domain) DeadLetters(ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.DeadLetter) bool) error {
	each := func(q *queue) bool {
		for m, history := q.deadFrom(0); m != nil; m, history = q.deadFrom(m.id + 1) {
			c, found, err := m.read(history, false)
			item := deadLetter(m, history, c)
			if err != nil {
				item.Corrupt, item.Reason = true, unreadable.String()
			}
			if ctx.Err() != nil || (found || item.Corrupt) && !yield(item) {
				return false
			}
		}
		return true
	}
	return domain.ListTable(ctx, d.Durable, number, each, queuesOf, func(q *queue) (*queue, bool) {
		return q, q.dead.Len() > 0 && sel.Matches(q.route)
	})
}

// deadFrom takes a turn and returns the first dead letter from an id on, if there is one.
func (q *queue) deadFrom(id uint64) (m *message, d *details) {
	q.family.Do(func() {
		if it := q.dead.Iter(); it.Seek(id) {
			m = it.Value()
			d = m.details
		}
	})
	return m, d
}

func deadLetter(m *message, d *details, c content) adminapi.DeadLetter {
	format := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(domain.MilliTime) }
	item := adminapi.DeadLetter{
		Route: m.queue.route.Text(), ID: strconv.FormatUint(m.id, 10), Attempts: d.attempts, Reason: c.reason,
		DueAt: format(m.dueMs), SentAt: format(d.sentMs(m.dueMs)), Body: base64.StdEncoding.EncodeToString(c.body),
		Headers: make([]adminapi.MessageHeader, len(c.headers)),
	}
	for i, h := range c.headers {
		item.Headers[i] = adminapi.MessageHeader{Name: h.Key, Value: h.Value}
	}
	return item
}

// operation is what an operator does to messages of a queue.
type operation struct {
	table  func(*queue) *messages
	chosen func(id uint64) bool
	to     state // ready or gone
}

func deadOf(q *queue) *messages { return &q.dead }

// Retry makes the chosen dead letters of a queue ready again.
func (d *Domain) Retry(ctx context.Context, number uint32, r pattern.Route, chosen func(id uint64) bool) (adminapi.Changed, error) {
	return d.change(ctx, number, r, operation{deadOf, chosen, ready})
}

// DropDead removes them.
func (d *Domain) DropDead(ctx context.Context, number uint32, r pattern.Route, chosen func(id uint64) bool) (adminapi.Changed, error) {
	return d.change(ctx, number, r, operation{deadOf, chosen, gone})
}

// Purge removes the messages of a queue.
func (d *Domain) Purge(ctx context.Context, number uint32, r pattern.Route) (adminapi.Changed, error) {
	return d.change(ctx, number, r, operation{func(q *queue) *messages { return &q.messages }, func(uint64) bool { return true }, gone})
}

// change applies an operation to the messages that a queue has now, in slices with a flush behind each. One runs at a time.
func (d *Domain) change(ctx context.Context, number uint32, r pattern.Route, o operation) (total adminapi.Changed, err error) {
	if err := d.Available(store.Removing); err != nil {
		return total, err
	}
	var from, last uint64
	count := func(slice []*message) bool {
		d.Store.Flush()
		for _, m := range slice {
			total.Count, total.Bytes = total.Count+1, total.Bytes+uint64(m.size)
		}
		return true
	}
	err = domain.Slices(ctx, d.Durable, number, count, func(f *family) (_ [][]*message, more bool) {
		q, known := f.queues.Get(r.Path())
		if !known {
			return nil, false
		}
		if from == 0 {
			last, _, _ = o.table(q).Max()
		}
		var slice []*message
		it := o.table(q).Iter()
		more = it.Seek(from) && it.Key() <= last
		for seen := 0; more && seen < bounds.StorageSliceMax; seen++ {
			if m := it.Value(); m.state != storing && !m.erased && o.chosen(m.id) {
				slice = append(slice, m)
			}
			from = it.Key() + 1
			more = it.Next() && it.Key() <= last
		}
		f.force(slice, o.to)
		return [][]*message{slice}, more
	})
	return total, err
}

// force removes messages, or makes dead letters ready. Until that is flushed they are what they were (ST-04).
func (f *family) force(slice []*message, to state) {
	var batch store.Batch
	for _, m := range slice {
		if to == gone {
			m.erase(&batch)
		} else {
			m.save(&batch, ready, m.revived())
		}
	}
	f.Submit(batch, 0, func() {
		for _, m := range slice {
			switch {
			case m.state >= completing: // a late success has overtaken the operator
			case to == ready:
				f.release(m, m.revived())
			default:
				f.move(m, gone)
			}
		}
		f.announce()
	})
}

// revived returns the details of a requeued dead letter: at its original position, without attempts,
// losses and lifetime.
func (d *details) revived() *details {
	return share(details{
		delaySecs: d.delaySecs, maxAttempts: d.maxAttempts, headerBytes: d.headerBytes,
		reasonBytes: d.reasonBytes, cause: d.cause,
	})
}
