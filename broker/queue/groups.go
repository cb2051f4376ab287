package queue

import (
	"strings"

	"github.com/fitzwire/fitz/generated/go/pattern"
)

// groupsPerQueue is the number of masks with a wildcard that match a route of depth 3.
const groupsPerQueue = 1<<3 - 1

// group has the queues of one such mask, so that a wildcard RESERVE looks only at those from which it takes.
type group struct {
	queues int64
	ready  member // head of the ring of those with a ready message, the longest unserved first
}

// member is a queue in one group.
type member struct {
	group      *group
	queue      *queue
	next, prev *member
}

func (q *queue) mask(i int) pattern.Mask { return q.route.Mask(uint8(i + 1)) }

// enrol counts a new queue in its groups.
func (q *queue) enrol() {
	for i := range q.members {
		g := q.family.groups[q.mask(i)]
		if g == nil {
			g = &group{}
			g.ready.next, g.ready.prev = &g.ready, &g.ready
			q.family.groups[owned(q.mask(i))] = g
		}
		g.queues++
		q.members[i] = member{group: g, queue: q}
	}
}

// owned returns a mask that does not keep the route that it was made of: a group can outlast the queue that began it.
func owned(m pattern.Mask) pattern.Mask {
	for i, segment := range m.Segments {
		m.Segments[i] = strings.Clone(segment)
	}
	return m
}

// withdraw undoes enrol.
func (q *queue) withdraw() {
	for i, m := range q.members {
		if m.group.queues--; m.group.queues == 0 {
			delete(q.family.groups, q.mask(i))
		}
	}
}

// joinGroups puts the queue at the end of the ready ones.
func (q *queue) joinGroups() {
	q.family.sequence++
	q.joined = q.family.sequence
	for i := range q.members {
		m := &q.members[i]
		m.next, m.prev = &m.group.ready, m.group.ready.prev
		m.next.prev, m.prev.next = m, m
	}
}

// leaveGroups undoes joinGroups.
func (q *queue) leaveGroups() {
	for i := range q.members {
		m := &q.members[i]
		m.next.prev, m.prev.next = m.prev, m.next
		m.next, m.prev = nil, nil
	}
}

// nextReady returns the matching queue whose turn it is, or nil.
func (f *family) nextReady(sel pattern.Selector) (next *queue) {
	if r, one := sel.Point(); one {
		if q, known := f.queues.Get(r.Path()); known && q.ready.Len() > 0 {
			return q
		}
		return nil
	}
	for _, mask := range sel.Masks() {
		if g := f.groups[mask]; g != nil {
			if q := g.ready.next.queue; q != nil && (next == nil || q.joined < next.joined) {
				next = q
			}
		}
	}
	return next
}

// matching counts the queues that match one of the masks, by inclusion and exclusion. A selector of depth 3 has at most three masks.
func (f *family) matching(masks []pattern.Mask) (n int64) {
	for i, mask := range masks {
		if g := f.groups[mask]; g != nil {
			n += g.queues
		} else if _, known := f.queues.Get(mask.String()); known {
			n++
		}
		var overlaps []pattern.Mask
		for _, earlier := range masks[:i] {
			if both, overlap := intersect(mask, earlier); overlap {
				overlaps = append(overlaps, both)
			}
		}
		n -= f.matching(overlaps)
	}
	return n
}

func intersect(a, b pattern.Mask) (pattern.Mask, bool) {
	for i := range a.Depth {
		if a.Wild&(1<<i) != 0 {
			a.Segments[i] = b.Segments[i]
		} else if b.Wild&(1<<i) == 0 && a.Segments[i] != b.Segments[i] {
			return a, false
		}
	}
	a.Wild &= b.Wild
	return a, true
}
