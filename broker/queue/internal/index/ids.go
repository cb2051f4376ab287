package index

import (
	"sync"

	"github.com/fitzwire/fitz/broker/store"
)

// IDs issues the IDs of jobs, in all families. It is safe for concurrent use.
type IDs struct {
	mu          sync.Mutex
	last, limit uint64
}

// idBlock is how many ids one fsync sets aside. A start leaves out the rest of the block.
const idBlock = 1 << 16

// Next returns the first of n consecutive ids that no crash brings back: the change that has them is done after
// the fsync of their block. After a restore they begin above the ids that were issued since the backup (ST-31).
func (x *IDs) Next(s *store.Store, n int) uint64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	floor := s.CounterFloor()
	first := max(x.last, floor) + 1
	x.last = first + uint64(n) - 1
	x.cover(s, max(x.limit, floor))
	return first
}

// cover submits the block that follows an id, if the last id is beyond the limit. The lock is held.
func (x *IDs) cover(s *store.Store, after uint64) {
	if x.last > x.limit {
		x.limit = after + idBlock
		var batch store.Batch
		batch.Set(store.QueueIDs.Key(1, "", nil), store.AppendNumbers(nil, x.limit))
		s.Submit(store.Change{Batch: batch})
	}
}

// highest returns an id that no present job exceeds, and every later one does.
func (x *IDs) highest() uint64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.last
}

// Issued reports whether a stored row can have an id.
func (x *IDs) Issued(id uint64) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return id <= x.limit
}

// Raise makes later IDs exceed a floor, also after a crash that keeps any later change.
func (x *IDs) Raise(s *store.Store, floor uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.last = max(x.last, floor)
	x.cover(s, x.last)
}

// Load continues after the last block that the store has. It precedes any other call.
func (x *IDs) Load(s *store.Store) error {
	err := s.Each(store.QueueIDs, func(_ store.Key, value []byte) bool {
		_, ok := store.ReadNumbers(value, &x.limit)
		return ok
	})
	x.last = x.limit
	return err
}
