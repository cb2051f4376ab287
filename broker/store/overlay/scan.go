package overlay

import (
	"bytes"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/internal/poison"
)

// scanFunc is store.Source.Scan.
type scanFunc func(low, high []byte, reverse bool, yield func(key, value []byte) bool) error

// over returns a scan of the data below with the layer's changes.
func (l layer) over(below scanFunc) scanFunc {
	if l.writes == 0 {
		return below
	}
	return func(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
		m := &merge{cursor: cursor{layer: l, rest: span{low, high}, reverse: reverse}, yield: yield}
		m.fill()
		take := m.take
		for gap := range l.ranges.gaps(span{low, high}, reverse) {
			if err := below(gap.low, gap.high, reverse, take); err != nil || m.stopped {
				return err
			}
		}
		for len(m.ahead) > 0 && !m.stopped {
			m.yieldChange()
		}
		return nil
	}
}

// merge yields a layer's pairs in between those of the data below.
type merge struct {
	cursor
	yield   func(key, value []byte) bool
	stopped bool
}

// take gets the next pair from below.
func (m *merge) take(key, value []byte) bool {
	for len(m.ahead) > 0 {
		order := bytes.Compare(m.ahead[0].Key, key)
		if m.reverse {
			order = -order
		}
		if order > 0 {
			break
		}
		m.yieldChange()
		if order == 0 || m.stopped {
			return !m.stopped
		}
	}
	m.stopped = !m.yield(key, value)
	return !m.stopped
}

func (m *merge) yieldChange() {
	if op := m.ahead[0]; op.Verb == store.Set {
		m.stopped = !poison.Yield(m.yield, op.Key, op.Value)
	}
	m.ahead = m.ahead[1:]
	m.fill()
}

// cursor reads a layer's changes within a span. It takes a few at a time, because no lock may be held while a scan's
// caller runs.
type cursor struct {
	layer   layer
	reverse bool
	ahead   []store.Op // empty only at the end
	buffer  []store.Op
	rest    span // has the keys that follow those ahead
	fetches int
}

// The first fetch visits fetchMin keys. That doubles fetchDoublings times.
const (
	fetchMin       = 8
	fetchDoublings = 3
)

func (c *cursor) fill() {
	for len(c.ahead) == 0 && !c.rest.empty() {
		c.fetch(fetchMin << min(c.fetches, fetchDoublings))
		c.ahead = c.buffer
		c.fetches++
	}
}

// fetch visits the next keys, and puts their changes into the buffer.
func (c *cursor) fetch(keys int) {
	g := c.layer.generation
	g.mu.Lock()
	defer g.mu.Unlock()
	c.buffer = c.buffer[:0]
	within := c.rest
	c.rest = span{}
	visit := func(last version) bool {
		op, valid := c.layer.change(last)
		switch {
		case c.reverse && bytes.Compare(op.Key, within.low) < 0, !c.reverse && bytes.Compare(op.Key, within.high) >= 0:
			return false
		case keys == 0 && c.reverse:
			c.rest = within
			return false
		case keys == 0:
			c.rest = span{op.Key, within.high}
			return false
		case valid:
			c.buffer = append(c.buffer, op)
		}
		if c.reverse {
			within.high = op.Key
		}
		keys--
		return true
	}
	if c.reverse {
		g.index.descend(within.high, visit)
	} else {
		g.index.ascend(within.low, visit)
	}
}
