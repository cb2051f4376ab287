package overlay

import (
	"bytes"
	"iter"

	"github.com/tidwall/btree"
)

// span is the keys with low <= key < high.
type span struct{ low, high []byte }

func (s span) empty() bool { return bytes.Compare(s.low, s.high) >= 0 }

// deletion is a span, and the last operation that has deleted it.
type deletion struct {
	span
	at position
}

// ranges are the deletions of a generation, cut so that they do not overlap.
type ranges struct{ tree *btree.BTreeG[deletion] }

func newRanges() ranges {
	byLow := func(a, b deletion) bool { return bytes.Compare(a.low, b.low) < 0 }
	return ranges{btree.NewBTreeGOptions(byLow, btree.Options{NoLocks: true})}
}

func beginningAt(key []byte) deletion { return deletion{span: span{low: key}} }

// around returns the deletion that has a key.
func (r ranges) around(key []byte) (d deletion, found bool) {
	r.tree.Descend(beginningAt(key), func(last deletion) bool {
		d, found = last, bytes.Compare(key, last.high) < 0
		return false
	})
	return d, found
}

// hides reports whether a key was deleted after the operation at a position.
func (r ranges) hides(key []byte, at position) bool {
	if r.tree.Len() == 0 {
		return false
	}
	d, found := r.around(key)
	return found && d.at > at
}

func (r ranges) add(d deletion) {
	if d.empty() {
		return
	}
	var overlapped []deletion
	r.tree.Descend(beginningAt(d.high), func(other deletion) bool {
		reaches := bytes.Compare(other.high, d.low) > 0
		if reaches {
			overlapped = append(overlapped, other)
		}
		return reaches
	})
	for _, other := range overlapped {
		r.tree.Delete(other)
		for _, rest := range [...]span{{other.low, d.low}, {d.high, other.high}} {
			if !rest.empty() {
				r.tree.Set(deletion{rest, other.at})
			}
		}
	}
	r.tree.Set(d)
}

// joined returns the deleted spans in order, with those joined that touch.
func (r ranges) joined() (spans []span) {
	for d := range r.tree.Scan {
		if n := len(spans); n > 0 && bytes.Equal(spans[n-1].high, d.low) {
			spans[n-1].high = d.high
		} else {
			spans = append(spans, d.span)
		}
	}
	return spans
}

// gaps yields the parts of a span that no deleted range covers, so that a scan never reads deleted data.
func (r ranges) gaps(rest span, reverse bool) iter.Seq[span] {
	return func(yield func(span) bool) {
		more := true
		pass := func(gap span) bool {
			more = gap.empty() || yield(gap)
			return more
		}
		if reverse {
			r.tree.Descend(beginningAt(rest.high), func(deleted deletion) bool {
				if bytes.Compare(deleted.high, rest.low) <= 0 {
					return false
				}
				gap := span{deleted.high, rest.high}
				rest.high = deleted.low
				return pass(gap)
			})
		} else {
			if around, found := r.around(rest.low); found {
				rest.low = around.high
			}
			r.tree.Ascend(beginningAt(rest.low), func(deleted deletion) bool {
				if bytes.Compare(deleted.low, rest.high) >= 0 {
					return false
				}
				gap := span{rest.low, deleted.low}
				rest.low = deleted.high
				return pass(gap)
			})
		}
		if more {
			pass(rest)
		}
	}
}
