package failures

import (
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

// retryPause is the time after which a sweep that has failed is repeated.
const retryPause = time.Minute

// Writer adds failures to batches. It is a timer.Task, which sweeps.
//
// It does not follow deletions, so that neither a start nor a standby node has to read the failures. It has only an
// upper bound of their bytes. When that nears the limit, a sweep measures the rows, and deletes those beyond
// three quarters of the limit.
type Writer struct {
	timer.Deadline
	family  *domain.Base
	wheel   *timer.Wheel
	metrics *metrics.Queue

	measured bool   // a sweep has ended since the family was loaded
	bytes    int64  // what the last sweep has left, and all that was added since it began
	sweep    *sweep // nil unless one runs
	warning  timer.Reminder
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
	key, value, limit := failure.Number.Key(w.family.Number, failure.Path, failure.JobID), failure.Encode(), w.limit()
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
		w.proceed()
	}
	return added
}

// Expire starts a sweep, or continues it with the next slice.
func (w *Writer) Expire() {
	f, s := w.family, w.sweep
	switch {
	case f.Store.Refusal(store.Removing) != "":
		w.giveUp()
	case s == nil:
		w.sweep = newSweep(w.bytes, w.limit()/4*3)
		f.Submit(nil, store.Buffered, w.proceed) // then all that it has counted can be read
	case len(s.doomed) > 0:
		w.reportDropped(len(s.doomed), textLimit)
		f.Submit(s.doomed, store.Buffered, w.proceed)
		s.doomed = nil
	case s.phase == done:
		w.sweep, w.measured, w.bytes = nil, true, w.bytes-s.before+s.total
	default:
		f.Then(func() {
			if err := s.advance(f); err != nil {
				f.Do(w.giveUp)
			} else {
				f.Do(w.proceed)
			}
		})
	}
}

func (w *Writer) proceed() { w.wheel.Set(w, 0) }

func (w *Writer) giveUp() {
	w.sweep = nil
	w.wheel.Set(w, w.family.Clock.Now().Add(retryPause))
}

const textLimit = "queue_failure_bytes_max, or an eighth of the tenant's storage, is reached"

// reportDropped counts failures that were deleted early or not stored, and warns of that now and then.
func (w *Writer) reportDropped(n int, reason string) {
	w.metrics.FailuresDroppedTotal.Add(float64(n))
	if f := w.family; w.warning.Take(f.Clock.Now()) {
		f.Then(func() { f.Log.Warn("failures of jobs are dropped", "family", f.Number, "reason", reason) })
	}
}
