package view

import (
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file finds out why jobs have waited for queue_stall_ms. It runs on request, and looks
// only at the oldest jobs of a queue, so it costs deliveries nothing.

// causeRoom is that of jobs which wait for room. Released clients reject a new value in the enumeration of INFO, so that
// has fields of its own for them.
const causeRoom = wire.QueueStallCauseBacklog + 1

// stallCauses is the number of causes. causeRoom is the most important, and of the others a lower one.
const stallCauses = int(causeRoom) + 1

// CauseName returns the name of a cause in the admin API and the metrics.
func CauseName(cause wire.QueueStallCause) string {
	if cause == causeRoom {
		return "room"
	}
	return cause.String()
}

// groupsExamined limits the held groups that one diagnosis looks at.
const groupsExamined = 16

// stalls has the longest stall of each cause. Waited is 0 for a cause that does not apply.
type stalls [stallCauses]wire.QueueStall

func (s *stalls) note(x wire.QueueStall) {
	if x.Waited > s[x.Cause].Waited {
		s[x.Cause] = x
	}
}

// all yields the stalls, the most important first.
func (s *stalls) all(yield func(wire.QueueStall) bool) {
	for i := range s {
		if x := s[(int(causeRoom)+i)%stallCauses]; x.Waited > 0 && !yield(x) {
			return
		}
	}
}

func (s *stalls) first() (wire.QueueStall, bool) {
	for x := range s.all {
		return x, true
	}
	return wire.QueueStall{}, false
}

// diagnosis is the stalls of one queue at one moment.
type diagnosis struct {
	ready, blocked stalls
	walked         int // workers

	family  *state.Family
	queue   *backlog.Queue
	nowMs   int64
	stallMs uint64
}

func diagnose(f *state.Family, q *backlog.Queue) diagnosis {
	x := diagnosis{family: f, queue: q, nowMs: f.Clock.Wall().UnixMilli(), stallMs: uint64(f.Limits.QueueStallMs)}
	for p := range domain.Payloads {
		if l := q.Lane(p); l != nil {
			x.examineLane(l, p)
		}
	}
	for j := range q.OldestBlocked {
		x.examineBlocked(j.Blocker(), x.since(j.FirstDueMs()))
	}
	for cause := range backlog.Causes {
		x.examineGroups(cause)
	}
	return x
}

// examineGroups looks at the groups that have waited longest with a cause.
func (x *diagnosis) examineGroups(cause backlog.Cause) {
	examined := 0
	for g := range x.queue.GroupsWaitingFor(cause) {
		waited := uint64(g.For.Milliseconds())
		if waited < x.stallMs || examined == groupsExamined {
			break
		}
		examined++
		x.examineBlocked(backlog.Blocker{Job: g.Head, Key: g.Name, InGroup: true, For: g.For, Cause: cause}, waited)
	}
}

func (x *diagnosis) since(ms int64) uint64 { return uint64(max(x.nowMs-ms, 0)) }

// halt returns the cause if the gate stops the queue whatever its jobs and workers do.
func (x *diagnosis) halt() (cause wire.QueueStallCause, halted bool) {
	if x.queue.Gate() == wire.QueueGateFailover {
		return wire.QueueStallCauseFailover, true
	}
	return wire.QueueStallCausePaused, x.queue.Gate() == wire.QueueGatePaused
}

// examineLane notes why the oldest job of a lane is not delivered. A missing worker and a closed gate
// are both noted, because the job needs both fixed.
func (x *diagnosis) examineLane(l *backlog.Lane, p domain.Payload) {
	q, oldest := x.queue, l.Oldest()
	waited := x.since(oldest.WaitingSinceMs())
	if waited < x.stallMs {
		return
	}
	note := func(cause wire.QueueStallCause) { x.ready.note(wire.QueueStall{Cause: cause, Waited: waited}) }
	if cause, halted := x.halt(); halted {
		note(cause)
		return
	}
	missing, walked := x.family.LacksWorker(q)
	x.walked += walked
	served := false
	switch {
	case missing:
		note(wire.QueueStallCauseNoWorker)
	case matching.Stranded(l):
		note(wire.QueueStallCauseStranded)
	default:
		served = true
	}
	switch {
	case q.Gate() == wire.QueueGateConcurrency:
		x.ready.note(x.concurrencyStall(waited))
	case q.Gate() == wire.QueueGateRate:
		note(wire.QueueStallCauseRate)
	case !served:
	case q.FirstReady(p).Outranks(oldest):
		note(wire.QueueStallCausePriority)
	default:
		note(wire.QueueStallCauseBacklog)
	}
}

// concurrencyStall blames a held slot if it has lasted, or if no other job runs. In a busy queue some
// job may always have just been cancelled.
func (x *diagnosis) concurrencyStall(waited uint64) wire.QueueStall {
	if count, slot := x.queue.HeldSlots(); count > 0 && (!x.queue.Attended() || x.heldMs(slot) >= x.stallMs) {
		return wire.QueueStall{Cause: slotCause(slot.Job), Waited: waited, HeldBy: slot.Job.ID}
	}
	return wire.QueueStall{Cause: wire.QueueStallCauseConcurrency, Waited: waited}
}

func (x *diagnosis) heldMs(slot backlog.HeldSlot) uint64 {
	return uint64(x.family.Clock.Now().Sub(slot.Since).Milliseconds())
}

func slotCause(j *backlog.Job) wire.QueueStallCause {
	if j.State() == backlog.Stub {
		return wire.QueueStallCauseCancelledJob
	}
	return wire.QueueStallCauseLostSession
}

// examineBlocked notes why jobs that have waited so long are blocked.
func (x *diagnosis) examineBlocked(by backlog.Blocker, waited uint64) {
	if waited < x.stallMs {
		return
	}
	if cause, halted := x.halt(); halted {
		x.blocked.note(wire.QueueStall{Cause: cause, Waited: waited})
		return
	}
	// The first job of a group can wait for its unique key, and that key's job for another group.
	for hops := 0; hops < 2 && by.Cause == backlog.BehindJob && by.Job != nil && by.Job.State() == backlog.Blocked; hops++ {
		by = by.Job.Blocker()
	}
	j := by.Job
	if j == nil || j.State() == backlog.Ready && x.since(j.WaitingSinceMs()) >= x.stallMs { // its lane has the cause
		return
	}
	stall := wire.QueueStall{Waited: waited, HeldBy: j.ID, Key: by.Key}
	switch {
	case by.Cause == backlog.BehindDeadLetter:
		stall.Cause = wire.QueueStallCauseDeadLetter
	case by.Cause == backlog.GroupPaused:
		stall.Cause, stall.HeldBy = wire.QueueStallCauseGroupPaused, 0
	case by.Cause == backlog.GroupRate && j.Attempts == 0:
		stall.Cause, stall.HeldBy = wire.QueueStallCauseGroupRate, 0
	case j.State() == backlog.Stub || j.Unattended():
		stall.Cause = slotCause(j)
	case !by.InGroup:
		stall.Cause = wire.QueueStallCauseUniqueKey
	case j.Attempts > 0 || j.Placed() || uint64(by.For.Milliseconds()) >= x.stallMs:
		stall.Cause = wire.QueueStallCauseGroup
	case x.queue.OutOfTokens(by.Key):
		stall.Cause, stall.HeldBy = wire.QueueStallCauseGroupRate, 0
	default: // the group finishes jobs, but is behind
		stall.Cause = wire.QueueStallCauseBacklog
	}
	x.blocked.note(stall)
}

// combined returns all stalls of the queue. They include a held slot that has lasted, even if no job
// needs it yet: a lost job waits itself.
func (x *diagnosis) combined() *stalls {
	all := x.ready
	for stall := range x.blocked.all {
		all.note(stall)
	}
	if count, slot := x.queue.HeldSlots(); count > 0 && x.heldMs(slot) >= x.stallMs {
		all.note(wire.QueueStall{Cause: slotCause(slot.Job), Waited: x.heldMs(slot), HeldBy: slot.Job.ID})
	}
	if w := x.queue.RoomWait(); w.Jobs > 0 && x.since(w.SinceMs) >= x.stallMs {
		all.note(wire.QueueStall{Cause: causeRoom, Waited: x.since(w.SinceMs), Key: x.family.ExplainToOperator(w.Shortage)})
	}
	return &all
}

// oldestAge returns how long a queue's oldest ready or blocked job has been due.
func oldestAge(q *backlog.Queue, now time.Time) time.Duration {
	dueMs := now.UnixMilli()
	for p := range domain.Payloads {
		if l := q.Lane(p); l != nil {
			dueMs = min(dueMs, l.Oldest().WaitingSinceMs())
		}
	}
	for j := range q.OldestBlocked {
		dueMs = min(dueMs, j.FirstDueMs())
	}
	return domain.Ms(now.UnixMilli() - dueMs)
}
