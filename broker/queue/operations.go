package queue

import (
	"cmp"
	"context"
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// operation is what an operator does to messages of a queue.
type operation struct {
	table  func(*queue) *messages
	chosen func(id uint64) bool
	to     state // ready or gone; or completing, which cancels those that wait
}

func deadOf(q *queue) *messages { return &q.dead }
func allOf(q *queue) *messages  { return &q.messages }

// Retry makes the chosen dead letters of a queue ready again.
func (d *Domain) Retry(
	ctx context.Context, number uint32, r pattern.Route, chosen func(id uint64) bool,
) (adminapi.Changed, error) {
	return d.change(ctx, number, r, operation{deadOf, chosen, ready})
}

// DropDead removes them.
func (d *Domain) DropDead(
	ctx context.Context, number uint32, r pattern.Route, chosen func(id uint64) bool,
) (adminapi.Changed, error) {
	return d.change(ctx, number, r, operation{deadOf, chosen, gone})
}

var purge = operation{allOf, func(uint64) bool { return true }, gone}

// PurgeAll is Purge for the admin interface.
func (d *Domain) PurgeAll(ctx context.Context, number uint32, r pattern.Route) (adminapi.Changed, error) {
	total, err := d.change(ctx, number, r, purge)
	b := d.Find(number)
	if err != nil || b == nil {
		return total, err
	}
	ended := make(chan error, 1)
	b.Do(func() { b.Family.purgeRecords(r.Path(), func(_ uint64, err error) { ended <- err }) })
	select {
	case err = <-ended:
	case <-ctx.Done():
		err = ctx.Err()
	}
	return total, err
}

// Purge removes the messages of a queue and then its records, and replies once that is durable
//
func (d *Domain) Purge(s peer.Session, call peer.Call, r pattern.Route, req wire.QueuePurgeRequestView) {
	d.Execute(s, call, store.Removing, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		path, request := r.Clone().Path(), f.Hold(s, call)
		if req.FinishedOnly {
			f.purgeRecords(path, func(count uint64, err error) { f.answerPurge(request, count, err) })
		} else {
			f.purgeOn(&walk{operation: purge, path: path}, 0, request)
		}
	})
}

// purgeOn removes the next slice, after count messages so far.
func (f *family) purgeOn(w *walk, count uint64, request *domain.Pending) {
	slice, more := f.step(w)
	count += slice.Count
	f.Submit(nil, 0, func() {
		if more {
			f.purgeOn(w, count, request)
			return
		}
		f.purgeRecords(w.path, func(_ uint64, err error) { f.answerPurge(request, count, err) })
	})
}

func (f *family) answerPurge(request *domain.Pending, count uint64, err error) {
	if err == nil {
		request.Reply(domain.Encode(&wire.QueuePurgeReply{Count: count}))
	} else if request.Take() {
		f.ReplyError(request.Session, request.Call, wire.CodeQueueBackendError,
			domain.TextCorrupt("a record of the queue"))
	}
}

// CancelWaiting removes the chosen messages of a queue that are ready, delayed or blocked.
func (d *Domain) CancelWaiting(
	ctx context.Context, number uint32, r pattern.Route, chosen func(id uint64) bool,
) (adminapi.Changed, error) {
	return d.change(ctx, number, r, operation{allOf, chosen, completing})
}

// appliesTo reports whether the operation changes a message.
func (o operation) appliesTo(m *message) bool {
	if o.to == completing && !m.state.waits() {
		return false
	}
	return m.state != storing && !m.erased && o.chosen(m.id)
}

// change applies an operation to the messages that a queue has now, in slices with a flush behind
// each. One runs at a time.
func (d *Domain) change(
	ctx context.Context, number uint32, r pattern.Route, o operation,
) (total adminapi.Changed, err error) {
	if err := d.Available(store.Removing); err != nil {
		return total, err
	}
	w := &walk{operation: o, path: r.Path()}
	var ended error
	count := func(slice adminapi.Changed) bool {
		if ended = d.Store.Flush(); ended != nil {
			return false
		}
		total.Count, total.Bytes = total.Count+slice.Count, total.Bytes+slice.Bytes
		total.Skipped += slice.Skipped
		return true
	}
	err = domain.Slices(ctx, d.Durable, number, count, func(f *family) ([]adminapi.Changed, bool) {
		slice, more := f.step(w)
		return []adminapi.Changed{slice}, more
	})
	return total, cmp.Or(ended, err)
}

