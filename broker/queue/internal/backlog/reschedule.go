package backlog

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
)

// This file changes the time and the priority of a job that waits and has not expired. Like a
// policy, a change is in force at once, so that changes in flight build on each other. The caller
// wraps it in Steer, and the step ends with announce.

// BackedOff reports whether the job has been due, and waits for a later time: after a failure, a snooze
// or Reschedule.
func (j *Job) BackedOff() bool { return j.state == Delayed && j.requeued(j.Details) }

// Upcoming reports whether the job has not been due yet.
func (j *Job) Upcoming() bool { return j.state == Delayed && !j.requeued(j.Details) }

// Reschedule makes a job due after a delay, and adds that to a batch. One that has been due keeps its
// place in its group, as if it were snoozed. Any other joins its group at the new time. The job
// must not be suspended.
func (b *Backlog) Reschedule(batch *store.Batch, j *Job, delay time.Duration) {
	switch {
	case j.Upcoming():
		b.Retime(j, delay)
		if delay == 0 {
			b.admitOverdue(j)
			b.makeDue(j)
		}
	case delay > 0:
		d := withChosenTime(b.Requeued(j.Details, delay), true)
		b.Return(j, Delayed, d, b.Env.Clock.Now().Add(delay))
	case j.state == Delayed:
		b.makeReady(j, b.Requeued(j.Details, 0))
	default: // it is due, and keeps its position
		return
	}
	j.saveWaiting(batch)
}

// Retime replaces the delay with which an upcoming job was sent, and keeps its time of sending.
func (b *Backlog) Retime(j *Job, delay time.Duration) {
	b.remember(j)
	q, c, sentMs := j.Queue, b.Env.Clock, j.SentMs()
	d, x := *j.Details, *j.Extras()
	dueMs := max(rows.DueMs(clock.Latest(c, c.Wall()), delay), sentMs+1) // a job without a delay is ordered by its id
	if j.Chained() {
		q.chains.upcoming.Delete(j)
		joinMs := max(dueMs, q.chains.groups[x.Group].lastMs(), q.lastHoldMs(x.Group), q.chains.unique[x.Unique].lastMs())
		x.ShiftMs, x.StoresShift = joinMs-dueMs, joinMs > dueMs
	}
	d.DelayMs = dueMs - sentMs
	d.SetExtras(x)
	j.DueMs, j.Details, j.At = dueMs, &d, c.Now().Add(delay)
	b.Move(j, Delayed)
}

// SetPriority changes the priority of a job, which keeps its position, and adds that to a batch.
func (b *Backlog) SetPriority(batch *store.Batch, j *Job, priority int8) {
	d := *j.Details
	d.Priority = priority
	b.move(j, j.waitingState(), rows.Share(d))
	j.saveWaiting(batch)
}

// waitingState returns the stored state of a job that waits.
func (j *Job) waitingState() State {
	if j.state == Delayed || j.state == Storing && j.DelayMs > 0 {
		return Delayed
	}
	return Ready
}

func (j *Job) saveWaiting(batch *store.Batch) { j.Save(batch, j.waitingState(), j.Details) }
