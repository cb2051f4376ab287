package kv

import (
	"sync"

	"github.com/fitzwire/fitz/broker/store"
)

// versionBlock is how many versions one flush reserves. A start skips the rest of the block.
const versionBlock = 1 << 20

// versions is the broker's one counter of versions. Because it never repeats, a deleted key needs no tombstone.
type versions struct {
	mu          sync.Mutex
	last, limit uint64
}

func (v *versions) load(s *store.Store) error {
	err := s.Each(store.KVVersions, func(_ store.Key, value []byte) bool {
		_, ok := store.ReadNumbers(value, &v.limit)
		return ok
	})
	v.last = max(v.limit, legacyVersion)
	return err
}

// next returns a new version. Its block is flushed before any later change is done, so a crash cannot repeat the version of
// a buffered write. After a restore, versions begin above those that were issued since the backup (ST-31).
func (v *versions) next(s *store.Store) uint64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.advance(s, max(v.last, s.CounterFloor())+1)
	return v.last
}

// advance makes a version the last one, and reserves a block if that needs one. The lock is held.
func (v *versions) advance(s *store.Store, last uint64) {
	v.last = last
	if v.last > v.limit {
		v.limit = v.last + versionBlock
		var batch store.Batch
		batch.Set(store.KVVersions.Key(1, "", nil), store.AppendNumbers(nil, v.limit))
		s.Submit(store.Change{Batch: batch})
	}
}

// RaiseVersions makes later versions exceed a floor, also after a crash that keeps any later change. It does not fail.
func (d *Domain) RaiseVersions(floor uint64) error {
	v := &d.versions
	v.mu.Lock()
	defer v.mu.Unlock()
	if floor > v.last {
		v.advance(d.Store, floor)
	}
	return nil
}

// highest returns a version that no key exceeds.
func (v *versions) highest() uint64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.last
}
