package queue

import (
	"context"
	"fmt"
	"time"
	"unicode/utf8"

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
	d.executeSetting(s, call, len(req.Route)+len(group), func(f *family) (store.Batch, *domain.Rejection) {
		ahead := msUntil(f.Clock, req.Until)
		switch {
		case req.HasUntil && req.HasDuration:
			return nil, reject(wire.CodeQueueBadRequest, "until cannot be combined with a duration")
		case req.HasUntil && (ahead == 0 || ahead > bounds.QueuePauseMsMax):
			return nil, reject(wire.CodeQueueBadRequest, "until must be ahead by "+pauseRange)
		}
		return pause(f, r, group, domain.Ms(max(ahead, int64(req.Duration))))
	})
}

var pauseRange = fmt.Sprintf("1 ms to queue_pause_ms_max (%d ms)", int64(bounds.QueuePauseMsMax))

// Unpause ends the pauses of a queue or a group, and replies once that is durable.
func (d *Domain) Unpause(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueUnpauseRequestView) {
	if group := string(req.Group); !req.HasGroup || !d.rejectsEmpty(s, call, "group", group) {
		d.executeSetting(s, call, len(req.Route)+len(group), unpausing(r, group))
	}
}

// PauseFor is Pause for the admin interface. A length of 0 lasts until EndPause.
func PauseFor(ctx context.Context, d *Domain, number uint32, r pattern.Route, group string, length time.Duration) error {
	switch {
	case length < 0 || length.Milliseconds() > bounds.QueuePauseMsMax:
		return PolicyError("the duration must be " + pauseRange)
	case len(group) > bounds.QueueGroupBytesMax || !utf8.ValidString(group):
		return PolicyError(fmt.Sprintf("group must be UTF-8 of at most %d bytes", bounds.QueueGroupBytesMax))
	}
	return d.applySetting(ctx, number, func(f *family) (store.Batch, *domain.Rejection) { return pause(f, r, group, length) })
}

// EndPause is Unpause for the admin interface.
func EndPause(ctx context.Context, d *Domain, number uint32, r pattern.Route, group string) error {
	return d.applySetting(ctx, number, unpausing(r, group))
}

// pause puts an operator's pause in force in place of the one before, and returns its rows.
func pause(f *family, r pattern.Route, group string, length time.Duration) (batch store.Batch, _ *domain.Rejection) {
	q := f.jobs.Queue(r.Path())
	switch {
	case group == "" && length == 0:
		return configuring(r, &wire.QueueConfigureRequest{Paused: true, HasPaused: true})(f)
	case !f.domain.Stores(wire.CapJobSteering):
		return nil, reject(wire.CodeQueueFull, TextCannotSteer)
	case q == nil:
		if rejection := checkSend(f, r, nil, dedup.Verdict{}); rejection != nil { // which counts the new queue
			return nil, rejection
		}
	}
	if limit := pauseLimit(f, q, group, f.Limits.QueuePausedGroupsMax); limit != "" {
		return nil, reject(wire.CodeQueueFull, limit+" is reached; resume another group, or pause the whole queue")
	}
	q = f.jobs.Open(r)
	recallPrefetched(f, q, group)
	q.PauseByOperator(group, length)
	if p := *q.Policy(); group == "" && p.Paused {
		p.Paused = false
		q.SetPolicy(p)
		p.Save(&batch, f.Number, r.Path())
	}
	return append(batch, throttleRows(f, f.jobs.SaveUrgent)...), nil
}

// pauseLimit returns the name of the limit that leaves no room for a pause, or "". q may be nil.
func pauseLimit(f *family, q *backlog.Queue, group string, groupsMax int64) string {
	switch _, paused := q.Pause(group); {
	case group == "" || paused:
	case int64(f.jobs.Totals().PausedGroups) >= groupsMax:
		return "queue_paused_groups_max"
	case f.indexBytes()+backlog.LimiterCharge(group) > f.Limits.QueueIndexBytesMax:
		return "queue_index_bytes_max"
	}
	return ""
}

func unpausing(r pattern.Route, group string) setting {
	if group == "" {
		return configuring(r, &wire.QueueConfigureRequest{HasPaused: true})
	}
	return func(f *family) (store.Batch, *domain.Rejection) {
		f.jobs.Queue(r.Path()).Resume(group, true)
		return throttleRows(f, f.jobs.SaveUrgent), nil
	}
}

// pauseForHandler applies the pause in the settlement of a standing reservation. Handlers leave half of
// the table to operators. Without room, a job that would return at once is snoozed for that time.
func pauseForHandler(f *family, j *backlog.Job, x *wire.QueueSettlementView, now clock.Instant) {
	group := j.Extras().Group
	if x.PauseQueue {
		group = ""
	}
	limit := pauseLimit(f, j.Queue, group, f.Limits.QueuePausedGroupsMax-f.Limits.QueuePausedGroupsMax/2)
	if limit == "" {
		f.domain.metrics.WorkerPausesTotal.Inc()
		recallPrefetched(f, j.Queue, group)
		j.Queue.PauseByWorker(group, domain.Ms(int64(x.Pause)))
		return
	}
	if x.Outcome == wire.QueueOutcomeRelease {
		x.Outcome = wire.QueueOutcomeSnooze
	}
	x.Delay, x.HasDelay = max(x.Delay, x.Pause), true
	if now >= f.nextPauseWarning {
		f.nextPauseWarning = now.Add(time.Minute)
		f.Then(func() {
			f.Log.Warn("no room for a handler's pause", "family", f.Number, "route", j.Queue.Route.Text(), "limit", limit)
		})
	}
}

// throttleRows returns the rows that one of the backlog's Save methods adds. An older data format has no
// table for them, so a handler's pause is then in memory only.
func throttleRows(f *family, save func(*store.Batch)) (batch store.Batch) {
	if f.domain.Stores(wire.CapJobSteering) {
		save(&batch)
	} else {
		save(nil)
	}
	return batch
}
