package queue

import (
	"fmt"
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the requests that change waiting jobs: their time, their priority, or their death
// . A full store takes them, because they are ways out of that state.

// steerable reports whether a job waits, and is not about to expire or be removed.
func steerable(j *backlog.Job, now clock.Instant) bool {
	return j.State().Waits() && !j.Erased() && !j.Expired(now)
}

// steer executes a request that changes one such job, or with alsoDead a dead letter, and replies once that is durable.
func (d *Domain) steer(
	s peer.Session, call peer.Call, r pattern.Route, id uint64, alsoDead bool,
	change func(*family, *settlements, *backlog.Job) *domain.Rejection,
) {
	changes := &settlements{noRoom: d.Store.For(s.Family()).Refusal(store.Adding) != ""}
	d.Execute(s, call, store.Removing, len(r.Text()), func(f *family, now clock.Instant) {
		f.Serve(now)
		switch j := f.present(s, call, r, id); {
		case j == nil:
		case steerable(j, now), alsoDead && j.State() == backlog.Dead:
			var rejection *domain.Rejection
			steering := j.Queue.Steer(func() { rejection = change(f, changes, j) })
			if rejection != nil {
				steering.Publish()
				f.ReplyError(s, call, rejection.Code, rejection.Text)
				return
			}
			request, end := f.Hold(s, call), f.beginSteering(s)
			f.Submit(changes.batch, 0, func() {
				end()
				steering.Publish()
				changes.publish(f)
				request.Reply(domain.Success)
			})
			f.announce()
		case j.State() == backlog.Dead, j.Burying():
			f.notWaiting(s, call, j, "the job is a dead letter")
		case j.State().Waits():
			f.notWaiting(s, call, j, "the job has expired")
		default:
			f.notWaiting(s, call, j, "the job is running")
		}
	})
}

// beginSteering makes the session's reads wait for the fsync until end is called. Other sessions see the jobs
// as they were, but this one must see its own change (ST-04).
func (f *family) beginSteering(s peer.Session) (end func()) {
	session := s.Number()
	f.steering[session]++
	return func() {
		f.steering[session]--
		if f.steering[session] == 0 {
			delete(f.steering, session)
		}
	}
}

// isSteering reports whether the session is between beginSteering and its end.
func (f *family) isSteering(s peer.Session) bool { return f.steering[s.Number()] > 0 }

// msUntil returns how far a Unix time of a request is ahead, or 0 if it has passed.
func msUntil(c clock.Clock, unixMs uint64) int64 {
	return max(int64(min(unixMs, math.MaxInt64))-c.Wall().UnixMilli(), 0)
}

// Reschedule changes when a waiting job is due, and deletes its journal on request.
func (d *Domain) Reschedule(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueRescheduleRequestView) {
	d.steer(s, call, r, req.MessageID, req.ForgetJournal, func(f *family, c *settlements, j *backlog.Job) *domain.Rejection {
		if unavailable := d.Require(wire.CapFlowJournal); req.AdvanceClock && unavailable != nil {
			return unavailable
		}
		before := f.msUntilDue(j)
		rejection := c.reschedule(f, j, &req)
		if rejection == nil && req.AdvanceClock {
			advanceClock(&c.batch, j, before-f.msUntilDue(j))
		}
		if rejection == nil && req.ForgetJournal {
			f.forgetJournal(&c.batch, j)
		}
		return rejection
	})
}

func (c *settlements) reschedule(f *family, j *backlog.Job, req *wire.QueueRescheduleRequestView) *domain.Rejection {
	delayMs, longest := max(int64(req.Delay), msUntil(f.Clock, req.RunAt)), f.Limits.QueueDelaySecsMax
	switch now := f.Clock.Now(); {
	case req.HasRunAt && req.Delay > 0:
		return reject(wire.CodeQueueBadRequest, "run_at cannot be combined with a delay")
	case req.EndWait && (req.HasRunAt || req.Delay > 0):
		return reject(wire.CodeQueueBadRequest, "end_wait cannot be combined with a delay or run_at")
	case req.EndWait:
		return c.endWait(f, j)
	case req.ForgetJournal && (j.State() == backlog.Suspended || j.State() == backlog.Dead):
		return nil
	case j.State() == backlog.Suspended:
		return reject(wire.CodeQueueMessageNotWaiting, fmt.Sprintf("the job waits for its step %q", j.Awaits()))
	case delayMs/1000 > longest:
		return reject(wire.CodeQueueBadRequest,
			fmt.Sprintf("delay and run_at must be at most queue_delay_secs_max (%d s) ahead", longest))
	case j.Expired(now.Add(domain.Ms(delayMs))):
		return reject(wire.CodeQueueBadRequest,
			fmt.Sprintf("delay and run_at must end before the job expires, in %v", j.Expiry.Sub(now).Round(time.Millisecond)))
	}
	f.Jobs.Reschedule(&c.batch, j, domain.Ms(delayMs))
	return nil
}

// endWait moves the deadline of a suspended job's step to the present.
func (c *settlements) endWait(f *family, j *backlog.Job) *domain.Rejection {
	step := f.Flows.Node(j.ID).Step(j.Awaits())
	switch {
	case j.State() != backlog.Suspended || step == nil:
		return reject(wire.CodeQueueMessageNotWaiting, "the job is not suspended")
	case step.DeadlineMs == 0:
		return reject(wire.CodeQueueMessageNotWaiting, fmt.Sprintf("the job waits for its step %q, which has no timeout", step.Name))
	}
	if state, _ := step.State(f.Clock.Now()); state == wire.QueueStepStateOpen { // otherwise the job is about to wake
		c.steps = append(c.steps, f.Flows.SetDeadline(&c.batch, j, step.Name, 0))
	}
	return nil
}

// SetPriority changes the priority of a waiting job.
func (d *Domain) SetPriority(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueSetPriorityRequestView) {
	d.steer(s, call, r, req.MessageID, false, func(f *family, c *settlements, j *backlog.Job) *domain.Rejection {
		f.Jobs.SetPriority(&c.batch, j, int8(req.Priority))
		return nil
	})
}

// DeadLetter makes a waiting job a dead letter.
func (d *Domain) DeadLetter(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueDeadLetterRequestView) {
	d.steer(s, call, r, req.MessageID, false, func(f *family, c *settlements, j *backlog.Job) *domain.Rejection {
		c.bury(f, j, string(req.Reason))
		return nil
	})
}

// bury adds the death of a waiting job.
func (c *settlements) bury(f *family, j *backlog.Job, reason string) {
	c.fail(f, f.attempts.decide(j, outcome.Event{Kind: outcome.Buried, Reason: reason, NoRoom: c.noRoom}))
}

// RetryNow makes the backed-off jobs of a queue or a group due.
func (d *Domain) RetryNow(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueRetryNowRequestView) {
	switch group := string(req.Group); {
	case req.HasGroup && d.rejectsEmpty(s, call, "group", group):
	case req.ForgetJournal:
		d.forgetAndRetry(s, call, r, group)
	default:
		d.changeFor(s, call, r, d.runningBackedOff(group))
	}
}

// forgetAndRetry is RetryNow with forget_journal. The journals go first, so that no job which it has made due can run
// with one.
func (d *Domain) forgetAndRetry(s peer.Session, call peer.Call, r pattern.Route, group string) {
	d.Execute(s, call, store.Removing, len(r.Text()), func(f *family, now clock.Instant) {
		f.Serve(now)
		path, request, end := r.Clone().Path(), f.Hold(s, call), f.beginSteering(s)
		forget, retry := &walk{operation: f.forgetting(group), path: path}, &walk{operation: d.runningBackedOff(group), path: path}
		forget.run(f, 0, func(forgotten uint64) {
			retry.run(f, 0, func(count uint64) {
				end()
				request.Reply(domain.Encode(&wire.QueueRetryNowReply{Count: count, Forgotten: forgotten, HasForgotten: true}))
			})
		})
	})
}

// steering returns the operation that ends the delay of some waiting jobs, or makes them dead letters.
func (d *Domain) steering(to backlog.State, group string, test func(*backlog.Job) bool) operation {
	selects := func(j *backlog.Job) bool { return test(j) && steerable(j, d.Clock.Now()) }
	return operation{to: to, selects: selects}.within(group)
}

// steers reports whether the operation comes from steering.
func (o operation) steers() bool { return o.to == backlog.Delayed || o.to == backlog.Dead }

// steerSlice applies such an operation.
func (f *family) steerSlice(q *backlog.Queue, slice []*backlog.Job, to backlog.State) {
	changes := &settlements{noRoom: f.Store.Refusal(store.Adding) != ""}
	steering := q.Steer(func() {
		for _, j := range slice {
			if to == backlog.Dead {
				changes.bury(f, j, "")
			} else {
				f.Jobs.Reschedule(&changes.batch, j, 0)
			}
		}
	})
	f.Submit(changes.batch, 0, func() {
		steering.Publish()
		changes.publish(f)
	})
	f.announce()
}

// runningNow makes the chosen delayed jobs due.
func (d *Domain) runningNow(chosen func(id uint64) bool) operation {
	return d.steering(backlog.Delayed, "", func(j *backlog.Job) bool { return j.State() == backlog.Delayed && chosen(j.ID) })
}

// runningBackedOff makes the backed-off jobs of a group due, or for "" those of the whole queue. A rescheduled job keeps
// its time.
func (d *Domain) runningBackedOff(group string) operation {
	return d.steering(backlog.Delayed, group, func(j *backlog.Job) bool { return j.BackedOff() && !j.ChosenTime() })
}

// burying makes dead letters of the chosen waiting jobs, which keep their last errors.
func (d *Domain) burying(chosen func(id uint64) bool) operation {
	return d.steering(backlog.Dead, "", func(j *backlog.Job) bool { return j.State().Waits() && chosen(j.ID) })
}

// buryingBackedOff makes dead letters of the backed-off jobs of a group or queue, but for those that have never failed.
func (d *Domain) buryingBackedOff(group string) operation {
	failed := func(j *backlog.Job) bool { return j.BackedOff() && (j.Attempts > 0 || outcome.Suspect(j.Details)) }
	return d.steering(backlog.Dead, group, failed)
}
