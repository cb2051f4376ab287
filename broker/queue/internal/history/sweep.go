package history

import (
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

const (
	// sweepHorizon is the longest time between two looks at the wall clock, which may step. It is
	// also the time after which a sweep that could not read is repeated.
	sweepHorizon = time.Minute
	sweepRetry   = time.Second // while the store takes no writes
)

// Sweeper deletes records. It is a timer.Task.
type Sweeper struct {
	timer.Deadline
	family  *domain.Base
	index   *Index
	wheel   *timer.Wheel
	metrics *metrics.Queue
	running bool
	purges  []*purge
	late    amendments
	copies  stepCopies
	warning timer.Reminder // of evictions

	resultWarning timer.Reminder // of those of default records
	resultsTurn   bool           // default records go before the others
	storesResults func() bool    // whether the data format has marks
}

// purge is a queue whose records from an id on are still to be deleted.
type purge struct {
	path        string
	inResults   bool // only its default records are left
	from, count uint64
	done        func(count uint64, err error)
}

// NewSweeper returns a sweeper that is idle until Schedule, Note or Purge.
func NewSweeper(family *domain.Base, index *Index, wheel *timer.Wheel, m *metrics.Queue, storesResults func() bool) *Sweeper {
	s := &Sweeper{family: family, index: index, wheel: wheel, metrics: m, storesResults: storesResults}
	family.Store.OnSpareExcess(func() { family.Do(s.Schedule) })
	return s
}

// Note counts a queue's record whose batch can be read, if it is a stored one.
func (s *Sweeper) Note(path string, r *rows.Record) {
	if r.ExpiryMs == 0 {
		return
	}
	earlier := r.ExpiryMs < s.index.earliestMs
	s.index.Add(path, r.ID, r.ExpiryMs)
	if earlier || !s.Links().Filed() || s.index.count == s.family.Limits.QueueRecordsMax+1 || s.resultExcess().positive() {
		s.Schedule()
	}
}

// Purge deletes the records of a queue. Once that is durable, it calls done with their number and
// the lock.
func (s *Sweeper) Purge(path string, done func(count uint64, err error)) {
	if s.index.Finished(path) == 0 && s.index.marksMs == math.MaxUint64 {
		done(0, nil)
		return
	}
	s.purges = append(s.purges, &purge{path: path, done: done})
	s.Schedule()
}

// Schedule sets the timer of the next sweep, if one is needed.
func (s *Sweeper) Schedule() {
	x, now := s.index, Reader{s.family}.reachedMs()
	s.family.Store.ReportSpare(x.results.bytes)
	switch {
	case s.running:
	case s.awaited(), x.count > s.family.Limits.QueueRecordsMax, s.resultExcess().positive():
		s.sweepAfter(0)
	case x.count+x.results.count > 0 || x.marksMs < math.MaxUint64:
		earliestMs := min(x.earliestMs, x.results.earliestMs, x.marksMs)
		s.sweepAfter(domain.Ms(int64(min(max(earliestMs, now)-now, uint64(sweepHorizon.Milliseconds())))))
	}
}

// awaited reports whether a request or a job waits for a sweep.
func (s *Sweeper) awaited() bool { return len(s.late.queued)+len(s.purges)+len(s.copies.queued) > 0 }

func (s *Sweeper) sweepAfter(wait time.Duration) {
	var at clock.Instant
	if wait > 0 {
		at = s.family.Clock.Now().Add(wait)
	}
	s.wheel.Set(s, at)
}

// Expire starts a sweep.
func (s *Sweeper) Expire() {
	from, until := s.index.earliestMs, Reader{s.family}.reachedMs()
	excess := s.index.count - s.family.Limits.QueueRecordsMax
	resultsFrom, resultExcess := s.index.results.earliestMs, s.resultExcess()
	recordsDue, resultsDue := excess > 0 || from <= until, resultExcess.positive() || resultsFrom <= until
	onlyCopies := len(s.late.queued) == 0 && len(s.purges) == 0 && !recordsDue && !resultsDue && s.index.marksMs > until
	s.copies.hasTurn = onlyCopies || !s.copies.hasTurn // a busy queue always has some, and must not starve the rest
	switch {
	case onlyCopies && len(s.copies.queued) == 0:
		s.Schedule()
	case s.family.Store.Refusal(store.Removing) != "":
		s.sweepAfter(sweepRetry)
	case len(s.copies.queued) > 0 && s.copies.hasTurn:
		s.copySlice()
	case len(s.late.queued) > 0:
		s.amendSlice()
	case len(s.purges) > 0:
		s.purgeSlice(s.purges[0])
	case s.index.marksMs <= until:
		s.running = true
		s.family.Then(func() { s.sweepMarks(until) })
	case resultsDue && (s.resultsTurn || !recordsDue): // the two kinds take turns, because both may always be due
		s.resultsTurn = false
		s.startResultSweep(until, resultExcess)
	case from <= until:
		s.running, s.resultsTurn, s.index.earliestMs = true, true, math.MaxUint64
		s.family.Then(func() { s.sweepExpired(from, until) })
	default:
		s.resultsTurn = true
		s.evict(excess)
	}
}

// sweepExpired deletes a slice of the records that expire between two times.
func (s *Sweeper) sweepExpired(from, until uint64) {
	var due []rows.Expiry
	var err error
	f, next := s.family, uint64(math.MaxUint64)
	low, high := store.QueueRecordExpiries.At(f.Number, "", from), store.QueueRecordExpiries.End(f.Number, "")
	for key, value := range f.Store.Scan(low, high, false, &err) {
		e, ok := rows.DecodeExpiry(store.Split(key), value)
		if !ok {
			continue // the check of the data reports it
		}
		if len(due) == bounds.StorageSliceMax || e.AtMs > until {
			next = e.AtMs
			break
		}
		due = append(due, e)
	}
	if err != nil {
		next = from
	}
	s.erase(nil, due, store.Buffered, func() {
		s.index.earliestMs = min(s.index.earliestMs, next)
		s.proceed(err == nil)
	})
}

// proceed follows a sweep. One that could not read is not repeated at once.
func (s *Sweeper) proceed(succeeded bool) {
	if succeeded || s.awaited() {
		s.Schedule()
	} else {
		s.sweepAfter(sweepHorizon)
	}
}

// purgeSlice starts to delete the next slice of a purged queue's records.
func (s *Sweeper) purgeSlice(p *purge) {
	s.running = true
	if p.inResults {
		s.family.Then(func() { s.purgeResults(p) })
		return
	}
	s.family.Then(func() {
		var due []rows.Expiry
		end := store.QueueRecords.End(s.family.Number, p.path)
		err := Reader{s.family}.scan(store.QueueRecords, p.path, p.from, end, false, func(r *rows.Record, size int) bool {
			due, p.from = append(due, r.Expiry(s.family.Number, p.path, size)), r.ID+1
			return len(due) < bounds.StorageSliceMax
		})
		s.erase(nil, due, 0, func() {
			p.count += uint64(len(due))
			hasMore := s.index.results.byPath[p.path] > 0 || s.index.marksMs < math.MaxUint64
			switch {
			case len(due) == bounds.StorageSliceMax:
			case hasMore && err == nil:
				p.inResults, p.from = true, 0
			default:
				s.purges = s.purges[1:]
				p.done(p.count, err)
			}
			s.Schedule()
		})
	})
}

// purgeResults deletes the next slice of a purged queue's default records, and its mark.
func (s *Sweeper) purgeResults(p *purge) {
	var batch store.Batch
	var due []rows.ResultExpiry
	number := s.family.Number
	end := store.QueueResults.End(number, p.path)
	err := Reader{s.family}.scan(store.QueueResults, p.path, p.from, end, false, func(r *rows.Record, size int) bool {
		due, p.from = append(due, r.ResultExpiry(number, p.path, size)), r.ID+1
		return len(due) < bounds.StorageSliceMax
	})
	batch.Delete(rows.EvictedKey(number, p.path))
	s.eraseResults(batch, due, 0, func() {
		p.count += uint64(len(due))
		if len(due) < bounds.StorageSliceMax {
			s.purges = s.purges[1:]
			p.done(p.count, err)
		}
		s.Schedule()
	})
}

// eraseResults is erase for default records.
func (s *Sweeper) eraseResults(batch store.Batch, due []rows.ResultExpiry, within time.Duration, done func()) {
	for _, e := range due {
		e.Erase(&batch)
	}
	s.erase(batch, nil, within, func() {
		for _, e := range due {
			s.index.DropResult(e)
		}
		done()
	})
}

// erase ends a sweep, which may have other writes in a batch. It is called without the lock, and done runs with it.
func (s *Sweeper) erase(batch store.Batch, due []rows.Expiry, within time.Duration, done func()) {
	for _, e := range due {
		e.Erase(&batch)
		if e.Steps() > 0 {
			s.eraseSteps(&batch, e)
		}
	}
	s.family.Submit(batch, within, func() {
		for _, e := range due {
			s.index.Drop(e.Path)
		}
		s.running = false
		done()
	})
}

// reportEvicted counts records that were deleted before their time, and warns of that now and then.
func (s *Sweeper) reportEvicted(n int) {
	s.metrics.RecordsEvictedTotal.Add(float64(n))
	if f := s.family; n > 0 && s.warning.Take(f.Clock.Now()) {
		f.Then(func() {
			f.Log.Warn("records of finished jobs are deleted early", "family", f.Number,
				"reason", "queue_records_max is reached", "remedy", "shorten keep_finished, or raise the limit")
		})
	}
}
