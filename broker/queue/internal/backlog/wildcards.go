package backlog

import (
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// masksPerQueue is the number of masks with a wildcard that match a route of depth 3.
const masksPerQueue = 1<<3 - 1

// wildcard has the queues of one such mask, so that a wildcard request looks only at those from which
// it takes.
type wildcard struct {
	queues    int64
	ready     member                       // head of the ring of those with a ready job, the longest unserved first
	withFiles *[domain.Payloads - 1]member // the same for the other lanes; nil until one of them joins
}

// ring returns the head of the ring for a payload.
func (w *wildcard) ring(p domain.Payload) *member {
	if p == domain.Inline {
		return &w.ready
	}
	if w.withFiles == nil {
		w.withFiles = new([domain.Payloads - 1]member)
		for i := range w.withFiles {
			head := &w.withFiles[i]
			head.next, head.prev = head, head
		}
	}
	return &w.withFiles[p-1]
}

// member is a lane of a queue in one ring.
type member struct {
	wildcard   *wildcard
	queue      *Queue
	next, prev *member
}

// enrol counts a new queue for its masks.
func (q *Queue) enrol() {
	for i := range q.ready.members {
		mask := q.Route.Mask(uint8(i + 1))
		w := q.backlog.wildcards[mask]
		if w == nil {
			w = &wildcard{}
			w.ready.next, w.ready.prev = &w.ready, &w.ready
			for i, segment := range mask.Segments { // a mask can outlast the queue, and must not keep its route
				mask.Segments[i] = strings.Clone(segment)
			}
			q.backlog.wildcards[mask] = w
		}
		w.queues++
		q.ready.members[i] = member{wildcard: w, queue: q}
	}
}

// withdraw undoes enrol.
func (q *Queue) withdraw() {
	for i, m := range q.ready.members {
		m.wildcard.queues--
		if m.wildcard.queues == 0 {
			delete(q.backlog.wildcards, q.Route.Mask(uint8(i+1)))
		}
	}
}

// joinRings puts a lane of the queue at the end of the ready ones.
func (q *Queue) joinRings(p domain.Payload) {
	l := q.Lane(p)
	q.backlog.joins++
	l.joined = q.backlog.joins
	for i := range l.members {
		m, head := &l.members[i], q.ready.members[i].wildcard.ring(p)
		m.queue, m.next, m.prev = q, head, head.prev
		m.next.prev, m.prev.next = m, m
	}
}

// leaveRings undoes joinRings.
func (l *Lane) leaveRings() {
	for i := range l.members {
		m := &l.members[i]
		m.next.prev, m.prev.next = m.prev, m.next
		m.next, m.prev = nil, nil
	}
}

// Rotate puts a queue that has served a wildcard request behind the others from which that can take.
func (q *Queue) Rotate(takes domain.Payload) {
	for p := range takes + 1 {
		if l := q.Lane(p); l != nil && q.Open() {
			l.leaveRings()
			q.joinRings(p)
		}
	}
}

// NextReady returns the selected queue whose turn it is to serve a worker, or nil if none can.
func (b *Backlog) NextReady(sel pattern.Selector, takes domain.Payload) (next *Queue) {
	if r, one := sel.Point(); one {
		if q := b.Queue(r.Path()); q != nil && q.HasReady(takes) {
			return q
		}
		return nil
	}
	var joined uint64
	for _, mask := range sel.Masks() {
		w := b.wildcards[mask]
		for p := domain.Inline; w != nil && p <= takes && (p == domain.Inline || w.withFiles != nil); p++ {
			if q := w.ring(p).next.queue; q != nil && (next == nil || q.Lane(p).joined < joined) {
				next, joined = q, q.Lane(p).joined
			}
		}
	}
	return next
}

// CountMatching counts the queues that match one of the masks, by inclusion and exclusion. A selector
// of depth 3 has at most three masks.
func (b *Backlog) CountMatching(masks []pattern.Mask) (n int64) {
	for i, mask := range masks {
		if w := b.wildcards[mask]; w != nil {
			n += w.queues
		} else if b.Queue(mask.String()) != nil {
			n++
		}
		var overlaps []pattern.Mask
		for _, earlier := range masks[:i] {
			if both, overlap := intersect(mask, earlier); overlap {
				overlaps = append(overlaps, both)
			}
		}
		n -= b.CountMatching(overlaps)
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
