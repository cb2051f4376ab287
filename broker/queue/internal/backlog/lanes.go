package backlog

import (
	"cmp"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/domain"
)

// Lane has the ready jobs of one queue with one kind of payload, in the order of delivery (Q-07,
// A worker takes jobs up to some kind, and passes the others (T-24), which so costs nothing.
// A job has the position of its id until it is requeued behind the highest id of that moment. A
// replacement inherits a position.
type Lane struct {
	// Passes is for the watch of stranded lanes. It is 0 in a new lane, and after a delivery.
	Passes uint8

	inPlace Jobs                  // without a priority
	moved   *btree.BTreeG[*Job]   // all others; nil while there is none
	members [masksPerQueue]member // in the rings of that kind, while it has a job and the queue is open
	joined  uint64                // when, by Backlog.joins
	ages    ages
}

func (j *Job) moved() bool { return j.Position != 0 || j.urgency() != 0 }

// deliveredBefore is the order of delivery.
func deliveredBefore(a, b *Job) bool {
	switch atA, atB := cmp.Or(a.Position, a.ID), cmp.Or(b.Position, b.ID); {
	case a.urgency() != b.urgency():
		return a.urgency() > b.urgency()
	case atA != atB:
		return atA < atB
	case a.Position == 0 || b.Position == 0: // the other one was requeued behind it
		return b.Position != 0
	}
	return cmp.Or(cmp.Compare(a.Extras().Turn, b.Extras().Turn), cmp.Compare(a.ReadyMs, b.ReadyMs),
		cmp.Compare(a.ID, b.ID)) < 0
}

// Len returns the number of jobs.
func (l *Lane) Len() int {
	if l.moved == nil {
		return l.inPlace.Len()
	}
	return l.inPlace.Len() + l.moved.Len()
}

// first returns the next job to deliver. There must be one.
func (l *Lane) first() *Job {
	_, first, _ := l.inPlace.Min()
	if l.moved == nil {
		return first
	}
	if moved, _ := l.moved.Min(); first == nil || deliveredBefore(moved, first) {
		return moved
	}
	return first
}

// Lane returns the lane of a payload, or nil if it is empty.
func (q *Queue) Lane(p domain.Payload) *Lane {
	if p != domain.Inline {
		return q.withFiles[p-1]
	}
	if q.ready.Len() == 0 {
		return nil
	}
	return &q.ready
}

// addReady inserts a job into its lane, where its details must stay. Lanes for files exist only while
// they have a job.
func (q *Queue) addReady(j *Job) {
	p, l := j.Payload(), &q.ready
	if p != domain.Inline {
		if q.withFiles[p-1] == nil {
			q.withFiles[p-1] = &Lane{}
		}
		l = q.withFiles[p-1]
		q.backlog.totals.ReadyWith[p]++
	}
	if j.moved() {
		if l.moved == nil {
			l.moved = btree.NewBTreeGOptions(deliveredBefore, btree.Options{NoLocks: true})
		}
		l.moved.Load(j)
	} else {
		l.inPlace.Load(j.ID, j)
	}
	l.ages.add(j)
	if l.Len() == 1 && q.Open() {
		q.joinRings(p)
	}
}

// deleteReady undoes addReady.
func (q *Queue) deleteReady(j *Job) {
	p := j.Payload()
	l := q.Lane(p)
	if j.moved() {
		l.moved.Delete(j)
		if l.moved.Len() == 0 {
			l.moved = nil
		}
	} else {
		l.inPlace.Delete(j.ID)
	}
	l.ages.delete(j)
	if l.Len() == 0 && q.Open() {
		l.leaveRings()
	}
	if p != domain.Inline {
		q.backlog.totals.ReadyWith[p]--
		if l.Len() == 0 {
			q.withFiles[p-1] = nil
		}
	}
}

// HasReady reports whether the queue can deliver a job to a worker that takes payloads up to a kind.
func (q *Queue) HasReady(takes domain.Payload) bool {
	for p := range takes + 1 {
		if q.Lane(p) != nil {
			return q.Open()
		}
	}
	return false
}

// FirstReady returns the next job for a worker that takes payloads up to a kind, or nil.
func (q *Queue) FirstReady(takes domain.Payload) (first *Job) {
	for p := range takes + 1 {
		if l := q.Lane(p); l != nil {
			if j := l.first(); first == nil || deliveredBefore(j, first) {
				first = j
			}
		}
	}
	return first
}

// LeadsRun reports whether at least a quarter of the n ids from the first ready job on are ready too.
func (j *Job) LeadsRun(n int) bool {
	later, _, found := j.Queue.ready.inPlace.GetAt(n / 4)
	return found && !j.moved() && later < j.ID+uint64(n)
}
