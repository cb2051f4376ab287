package store

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/internal/poison"
)

// Memory returns an engine that keeps about size bytes in memory (ST-08).
func Memory(size uint64) Engine {
	less := func(a, b *pair) bool { return bytes.Compare(a.Key, b.Key) < 0 }
	m := &memory{size: size, usage: map[uint32]int64{}, tree: btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})}
	m.readable.Store(m.tree.Copy())
	return m
}

type memory struct {
	moment
	size uint64
	used atomic.Int64 // also by pairs that only snapshots have
	dir  filestore.Memory

	mu        sync.Mutex
	tree      *btree.BTreeG[*pair]
	usage     map[uint32]int64 // used, by family
	writes    uint64
	snapshots []*memorySnapshot // the oldest first
}

type pair struct {
	Key, Value []byte
	write      uint64 // that has set it
}

func (p *pair) size() int64 { return int64(len(p.Key) + len(p.Value) + Overhead) }

// moment reads copies of the tree, which share what has not changed.
type moment struct {
	readable atomic.Pointer[btree.BTreeG[*pair]]
}

func (m *memory) Apply(batches []Batch, _ bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.writes++
	for _, b := range batches {
		for _, op := range b {
			m.apply(op)
		}
	}
	m.readable.Store(m.tree.Copy())
	return nil
}

func (m *memory) apply(op Op) {
	removed := func(p *pair, present bool) {
		if present {
			m.release(p, m.snapshots)
		}
	}
	switch p := (&pair{op.Key, op.Value, m.writes}); op.Verb {
	case Set:
		m.count(p, p.size())
		removed(m.tree.Set(p))
	case Delete:
		removed(m.tree.Delete(p))
	case DeleteRange:
		m.tree.Copy().Ascend(p, func(p *pair) bool {
			inside := bytes.Compare(p.Key, op.Value) < 0
			if inside {
				removed(m.tree.Delete(p))
			}
			return inside
		})
	}
}

// release frees the space of a pair, or leaves that to the newest of the snapshots if it has the pair.
func (m *memory) release(p *pair, snapshots []*memorySnapshot) {
	if n := len(snapshots); n > 0 && p.write <= snapshots[n-1].writes {
		snapshots[n-1].kept = append(snapshots[n-1].kept, p)
	} else {
		m.count(p, -p.size())
	}
}

func (m *memory) count(p *pair, bytes int64) {
	m.used.Add(bytes)
	if Counted(p.Key) {
		m.usage[familyOf(p.Key)] += bytes
	}
}

func (m *memory) Usage(family uint32) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.usage[family]
}

func (m *memory) Shrink(uint32, int64) {} // Apply has done it

type memorySnapshot struct {
	moment
	of     *memory
	writes uint64
	kept   []*pair // that no newer snapshot has
}

func (m *memory) Snapshot() Source {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &memorySnapshot{of: m, writes: m.writes}
	s.readable.Store(m.readable.Load())
	m.snapshots = append(m.snapshots, s)
	return s
}

func (s *memorySnapshot) Close() error {
	m := s.of
	m.mu.Lock()
	defer m.mu.Unlock()
	at := slices.Index(m.snapshots, s)
	for _, p := range s.kept {
		m.release(p, m.snapshots[:at])
	}
	m.snapshots = slices.Delete(m.snapshots, at, at+1)
	return nil
}

func (m *memory) Space() (free, total uint64) {
	return m.size - min(m.size, uint64(m.used.Load()+m.dir.Bytes())), m.size
}

func (m *memory) Directory() filestore.Directory { return &m.dir }

func (m *memory) Reclaim() {} // Apply has done it

func (m *memory) Exhausted() bool { return false } // a delete takes no space

func (m *memory) StopWaiting() {}

func (m *memory) Rest() bool { return false }

func (m *memory) OnCorruption(func(*Corruption)) {}

func (m *memory) Stats() Stats { return Stats{Kind: "memory", Bytes: uint64(m.used.Load())} }

func (m *moment) Get(key []byte) ([]byte, bool, error) {
	if p, found := m.readable.Load().Get(&pair{Key: key}); found {
		return p.Value, true, nil
	}
	return nil, false, nil
}

func (m *moment) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	if reverse {
		m.readable.Load().Descend(&pair{Key: high}, func(p *pair) bool {
			return bytes.Equal(p.Key, high) || bytes.Compare(p.Key, low) >= 0 && poison.Yield(yield, p.Key, p.Value)
		})
	} else {
		m.readable.Load().Ascend(&pair{Key: low}, func(p *pair) bool {
			return bytes.Compare(p.Key, high) < 0 && poison.Yield(yield, p.Key, p.Value)
		})
	}
	return nil
}

func (m *moment) Close() error { return nil }
