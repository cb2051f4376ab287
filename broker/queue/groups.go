package queue

import (
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// groupsPerQueue is the number of masks with a wildcard that match a route of depth 3.
const groupsPerQueue = 1<<3 - 1

// group has the queues of one such mask, so that a wildcard RESERVE looks only at those from which it takes.
type group struct {
	queues    int64
	ready     member                       // head of the ring of those with a ready message, the longest unserved first
	withFiles *[domain.Payloads - 1]member // the same for the other lanes; nil until one of them joins
}

// ring returns the head of the ring for a payload.
func (g *group) ring(p domain.Payload) *member {
	if p == domain.Inline {
		return &g.ready
	}
	if g.withFiles == nil {
		g.withFiles = new([domain.Payloads - 1]member)
		for i := range g.withFiles {
			head := &g.withFiles[i]
			head.next, head.prev = head, head
		}
	}
	return &g.withFiles[p-1]
}

// member is a lane of a queue in one group.
type member struct {
	group      *group
	queue      *queue
	next, prev *member
}

func (q *queue) mask(i int) pattern.Mask { return q.route.Mask(uint8(i + 1)) }

// enrol counts a new queue in its groups.
func (q *queue) enrol() {
	for i := range q.ready.members {
		g := q.family.groups[q.mask(i)]
		if g == nil {
			g = &group{}
			g.ready.next, g.ready.prev = &g.ready, &g.ready
			q.family.groups[owned(q.mask(i))] = g
		}
		g.queues++
		q.ready.members[i] = member{group: g, queue: q}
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
	for i, m := range q.ready.members {
		if m.group.queues--; m.group.queues == 0 {
			delete(q.family.groups, q.mask(i))
		}
	}
}

// joinGroups puts a lane of the queue at the end of the ready ones.
func (q *queue) joinGroups(p domain.Payload) {
	l := q.lane(p)
	q.family.sequence++
	l.joined = q.family.sequence
	for i := range l.members {
		m, head := &l.members[i], q.ready.members[i].group.ring(p)
		m.queue, m.next, m.prev = q, head, head.prev
		m.next.prev, m.prev.next = m, m
	}
}

// leaveGroups undoes joinGroups.
func (l *lane) leaveGroups() {
	for i := range l.members {
		m := &l.members[i]
		m.next.prev, m.prev.next = m.prev, m.next
		m.next, m.prev = nil, nil
	}
}

// nextReady returns the queue with a message for a request whose turn it is, or nil.
func (f *family) nextReady(r *request) (next *queue) {
	sel := r.filed.Selector
	if route, one := sel.Point(); one {
		if q, known := f.queues.Get(route.Path()); known && q.hasReady(r.takes) {
			return q
		}
		return nil
	}
	var joined uint64
	for _, mask := range sel.Masks() {
		g := f.groups[mask]
		for p := domain.Inline; g != nil && p <= r.takes && (p == domain.Inline || g.withFiles != nil); p++ {
			if q := g.ring(p).next.queue; q != nil && (next == nil || q.lane(p).joined < joined) {
				next, joined = q, q.lane(p).joined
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
