package queue

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file reports the groups that a pause, a dead letter or a rate stops.

// The bytes that a reply has for groups, and the most of a group beside its name.
var (
	stoppedRoom  = bounds.ReplyValueMax - len(domain.Encode(&wire.QueueStoppedGroupsReply{}))
	stoppedFrame = len(domain.Encode(&wire.QueueStoppedGroup{HasPausedUntil: true, HasDeadLetter: true}))
)

// StoppedGroups replies with the groups whose jobs a dead letter holds, and then with the paused ones.
func (d *Domain) StoppedGroups(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueStoppedGroupsRequestView) {
	path := r.Clone().Path()
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		answer := func(call peer.Call) { s.Reply(call, domain.Encode(stoppedGroups(f.jobs.Queue(path)))) }
		if q := f.jobs.Queue(path); f.configuring > 0 || q != nil && (q.Changing() || q.Steered()) { // ST-04
			f.AfterFlush(s, call, func(call peer.Call) { f.Do(func() { answer(call) }) })
		} else {
			answer(call)
		}
	})
}

func stoppedGroups(q *backlog.Queue) *wire.QueueStoppedGroupsReply {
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
