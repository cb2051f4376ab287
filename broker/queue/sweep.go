package queue

import (
	"cmp"
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Records stay out of memory. One sweep at a time reads those that must go and deletes them, so their count stays exact.

const (
	// sweepHorizon is the longest time between two looks at the wall clock, which may step. It is also the time after which
	// a sweep that could not read is repeated, and the least between two warnings.
	sweepHorizon = time.Minute
	sweepRetry   = time.Second // while the store takes no writes
)

// recordIndex is what a family knows of its stored records.
type recordIndex struct {
	count      int64
	earliestMs uint64 // none expires before
}

func (x *recordIndex) add(expiryMs uint64) {
	x.count++
	x.earliestMs = min(x.earliestMs, expiryMs)
}

// sweeper deletes records that have expired, exceed queue_records_max or belong to a purged queue.
type sweeper struct {
	deadline
	running  bool
	purges   []*recordPurge
	warnedAt clock.Instant // of evictions; 0 for never
}

// recordPurge is a queue whose records from an id on are still to be deleted.
type recordPurge struct {
	path string
	from uint64
	done func(error) // runs in a turn
}

// noteRecord counts a record whose batch can be read, if it is a stored one.
func (f *family) noteRecord(r *record) {
	if r.expiryMs == 0 {
		return
	}
	earlier := r.expiryMs < f.records.earliestMs
	f.records.add(r.expiryMs)
	if earlier || !f.sweeper.links.Filed() || f.records.count == f.Limits.QueueRecordsMax+1 {
		f.scheduleSweep()
	}
}

// purgeRecords deletes the records of a queue, and calls done once that is durable.
func (f *family) purgeRecords(path string, done func(error)) {
	if f.records.count == 0 {
		done(nil)
		return
	}
	f.sweeper.purges = append(f.sweeper.purges, &recordPurge{path: path, done: done})
	f.scheduleSweep()
}

func (f *family) scheduleSweep() {
	s, now := &f.sweeper, f.reachedMs()
	switch {
	case s.running:
	case len(s.purges) > 0, f.records.count > f.Limits.QueueRecordsMax:
		f.sweepAfter(0)
	case f.records.count > 0:
		f.sweepAfter(domain.Ms(int64(min(max(f.records.earliestMs, now)-now, uint64(sweepHorizon.Milliseconds())))))
	}
}

func (f *family) sweepAfter(wait time.Duration) {
	s := &f.sweeper
	f.wheel.Remove(s)
	s.at = 0
	if wait > 0 {
		s.at = f.Clock.Now().Add(wait)
	}
	f.wheel.Add(s)
}

// expire starts a sweep, which reads without the lock.
func (s *sweeper) expire(f *family) {
	from, until, excess := f.records.earliestMs, f.reachedMs(), f.records.count-f.Limits.QueueRecordsMax
	switch {
	case len(s.purges) == 0 && excess <= 0 && from > until:
		f.scheduleSweep()
	case f.Store.Refusal(store.Removing) != "":
		f.sweepAfter(sweepRetry)
	case len(s.purges) > 0:
		s.running = true
		p := s.purges[0]
		f.Then(func() { f.sweepQueue(p) })
	default:
		s.running, f.records.earliestMs = true, math.MaxUint64
		f.Then(func() { f.sweepExpired(from, until, excess) })
	}
}

// sweepExpired deletes a slice of the records that expire between two times, and further ones up to a number.
func (f *family) sweepExpired(from, until uint64, excess int64) {
	var due []expiryEntry
	var evicted int
	var err error
	next := uint64(math.MaxUint64)
	low, high := store.QueueRecordExpiries.At(f.Number, "", from), store.QueueRecordExpiries.End(f.Number, "")
	for key, value := range f.Store.Scan(low, high, false, &err) {
		e, ok := decodeExpiry(store.Split(key), value)
		if !ok {
			continue // Check reports it
		}
		if len(due) == bounds.StorageSliceMax || e.expiryMs > until && int64(len(due)) >= excess {
			next = e.expiryMs
			break
		}
		due = append(due, e)
		if e.expiryMs > until {
			evicted++
		}
	}
	if err != nil {
		next = from
	}
	f.deleteRecords(due, store.Buffered, func() {
		f.records.earliestMs = min(f.records.earliestMs, next)
		f.reportEvicted(evicted)
		if len(f.sweeper.purges) == 0 && (err != nil || excess > 0 && len(due) == 0) {
			f.sweepAfter(sweepHorizon)
		} else {
			f.scheduleSweep()
		}
	})
}

// sweepQueue deletes the next slice of a purged queue's records.
func (f *family) sweepQueue(p *recordPurge) {
	var due []expiryEntry
	var err, damage error
	low, high := store.QueueRecords.At(f.Number, p.path, p.from), store.QueueRecords.End(f.Number, p.path)
	for key, value := range f.Store.Scan(low, high, false, &err) {
		r, ok := decodeRecord(store.Split(key), value)
		if !ok {
			damage = f.Store.Corrupt(key)
			break
		}
		due, p.from = append(due, r.expiry(p.path, len(value))), r.ID+1
		if len(due) == bounds.StorageSliceMax {
			break
		}
	}
	f.deleteRecords(due, 0, func() {
		if len(due) < bounds.StorageSliceMax {
			f.sweeper.purges = f.sweeper.purges[1:]
			p.done(cmp.Or(err, damage))
		}
		f.scheduleSweep()
	})
}

// deleteRecords ends a sweep. It is called without the lock, and done runs in a turn.
func (f *family) deleteRecords(due []expiryEntry, within time.Duration, done func()) {
	var batch store.Batch
	for _, e := range due {
		e.erase(&batch, f.Number)
	}
	f.Submit(batch, within, func() {
		f.records.count -= int64(len(due))
		f.sweeper.running = false
		done()
	})
}

// reportEvicted counts records that were deleted before their time, and warns of that now and then.
func (f *family) reportEvicted(n int) {
	if n == 0 {
		return
	}
	f.domain.metrics.RecordsEvictedTotal.Add(float64(n))
	if s, now := &f.sweeper, f.Clock.Now(); s.warnedAt == 0 || now.Sub(s.warnedAt) >= sweepHorizon {
		s.warnedAt = max(now, 1)
		f.Then(func() {
			f.Log.Warn("records of finished jobs are deleted early", "family", f.Number, "reason", "queue_records_max is reached",
				"remedy", "shorten keep_finished, or raise the limit")
		})
	}
}

// countRecord adds a row of store.QueueRecordExpiries to the index, and reports whether it is valid.
func (f *family) countRecord(row store.Key, value []byte) bool {
	e, ok := decodeExpiry(row, value)
	f.records.add(e.expiryMs)
	return ok
}
