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

// Records stay out of memory. One sweep at a time reads those that must go and deletes them, so
// their count stays exact.

const (
	// sweepHorizon is the longest time between two looks at the wall clock, which may step. It is
	// also the time after which a sweep that could not read is repeated, and the least between two
	// warnings.
	sweepHorizon = time.Minute
	sweepRetry   = time.Second // while the store takes no writes
)

// recordIndex is what a family knows of its stored records.
type recordIndex struct {
	count      int64
	earliestMs uint64                   // none expires before
	byPath     map[string]*queueRecords // which can outlast their queue
}

type queueRecords struct {
	count    int64
	lowestID uint64 // none has a lower one
}

// recordsCharge returns what the records of a queue count for queue_index_bytes_max.
func recordsCharge(path string) int64 { return bounds.QueueMessageOverhead + int64(len(path)) }

func (f *family) addRecord(path string, id, expiryMs uint64) {
	x := &f.records
	if x.byPath[path] == nil {
		x.byPath[path] = &queueRecords{lowestID: id}
		f.indexBytes += recordsCharge(path)
	}
	own := x.byPath[path]
	own.count, own.lowestID = own.count+1, min(own.lowestID, id)
	x.count, x.earliestMs = x.count+1, min(x.earliestMs, expiryMs)
}

// dropRecord undoes addRecord.
func (f *family) dropRecord(path string) {
	own := f.records.byPath[path]
	if own == nil { // its expiry entry is missing, which Check reports
		return
	}
	f.records.count--
	own.count--
	if own.count == 0 {
		delete(f.records.byPath, path)
		f.indexBytes -= recordsCharge(path)
	}
}

// countOf returns how many records a queue has.
func (x *recordIndex) countOf(path string) uint64 {
	if own := x.byPath[path]; own != nil {
		return uint64(own.count)
	}
	return 0
}

// largest returns the queue with the most records. There must be a record.
func (x *recordIndex) largest() (path string, most *queueRecords) {
	for name, own := range x.byPath {
		if most == nil || own.count > most.count || own.count == most.count && name < path {
			path, most = name, own
		}
	}
	return path, most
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
	path        string
	from, count uint64
	done        func(count uint64, err error) // runs in a turn
}

// noteRecord counts a queue's record whose batch can be read, if it is a stored one.
func (f *family) noteRecord(q *queue, r *record) {
	if r.expiryMs == 0 {
		return
	}
	earlier := r.expiryMs < f.records.earliestMs
	f.addRecord(q.route.Path(), r.ID, r.expiryMs)
	if earlier || !f.sweeper.links.Filed() || f.records.count == f.Limits.QueueRecordsMax+1 {
		f.scheduleSweep()
	}
}

// purgeRecords deletes the records of a queue, and calls done with their number once that is
// durable.
func (f *family) purgeRecords(path string, done func(count uint64, err error)) {
	if f.records.countOf(path) == 0 {
		done(0, nil)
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
		f.purgeSlice(s.purges[0])
	case from <= until:
		s.running, f.records.earliestMs = true, math.MaxUint64
		f.Then(func() { f.sweepExpired(from, until) })
	default:
		f.evict(excess)
	}
}

// sweepExpired deletes a slice of the records that expire between two times.
func (f *family) sweepExpired(from, until uint64) {
	var due []expiryEntry
	var err error
	next := uint64(math.MaxUint64)
	low, high := store.QueueRecordExpiries.At(f.Number, "", from), store.QueueRecordExpiries.End(f.Number, "")
	for key, value := range f.Store.Scan(low, high, false, &err) {
		e, ok := decodeExpiry(store.Split(key), value)
		if !ok {
			continue // Check reports it
		}
		if len(due) == bounds.StorageSliceMax || e.expiryMs > until {
			next = e.expiryMs
			break
		}
		due = append(due, e)
	}
	if err != nil {
		next = from
	}
	f.deleteRecords(due, store.Buffered, func() {
		f.records.earliestMs = min(f.records.earliestMs, next)
		f.continueSweeping(err == nil)
	})
}

// continueSweeping follows a sweep. One that could not read is not repeated at once.
func (f *family) continueSweeping(succeeded bool) {
	if succeeded || len(f.sweeper.purges) > 0 {
		f.scheduleSweep()
	} else {
		f.sweepAfter(sweepHorizon)
	}
}

// evict deletes the oldest records of the queue with the most, so that one queue cannot take the
// results of another.
func (f *family) evict(excess int64) {
	path, own := f.records.largest()
	from := own.lowestID
	own.lowestID = math.MaxUint64 // so that records which arrive meanwhile can lower it
	f.sweepQueue(path, from, int(min(excess, bounds.StorageSliceMax)), store.Buffered,
		func(count int, next uint64, err error) {
			own.lowestID = min(own.lowestID, next)
			f.reportEvicted(count)
			f.continueSweeping(err == nil && count > 0)
		})
}

// purgeSlice deletes the next slice of a purged queue's records.
func (f *family) purgeSlice(p *recordPurge) {
	f.sweepQueue(p.path, p.from, bounds.StorageSliceMax, 0, func(count int, next uint64, err error) {
		p.from, p.count = next, p.count+uint64(count)
		if count < bounds.StorageSliceMax {
			f.sweeper.purges = f.sweeper.purges[1:]
			p.done(p.count, err)
		}
		f.scheduleSweep()
	})
}

// sweepQueue starts to delete a number of a queue's records from an id on. done runs in a turn.
func (f *family) sweepQueue(
	path string, from uint64, most int, within time.Duration, done func(count int, next uint64, err error),
) {
	f.sweeper.running = true
	f.Then(func() {
		var due []expiryEntry
		var err, damage error
		low, high := store.QueueRecords.At(f.Number, path, from), store.QueueRecords.End(f.Number, path)
		for key, value := range f.Store.Scan(low, high, false, &err) {
			r, ok := decodeRecord(store.Split(key), value)
			if !ok {
				damage = f.Store.Corrupt(key)
				break
			}
			due, from = append(due, r.expiry(path, len(value))), r.ID+1
			if len(due) == most {
				break
			}
		}
		f.deleteRecords(due, within, func() { done(len(due), from, cmp.Or(err, damage)) })
	})
}

// deleteRecords ends a sweep. It is called without the lock, and done runs in a turn.
func (f *family) deleteRecords(due []expiryEntry, within time.Duration, done func()) {
	var batch store.Batch
	for _, e := range due {
		e.erase(&batch, f.Number)
	}
	f.Submit(batch, within, func() {
		for _, e := range due {
			f.dropRecord(e.path)
		}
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
			f.Log.Warn("records of finished jobs are deleted early", "family", f.Number, "reason",
				"queue_records_max is reached",
				"remedy", "shorten keep_finished, or raise the limit")
		})
	}
}

// countRecord adds a row of store.QueueRecordExpiries to the index, and reports whether it is
// valid.
func (f *family) countRecord(row store.Key, value []byte) bool {
	e, ok := decodeExpiry(row, value)
	f.addRecord(e.path, e.id, e.expiryMs)
	return ok
}
