package store

import (
	"bytes"
	"sync/atomic"

	"github.com/tidwall/btree"
)

// Memory returns an engine that keeps about size bytes in memory (ST-08).
func Memory(size uint64) Engine {
	less := func(a, b *Op) bool { return bytes.Compare(a.Key, b.Key) < 0 }
	m := &memory{size: size, tree: btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})}
	m.readable.Store(m.tree.Copy())
	return m
}

type memory struct {
	moment
	tree *btree.BTreeG[*Op] // of Apply
	size uint64
	used atomic.Int64
}

// moment reads copies of the tree, which share what has not changed.
type moment struct {
	readable atomic.Pointer[btree.BTreeG[*Op]]
}

func (m *memory) Apply(batches []Batch, _ bool) error {
	for _, b := range batches {
		for _, op := range b {
			m.apply(op)
		}
	}
	m.readable.Store(m.tree.Copy())
	return nil
}

func (m *memory) apply(op Op) {
	size := func(op *Op, present bool) int64 {
		if !present {
			return 0
		}
		return int64(len(op.Key) + len(op.Value) + Overhead)
	}
	switch op.Verb {
	case Set:
		m.used.Add(size(&op, true) - size(m.tree.Set(&op)))
	case Delete:
		m.used.Add(-size(m.tree.Delete(&op)))
	case DeleteRange:
		m.tree.Copy().Ascend(&op, func(pair *Op) bool {
			inside := bytes.Compare(pair.Key, op.Value) < 0
			if inside {
				m.used.Add(-size(m.tree.Delete(pair)))
			}
			return inside
		})
	}
}

func (m *memory) Snapshot() Source {
	var now moment
	now.readable.Store(m.readable.Load())
	return &now
}

func (m *memory) Space() (free, total uint64) {
	return m.size - min(m.size, uint64(m.used.Load())), m.size
}

func (m *memory) Reclaim() {} // Apply has done it

func (m *memory) Stats() Stats { return Stats{Kind: "memory", Bytes: uint64(m.used.Load())} }

func (m *moment) Get(key []byte) ([]byte, bool, error) {
	if pair, found := m.readable.Load().Get(&Op{Key: key}); found {
		return pair.Value, true, nil
	}
	return nil, false, nil
}

func (m *moment) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	if reverse {
		m.readable.Load().Descend(&Op{Key: high}, func(p *Op) bool {
			return bytes.Equal(p.Key, high) || bytes.Compare(p.Key, low) >= 0 && yield(p.Key, p.Value)
		})
	} else {
		m.readable.Load().Ascend(&Op{Key: low}, func(p *Op) bool { return bytes.Compare(p.Key, high) < 0 && yield(p.Key, p.Value) })
	}
	return nil
}

func (m *moment) Close() error { return nil }
