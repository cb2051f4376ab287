package subscription

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Trie holds registrations of flexible depth, with one node for every different beginning of their patterns. The zero value is
// empty.
type Trie[T any] struct {
	root node[T]
}

// TrieCharge is the memory that a registration counts for, as if it shared no node of a Trie with another.
func TrieCharge(sel pattern.Selector) int64 {
	segments := strings.Count(sel.Path(), "/") + 1
	return int64(3*len(sel.Text()) + (segments+2)*bounds.PatternSegmentOverhead)
}

type node[T any] struct {
	segment       string
	parent        *node[T]
	literal       *node[T]            // one child with a literal segment: most nodes have no more
	literals      map[string]*node[T] // the others
	removed       int                 // from literals since it was made
	one, many     *node[T]            // the children "*" and "**"
	registered[T]                     // the patterns that end here
}

func (n *node[T]) child(segment string) *node[T] {
	switch {
	case n.literal != nil && n.literal.segment == segment:
		return n.literal
	case segment == "*":
		return n.one
	case segment == "**":
		return n.many
	}
	return n.literals[segment]
}

func (n *node[T]) link(child *node[T]) {
	switch {
	case child.segment == "*":
		n.one = child
	case child.segment == "**":
		n.many = child
	case n.literal == nil:
		n.literal = child
	case n.literals == nil:
		n.literals = map[string]*node[T]{child.segment: child}
	default:
		n.literals[child.segment] = child
	}
}

func (n *node[T]) unlink(child *node[T]) {
	switch child {
	case n.one:
		n.one = nil
	case n.many:
		n.many = nil
	case n.literal:
		n.literal = nil
	default:
		delete(n.literals, child.segment)
		// A map keeps the memory of what is deleted, which no registration is charged for.
		if n.removed++; n.removed > 3*len(n.literals) {
			left := n.literals
			n.literals, n.removed = nil, 0
			for _, other := range left {
				n.link(other)
			}
		}
	}
}

func (n *node[T]) leaf() bool {
	return n.literal == nil && n.literals == nil && n.one == nil && n.many == nil
}

// Add files r, whose id must not be in use.
func (t *Trie[T]) Add(r *Registration[T]) {
	n := &t.root
	for segment := range strings.SplitSeq(r.Selector.Path(), "/") {
		child := n.child(segment)
		if child == nil {
			child = &node[T]{segment: strings.Clone(segment), parent: n} // the selector may go first
			n.link(child)
		}
		n = child
	}
	n.add(r)
}

// Remove takes out r, which must have been added.
func (t *Trie[T]) Remove(r *Registration[T]) {
	n := &t.root
	for segment := range strings.SplitSeq(r.Selector.Path(), "/") {
		n = n.child(segment)
	}
	n.remove(r)
	for ; n.parent != nil && len(n.entries) == 0 && n.leaf(); n = n.parent {
		n.parent.unlink(n)
	}
}

// Walk finds the registrations of a Trie that match one route, each once. It can be put aside at any point, and the trie may change
// meanwhile: what is removed is not found any more.
//
// A node is visited once, with the set of all places in the route at which its beginning of a pattern can end. So "**" never makes the
// walk go back, and nodes that do not fit the beginning of the route are never seen.
type Walk[T any] struct {
	segments []string
	upTo     uint64
	pending  []visit[T]  // at most three for each segment of a pattern
	found    []cursor[T] // a heap by id, of at most match_patterns_max
	yielding bool        // found is emptied before the search goes on
}

// visit is a node whose children with literal segments are still to be looked up.
type visit[T any] struct {
	node    *node[T]
	next    uint64 // bit i: segment i of the route may come next
	whole   bool   // the route may end here
	entered bool
}

const _ = uint(64 - bounds.RouteSegmentsMax) // a bit for every segment

// cursor is a place among the registrations of one pattern.
type cursor[T any] struct {
	id uint64
	at int // where id was; removals may move it
	in *registered[T]
}

// Match starts a walk over the registrations with an id of at most upTo that match a route with that path. It uses the memory of w again.
func (t *Trie[T]) Match(w *Walk[T], path string, upTo uint64) {
	w.Refer(path)
	w.upTo, w.yielding = upTo, false
	w.pending, w.found = append(w.pending[:0], visit[T]{node: &t.root, next: 1}), w.found[:0]
}

