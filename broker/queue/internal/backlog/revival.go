package backlog

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file requeues dead letters. A time that a send or a reschedule has chosen outlasts that.

func withChosenTime(d *rows.Details, chosen bool) *rows.Details {
	if d.ChosenTime() == chosen {
		return d
	}
	return d.Marked(func(s *wire.QueueStoredJob) { s.ChosenTime = chosen })
}

// waitsForChosenTime reports whether the job is delayed until a time that a send or a reschedule has chosen.
func (j *Job) waitsForChosenTime() bool { return j.Upcoming() || j.BackedOff() && j.ChosenTime() }

// DeadDetails returns the details d of a job that is about to become a dead letter, with the time and the place that
// it keeps. The job still has its unique key.
func (j *Job) DeadDetails(d *rows.Details) *rows.Details {
	b := j.Queue.backlog
	return withChosenTime(j.behindPredecessor(d), j.waitsForChosenTime() && !j.Expired(b.Env.Clock.Now()))
}

// StartRevival adds the requeueing of a dead letter to a batch, and reports false if another job has
// its unique key. Until Revive it is what it was (ST-04).
func (j *Job) StartRevival(batch *store.Batch) bool {
	if len(j.Queue.Owners(j.Extras().Unique)) > 0 {
		return false
	}
	j.Queue.takeUniqueKey(j)
	j.reviving = true
	to := Ready
	if j.DelayLeft() > 0 {
		to = Delayed
	}
	j.Save(batch, to, j.revived(to))
	return true
}

// Revive follows the batch of StartRevival.
func (b *Backlog) Revive(j *Job) {
	j.reviving = false
	if j.state != Dead { // a late success or a replace has overtaken the operator
		return
	}
	if left := j.DelayLeft(); left > 0 {
		b.Return(j, Delayed, j.revived(Delayed), b.Env.Clock.Now().Add(left))
	} else {
		b.Return(j, Ready, j.revived(Ready), 0)
	}
}

// DelayLeft returns how long a dead letter would wait if it were requeued now, or at most 0. In a data format without
// marks, only one that died of its step before it was due is known to have such a time.
func (j *Job) DelayLeft() time.Duration {
	b := j.Queue.backlog
	switch x := j.Extras(); {
	case j.ChosenTime() && j.requeued(j.Details):
		wall := clock.Reached(b.Env.Clock, b.Env.Clock.Wall())
		return domain.Ms(min(j.ReadyMs-wall.UnixMilli(), j.HoldMs))
	case j.ChosenTime(), x.DeadOfStep && x.Aside:
		return min(b.wallLeft(j), domain.Ms(j.DelayMs))
	}
	return 0
}

// revived returns the details of a requeued dead letter: at its original position and place, without
// attempts, losses, lifetime and marks. It still awaits its step.
func (j *Job) revived(to State) *rows.Details {
	next := rows.Details{
		DelayMs: j.DelayMs, MaxAttempts: j.MaxAttempts, Priority: j.Priority, HeaderBytes: j.HeaderBytes,
		ReasonBytes: j.ReasonBytes, Cause: j.Cause, LargeBody: j.LargeBody, Attached: j.Attached, Failures: j.Failures,
	}
	x := *j.Extras()
	if x.DeadOfStep { // its last error was about another job
		next.ReasonBytes, next.Cause = 0, rows.NoCause
	}
	x.DeadMs, x.Turn, x.Undecodable, x.WaitedMs, x.DeadOfStep = 0, 0, 0, 0, false
	s := x.Stored()
	s.Replaced, s.Superseded, s.CompletedGroup, s.SupersedesOlder = false, false, "", false
	s.Corrected, s.EndsDescendants = false, false
	s.ChosenTime = s.ChosenTime && to == Delayed && j.requeued(j.Details)
	if s.ChosenTime {
		next.Position, next.ReadyMs, next.HoldMs = j.Position, j.ReadyMs, j.HoldMs
	}
	inLine := x.Group != "" && x.Unique != "" && (to == Ready || s.ChosenTime)
	if inLine && next.LastErrorBytes() == 0 && j.Queue.Policy().HoldOnDead {
		joinMs, id := j.place() // as a taken place, since nothing else would show that it has failed
		s.PlaceAt, s.PlaceID = uint64(joinMs), id
	}
	x.SetStored(s)
	next.SetExtras(x)
	return rows.Share(next)
}
