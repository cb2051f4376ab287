package backlog

import (
	"cmp"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// ages finds the job of a lane that has been due longest. Plain jobs need no index, so they pay
// nothing: those in place are due in the order of their ids, and a requeued one goes last when it is due.
type ages struct {
	index     *btree.BTreeG[*Job] // of all other jobs, by WaitingSinceMs; nil while there is none
	plainFrom uint64              // no plain job in place has a lower id
}

// requeuedExamined limits the search for the oldest requeued job. Only a restart, and jobs that have
// inherited a position, put younger ones in front of it.
const requeuedExamined = 64

// plain reports whether a ready job's position follows from the time at which it was due.
func (j *Job) plain() bool {
	return j.urgency() == 0 && !j.Woken && (j.Position == 0 && j.DelayMs == 0 || j.Position != 0 && !j.Chained())
}

func dueLonger(a, b *Job) bool {
	return cmp.Or(cmp.Compare(a.WaitingSinceMs(), b.WaitingSinceMs()), cmp.Compare(a.ID, b.ID)) < 0
}

func (a *ages) add(j *Job) {
	if j.plain() {
		a.plainFrom = min(a.plainFrom, cmp.Or(j.Position, j.ID))
		return
	}
	if a.index == nil {
		a.index = btree.NewBTreeGOptions(dueLonger, btree.Options{NoLocks: true})
	}
	a.index.Load(j)
}

func (a *ages) delete(j *Job) {
	if j.plain() {
		return
	}
	a.index.Delete(j)
	if a.index.Len() == 0 {
		a.index = nil
	}
}

// Oldest returns the job that has been due longest, wherever it stands. It remembers how many delayed
// jobs it has walked past, and so needs the family's lock.
func (l *Lane) Oldest() (oldest *Job) {
	if l.ages.index != nil {
		oldest, _ = l.ages.index.Min()
	}
	consider := func(j *Job) {
		if oldest == nil || dueLonger(j, oldest) {
			oldest = j
		}
	}
	l.inPlace.Ascend(l.ages.plainFrom, func(id uint64, j *Job) bool {
		l.ages.plainFrom = id
		consider(j)
		return !j.plain()
	})
	if l.moved.tree != nil {
		examined := 0
		l.moved.tree.Ascend(&Job{Details: &rows.Details{}}, func(j *Job) bool { // from the first without a priority
			consider(j)
			examined++
			return examined < requeuedExamined
		})
	}
	return oldest
}

// FirstDueMs returns the Unix time from which a blocked job's age counts. A replacement has inherited
// one that precedes its sending. A resumed job's WaitedMs is negative, which excludes its suspension.
func (j *Job) FirstDueMs() int64 { return min(j.DueMs-min(j.Extras().WaitedMs, 0), j.WaitingSinceMs()) }

// WaitingSinceMs returns the Unix time from which a ready job's age counts.
func (j *Job) WaitingSinceMs() int64 { return cmp.Or(j.ReadyMs, j.DueMs-j.Extras().WaitedMs) }

// waitedMs returns the age that a replacement inherits at a Unix time. It does not grow during a delay.
func (j *Job) waitedMs(nowMs int64) int64 { return max(nowMs, j.LastDueMs()) - j.WaitingSinceMs() }