// walk is how far an operation has come in a queue. Removing goes from the newest message down,
// because it would otherwise unblock the jobs of a line. Requeueing goes up, after a first pass
// down if there are unique keys.
type walk struct {
	operation
	path      string
	low, high uint64            // the ids that are left
	top       uint64            // the highest id at the start; 0 before the first step
	surveying bool              // it is in that first pass
	newest    map[string]uint64 // the chosen dead letter of each unique key
}

// next returns the messages of the next slice to which the operation applies.
func (w *walk) next(q *queue) (slice []*message, more bool) {
	seen := 0
	visit := func(id uint64, m *message) bool {
		more = w.low <= id && id <= w.high
		if !more || seen == bounds.StorageSliceMax {
			return false
		}
		seen, more = seen+1, false
		if w.to == ready && !w.surveying {
			w.low = id + 1
		} else {
			w.high = id - 1
		}
		if w.appliesTo(m) {
			slice = append(slice, m)
		}
		return true
	}
	if w.to == ready && !w.surveying {
		w.table(q).Ascend(w.low, visit)
	} else {
		w.table(q).Descend(w.high, visit)
	}
	return slice, more
}

// step applies an operation to the next slice of messages.
func (f *family) step(w *walk) (changed adminapi.Changed, more bool) {
	q, known := f.queues.Get(w.path)
	if !known {
		return changed, false
	}
	if w.top == 0 {
		w.top, _, _ = w.table(q).Max()
		w.high, w.surveying, w.newest = w.top, w.to == ready && q.lines != nil && w.top > 0, map[string]uint64{}
	}
	slice, more := w.next(q)
	switch {
	case w.surveying:
		w.survey(slice, more)
		return changed, true
	case w.to == ready:
		chosen := len(slice)
		slice = slices.DeleteFunc(slice, func(m *message) bool {
			return w.newest[m.more().unique] > m.id || !m.startReviving()
		})
		changed.Skipped = uint64(chosen - len(slice))
		f.revive(slice)
	default:
		f.discard(slice, w.to == completing)
	}
	for _, m := range slice {
		changed.Count, changed.Bytes = changed.Count+1, changed.Bytes+m.bodySize()
	}
	return changed, more
}

// survey notes the newest dead letter of each key, which has the latest version of the work.
func (w *walk) survey(slice []*message, more bool) {
	for _, m := range slice {
		if key := m.more().unique; key != "" {
			w.newest[key] = max(w.newest[key], m.id)
		}
	}
	if !more {
		w.surveying, w.high = false, w.top
	}
}

// startReviving takes the unique key of a dead letter, and reports false if another job has it
//
func (m *message) startReviving() bool {
	if len(m.queue.owners(m.more().unique)) > 0 {
		return false
	}
	m.queue.takeKey(m)
	m.reviving = true
	return true
}

// revive makes dead letters ready. Until that is flushed they are what they were (ST-04).
func (f *family) revive(slice []*message) {
	var batch store.Batch
	for _, m := range slice {
		m.save(&batch, ready, m.revived())
	}
	f.Submit(batch, 0, func() {
		for _, m := range slice {
			m.reviving = false
			if m.state == dead { // unless a late success or a replace has overtaken the operator
				f.release(m, m.revived())
			}
		}
		f.announce()
	})
}

// discard removes messages. A cancelled one leaves a record, and is hidden at once, so that no
// worker starts a job that counts as cancelled. So is one that holds up or is awaited by others.
// The rest are what they were until the flush (ST-04).
func (f *family) discard(slice []*message, cancel bool) {
	var batch store.Batch
	var hidden []removal
	var shown []*message
	for _, m := range slice {
		if cancel || m.excludesOthers() || f.awaited(m) {
			hidden = append(hidden, f.remove(&batch, m, ending{state: wire.QueueJobStateCancelled, forget: !cancel}))
		} else {
			m.erase(&batch, false)
			shown = append(shown, m)
		}
	}
	f.Submit(batch, 0, func() {
		for _, x := range hidden {
			f.publishRemoval(x)
		}
		for _, m := range shown {
			if m.state < completing { // unless a late success has overtaken the operator
				f.move(m, gone)
			}
		}
		f.announce()
	})
}

// revived returns the details of a requeued dead letter: at its original position, without
// attempts, losses and lifetime.
func (d *details) revived() *details {
	next := details{
		delayMs: d.delayMs, maxAttempts: d.maxAttempts, priority: d.priority, headerBytes: d.headerBytes,
		reasonBytes: d.reasonBytes, cause: d.cause, largeBody: d.largeBody, attached: d.attached,
	}
	x := *d.more()
	x.deadMs, x.turn = 0, 0
	next.setExtras(x)
	return share(next)
}
