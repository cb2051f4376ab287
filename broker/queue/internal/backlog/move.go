package backlog

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// insert puts a job into the queue as Storing.
func (q *Queue) insert(j *Job) {
	j.Queue, j.state = q, Storing
	q.jobs.Load(j.ID, j)
	q.stats.Jobs[Storing]++
	q.backlog.totals.Jobs[Storing]++
	q.chargeJob(j, 1)
	q.takeUniqueKey(j) // which a loaded dead letter or stub releases at once
}

// Add takes room for a new job with the highest id, which is hidden until Publish.
func (q *Queue) Add(j *Job) {
	q.insert(j)
	if !j.Chained() {
		return
	}
	defer q.countWaiting(j, Gone, Storing) // in its chain, if it gets one
	t, x := q.ownChains(), j.Extras()
	chainOf(t.unique, x.Unique).place(j, Storing, j.Details)
	if j.DelayMs > 0 && j.joinsLater(j.Details) || x.Aside {
		return
	}
	group := chainOf(t.groups, x.Group)
	group.place(j, Storing, j.Details)
	if x.Depth > 0 || j.Placed() { // any other job goes last, and displaces none
		q.backlog.refreshFront(group, q.groupWidth())
		q.relist(group)
	}
}

// Publish makes the jobs from an id up to last visible, whose batch is durable. count of them were
// stored.
func (q *Queue) Publish(firstID uint64, last *Job, count uint64) {
	b := q.backlog
	now := b.Env.Clock.Now()
	q.stats.Sent += count
	b.Sent += count
	for id := firstID; id <= last.ID; id++ {
		j := last
		if id < j.ID {
			j, _ = q.jobs.Get(id)
		}
		switch {
		case j == nil || j.state != Storing: // it was a duplicate, or is already replaced
		case j.At > now:
			b.Move(j, Delayed)
		default:
			b.admitOverdue(j)
			b.makeReady(j, j.Details)
		}
	}
}

// Move changes the state of a job whose details and deadline stay.
func (b *Backlog) Move(j *Job, to State) { b.move(j, to, j.Details) }

// Return makes a job that was not completed ready, delayed until an instant, or dead.
func (b *Backlog) Return(j *Job, to State, d *rows.Details, until clock.Instant) {
	b.LeaveRoomLine(j)
	if d.Attempts > j.Attempts {
		j.Queue.stats.Failures++
		if j.Queue.stats.Failures == failingAfter {
			b.totals.Failing++
		}
	}
	if to == Ready {
		b.makeReady(j, d)
		return
	}
	j.At = until
	b.move(j, to, d)
}

// makeReady makes a job ready, unless it awaits a step or one of its chains blocks it.
func (b *Backlog) makeReady(j *Job, d *rows.Details) {
	b.move(j, Ready, d)
	if j.state == Ready {
		j.Queue.markReadied()
	}
}

// move changes the state and details of a job, and every index that follows from them. Its deadline
// and holder are set before.
func (b *Backlog) move(j *Job, to State, d *rows.Details) {
	if to == Ready && d.Extras().Awaits != "" {
		to = Suspended
	}
	if j.Chained() {
		b.moveInChains(j, to, d)
	} else {
		b.changeState(j, to, d)
	}
}

