package queue

import (
	"cmp"
	"context"
	"encoding/base64"
	"io"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

func (q *queue) describe(now time.Time) adminapi.Queue {
	item := adminapi.Queue{Route: q.route.Text(), Ready: q.counts[ready], Delayed: q.counts[delayed], Reserved: q.counts.inflight(), Dead: q.counts[dead]}
	item.Sent, item.Removed, item.Failing = q.sent, q.removed, q.failing()
	q.describeControl(&item)
	for p := range domain.Payloads {
		if l := q.lane(p); l != nil {
			for m := range l.heads { // so that a starved priority shows
				item.OldestSeconds = max(item.OldestSeconds, float64(now.UnixMilli()-m.lastDueMs())/1000)
			}
		}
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
		s.Blocked += f.counts[blocked]
		s.Paused += uint64(f.paused)
	}
}

// FamiliesWithDeadLetters returns the numbers of the families that have dead letters, in ascending order.
func (d *Domain) FamiliesWithDeadLetters() (numbers []uint32) {
	for number, b := range d.All {
		if b.Family.counts[dead] > 0 {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// oldest returns the largest age of a first ready message in a queue that is not paused. Others get
// the lock of a family between two slices of its queues.
func (d *Domain) oldest() (age float64) {
	now := d.Clock.Wall()
	for _, b := range d.All {
		for from, more := "", b.Family.counts[ready] > 0; more; {
			from, more = domain.TableSlice(queuesOf(b.Family), from, func(q *queue) {
				if !q.policy().Paused {
					age = max(age, q.describe(now).OldestSeconds)
				}
			})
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
	for state, n := range map[string]uint64{
		"ready": s.Ready, "delayed": s.Delayed, "blocked": s.Blocked, "reserved": s.Reserved, "dead": s.Dead,
	} {
		d.metrics.Messages.WithLabelValues(state).Set(float64(n))
	}
	var keys, kept, failing, largeBodies, attachments uint64
	var paused, records int64
	for _, b := range d.All {
		paused += b.Family.paused
		records += b.Family.records.count
		keys += uint64(len(b.Family.keys))
		kept += b.Family.kept
		failing += b.Family.failing
		largeBodies += b.Family.readyWith[domain.LargeBody]
		attachments += b.Family.readyWith[domain.Attachment]
	}
	d.metrics.Paused.Set(float64(paused))
	d.metrics.Records.Set(float64(records))
	d.metrics.Keys.Set(float64(keys))
	d.metrics.Failing.Set(float64(failing))
	d.metrics.Kept.Set(float64(kept))
	d.metrics.ReadyWithFiles.WithLabelValues(payloadLabels[domain.LargeBody]).Set(float64(largeBodies))
	d.metrics.ReadyWithFiles.WithLabelValues(payloadLabels[domain.Attachment]).Set(float64(attachments))
}

// exportLabels creates the labelled counters at 0, so that a rate shows their first event.
func (d *Domain) exportLabels() {
	for _, label := range settlementLabels {
		d.metrics.SettledTotal.WithLabelValues(label)
	}
	for _, label := range []string{deadOfAttempts, deadOfRejection, deadOfExpiry, deadOfCorruption, deadOfUnconfirmed} {
		d.metrics.DeadLettersTotal.WithLabelValues(label)
	}
	d.metrics.UniqueTotal.WithLabelValues(uniqueDuplicate)
	d.metrics.UniqueTotal.WithLabelValues(uniqueReplaced)
}

func queuesOf(f *family) domain.Ordered[*queue] { return f.queues }

// Queues lists queues for the admin interface.
func (d *Domain) Queues(ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.Queue) bool) error {
	holders, from := d.holders(number), ""
	return domain.Slices(ctx, d.Durable, number, yield, func(f *family) (items []adminapi.Queue, more bool) {
		from, more = f.queueSlice(from, func(q *queue) int {
			if !sel.Matches(q.route) {
				return 0
			}
			item, receivers := q.describeWith(holders)
			items = append(items, item)
			return receivers
		})
		return items, more
	})
}

// DeadLetters lists dead letters without their large bodies.
func (d *Domain) DeadLetters(ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.DeadLetter) bool) error {
	none := func(uint64) bool { return false }
	return d.DeadLettersWithBodies(ctx, number, sel, none, func(item adminapi.DeadLetter, _ func(io.Writer) error) bool { return yield(item) })
}

// DeadLettersWithBodies lists dead letters for the admin interface, and for a large body that is
// wanted also what writes it (T-26). One that cannot be read is marked as corrupt, so that it can
// be found and dropped.
func (d *Domain) DeadLettersWithBodies(
	ctx context.Context, number uint32, sel pattern.Selector, wanted func(id uint64) bool,
	yield func(item adminapi.DeadLetter, largeBody func(io.Writer) error) bool,
) error {
	var failed error
	each := func(q *queue) bool {
		for m, history := q.deadFrom(0); m != nil; m, history = q.deadFrom(m.id + 1) {
			c, found, err := m.read(history, false)
			item := deadLetter(m, history, c)
			if err != nil {
				item.Corrupt, item.Reason = true, unreadable.String()
			}
			var largeBody func(io.Writer) error
			if found && item.LargeBody && wanted(m.id) {
				largeBody = func(w io.Writer) error { return q.family.Store.StreamFile(ctx, w, c.files.Body) }
				failed = largeBody(io.Discard) // once the body has begun, it is too late to mark it
				if store.IsCorruption(failed) {
					item.Corrupt, item.Headers, largeBody, failed = true, []adminapi.MessageHeader{}, nil, nil
				}
				item.LargeBody = largeBody == nil
			}
			if ctx.Err() != nil || failed != nil || (found || item.Corrupt) && !yield(item, largeBody) {
				return false
			}
		}
		return true
	}
	err := domain.ListTable(ctx, d.Durable, number, each, queuesOf, func(q *queue) (*queue, bool) {
		return q, q.dead.Len() > 0 && sel.Matches(q.route)
	})
	return cmp.Or(failed, err)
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
	return adminapi.DeadLetter{
		Route: m.queue.route.Text(), ID: strconv.FormatUint(m.id, 10), Attempts: d.attempts, Reason: c.reason,
		DueAt: domain.FormatMs(m.dueMs), SentAt: domain.FormatMs(d.sentMs(m.dueMs)), Body: base64.StdEncoding.EncodeToString(c.body),
		Headers: c.adminHeaders(), Size: uint64(m.size) + uint64(d.largeBody),
		LargeBody: d.largeBody > 0, HasAttachment: d.attached, AttachmentSize: c.files.Attachment.Size,
	}
}
