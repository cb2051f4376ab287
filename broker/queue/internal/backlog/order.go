package backlog

import (
	"cmp"
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file decides where a job stands in its chains, and which position a replacement inherits.
//
// Jobs of one depth are ordered by the time at which they join a chain, and then by id. That time is fixed when
// the job is sent, so neither late workers nor a restart change the order. It is the job's due
// time, unless the wall clock was set back: then it is shifted, so that the chain's time stands still.

// JoinMs returns the Unix time that orders the job in its group and unique key.
func (j *Job) JoinMs() int64 {
	joinMs, _ := j.place()
	return joinMs
}

// ownJoinMs is JoinMs of a job that has not taken the place of another.
func (j *Job) ownJoinMs() int64 { return j.DueMs + j.Extras().ShiftMs }

// Arrival is what Arrange must know of a send.
type Arrival struct {
	Replaced *Job   // that the new job has cancelled while it had a position, or nil
	Failed   []*Job // of which the new job takes the earliest place that it may
	Corrects bool   // it replaces a dead flow
	DeadID   uint64 // of the dead letter that it replaces, or 0
	RunAt    bool   // its delay was given as a time
}

// Arrange gives a new job with a group or a unique key its place, before Add. A replacement inherits
// the position of the job that it cancels, and the time for which that job has waited.
func (q *Queue) Arrange(j *Job, a Arrival) {
	d, x := j.Details, *j.Extras() // the details are its own, because they have extras
	join := j.DueMs
	if !a.RunAt || d.DelayMs == 0 {
		join = max(join, q.groupTimeMs(j)+d.DelayMs)
		d.Relative = d.DelayMs > 0
	}
	x.ShiftMs = max(join, q.predecessorMs(x.Unique)) - j.DueMs
	x.StoresShift = x.ShiftMs > 0
	if old := a.Replaced; old != nil {
		d.Position, x.Turn = min(cmp.Or(old.Position, old.ID), j.ID-1), old.Extras().Turn
		if d.DelayMs == 0 {
			d.ReadyMs = j.DueMs - old.waitedMs(j.DueMs)
		} else {
			x.WaitedMs = old.waitedMs(j.SentMs())
		}
	}
	d.SetExtras(x)
	for _, old := range a.Failed {
		if q.mayTakePlace(j, old) {
			j.Details = atPlaceOf(old, j.Details)
		}
	}
	if a.Corrects {
		j.Details = j.Marked(func(s *wire.QueueStoredJob) { s.CorrectionID = j.ID })
	} else if a.DeadID != 0 {
		j.Details = j.Marked(func(s *wire.QueueStoredJob) { s.CorrectionID = a.DeadID })
	}
	q.placeDescendant(j)
}

// HasPosition reports whether the job has a position for its replacement: it is due, or has inherited
// one and is still delayed.
func (j *Job) HasPosition() bool {
	if j.state == Delayed || j.state == Storing && j.DelayMs > 0 {
		return j.Position != 0 && !j.requeued(j.Details)
	}
	return j.state == Ready || j.state == Blocked || j.state == Storing
}

// requeued reports whether a delayed job with these details waits for a redelivery, instead of the end
// of the delay that it was sent with. Requeueing puts it behind its own id, and an inherited position
// precedes that id.
func (j *Job) requeued(d *rows.Details) bool { return d.Position >= j.ID }

// groupTimeMs returns a time that the group of a new job has reached: that of its last due job or
// holding dead letter, or the sending of its last delayed one.
func (q *Queue) groupTimeMs(j *Job) (reached int64) {
	t, name := q.ownChains(), j.Extras().Group
	reached = max(t.groups[name].lastMs(), q.lastHoldMs(name))
	if name != "" && t.upcoming.Len() > 0 {
		t.upcoming.Descend(&Job{Details: j.Details, DueMs: math.MaxInt64}, func(last *Job) bool {
			if last.Extras().Group == name {
				reached = max(reached, last.JoinMs()-last.DelayMs)
			}
			return false
		})
	}
	return reached
}

// predecessorMs returns the time before which a new job with a unique key would overtake the one that it
// succeeds.
func (q *Queue) predecessorMs(uniqueKey string) (joinMs int64) {
	for _, owner := range q.Owners(uniqueKey) {
		joinMs = max(joinMs, owner.JoinMs())
	}
	return joinMs
}

// lastMs returns when the last job has joined the chain, which may be nil.
func (c *chain) lastMs() int64 {
	if c == nil {
		return 0
	}
	return max(c.running.latestMs(), c.others.latestMs())
}

// Rearrange is Arrange for a row, before Load. Rows arrive in the order of their ids, so a shift that
// an older format could not store follows from the rows before. A mirror passes the job whose row this
// one overwrites, which keeps its place unless it was rescheduled.
func (b *Backlog) Rearrange(row *rows.Job, overwritten *Job) {
	q := b.Queue(row.Path)
	if !row.Chained() || q == nil || q.chains == nil {
		return
	}
	x := *row.Extras()
	switch group := q.chains.groups[x.Group]; {
	case overwritten != nil && overwritten.DueMs == row.DueMs:
		x.ShiftMs = overwritten.Extras().ShiftMs
	case row.Stub || row.State == rows.Dead:
	default:
		x.ShiftMs = max(x.ShiftMs, q.predecessorMs(x.Unique)-row.DueMs)
		if group != nil && row.DelayMs == 0 {
			x.ShiftMs = max(x.ShiftMs, group.undelayedMs-row.DueMs)
		}
	}
	row.SetExtras(x)
}

// DropReplaced forgets a job whose replacement is durable. Its group has not had its turn, so a job
// that this unblocks inherits the position. Otherwise two busy keys would starve their group.
func (b *Backlog) DropReplaced(j *Job) {
	b.vacating = j
	b.Move(j, Gone)
	b.vacating = nil
}

// inTurn returns the details of a job that another one has unblocked. It goes last, so that groups take
// turns. A mirror leaves it where a start would.
func (b *Backlog) inTurn(j *Job) *rows.Details {
	switch {
	case b.Env.Mirror:
		return j.Details
	case b.vacating != nil:
		d, x := *j.Details, *j.Extras()
		d.Position, x.Turn = cmp.Or(b.vacating.Position, b.vacating.ID), b.vacating.Extras().Turn
		d.SetExtras(x)
		return &d
	}
	b.turns++
	return b.last(j.Details)
}

// dueTolerance is how far ahead of its own timer any job may be made due by overdueBefore. A larger
// difference comes from a step of the wall clock.
const dueTolerance = 50 * time.Millisecond

// dueBefore orders jobs by group and by their own times, whatever place they have taken.
func dueBefore(a, b *Job) bool {
	return cmp.Or(cmp.Compare(a.Extras().Group, b.Extras().Group), compareOwnJoins(a, b)) < 0
}

// startOfGroup returns a job that is dueBefore all jobs of a group.
func startOfGroup(name string) *Job {
	d := &rows.Details{}
	d.SetExtras(rows.Extras{Group: name})
	return &Job{Details: d, DueMs: math.MinInt64}
}

// delayedBefore returns the first job of the same group that joins earlier but is still delayed, or nil.
func delayedBefore(j *Job) (earlier *Job) {
	if j.Extras().Group == "" || j.Queue.chains.upcoming.Len() == 0 {
		return nil
	}
	j.Queue.chains.upcoming.Ascend(&Job{Details: j.Details, DueMs: math.MinInt64}, func(first *Job) bool {
		if dueBefore(first, j) {
			earlier = first
		}
		return false
	})
	return earlier
}

// wallLeft returns how long the wall clock still takes to reach the time at which a job is first due.
func (b *Backlog) wallLeft(j *Job) time.Duration {
	return domain.Ms(j.ownJoinMs() - clock.Reached(b.Env.Clock, b.Env.Clock.Wall()).UnixMilli())
}

// overdueBefore returns delayedBefore if that job's time has come, or else nil. Timers of the same time
// fire in any order, and a step of the wall clock moves those that are set after it. So a job lets that
// one go first, or it would overtake it. A step never shortens a relative delay.
func (b *Backlog) overdueBefore(j *Job) *Job {
	earlier := delayedBefore(j)
	if earlier == nil || earlier.At <= b.Env.Clock.Now().Add(dueTolerance) || !earlier.Relative && b.wallLeft(earlier) <= 0 {
		return earlier
	}
	return nil
}

// postpone sets a job's timer again if the wall clock was set back, so that the timer has fired before
// both its time and an earlier job of its group. It reports whether it has done so.
func (b *Backlog) postpone(j *Job) bool {
	if j.Relative || j.requeued(j.Details) {
		return false
	}
	earlier := delayedBefore(j)
	if earlier == nil || b.wallLeft(j) <= 0 {
		return false
	}
	j.At = min(earlier.At, b.Env.Clock.Now().Add(b.wallLeft(j)))
	b.Move(j, Delayed)
	return true
}
