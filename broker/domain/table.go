package domain

import "github.com/tidwall/btree"

// Table has values in the order of their paths, and keeps nothing of one that was replaced or deleted. A btree.Map does: the halves of a
// node that was split share memory with old copies of their keys and values, which no bound counts.
type Table[V any] struct {
	tree  *btree.BTreeG[*cell[V]]
	probe cell[V] // of Get, which so allocates nothing
}

type cell[V any] struct {
	path  string
	value V
}

// NewTable returns an empty table.
func NewTable[V any]() *Table[V] {
	return &Table[V]{tree: btree.NewBTreeGOptions(func(a, b *cell[V]) bool { return a.path < b.path }, btree.Options{NoLocks: true})}
}

// Len returns the number of values.
func (t *Table[V]) Len() int { return t.tree.Len() }

// Get returns the value of a path. It writes to the table, so a read lock is not enough.
func (t *Table[V]) Get(path string) (v V, found bool) {
	t.probe.path = path
	c, found := t.tree.Get(&t.probe)
	if t.probe.path = ""; found {
		v = c.value
	}
	return v, found
}

// PathAt returns the path with that many before it, which are fewer than Len.
func (t *Table[V]) PathAt(index int) string {
	c, _ := t.tree.GetAt(index)
	return c.path
}

// Set sets the value of a path, and returns the one before.
func (t *Table[V]) Set(path string, v V) (old V, replaced bool) {
	return vacate(t.tree.Set(&cell[V]{path, v}))
}

// Delete removes the value of a path.
func (t *Table[V]) Delete(path string) { vacate(t.tree.Delete(&cell[V]{path: path})) }

func vacate[V any](c *cell[V], found bool) (old V, _ bool) {
	if found {
		old, *c = c.value, cell[V]{}
	}
	return old, found
}

// Ascend yields the values from a path on. yield does not change the table.
func (t *Table[V]) Ascend(from string, yield func(path string, v V) bool) {
	t.tree.Ascend(&cell[V]{path: from}, func(c *cell[V]) bool { return yield(c.path, c.value) })
}

// All yields all values.
func (t *Table[V]) All(yield func(path string, v V) bool) { t.Ascend("", yield) }
