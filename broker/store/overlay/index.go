package overlay

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/store"
)

// index has the keys of a generation in order, each with the position of its last Set or Delete.
//
// Between two writes the kernel and the sessions empty the processor's caches, so a search costs what it touches. The
// keys are therefore in small sorted leaves of one route each, which have no pointers and mostly compare without
// reading a key. A route remembers the leaf of its last write, where the next usually belongs too.
type index struct {
	history [][]byte // the encoded writes
	routes  map[string]*route
	leaves  *btree.BTreeG[*leaf]
	older   []version // replaced, but visible to a reader
	bytes   int       // about the memory of all but the history
}

// position is where an operation is: the index of its write in the history, and then 32 bits of offset. Later
// operations have larger positions.
type position uint64

func startOf(write int) position { return position(write) << 32 }

type version struct {
	at    position
	size  uint32 // of the operation
	older uint32 // 1 + its place in index.older, or 0
}

// head has the first headBytes of a key after its route, and then their number, which is one more if others follow.
// Different heads have the order of their keys.
type head struct{ high, low uint64 }

const headBytes = 15

type slot struct {
	head
	version
}

type route struct{ recent *leaf }

// leaf has consecutive keys of one route. It is never empty.
type leaf struct {
	slots          []slot
	first, last    bool   // of its route
	low            []byte // its first key, or the route for its first leaf
	previous, next *leaf  // in the whole index
}

const leafSlots = 32

// About the memory of the index's parts.
const (
	versionBytes = 16
	slotBytes    = 32
	leafBytes    = 96
	routeBytes   = 64
)

func newIndex() index {
	byLow := func(a, b *leaf) bool { return bytes.Compare(a.low, b.low) < 0 }
	return index{routes: map[string]*route{}, leaves: btree.NewBTreeGOptions(byLow, btree.Options{NoLocks: true})}
}

func (x *index) op(at position) store.Op {
	op, _ := decodeOp(x.history[at>>32][uint32(at):])
	return op
}

// probe is a key that is prepared for a search.
type probe struct {
	head
	key, route []byte
}

func probeOf(key []byte) probe {
	route := store.RouteOf(key)
	var h [headBytes + 1]byte
	h[headBytes] = byte(copy(h[:], key[len(route):]))
	return probe{head{binary.BigEndian.Uint64(h[:]), binary.BigEndian.Uint64(h[8:])}, key, route}
}

// compare compares a key with another of its route.
func (x *index) compare(p *probe, s *slot) int {
	switch {
	case p.high != s.high:
		return cmp.Compare(p.high, s.high)
	case p.low != s.low || byte(p.low) <= headBytes:
		return cmp.Compare(p.low, s.low)
	}
	return bytes.Compare(p.key, x.op(s.at).Key)
}

// leafFrom returns the last leaf that begins at or before a key, or nil.
func (x *index) leafFrom(key []byte) (found *leaf) {
	x.leaves.Descend(&leaf{low: key}, func(l *leaf) bool {
		found = l
		return false
	})
	return found
}

// locate returns where a key of a route is or belongs.
func (x *index) locate(r *route, p *probe) (l *leaf, i int, found bool) {
	l = r.recent
	i, found = x.search(l, p)
	before := i == 0 && !found && !l.first
	after := i == len(l.slots) && !l.last && x.compare(p, &l.next.slots[0]) >= 0
	if before || after {
		l = x.leafFrom(p.key)
		i, found = x.search(l, p)
	}
	return l, i, found
}

// search is a binary search that tries the last slot first, because most keys come in order.
func (x *index) search(l *leaf, p *probe) (i int, found bool) {
	low, high := 0, len(l.slots)
	for i = high - 1; low < high; i = (low + high) / 2 {
		switch order := x.compare(p, &l.slots[i]); {
		case order == 0:
			return i, true
		case order > 0:
			low = i + 1
		default:
			high = i
		}
	}
	return low, false
}

