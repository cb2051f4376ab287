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

	inPlace Jobs    // without a priority
	moved   ordered // all others, unless they are woken
	woken   ordered
	members [masksPerQueue]member // in the rings of that kind, while it has a job and the queue is open
	joined  uint64                // when, by Backlog.joins
	ages    ages
}

func (j *Job) moved() bool { return j.Position != 0 || j.urgency() != 0 }

// deliveredBefore is the order of delivery among woken jobs, and among the others.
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

// earlier returns the job that is delivered first. Either may be nil.
func earlier(a, b *Job) *Job {
	if a == nil || b != nil && deliveredBefore(b, a) {
		return b
	}
	return a
}

// ordered is a set of jobs in the order of delivery, which takes no memory while it is empty.
type ordered struct{ tree *btree.BTreeG[*Job] }

func (o *ordered) add(j *Job) {
	if o.tree == nil {
		o.tree = btree.NewBTreeGOptions(deliveredBefore, btree.Options{NoLocks: true})
	}
	o.tree.Load(j)
}

func (o *ordered) delete(j *Job) {
	o.tree.Delete(j)
	if o.tree.Len() == 0 {
		o.tree = nil
	}
}

func (o *ordered) len() int {
	if o.tree == nil {
		return 0
	}
	return o.tree.Len()
}

// first returns nil if the set is empty.
func (o *ordered) first() (j *Job) {
	if o.tree != nil {
		j, _ = o.tree.Min()
	}
	return j
}

// Len returns the number of jobs.
func (l *Lane) Len() int { return l.inPlace.Len() + l.moved.len() + l.woken.len() }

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
	switch {
	case j.Woken:
		l.woken.add(j)
	case j.moved():
		l.moved.add(j)
	default:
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
	switch {
	case j.Woken:
		l.woken.delete(j)
	case j.moved():
		l.moved.delete(j)
	default:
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
func (q *Queue) FirstReady(takes domain.Payload) *Job {
	var woken, other *Job
	for p := range takes + 1 {
		if l := q.Lane(p); l != nil {
			_, inPlace, _ := l.inPlace.Min()
			woken, other = earlier(woken, l.woken.first()), earlier(other, earlier(inPlace, l.moved.first()))
		}
	}
	if woken != nil && (other == nil || q.overtakes(woken, other)) {
		return woken
	}
	return other
}

// LeadsRun reports whether at least a quarter of the n ids from the first ready job on are ready too.
func (j *Job) LeadsRun(n int) bool {
	later, _, found := j.Queue.ready.inPlace.GetAt(n / 4)
	return found && !j.moved() && later < j.ID+uint64(n)
}
