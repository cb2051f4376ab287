package backlog

import (
	"cmp"
	"container/list"
	"time"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
)

// waiting finds what has waited longest in a queue without a walk over its jobs. A queue has
// it from its first blocked job or held slot on.
type waiting struct {
	inGroups, onKeys *btree.BTreeG[*Job] // the blocked jobs with and without a group, by when they were due
	polledUntil      clock.Instant       // see Polled
	slots            list.List           // of HeldSlot, the oldest first
	slotOf           map[*Job]*list.Element
}

// HeldSlot is a reservation that lasts although its job was cancelled or its holder is gone.
type HeldSlot struct {
	Job   *Job
	Since clock.Instant
}

func (q *Queue) ownWaiting() *waiting {
	if q.waiting == nil {
		dueFirst := func(a, b *Job) bool {
			return cmp.Or(cmp.Compare(a.FirstDueMs(), b.FirstDueMs()), cmp.Compare(a.ID, b.ID)) < 0
		}
		q.waiting = &waiting{
			inGroups: btree.NewBTreeGOptions(dueFirst, btree.Options{NoLocks: true}),
			onKeys:   btree.NewBTreeGOptions(dueFirst, btree.Options{NoLocks: true}),
			slotOf:   map[*Job]*list.Element{},
		}
	}
	return q.waiting
}

// blockedWith returns the index that has a job while it is blocked.
func (q *Queue) blockedWith(j *Job) *btree.BTreeG[*Job] {
	if j.Extras().Group == "" {
		return q.ownWaiting().onKeys
	}
	return q.ownWaiting().inGroups
}

// OldestBlocked yields the blocked job with a group that has been due longest, and the one without.
func (q *Queue) OldestBlocked(yield func(*Job) bool) {
	if q.waiting == nil {
		return
	}
	for _, index := range [...]*btree.BTreeG[*Job]{q.waiting.inGroups, q.waiting.onKeys} {
		if j, found := index.Min(); found && !yield(j) {
			return
		}
	}
}

// Blocker is the job that a blocked one waits for.
type Blocker struct {
	Job     *Job          // nil while a changed policy is being applied
	Key     string        // the group or unique key that they share
	InGroup bool          // Key is a group
	For     time.Duration // since that group last lost its first job, or began to block
	Cause   Cause
}

// Blocker returns what a blocked job waits for.
func (j *Job) Blocker() Blocker {
	q, x := j.Queue, j.Extras()
	group, unique := q.chains.groups[x.Group], q.chains.unique[x.Unique]
	inGroup := func(by *Job, cause Cause) Blocker {
		return Blocker{by, group.name, true, q.backlog.Env.Clock.Now().Sub(group.since), cause}
	}
	switch dead := q.deadBefore(j); {
	case dead != nil && group.head().Placed() && q.deadBefore(group.head()) == nil: // its correction is on the way
		return inGroup(group.head(), BehindJob)
	case dead != nil:
		return inGroup(dead, BehindDeadLetter)
	case group != nil && (group.cause == GroupPaused || group.cause == GroupRate || group.cause == BehindSuspended):
		return inGroup(group.head(), group.cause)
	case !group.admits(j, q.groupWidth()):
		return inGroup(group.head(), BehindJob)
	case !unique.admits(j, 1):
		return Blocker{Job: unique.head(), Key: unique.name}
	case group != nil && q.OutOfTokens(x.Group):
		return inGroup(group.head(), GroupRate)
	case group != nil && q.paces():
		return inGroup(q.nextPaced(group, nil), BehindJob)
	}
	return Blocker{}
}

// Unattended reports whether the job is reserved, and its holder is gone.
func (j *Job) Unattended() bool {
	return j.state == Reserved && j.holder == 0 && !j.terms.Has(outcome.Sessionless)
}

// MarkSessionless notes that the worker continues without a session, until the reservation ends.
func (j *Job) MarkSessionless() { j.terms |= outcome.Sessionless }

// pollerMemory is how long a worker without a session counts for a queue after it last showed itself.
const pollerMemory = time.Minute

// notePoller remembers such a worker when it leaves a reservation that has not expired.
func (b *Backlog) notePoller(j *Job) {
	if j.terms.Has(outcome.Sessionless) && j.At > b.Env.Clock.Now() {
		j.Queue.ownWaiting().polledUntil = b.Env.Clock.Now().Add(pollerMemory)
	}
}

// Polled reports whether a worker without a session has recently held one of the queue's jobs.
func (q *Queue) Polled() bool {
	return q.waiting != nil && q.backlog.Env.Clock.Now() < q.waiting.polledUntil
}

// trackSlot lists a reservation as a held slot if it has become one.
func (b *Backlog) trackSlot(j *Job) {
	if j.state != Stub && !j.Unattended() {
		return
	}
	w := j.Queue.ownWaiting()
	w.slotOf[j] = w.slots.PushBack(HeldSlot{j, b.Env.Clock.Now()})
}

// untrackSlot undoes trackSlot.
func (q *Queue) untrackSlot(j *Job) {
	w := q.waiting
	if w == nil || w.slotOf[j] == nil {
		return
	}
	w.slots.Remove(w.slotOf[j])
	delete(w.slotOf, j)
}

// HeldSlots returns the number of held slots, and the oldest if there is one.
func (q *Queue) HeldSlots() (count uint64, oldest HeldSlot) {
	if q.waiting == nil || q.waiting.slots.Len() == 0 {
		return 0, oldest
	}
	return uint64(q.waiting.slots.Len()), q.waiting.slots.Front().Value.(HeldSlot)
}

// Attended reports whether a worker that is not gone has reserved one of the queue's jobs.
func (q *Queue) Attended() bool {
	held, _ := q.HeldSlots()
	return q.Count(Reserved)+q.Count(Stub) > held
}

// Outranks reports whether a ready job competes with a higher priority than another.
func (j *Job) Outranks(other *Job) bool { return j.urgency() > other.urgency() }
