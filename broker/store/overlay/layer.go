package overlay

import (
	"iter"

	"github.com/fitzwire/fitz/broker/store"
)

// layer is the effect of a generation's first writes on the data below it. The zero value has none.
type layer struct {
	generation *generation
	ranges     ranges
	writes     int
	last       uint64 // the number of the last write
	bytes      int    // of the operations that no later one has replaced
}

func (l layer) end() position { return startOf(l.writes) }

// lookup returns the change of a key, if the layer has one.
func (l layer) lookup(key []byte) (op store.Op, changed bool) {
	if l.writes == 0 {
		return op, false
	}
	l.generation.mu.Lock()
	defer l.generation.mu.Unlock()
	return l.lookupLocked(key)
}

func (l layer) lookupLocked(key []byte) (op store.Op, changed bool) {
	if last, found := l.generation.index.get(key); found {
		if op, changed = l.change(last); changed {
			return op, true
		}
	}
	_, changed = l.ranges.around(key)
	return store.Op{Verb: store.Delete}, changed
}

// change returns the layer's Set or Delete of a key, given its last version. It is not valid if the key is newer than
// the layer, or a later range has deleted it.
func (l layer) change(last version) (op store.Op, valid bool) {
	x := &l.generation.index
	at, found := x.before(last, l.end())
	op = x.op(at)
	return op, found && !l.ranges.hides(op.Key, at)
}

// changes yields operations with the layer's effect: first its ranges, and then its keys in order. Nothing may be
// added to the generation meanwhile.
func (l layer) changes() iter.Seq[store.Op] {
	return func(yield func(store.Op) bool) {
		for _, s := range l.ranges.joined() {
			if !yield(store.Op{Verb: store.DeleteRange, Key: s.low, Value: s.high}) {
				return
			}
		}
		for leaf := range l.generation.index.leaves.Scan {
			for i := range leaf.slots {
				if op, valid := l.change(leaf.slots[i].version); valid && !yield(op) {
					return
				}
			}
		}
	}
}

// step describes operations that have the layer's effect.
func (l layer) step(ops iter.Seq[store.Op]) Step {
	return Step{Ops: ops, Bytes: l.bytes, Writes: uint64(l.writes), Last: l.last}
}