// changeState is move without the job's chains.
func (b *Backlog) changeState(j *Job, to State, d *rows.Details) {
	q, was, wasHeld := j.Queue, j.state, j.state.Held()
	if len(b.unsynced) > 0 {
		b.trackSteering(j, to)
	}
	if b.room != nil {
		b.trackRoom(j, to)
	}
	b.wheel.Remove(j)
	switch j.state {
	case Ready:
		q.deleteReady(j)
	case Blocked:
		q.blockedWith(j).Delete(j)
	case Suspended:
		if to != Suspended && b.OnLeaveSuspension != nil {
			b.OnLeaveSuspension(j)
		}
	case Dead:
		q.dead.Delete(j.ID)
		q.stats.DeadBytes -= j.Charge()
		q.chargeIndex(-deadCharge(j.Details))
	case Reserved, Stub:
		b.detach(j)
		j.setKept(j.kept && to == Stub)
		delete(b.progress, j)
		delete(b.lostWorkers, j)
		b.endRun(j)
		b.unwatch(j)
	}
	if !j.state.Removed() && to.Removed() { // a send that takes the room is synced behind the removal (W-40)
		q.stats.Removed++
		b.Removed++
		q.chargeJob(j, -1)
	}
	q.stats.Jobs[j.state]--
	b.totals.Jobs[j.state]--
	q.stats.Jobs[to]++
	b.totals.Jobs[to]++
	b.totals.Moves++
	q.trackAttempted(j, to, d)
	j.state, j.Details = to, d
	q.trackDiverged(j)
	switch to {
	case Ready, Blocked:
		if to == Ready {
			q.addReady(j)
		} else {
			q.blockedWith(j).Set(j)
		}
		if j.LifetimeMs > 0 {
			j.At = j.Expiry
			b.wheel.Add(j)
		}
	case Suspended:
		b.enterSuspension(j, was)
	case Dead:
		q.dead.Set(j.ID, j)
		q.stats.DeadBytes += j.Charge()
		q.chargeIndex(deadCharge(d))
		b.timeDeadLetter(j)
		delete(b.unconfirmed, j)
	case Delayed:
		if j.LifetimeMs > 0 {
			j.At = min(j.At, j.Expiry)
		}
		if j.At != clock.Never { // otherwise it waits for room
			b.wheel.Add(j)
		}
	case Reserved, Stub:
		b.wheel.Add(j)
		b.attach(j)
	case Gone:
		q.jobs.Delete(j.ID)
		delete(b.unconfirmed, j)
		q.Touch()
	}
	if q.gate != nil && wasHeld != to.Held() {
		if wasHeld {
			delete(q.gate.spent, j)
		}
		q.gate.update()
	}
	if q.roomWatch != nil {
		q.checkRoom()
	}
}

// last returns details that put a job behind all that are ready now.
func (b *Backlog) last(before *rows.Details) *rows.Details {
	d, x := *before, *before.Extras()
	d.Position, x.Turn = b.Env.HighestID(), b.turns
	d.SetExtras(x)
	return &d
}

// Requeued returns details that put a job behind all that are ready when a delay ends.
func (b *Backlog) Requeued(before *rows.Details, delay time.Duration) *rows.Details {
	d, c := b.last(withChosenTime(before, false)), b.Env.Clock
	d.Woken = false
	d.ReadyMs, d.HoldMs = rows.DueMs(clock.Latest(c, c.Wall()), delay), delay.Milliseconds()
	return d
}

// EndDelay makes a delayed job ready, or first one that it must not overtake. Its timer then fires
// again. A suspended job is resumed.
func (b *Backlog) EndDelay(j *Job) {
	if j.state == Suspended {
		b.Resume(j)
		return
	}
	if earlier := b.overdueBefore(j); earlier != nil {
		b.wheel.Add(j)
		b.makeDue(earlier)
		return
	}
	if !b.postpone(j) {
		b.makeDue(j)
	}
}

// MakeDue is EndDelay in one step, however many jobs must go first.
func (b *Backlog) MakeDue(j *Job) {
	b.admitOverdue(j)
	b.EndDelay(j)
}

// admitOverdue makes the delayed jobs ready that a job must not overtake.
func (b *Backlog) admitOverdue(j *Job) {
	for earlier := b.overdueBefore(j); earlier != nil; earlier = b.overdueBefore(j) {
		b.makeDue(earlier)
	}
}

// makeDue is EndDelay without regard to other jobs. A requeued job goes last.
func (b *Backlog) makeDue(j *Job) {
	d := j.Details
	if j.requeued(d) {
		d = b.last(d)
	}
	b.makeReady(j, d)
}
