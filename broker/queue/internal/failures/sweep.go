package failures

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// sweep reads a family's failures in slices, each queue's from its newest job down. The first pass measures the queues.
// If they have too much, a second one finds the rows beyond each queue's allowance. So an outage of one queue leaves
// the failures of the others alone.
//
// Whole rows seldom fill an allowance, and with many queues it is smaller than one row. So the second pass puts aside
// each queue's first row that does not fit, and the room that all queues have left goes to the newest of those rows.
type sweep struct {
	before int64 // Writer.bytes when it began
	keep   int64 // the most bytes that it leaves

	phase      phase
	next       []byte           // the rows below this key are still to be read; nil at the start of a pass
	kept       map[string]int64 // bytes by path, in this pass
	total      int64            // the bytes of all rows that this pass keeps
	allowance  int64            // of each queue; it is known in the second pass
	beyond     string           // the queue whose remaining rows are beyond its allowance
	borderline []row            // the rows that were put aside, and are neither kept nor deleted yet
	doomed     store.Batch      // deletions that are not submitted yet
}

type phase uint8

const (
	measuring phase = iota // the first pass
	trimming               // the second pass
	filling                // the borderline rows are kept or deleted
	done
)

// row describes a stored failure.
type row struct {
	key        []byte
	suffix     string // the end of the key, which sorts as the job's ID does
	size       int64  // what it counts for the limit
	valueBytes int
}

func newSweep(before, keep int64) *sweep {
	return &sweep{before: before, keep: keep, kept: map[string]int64{}}
}

// advance handles the next slice of rows, without the lock.
func (s *sweep) advance(f *domain.Base) error {
	if s.phase == filling {
		s.fillSlice()
		return nil
	}
	return s.readSlice(f)
}

// readSlice reads the next rows of a pass.
func (s *sweep) readSlice(f *domain.Base) (err error) {
	if s.next == nil {
		s.next = store.QueueFailures.Key(f.Number+1, "", nil)
	}
	count := 0
	for key, value := range f.Store.Scan(store.QueueFailures.Key(f.Number, "", nil), s.next, true, &err) {
		switch k, size := store.Split(key), charge(key, value); {
		case s.phase == trimming && k.Name == s.beyond:
			s.doomed.DeleteSized(bytes.Clone(key), len(value))
		case s.phase == trimming && s.kept[k.Name]+size > s.allowance:
			s.beyond = k.Name
			s.borderline = append(s.borderline, row{bytes.Clone(key), k.Suffix, size, len(value)})
		default:
			s.kept[k.Name] += size
			s.total += size
		}
		count++
		if count == bounds.StorageSliceMax {
			s.next = bytes.Clone(key)
			return nil
		}
	}
	s.endPass()
	return err
}

// endPass begins the phase that follows a complete pass.
func (s *sweep) endPass() {
	switch {
	case s.phase == trimming:
		s.phase = filling
		slices.SortFunc(s.borderline, func(a, b row) int { return cmp.Compare(b.suffix, a.suffix) })
	case s.total <= s.keep:
		s.phase = done
	default:
		s.phase, s.allowance = trimming, allowance(slices.Sorted(maps.Values(s.kept)), s.keep)
		s.next, s.kept, s.total = nil, map[string]int64{}, 0
	}
}

// fillSlice takes the next borderline rows, the newest first. It keeps those that still fit, and deletes the others.
func (s *sweep) fillSlice() {
	count := min(len(s.borderline), bounds.StorageSliceMax)
	for _, r := range s.borderline[:count] {
		if s.total+r.size <= s.keep {
			s.total += r.size
		} else {
			s.doomed.DeleteSized(r.key, r.valueBytes)
		}
	}
	s.borderline = s.borderline[count:]
	if len(s.borderline) == 0 {
		s.phase = done
	}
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
