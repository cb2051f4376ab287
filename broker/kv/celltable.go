package kv

import (
	"bytes"

	"github.com/fitzwire/fitz/generated/go/codec"
)

// cellTable holds a keyspace's pinned cells by key. A keyspace often exists for a single write, so
// only a second cell allocates the map. The zero value is empty.
type cellTable struct {
	one    *cell
	others map[string]*cell
}

// get returns nil for a key without a cell.
func (t *cellTable) get(key []byte) *cell {
	if t.one != nil && bytes.Equal(t.one.key, key) {
		return t.one
	}
	return t.others[string(key)]
}

// add inserts the cell of a key that has none.
func (t *cellTable) add(c *cell) {
	if t.one == nil {
		t.one = c
		return
	}
	if t.others == nil {
		t.others = map[string]*cell{}
	}
	t.others[codec.Alias(c.key)] = c
}

func (t *cellTable) remove(c *cell) {
	if t.one == c {
		t.one = nil
		return
	}
	delete(t.others, codec.Alias(c.key))
}

func (t *cellTable) empty() bool { return t.one == nil && len(t.others) == 0 }

// all yields the cells in no particular order.
func (t *cellTable) all(yield func(*cell) bool) {
	if t.one != nil && !yield(t.one) {
		return
	}
	for _, c := range t.others {
		if !yield(c) {
			return
		}
	}
}
