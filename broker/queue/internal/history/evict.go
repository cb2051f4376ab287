package history

import (
	"cmp"
	"math"
	"slices"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// searchShare is the fraction of a queue's records that one search selects. Even a search that must
// read them all therefore costs this many reads for each eviction.
const searchShare = 16

// search selects the records of a queue that have finished first. The store has them by id, so it reads
// them in slices. No job finishes before it is sent, so it can stop at the first one that was sent after
// all selected ones had finished. Only the running sweep uses it.
type search struct {
	from, firstID uint64 // the next id to read, and the first that was found
	wanted        int
	selected      []finished // the first to finish comes first, once it is complete
	latestMs      uint64     // no record that has finished later is wanted
	complete      bool
}

type finished struct{ atMs, id uint64 }

// evict deletes the records that have finished first in the queue with the most, so that one queue
// cannot take the results of another.
func (s *Sweeper) evict(excess int64) {
	path, own := s.index.largest()
	if own.search == nil {
		own.search = &search{from: own.lowestID, firstID: math.MaxUint64, wanted: int(own.count/searchShare) + 1}
		own.lowestID = math.MaxUint64 // so that records which arrive meanwhile can lower it
	}
	s.running = true
	s.family.Then(func() {
		x, reader, start := own.search, Reader{s.family}, own.search.from
		readErr := x.advance(reader, path)
		empty := x.complete && len(x.selected) == 0
		early := evictions{}
		due, takeErr := x.take(reader, path, int(min(excess, bounds.StorageSliceMax)), early)
		if !s.storesResults() {
			clear(early)
		}
		s.erase(s.mark(early), due, store.Buffered, func() {
			s.noteMarks(early)
			if x.complete && len(x.selected) == 0 {
				own.search, own.lowestID = nil, min(own.lowestID, x.firstID)
			}
			if readErr != nil {
				own.lowestID = min(own.lowestID, start)
			}
			s.reportEvicted(len(due))
			s.proceed(!empty && takeErr == nil)
		})
	})
}

// advance reads the next slice, unless the search is complete. An error completes it.
func (x *search) advance(reader Reader, path string) error {
	if x.complete {
		return nil
	}
	read, end := 0, store.QueueRecords.End(reader.Family.Number, path)
	err := reader.scan(store.QueueRecords, path, x.from, end, false, func(r *rows.Record, _ int) bool {
		if len(x.selected) >= x.wanted && r.SentAt >= x.latestMs {
			return false
		}
		x.from, x.firstID = r.ID+1, min(x.firstID, r.ID)
		x.consider(finished{r.FinishedAt, r.ID})
		read++
		return read < bounds.StorageSliceMax
	})
	x.complete = read < bounds.StorageSliceMax
	if x.complete {
		x.trim()
	}
	return err
}

// consider selects a record if it may be wanted. Of two that have finished together, the first stays.
func (x *search) consider(f finished) {
	if len(x.selected) >= x.wanted && f.atMs >= x.latestMs {
		return
	}
	x.selected, x.latestMs = append(x.selected, f), max(x.latestMs, f.atMs)
	if len(x.selected) == 2*x.wanted {
		x.trim()
	}
}

// trim sorts the selected records, and keeps as many as are wanted.
func (x *search) trim() {
	slices.SortFunc(x.selected, func(a, b finished) int { return cmp.Or(cmp.Compare(a.atMs, b.atMs), cmp.Compare(a.id, b.id)) })
	if len(x.selected) > x.wanted {
		x.selected = x.selected[:x.wanted]
		x.latestMs = x.selected[x.wanted-1].atMs
	}
}

// take removes up to a number of records from a complete search, and returns those that have neither
// expired nor been purged since. It adds those with a result to early.
func (x *search) take(reader Reader, path string, most int, early evictions) (due []rows.Expiry, err error) {
	for ; x.complete && most > 0 && len(x.selected) > 0 && err == nil; most-- {
		var r *rows.Record
		var size int
		r, size, err = reader.read(store.QueueRecords, path, x.selected[0].id)
		x.selected = x.selected[1:]
		if r != nil {
			due = append(due, r.Expiry(reader.Family.Number, path, size))
		}
		if r != nil && r.HasResult() {
			early.add(path, r.ID, r.ExpiryMs)
		}
	}
	return due, err
}
