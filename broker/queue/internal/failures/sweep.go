package failures

import (
	"bytes"
	"maps"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// sweep reads a family's failures in slices, each queue's from its newest job down. The first pass measures the queues.
// If they have too much, a second one finds the rows beyond each queue's allowance. So an outage of one queue leaves
// the failures of the others alone.
type sweep struct {
	before int64 // Writer.bytes when it began
	keep   int64 // the most bytes that it leaves

	next      []byte           // the rows below this key are still to be read; nil at the start of a pass
	kept      map[string]int64 // bytes by path, in this pass
	allowance int64            // of each queue; it is known in the second pass
	trimming  bool             // this is the second pass
	beyond    string           // the queue whose remaining rows are beyond its allowance
	doomed    store.Batch      // deletions that are not submitted yet
	done      bool
}

func newSweep(before, keep int64) *sweep {
	return &sweep{before: before, keep: keep, kept: map[string]int64{}}
}

func (s *sweep) total() (sum int64) {
	for _, size := range s.kept {
		sum += size
	}
	return sum
}

// readSlice reads the next rows, without the lock.
func (s *sweep) readSlice(f *domain.Base) (err error) {
	if s.next == nil {
		s.next = store.QueueFailures.Key(f.Number+1, "", nil)
	}
	count := 0
	for key, value := range f.Store.Scan(store.QueueFailures.Key(f.Number, "", nil), s.next, true, &err) {
		path, size := store.Split(key).Name, charge(key, value)
		if s.trimming && (path == s.beyond || s.kept[path]+size > s.allowance) {
			s.beyond = path
			s.doomed.DeleteSized(bytes.Clone(key), len(value))
		} else {
			s.kept[path] += size
		}
		count++
		if count == bounds.StorageSliceMax {
			s.next = bytes.Clone(key)
			return nil
		}
	}
	s.done = s.trimming || s.total() <= s.keep
	if !s.done {
		s.trimming, s.allowance = true, allowance(slices.Sorted(maps.Values(s.kept)), s.keep)
		s.next, s.kept = nil, map[string]int64{}
	}
	return err
}

// allowance returns the size to which the largest of some ascending sizes must be cut, so that all together fit.
func allowance(sizes []int64, room int64) int64 {
	for i, size := range sizes {
		if share := room / int64(len(sizes)-i); size > share {
			return share
		}
		room -= size
	}
	return room
}
