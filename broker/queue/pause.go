package queue

import (
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the pauses of queues and groups, by operators and by handlers. An empty
// group stands for the queue.

// Pause stops the deliveries of a queue or a group, and replies once that is durable.
func (d *Domain) Pause(s peer.Session, call peer.Call, r pattern.Route, req wire.QueuePauseRequestView) {
	group := string(req.Group)
	if req.HasGroup && d.rejectsEmpty(s, call, "group", group) {
		return
	}
	d.actFor(s, call, len(req.Route)+len(group), func(f *family) (change, *domain.Rejection) {
		ahead := msUntil(f.Clock, req.Until)
		switch {
		case req.HasUntil && req.HasDuration:
			return change{}, reject(wire.CodeQueueBadRequest, "until cannot be combined with a duration")
		case req.HasUntil && (ahead == 0 || ahead > bounds.QueuePauseMsMax):
			return change{}, reject(wire.CodeQueueBadRequest, "until must be ahead by "+pauseRange)
		}
		return f.pause(r, group, domain.Ms(max(ahead, int64(req.Duration))))
	})
}

var pauseRange = fmt.Sprintf("1 ms to queue_pause_ms_max (%d ms)", int64(bounds.QueuePauseMsMax))

// Unpause ends the pauses of a queue or a group, and replies once that is durable.
func (d *Domain) Unpause(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueUnpauseRequestView) {
	if group := string(req.Group); !req.HasGroup || !d.rejectsEmpty(s, call, "group", group) {
		d.actFor(s, call, len(req.Route)+len(group), unpausing(r, group))
	}
}

// pausing returns the action that pauses a queue or a group.
func pausing(r pattern.Route, group string, length time.Duration) action {
	return func(f *family) (change, *domain.Rejection) { return f.pause(r, group, length) }
}

// pause puts an operator's pause in force in place of the one before. A length of 0 has no end.
func (f *family) pause(r pattern.Route, group string, length time.Duration) (change, *domain.Rejection) {
	q := f.Jobs.Queue(r.Path())
	switch {
	case group == "" && length == 0:
		return configuring(r, &wire.QueueConfigureRequest{Paused: true, HasPaused: true})(f)
	case q == nil:
		if rejection := f.checkSend(&plan{}, r, nil, dedup.Verdict{}); rejection != nil { // which counts the new queue
			return change{}, rejection
		}
	}
	if limit := f.pauseLimit(q, group, f.Limits.QueuePausedGroupsMax); limit != "" {
		return change{}, reject(wire.CodeQueueFull, limit+" is reached; resume another group, or pause the whole queue")
	}
	q = f.Jobs.Open(r)
	f.recallPrefetched(q, group)
	q.PauseByOperator(group, length)
	var batch store.Batch
	if p := *q.Policy(); group == "" && p.Paused {
		p.Paused = false
		q.SetPolicy(p)
		p.Save(&batch, f.Number, r.Path())
	}
	return f.policyChange(batch), nil
}

// pauseLimit returns the name of the limit that leaves no room for a pause, or "". q may be nil.
func (f *family) pauseLimit(q *backlog.Queue, group string, groupsMax int64) string {
	switch _, paused := q.Pause(group); {
	case group == "" || paused:
	case int64(f.Jobs.Totals().PausedGroups) >= groupsMax:
		return "queue_paused_groups_max"
	case backlog.LimiterCharge(group) > f.IndexRoom().Free:
		return f.IndexRoom().Limit
	}
	return ""
}

// unpausing returns the action that ends the pauses of a queue or a group.
func unpausing(r pattern.Route, group string) action {
	if group == "" {
		return configuring(r, &wire.QueueConfigureRequest{HasPaused: true})
	}
	return func(f *family) (change, *domain.Rejection) {
		f.Jobs.Queue(r.Path()).Resume(group, true)
		return f.policyChange(nil), nil
	}
}

// pauseForHandler applies the pause in the settlement of a standing reservation. Handlers leave half of
// the table to operators. Without room, a job that would return at once is snoozed for that time.
func (f *family) pauseForHandler(j *backlog.Job, x *wire.QueueSettlementView, now clock.Instant) {
	group := j.Extras().Group
	if x.PauseQueue {
		group = ""
	}
	limit := f.pauseLimit(j.Queue, group, f.Limits.QueuePausedGroupsMax-f.Limits.QueuePausedGroupsMax/2)
	if limit == "" {
		f.domain.metrics.WorkerPausesTotal.Inc()
		f.recallPrefetched(j.Queue, group)
		j.Queue.PauseByWorker(group, domain.Ms(int64(x.Pause)))
		return
	}
	if x.Outcome == wire.QueueOutcomeRelease {
		x.Outcome = wire.QueueOutcomeSnooze
	}
	x.Delay, x.HasDelay = max(x.Delay, x.Pause), true
	if f.pauseWarning.Take(now) {
		f.Then(func() {
			f.Log.Warn("no room for a handler's pause", "family", f.Number, "route", j.Queue.Route.Text(), "limit", limit)
		})
	}
}

// throttleRows returns the rows that one of the backlog's Save methods adds.
func throttleRows(save func(*store.Batch)) (batch store.Batch) {
	save(&batch)
	return batch
}

// recallPrefetched asks the workers of a group, or for "" of a queue, to release the jobs that they
// have not started. It is called just before a pause begins. The push waits for the store, so
// that it does not overtake deliveries that wait for it too.
func (f *family) recallPrefetched(q *backlog.Queue, group string) {
	if _, paused := q.Pause(group); paused || q == nil || q.Count(backlog.Reserved) == 0 {
		return
	}
	f.Submit(nil, 0, func() {
		holders := recalls{}
		q.EachUnkept(group, holders.add)
		for holder, ids := range holders {
			w := f.Matcher.Workers()[holder]
			if w == nil || !w.Session.Wants(wire.CapJobEndings) || !w.Session.Wants(wire.CapJobSteering) {
				continue
			}
			for some := range slices.Chunk(ids, bounds.QueueBatchMax) {
				recall := wire.QueueRecall{MessageIds: some, Paused: true, HasPaused: true}
				w.Session.Relay(wire.TypeQueueRecall, domain.Encode(&recall))
			}
		}
	})
}