// Refer makes the walk use a copy of its path from now on.
func (w *Walk[T]) Refer(path string) {
	clear(w.segments)
	w.segments = w.segments[:0]
	for segment := range strings.SplitSeq(path, "/") {
		w.segments = append(w.segments, segment)
	}
}

// Done reports whether nothing is left to find.
func (w *Walk[T]) Done() bool { return len(w.pending) == 0 && len(w.found) == 0 }

// Next returns the next registration, or nil when the walk is done or the steps, which it counts down, are used up. Those of up to
// match_patterns_max different patterns come in order of their ids.
func (w *Walk[T]) Next(steps *int) *Registration[T] {
	for !w.Done() && *steps > 0 {
		w.yielding = len(w.found) > 0 && (w.yielding || len(w.pending) == 0 || len(w.found) == bounds.MatchPatternsMax)
		if !w.yielding {
			w.step()
		} else if r := w.take(); r != nil {
			return r
		}
		*steps--
	}
	return nil
}

// step enters one node or looks up one of its children.
func (w *Walk[T]) step() {
	v := w.pending[len(w.pending)-1]
	w.pending = w.pending[:len(w.pending)-1]
	if !v.entered {
		w.enter(v)
		return
	}
	segment := w.segments[bits.TrailingZeros64(v.next)]
	places := v.next & -v.next
	child := v.node.child(segment)
	for others := v.next &^ places; child != nil && others != 0; others &= others - 1 {
		if w.segments[bits.TrailingZeros64(others)] == segment {
			places |= others & -others
		}
	}
	if v.next &^= places; v.next != 0 {
		w.pending = append(w.pending, v)
	}
	w.advance(child, places)
}

func (w *Walk[T]) enter(v visit[T]) {
	n := v.node
	if v.whole && len(n.entries) > 0 && n.entries[0].id <= w.upTo {
		w.push(cursor[T]{id: n.entries[0].id, in: &n.registered})
	}
	if n.many != nil { // from the first place on, every one
		w.pending = append(w.pending, visit[T]{node: n.many, next: (v.next | -v.next) & w.all(), whole: true})
	}
	w.advance(n.one, v.next)
	if v.entered = true; v.next != 0 && (n.literal != nil || n.literals != nil) {
		w.pending = append(w.pending, v)
	}
}

// advance notes a node that takes one segment at any of these places.
func (w *Walk[T]) advance(n *node[T], places uint64) {
	if n != nil && places != 0 {
		w.pending = append(w.pending, visit[T]{node: n, next: places << 1 & w.all(), whole: places>>(len(w.segments)-1) != 0})
	}
}

func (w *Walk[T]) all() uint64 { return 1<<len(w.segments) - 1 }

// take returns the registration with the least id, nil when it was removed.
func (w *Walk[T]) take() (r *Registration[T]) {
	c := &w.found[0]
	entries := c.in.entries
	there := c.at < len(entries) && entries[c.at].id == c.id
	if !there {
		c.at, there = slices.BinarySearchFunc(entries, c.id, compareID)
	}
	if there {
		r = entries[c.at].registration
		c.at++
	}
	if c.at < len(entries) && entries[c.at].id <= w.upTo {
		c.id = entries[c.at].id
	} else {
		*c = w.found[len(w.found)-1]
		w.found = w.found[:len(w.found)-1]
	}
	w.sink()
	return r
}

// push and sink keep the heap. container/heap would allocate for every cursor.
func (w *Walk[T]) push(c cursor[T]) {
	w.found = append(w.found, c)
	for h, i := w.found, len(w.found)-1; i > 0 && h[i].id < h[(i-1)/2].id; i = (i - 1) / 2 {
		h[i], h[(i-1)/2] = h[(i-1)/2], h[i]
	}
}

func (w *Walk[T]) sink() {
	for h, i := w.found, 0; 2*i+1 < len(h); {
		least := 2*i + 1
		if least+1 < len(h) && h[least+1].id < h[least].id {
			least++
		}
		if h[i].id < h[least].id {
			return
		}
		h[i], h[least], i = h[least], h[i], least
	}
}
