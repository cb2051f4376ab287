package view

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Info returns the reply to an INFO, with the fields that the session can decode.
func Info(f *state.Family, path string, wants func(wire.Capabilities) bool) *wire.QueueInfoReply {
	q := f.Jobs.Queue(path)
	if q == nil {
		return &wire.QueueInfoReply{Finished: f.Records.Finished(path)}
	}
	n := q.Shown()
	reply := &wire.QueueInfoReply{
		Ready: n[backlog.Ready], Delayed: n[backlog.Delayed], Blocked: n.Blocked(),
		Running: n[backlog.Reserved] + n[backlog.Settling], Dead: n[backlog.Dead],
		Finished: f.Records.Finished(path), Groups: q.Groups(), Gate: q.Gate(),
	}
	q.Policy().ToQueueInfoReply(reply)
	for g := range q.HeldGroups {
		reply.HeldGroup, reply.HeldBy, reply.HeldFor = g.Name, g.Head.ID, uint64(g.For.Milliseconds())
		reply.HasHeldGroup, reply.HasHeldBy, reply.HasHeldFor = true, true, true
		break
	}
	if wants(wire.CapJobEndings) { // the diagnosis is not free
		addStalls(reply, f, q)
	}
	addEndings(reply, f, path)
	addStopped(reply, q)
	reply.Suspended, reply.HasSuspended = n[backlog.Suspended], n[backlog.Suspended] > 0
	if w := q.RoomWait(); w.Jobs > 0 {
		reply.WaitingForRoom, reply.RoomCause = w.Jobs, f.ExplainToSession(q, w.Shortage)
		reply.HasWaitingForRoom, reply.HasRoomCause = true, true
	}
	fieldset.RestrictQueueInfoReply(reply, wants)
	return reply
}

// addEndings adds a queue's pending endings and gaps to the reply of an INFO.
func addEndings(reply *wire.QueueInfoReply, f *state.Family, path string) {
	reply.PendingEndings = f.Outbox.Pending(path)
	reply.HasPendingEndings = reply.PendingEndings > 0
	if g := f.Outbox.Gaps(path); g.Count > 0 {
		reply.EndingGaps, reply.EndingGapAt, reply.EndingGapCause = g.Count, g.AtMs, g.Cause
		reply.HasEndingGaps, reply.HasEndingGapAt, reply.HasEndingGapCause = true, true, true
	}
}

// The bytes that a reply has for groups, and the most of a group beside its name.
var (
	stoppedRoom  = bounds.ReplyValueMax - len(domain.Encode(&wire.QueueStoppedGroupsReply{}))
	stoppedFrame = len(domain.Encode(&wire.QueueStoppedGroup{HasPausedUntil: true, HasDeadLetter: true}))
)

// StoppedGroups returns the reply that lists the groups which a dead letter holds, and then the paused ones. q may be nil.
func StoppedGroups(q *backlog.Queue) *wire.QueueStoppedGroupsReply {
	reply, room, listed := &wire.QueueStoppedGroupsReply{}, stoppedRoom, map[string]bool{}
	if q == nil {
		return reply
	}
	add := func(name string) (more bool) {
		room -= stoppedFrame + len(name)
		reply.Truncated = room < 0 || len(reply.Groups) == bounds.QueueBatchMax
		if !reply.Truncated {
			reply.Groups, listed[name] = append(reply.Groups, stoppedGroup(q, name)), true
		}
		return !reply.Truncated
	}
	q.GroupsWaitingFor(backlog.BehindDeadLetter)(func(g backlog.HeldGroup) bool { return add(g.Name) })
	q.PausedGroups(func(p backlog.Pause) bool { return listed[p.Group] || add(p.Group) })
	return reply
}

func stoppedGroup(q *backlog.Queue, name string) wire.QueueStoppedGroup {
	p, paused := q.Pause(name)
	g := wire.QueueStoppedGroup{Group: name, Paused: paused, PausedUntil: uint64(p.UntilMs), HasPausedUntil: p.UntilMs != 0}
	if dead := q.HoldingDeadLetter(name); dead != nil {
		g.DeadLetter, g.HasDeadLetter = dead.ID, true
	}
	return g
}

// addStopped adds the end of the queue's pause and the counts of such groups to the reply of an INFO.
func addStopped(reply *wire.QueueInfoReply, q *backlog.Queue) {
	optional := func(n uint64) (uint64, bool) { return n, n > 0 }
	p, _ := q.Pause("")
	reply.PausedUntil, reply.HasPausedUntil = optional(uint64(p.UntilMs))
	reply.PausedGroups, reply.HasPausedGroups = optional(q.PausedGroupCount())
	reply.DeadHeldGroups, reply.HasDeadHeldGroups = optional(q.CountGroupsWaitingFor(backlog.BehindDeadLetter))
	reply.RateLimitedGroups, reply.HasRateLimitedGroups = optional(q.CountGroupsWaitingFor(backlog.GroupRate))
}
