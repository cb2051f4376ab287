package failures

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

// quietTime is the least time between two warnings, and the time after which a sweep that has failed is repeated.
const quietTime = time.Minute

// Writer adds failures to batches. It is a timer.Task, which sweeps.
//
// It does not follow deletions, so that neither a start nor a standby node has to read the failures. It has only an
// upper bound of their bytes. When that nears the limit, a sweep measures the rows from the newest job down, and
// deletes those beyond three quarters of the limit.
type Writer struct {
	timer.Deadline
	family  *domain.Base
	wheel   *timer.Wheel
	metrics *metrics.Queue

	measured bool   // a sweep has ended since the family was loaded
	bytes    int64  // what the last sweep has left, and all that was added since it began
	sweep    *sweep // nil unless one runs
	warnedAt clock.Instant
}

// sweep is the progress of one pass over the failures.
type sweep struct {
	before  int64  // Writer.bytes when it began
	next    []byte // the rows below this key are still to be read; nil at the beginning
	read    bool   // no row is left to be read
	kept    int64  // bytes
	keptID  uint64 // of the job whose row was kept last
	cut     []byte // the rows below this key are to be deleted; nil while all are kept
	dropped int
}

// NewWriter returns a writer that is idle until Add.
func NewWriter(family *domain.Base, wheel *timer.Wheel, m *metrics.Queue) *Writer {
	return &Writer{family: family, wheel: wheel, metrics: m}
}

// limit returns the most bytes that the failures may take. They count for no quota and no share of the disk, so they
// get at most an eighth of each.
func (w *Writer) limit() int64 {
	return min(w.family.Limits.QueueFailureBytesMax, w.family.Store.Capacity()/8)
}

func charge(key, value []byte) int64 { return int64(len(key) + len(value) + store.Overhead) }

// Add adds a failure to a batch, and reports false if there is no room for it.
func (w *Writer) Add(batch *store.Batch, failure *rows.Failure, storageFull bool) (added bool) {
	key, value, limit := failure.Number.Key(w.family.Number, failure.JobID), failure.Encode(), w.limit()
	size := charge(key, value)
	switch {
	case limit == 0: // the operator wants none
	case storageFull:
		w.reportDropped(1, "storage is full")
	case w.bytes+size > limit:
		w.reportDropped(1, textLimit)
	default:
		batch.Set(key, value)
		w.bytes, added = w.bytes+size, true
	}
	if w.sweep == nil && !w.Links().Filed() && (!w.measured || w.bytes > limit-limit/8) {
		w.wheel.Set(w, 0)
	}
	return added
}

// Expire starts a sweep, or continues it with the next slice.
func (w *Writer) Expire() {
	f, keep := w.family, w.limit()/4*3
	switch {
	case f.Store.Refusal(store.Removing) != "":
		w.giveUp()
	case w.sweep == nil:
		w.sweep = &sweep{before: w.bytes}
		f.Submit(nil, store.Buffered, func() { w.wheel.Set(w, 0) }) // then all that it has counted can be read
	case w.sweep.read:
		w.finish(w.sweep)
	default:
		s := w.sweep
		f.Then(func() {
			err := s.readSlice(f, keep)
			f.Do(func() {
				if err != nil {
					w.giveUp()
				} else {
					w.wheel.Set(w, 0)
				}
			})
		})
	}
}

// readSlice measures the next rows, without the lock. A job keeps all its failures or none.
func (s *sweep) readSlice(f *domain.Base, keep int64) (err error) {
	if s.next == nil {
		s.next = store.QueueFailures.End(f.Number, "")
	}
	count := 0
	for key, value := range f.Store.Scan(rows.FailuresKey(f.Number, 0), s.next, true, &err) {
		id, _ := rows.FailedJob(store.Split(key))
		if s.cut == nil && s.kept >= keep && id != s.keptID {
			s.cut = rows.FailuresKey(f.Number, id+1)
		}
		if s.cut == nil {
			s.kept, s.keptID = s.kept+charge(key, value), id
		} else {
			s.dropped++
		}
		if count++; count == bounds.StorageSliceMax {
			s.next = append([]byte(nil), key...)
			return nil
		}
	}
	s.read = true
	return err
}

// finish deletes what a sweep has not kept.
func (w *Writer) finish(s *sweep) {
	if s.cut != nil {
		var batch store.Batch
		batch.DeleteRange(rows.FailuresKey(w.family.Number, 0), s.cut)
		w.family.Store.Submit(store.Change{Batch: batch, Within: store.Buffered})
		w.reportDropped(s.dropped, textLimit)
	}
	w.sweep, w.measured, w.bytes = nil, true, w.bytes-s.before+s.kept
}

func (w *Writer) giveUp() {
	w.sweep = nil
	w.wheel.Set(w, w.family.Clock.Now().Add(quietTime))
}

const textLimit = "queue_failure_bytes_max, or an eighth of the family's storage, is reached"

// reportDropped counts failures that were deleted early or not stored, and warns of that now and then.
func (w *Writer) reportDropped(n int, reason string) {
	w.metrics.FailuresDroppedTotal.Add(float64(n))
	if f, now := w.family, w.family.Clock.Now(); w.warnedAt == 0 || now.Sub(w.warnedAt) >= quietTime {
		w.warnedAt = max(now, 1)
		f.Then(func() { f.Log.Warn("failures of jobs are dropped", "family", f.Number, "reason", reason) })
	}
}
