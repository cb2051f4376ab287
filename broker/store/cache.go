package store

import (
	"bytes"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
)

// cache has pairs of KV that were read, because a search in the engine takes almost as long as all the rest of a GET.
//
// Writes are numbered. A write removes its keys from the cache before it can be read, so an entry is right from the last write that may have
// changed it until now. A reader knows a write that it is sure to see, and uses or adds only entries that are no younger.
type cache struct {
	limit   int64
	seed    maphash.Seed
	written atomic.Uint64 // the last write that can be read

	mu      sync.Mutex
	entries map[uint64]entry // by the hash of the key
	bytes   int64            // of their pairs
	slots   int              // the most entries that the map has had; it never shrinks
	touched marks            // the last write of a key
	cleared marks            // the last write that has deleted a range of a route
}

// marks has a number for each hash. Hashes that share a place have the latest number of them all, which costs a search and nothing else.
type marks [1 << 12]uint64

func (m *marks) of(hash uint64) *uint64 { return &m[hash%uint64(len(m))] }

type entry struct {
	pair   []byte // key, then value
	keyLen int
	since  uint64
}

// slotBytes is about the most that a map takes for an entry, while others come and go.
const slotBytes = 128

func (e entry) size() int64 { return int64(cap(e.pair)) }

func newCache(limit int64) *cache {
	return &cache{limit: limit, seed: maphash.MakeSeed(), entries: map[uint64]entry{}}
}

func cacheable(key []byte) bool {
	return len(key) > nameOffset && (Table(key[0]) == KVRows || Table(key[0]) == KVPairs)
}

func (c *cache) hashes(key []byte) (hash, route uint64) {
	return maphash.Bytes(c.seed, key), maphash.Bytes(c.seed, RouteOf(key))
}

// get returns the value that a key has for a reader that sees that write.
func (c *cache) get(key []byte, sees uint64) (value []byte, found bool) {
	hash, route := c.hashes(key)
	c.mu.Lock()
	e, found := c.entries[hash]
	found = found && *c.cleared.of(route) <= e.since && e.since <= sees
	c.mu.Unlock()
	if !found || !bytes.Equal(e.pair[:e.keyLen], key) {
		return nil, false
	}
	return slices.Clip(e.pair[e.keyLen:]), true
}

// add keeps what such a reader has found, unless it may have changed since. Entries that are picked at random make room.
func (c *cache) add(key, value []byte, sees uint64) {
	hash, route := c.hashes(key)
	e := entry{pair: slices.Concat(key, value), keyLen: len(key)}
	c.mu.Lock()
	defer c.mu.Unlock()
	e.since = max(*c.cleared.of(route), *c.touched.of(hash))
	if e.since > sees || e.size()+slotBytes > c.limit {
		return
	}
	c.remove(hash)
	if len(c.entries) < c.slots/2 { // the room of the map is better used for pairs
		c.entries, c.bytes, c.slots = map[uint64]entry{}, 0, 0
	}
	c.bytes, c.slots = c.bytes+e.size(), max(c.slots, len(c.entries)+1)
	for other := range c.entries {
		if c.bytes+int64(c.slots)*slotBytes <= c.limit {
			break
		}
		c.remove(other)
	}
	c.entries[hash] = e
}

func (c *cache) remove(hash uint64) {
	if e, found := c.entries[hash]; found {
		delete(c.entries, hash)
		c.bytes -= e.size()
	}
}

// around calls write, which makes the batches readable. One goroutine does so.
func (c *cache) around(batches []Batch, write func()) {
	number := c.written.Load() + 1
	for _, b := range batches {
		for _, op := range b {
			if cacheable(op.Key) {
				c.forget(op, number)
			}
		}
	}
	write()
	c.written.Store(number)
}

func (c *cache) forget(op Op, write uint64) {
	hash, route := c.hashes(op.Key)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case op.Verb != DeleteRange:
		c.remove(hash)
		*c.touched.of(hash) = write
	case bytes.HasPrefix(op.Value, RouteOf(op.Key)):
		*c.cleared.of(route) = write
	default: // it reaches into other routes
		for i := range c.cleared {
			c.cleared[i] = write
		}
	}
}