// get returns the last version of a key.
func (x *index) get(key []byte) (v version, found bool) {
	p := probeOf(key)
	if r := x.routes[string(p.route)]; r != nil {
		if l, i, found := x.locate(r, &p); found {
			return l.slots[i].version, true
		}
	}
	return v, false
}

// seek returns the place of the first key that is not less than a key. It may be just after the end of the leaf. The
// leaf is nil if the index is empty.
func (x *index) seek(key []byte) (l *leaf, i int) {
	p := probeOf(key)
	if r := x.routes[string(p.route)]; r != nil {
		l, i, _ = x.locate(r, &p)
		return l, i
	}
	if l = x.leafFrom(key); l != nil {
		return l, len(l.slots)
	}
	l, _ = x.leaves.Min()
	return l, 0
}

// ascend visits the last version of each key from a key on.
func (x *index) ascend(from []byte, visit func(version) bool) {
	for l, i := x.seek(from); l != nil; l, i = l.next, 0 {
		for ; i < len(l.slots); i++ {
			if !visit(l.slots[i].version) {
				return
			}
		}
	}
}

// descend visits the last version of each key below a key, in reverse order.
func (x *index) descend(below []byte, visit func(version) bool) {
	for l, i := x.seek(below); l != nil; l, i = l.previous, leafSlots {
		for i = min(i, len(l.slots)); i > 0; i-- {
			if !visit(l.slots[i-1].version) {
				return
			}
		}
	}
}

// before returns the position of the last version in front of a position.
func (x *index) before(v version, end position) (at position, found bool) {
	for v.at >= end && v.older > 0 {
		v = x.older[v.older-1]
	}
	return v.at, v.at < end
}

// put stores the next version of a key, and returns the size of the one that it replaces. Versions before the position
// viewed are kept for readers.
func (x *index) put(key []byte, v version, viewed position) (replaced int) {
	p := probeOf(key)
	r := x.routes[string(p.route)]
	if r == nil {
		x.addRoute(p.route, slot{p.head, v})
		return 0
	}
	l, i, found := x.locate(r, &p)
	if !found {
		r.recent = x.insert(l, i, slot{p.head, v})
		return 0
	}
	previous := l.slots[i].version
	v.older = previous.older
	if previous.at < viewed {
		x.older = append(x.older, previous)
		x.bytes += versionBytes
		v.older = uint32(len(x.older))
	}
	r.recent, l.slots[i].version = l, v
	return int(previous.size)
}

func (x *index) addRoute(name []byte, s slot) {
	l := &leaf{slots: []slot{s}, first: true, last: true, low: name}
	x.routes[string(name)] = &route{l}
	x.bytes += routeBytes + len(name)
	x.link(x.leafFrom(name), l)
}

// insert adds a slot to a leaf, which it splits if that is full. It returns the leaf that has the slot.
func (x *index) insert(l *leaf, i int, s slot) *leaf {
	if len(l.slots) < leafSlots {
		x.bytes -= slotBytes * cap(l.slots)
		l.slots = slices.Insert(l.slots, i, s)
		x.bytes += slotBytes * cap(l.slots)
		return l
	}
	kept := leafSlots / 2
	if i == leafSlots && l.last { // keys that come in order fill their leaves
		kept = leafSlots
	}
	right := &leaf{slots: append(make([]slot, 0, leafSlots), l.slots[kept:]...), last: l.last}
	l.slots, l.last = l.slots[:kept], false
	holder := l
	if i >= kept {
		holder, i = right, i-kept
	}
	holder.slots = slices.Insert(holder.slots, i, s)
	right.low = x.op(right.slots[0].at).Key
	x.link(l, right)
	return holder
}

// link adds a leaf after another, or with nil in front of all.
func (x *index) link(previous, l *leaf) {
	if previous == nil {
		l.next, _ = x.leaves.Min()
	} else {
		l.previous, l.next, previous.next = previous, previous.next, l
	}
	if l.next != nil {
		l.next.previous = l
	}
	x.leaves.Set(l)
	x.bytes += leafBytes + slotBytes*cap(l.slots)
}
