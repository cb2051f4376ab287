package queue

import "github.com/fitzwire/fitz/broker/domain"

// A consumer takes messages up to some kind of payload, and passes the others (T-24). So that passing costs nothing, a queue
// has one lane for each kind, and so have the groups and the parked requests.

// lane has the ready messages of one queue with one kind of payload.
type lane struct {
	readyMessages
	members   [groupsPerQueue]member // in the rings of that kind, while it has a message and the queue is open
	joined    uint64                 // when, by family.sequence
	stranding stranding
}

// lane returns the lane of a payload, or nil if it is empty.
func (q *queue) lane(p domain.Payload) *lane {
	if p != domain.Inline {
		return q.withFiles[p-1]
	}
	if q.ready.Len() == 0 {
		return nil
	}
	return &q.ready
}

// addReady inserts a message into its lane. Lanes for files exist only while they have a message.
func (q *queue) addReady(m *message) {
	p, l := m.payload(), &q.ready
	if p != domain.Inline {
		if q.withFiles[p-1] == nil {
			q.withFiles[p-1] = &lane{}
		}
		l = q.withFiles[p-1]
		q.family.readyWith[p]++
	}
	l.Add(m)
	if l.Len() == 1 && q.open() {
		q.joinGroups(p)
	}
}

// deleteReady undoes addReady.
func (q *queue) deleteReady(m *message) {
	p := m.payload()
	l := q.lane(p)
	l.Delete(m)
	if l.Len() == 0 && q.open() {
		l.leaveGroups()
	}
	if p != domain.Inline {
		q.family.readyWith[p]--
		if l.Len() == 0 {
			q.withFiles[p-1] = nil
		}
	}
}

// hasReady reports whether the queue can deliver a message to a consumer that takes payloads up to
// a kind.
func (q *queue) hasReady(takes domain.Payload) bool {
	for p := range takes + 1 {
		if q.lane(p) != nil {
			return q.open()
		}
	}
	return false
}

// firstReady returns the next message for a consumer that takes payloads up to a kind, or nil.
func (q *queue) firstReady(takes domain.Payload) (first *message) {
	for p := range takes + 1 {
		if l := q.lane(p); l != nil {
			if m := l.First(); first == nil || deliveredBefore(m, first) {
				first = m
			}
		}
	}
	return first
}

// rotate puts a queue that has served a wildcard request behind the others from which that request can take.
func (q *queue) rotate(takes domain.Payload) {
	for p := range takes + 1 {
		if l := q.lane(p); l != nil && q.open() {
			l.leaveGroups()
			q.joinGroups(p)
		}
	}
}
