package store

import (
	"bytes"
	"iter"
	"math"

	"github.com/fitzwire/fitz/broker/store/filestore"
)

// Reader reads the store or one moment of it. It may wait for the disk, so its caller holds no lock. It can show a change before the Done
// of that: a domain keeps readers away from such keys (ST-04).
//
// The only error of a read is a *Corruption, which is already logged and counted. The caller fails its request with it, and must not take
// the data for absent (ST-13).
type Reader struct {
	source Source
	store  *Store
	sees   uint64 // a write of the cache that the source is sure to show; present for the store itself
}

const present = math.MaxUint64

// Get returns the value of a key, which must not be changed.
func (r Reader) Get(key []byte) (value []byte, found bool, err error) {
	cache := r.store.cache
	cached, sees := cacheable(key), min(r.sees, cache.written.Load())
	if cached {
		if value, found = cache.get(key, sees); found {
			r.store.metrics.KVCacheHitsTotal.Inc()
			return value, true, nil
		}
	}
	if value, found, err = r.source.Get(key); err != nil {
		return nil, false, r.store.checked(err)
	}
	if found && cached {
		r.store.metrics.KVCacheMissesTotal.Inc()
		cache.add(key, value, sees)
	}
	return value, found, nil
}

// Scan yields the pairs with low <= key < high, each valid until the next. If corruption ends it early, it sets *failed, which the caller
// checks after the loop. The pairs until then are right.
func (r Reader) Scan(low, high []byte, reverse bool, failed *error) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		if bytes.Compare(low, high) >= 0 {
			return
		}
		if err := r.source.Scan(low, high, reverse, yield); err != nil {
			*failed = r.store.checked(err)
		}
	}
}

// Each calls take for the pairs of a table. The error names the first that take finds wrong.
func (r Reader) Each(t Table, take func(k Key, value []byte) (right bool)) (err error) {
	for key, value := range r.Scan([]byte{byte(t)}, []byte{byte(t) + 1}, false, &err) {
		if k := Split(key); k.Family == 0 || !take(k, value) {
			return Damage(key)
		}
	}
	return err
}

// Snapshot is one moment of the store. It keeps the data that changes, and the files that it names, until it is closed.
type Snapshot struct {
	Reader
	pin filestore.Pin
}

// Snapshot returns the present moment.
func (s *Store) Snapshot() *Snapshot {
	sees, pin := s.cache.written.Load(), s.files.Pin() // first, so that the snapshot is no older
	snapshot := &Snapshot{Reader{s.engine.Snapshot(), s, sees}, pin}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.snapshots[snapshot] = s.clock.Now()
	return snapshot
}

// Close ends a snapshot that is not read any more.
func (s *Snapshot) Close() {
	s.store.Fail(s.source.Close())
	s.pin.Release()
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	delete(s.store.snapshots, s)
}

// FlushedSnapshot waits for a moment at which everything is flushed, and returns it. Its only error is ErrEnded.
func (s *Store) FlushedSnapshot() (*Snapshot, error) {
	var snapshot *Snapshot
	taken := make(chan struct{})
	s.Submit(Change{Done: func() {
		snapshot = s.Snapshot()
		close(taken)
	}})
	err := s.Await(taken)
	return snapshot, err
}
