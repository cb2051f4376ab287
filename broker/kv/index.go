package kv

import (
	"iter"
	"strings"

	"github.com/tidwall/btree"
)

// index has ordered values for the keyspaces that have any, by path, so that the others pay one
// lookup in a map. Its keys are those of store.KVRows.
type index[V any] map[string]*btree.Map[string, V]

func (x index[V]) get(path, key string) (value V) {
	if tree := x[path]; tree != nil {
		value, _ = tree.Get(key)
	}
	return value
}

func (x index[V]) set(path, key string, value V) {
	if x[path] == nil {
		x[strings.Clone(path)] = &btree.Map[string, V]{}
	}
	x[path].Set(key, value)
}

func (x index[V]) remove(path, key string) {
	x[path].Delete(key)
	if x[path].Len() == 0 {
		delete(x, path)
	}
}

// between returns the values with low <= key < high.
func (x index[V]) between(path, low, high string) (values []V) {
	if tree := x[path]; tree != nil {
		tree.Ascend(low, func(key string, value V) bool {
			if key < high {
				values = append(values, value)
			}
			return key < high
		})
	}
	return values
}

// prefixesOf yields the values whose key is a prefix of a key, longest first. It jumps over the others.
func (x index[V]) prefixesOf(path, key string) iter.Seq[V] {
	return func(yield func(V) bool) {
		tree := x[path]
		for jumped := tree != nil; jumped; {
			jumped = false
			tree.Descend(key, func(candidate string, value V) bool {
				if strings.HasPrefix(key, candidate) {
					return yield(value)
				}
				key, jumped = commonPrefix(key, candidate), true
				return false
			})
		}
	}
}

func commonPrefix(a, b string) string {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return a[:n]
}
