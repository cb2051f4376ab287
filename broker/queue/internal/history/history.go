// Package history has the records of one family's finished jobs: it reads them, and deletes those
// that have expired, exceed queue_records_max or belong to a purged queue. It knows nothing of
// the backlog.
//
// Records stay in the store. Memory has only an [Index] with two numbers for each queue, which a
// follower's mirror keeps too, and the ids of the next records to evict. One sweep at a time reads a
// slice of the records that must go and deletes them, so the counts stay exact.
//
// With keep_history, a record owns its job's body, failures and steps. Only a sweep copies steps to a record or
// deletes them, so none can arrive after its record has gone.
//
// A job that leaves a record only because it has a result leaves a default record. Those have tables of their own, count
// for no limit that rejects anything, and give way to all other data.
//
// [Endings] has the latest endings in memory, also of jobs without a record.
//
// The family lock protects the Index and the [Sweeper]. A [Reader] needs no lock, and a sweep reads
// without it.
package history

import (
	"cmp"
	"container/heap"
	"context"
	"math"
	"slices"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Index counts the stored records.
type Index struct {
	count, bytes int64
	earliestMs   uint64                   // none expires before
	byPath       map[string]*queueRecords // which can outlast their queue
	byCount      largestFirst

	results results
	marksMs uint64 // no mark of evicted results is to be deleted before
}

type queueRecords struct {
	path     string
	position int // in Index.byCount
	count    int64
	lowestID uint64  // none has a lower one, apart from those that a search has found
	search   *search // nil unless records are being evicted
}

// NewIndex returns an index without records.
func NewIndex() *Index {
	return &Index{
		earliestMs: math.MaxUint64, byPath: map[string]*queueRecords{}, marksMs: math.MaxUint64,
		results: results{earliestMs: math.MaxUint64, byPath: map[string]uint64{}},
	}
}

// Len returns the number of records, without the default ones.
func (x *Index) Len() int64 { return x.count }

// Bytes returns what the index counts for queue_index_bytes_max.
func (x *Index) Bytes() int64 { return x.bytes }

func charge(path string) int64 { return bounds.QueueMessageOverhead + int64(len(path)) }

// Count returns how many records a queue has, without the default ones.
func (x *Index) Count(path string) uint64 {
	if own := x.byPath[path]; own != nil {
		return uint64(own.count)
	}
	return 0
}

// Add counts a record.
func (x *Index) Add(path string, id, expiryMs uint64) {
	if x.byPath[path] == nil {
		x.byPath[path] = &queueRecords{path: path, lowestID: id}
		heap.Push(&x.byCount, x.byPath[path])
		x.bytes += charge(path)
	}
	own := x.byPath[path]
	own.count, own.lowestID = own.count+1, min(own.lowestID, id)
	heap.Fix(&x.byCount, own.position)
	x.count, x.earliestMs = x.count+1, min(x.earliestMs, expiryMs)
}

// Drop undoes Add.
func (x *Index) Drop(path string) {
	own := x.byPath[path]
	if own == nil { // its expiry row is missing, which the check of the data reports
		return
	}
	x.count--
	own.count--
	heap.Fix(&x.byCount, own.position)
	if own.count == 0 {
		heap.Remove(&x.byCount, own.position)
		delete(x.byPath, path)
		x.bytes -= charge(path)
	}
}

// Reader reads a family's records from the store.
type Reader struct{ Family *domain.Base }

// reachedMs returns the Unix time up to which records have expired.
func (x Reader) reachedMs() uint64 {
	return uint64(clock.Reached(x.Family.Clock, x.Family.Clock.Wall()).UnixMilli())
}

// Get returns the record of a finished job. Its state is unknown if there is none.
func (x Reader) Get(path string, id uint64) (wire.QueueJobRecord, error) {
	r, err := x.Find(path, id)
	if r != nil {
		return x.WithLastError(r)
	}
	return wire.QueueJobRecord{ID: id}, err
}

// Find returns the row of a record that has not expired, or nil.
func (x Reader) Find(path string, id uint64) (*rows.Record, error) {
	r, _, err := x.read(store.QueueRecords, path, id)
	if r == nil && err == nil {
		r, _, err = x.read(store.QueueResults, path, id)
	}
	if r == nil || r.ExpiryMs <= x.reachedMs() {
		return nil, err
	}
	return r, nil
}

// read returns a stored record and the size of its row, or nil.
func (x Reader) read(t store.Table, path string, id uint64) (*rows.Record, int, error) {
	key := t.At(x.Family.Number, path, id)
	value, found, err := x.Family.Store.Get(key)
	if !found {
		return nil, 0, err
	}
	r, ok := rows.DecodeRecord(store.Split(key), value)
	if !ok {
		return nil, 0, x.Family.Store.Corrupt(key)
	}
	return r, len(value), nil
}

// WithLastError completes a record. The reason is empty if it was deleted meanwhile.
func (x Reader) WithLastError(r *rows.Record) (wire.QueueJobRecord, error) {
	whole := r.QueueJobRecord
	whole.LastError = rows.ShownError(r.Shortage, r.Cause.String())
	if r.ReasonBytes == 0 {
		return whole, nil
	}
	key := rows.ReasonKey(x.Family.Number, r.ID)
	reason, _, err := x.Family.Store.Get(key)
	if len(reason) > bounds.QueueReasonBytesMax || !utf8.Valid(reason) {
		return whole, x.Family.Store.Corrupt(key)
	}
	whole.LastError = rows.ShownError(r.Shortage, string(reason))
	return whole, err
}

// listPage is how many records List reads at once, so that a slow caller holds no iterator of the
// store.
const listPage = 64

// List yields the records of a queue with an id below before, by falling id.
func (x Reader) List(ctx context.Context, path string, before uint64, yield func(wire.QueueJobRecord) bool) error {
	for ctx.Err() == nil {
		page, err := x.pageBefore(path, before)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, r := range page {
			whole, err := x.WithLastError(r)
			if err != nil || r.ExpiryMs > x.reachedMs() && !yield(whole) {
				return err
			}
			before = r.ID
		}
	}
	return ctx.Err()
}

// pageBefore returns the next page for List, with records of both kinds.
func (x Reader) pageBefore(path string, before uint64) (page []*rows.Record, err error) {
	for _, t := range [...]store.Table{store.QueueRecords, store.QueueResults} {
		full := len(page) + listPage
		err := x.scan(t, path, 0, t.At(x.Family.Number, path, before), true, func(r *rows.Record, _ int) bool {
			page = append(page, r)
			return len(page) < full
		})
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(page, func(a, b *rows.Record) int { return cmp.Compare(b.ID, a.ID) })
	return page[:min(len(page), listPage)], nil
}

// scan yields a queue's records in a table between an id and a key, with the sizes of their rows.
func (x Reader) scan(
	t store.Table, path string, from uint64, end []byte, reverse bool, yield func(*rows.Record, int) bool,
) (err error) {
	for key, value := range x.Family.Store.Scan(t.At(x.Family.Number, path, from), end, reverse, &err) {
		r, ok := rows.DecodeRecord(store.Split(key), value)
		if !ok {
			return x.Family.Store.Corrupt(key)
		}
		if !yield(r, len(value)) {
			break
		}
	}
	return err
}
