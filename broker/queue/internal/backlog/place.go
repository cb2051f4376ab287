package backlog

import (
	"slices"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// With hold_on_dead, the jobs behind a failed job must not run before its work is done. So the job that corrects it
// takes its place in the group, instead of joining the end.

// place returns the time and the id that order the job in its group and unique key. Jobs with the same place are
// ordered by their own ids.
func (j *Job) place() (joinMs int64, id uint64) { return j.placeWith(j.Details) }

// placeWith returns the place that the job has with these details.
func (j *Job) placeWith(d *rows.Details) (joinMs int64, id uint64) {
	if x := d.Extras(); x.HasStored() {
		if s := x.Stored(); s.PlaceID != 0 {
			return int64(s.PlaceAt), s.PlaceID
		}
	}
	return j.ownJoinMs(), j.ID
}

// joinsLater reports whether a delayed job with these details is outside its chains until its delay ends. A
// child is, even if it has taken a place, because it would otherwise hold up its siblings.
func (j *Job) joinsLater(d *rows.Details) bool {
	return !j.requeued(d) && (!d.Placed() || d.Extras().Depth > 0)
}

// YieldsPlace reports whether a replacement may take the place of a job that is not reserved. Besides a failure, any
// run counts that has not completed: the job may have snoozed, or wait for a child that keeps failing.
func (j *Job) YieldsPlace() bool {
	switch j.state {
	case Dead:
		return j.holdClass(j.Details) != notYetDue || j.Queue.backlog.wallLeft(j) <= 0
	case Settling: // its run has ended without completing
		return true
	case Delayed:
		if j.joinsLater(j.Details) {
			return false
		}
	}
	hasRun := j.token != 0 || j.Awaits() != "" || j.ReadyMs > j.DueMs && !j.ChosenTime() // a restart forgets the token
	return hasRun || j.Placed() || j.Attempts > 0 || j.LastErrorBytes() > 0
}

// DeadToCorrect returns the newest dead letter with a unique key, or the job that is about to become it. It returns
// nil if that dead letter is superseded or has not been due. q may be nil.
func (q *Queue) DeadToCorrect(key string) (dead *Job) {
	if q == nil || q.chains == nil {
		return nil
	}
	dead = q.newestDead(key)
	if c := q.chains.unique[key]; c != nil {
		for j := range c.others.scan {
			if j.state == Settling && !slices.Contains(c.owners, j) {
				dead = j
			}
		}
	}
	if dead == nil || dead.erased || !dead.YieldsPlace() {
		return nil
	}
	return dead
}

// mayTakePlace reports whether a job of the queue may take the place of an older one.
func (q *Queue) mayTakePlace(j, old *Job) bool {
	if !q.Policy().HoldOnDead {
		return false
	}
	group := j.Extras().Group
	return group != "" && group == old.Extras().Group && j.Depth() == old.Depth() && comparePlaces(old, j) < 0
}

// atPlaceOf returns details with the place of a job.
func atPlaceOf(old *Job, d *rows.Details) *rows.Details {
	joinMs, id := old.place()
	return d.Marked(func(s *wire.QueueStoredJob) { s.PlaceAt, s.PlaceID = uint64(joinMs), id })
}

// PassPlace gives the place of a job that is about to end without completing to its successor, if it has one and may
// have run, and adds that to a batch. The successor stands behind the job until that batch is durable.
func (b *Backlog) PassPlace(batch *store.Batch, j *Job) {
	q, next := j.Queue, j.successor()
	if next == nil || j.Overtaken() || !q.mayTakePlace(next, j) {
		return
	}
	if next.state == Ready { // the ready jobs of a group are in the order of their places too
		b.changeInChain(next, Blocked, next.Details)
	}
	t, x := q.chains, next.Extras()
	t.upcoming.Delete(next)
	t.unique[x.Unique].others.remove(next)
	if group := t.groups[x.Group]; group != nil {
		group.others.remove(next)
	}
	next.Details = atPlaceOf(j, next.Details)
	if next.state == Storing {
		b.Move(next, Storing)
	} else {
		b.Move(next, next.waitingState())
	}
	next.saveWaiting(batch)
}

// behindPredecessor returns the details d of a job that is about to become a dead letter. A successor takes the place
// of its running job at once: that job is not retried, so nothing else would hold the group if it fails.
func (j *Job) behindPredecessor(d *rows.Details) *rows.Details {
	owners := j.Queue.Owners(j.Extras().Unique)
	if len(owners) > 1 && owners[0].successor() == j && owners[0].state == Reserved && j.Queue.mayTakePlace(j, owners[0]) {
		return atPlaceOf(owners[0], d)
	}
	return d
}
