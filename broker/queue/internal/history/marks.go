package history

import (
	"math"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file has the marks that evicted results leave, so that their jobs do not read as unknown. A queue has at
// most one. Marks stay in the store, and only a sweep changes them.

// markPatienceMs is how long an expired mark may stay. It limits how often all marks are read.
const markPatienceMs = 60 * 60 * 1000

// Evicted reports whether an ID is in the range of a queue's evicted results.
func (x Reader) Evicted(path string, id uint64) (bool, error) {
	mark, err := x.readMark(path)
	return mark.FirstID <= id && id <= mark.LastID && mark != rows.Evicted{}, err
}

// readMark returns the zero value unless a queue has a mark that has not expired.
func (x Reader) readMark(path string) (rows.Evicted, error) {
	key := rows.EvictedKey(x.Family.Number, path)
	value, found, err := x.Family.Store.Get(key)
	if !found {
		return rows.Evicted{}, err
	}
	switch mark, ok := rows.DecodeEvicted(store.Split(key), value); {
	case !ok:
		return rows.Evicted{}, x.Family.Store.Corrupt(key)
	case mark.UntilMs > x.reachedMs():
		return mark, nil
	}
	return rows.Evicted{}, nil
}

// AddMark notes when a stored mark is to be deleted.
func (x *Index) AddMark(mark rows.Evicted) { x.marksMs = min(x.marksMs, mark.UntilMs+markPatienceMs) }

// evictions are the results that one sweep deletes early, by their queues' paths.
type evictions map[string]rows.Evicted

func (x evictions) add(path string, id, expiryMs uint64) {
	x[path] = x[path].Join(rows.Evicted{FirstID: id, LastID: id, UntilMs: expiryMs})
}

// mark returns the writes that widen the marks. It reads without the lock.
func (s *Sweeper) mark(early evictions) (batch store.Batch) {
	for path, evicted := range early {
		stored, _ := Reader{s.family}.readMark(path) // the store has reported a corrupt one, which is replaced
		batch.Set(rows.EvictedKey(s.family.Number, path), stored.Join(evicted).Encode())
	}
	return batch
}

// noteMarks follows the batch of mark.
func (s *Sweeper) noteMarks(early evictions) {
	for _, evicted := range early {
		s.index.AddMark(evicted)
	}
}

// sweepMarks deletes a slice of the marks that expire until a time.
func (s *Sweeper) sweepMarks(until uint64) {
	var batch store.Batch
	var err error
	f, next := s.family, uint64(math.MaxUint64)
	low, high := rows.EvictedKey(f.Number, ""), rows.EvictedKey(f.Number+1, "")
	for key, value := range f.Store.Scan(low, high, false, &err) {
		k := store.Split(key)
		if mark, _ := rows.DecodeEvicted(k, value); mark.UntilMs > until {
			next = min(next, mark.UntilMs+markPatienceMs)
			continue
		}
		batch.Delete(store.QueueEvictedResults.Join(k))
		if len(batch) == bounds.StorageSliceMax {
			next = until
			break
		}
	}
	if err != nil {
		next = until
	}
	s.eraseResults(batch, nil, store.Buffered, func() {
		s.index.marksMs = next
		s.proceed(err == nil)
	})
}
