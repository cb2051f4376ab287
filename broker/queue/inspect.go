package queue

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file describes queues and sessions to the admin interface.

// Holdings is part of domain.Inspected.
func (d *Domain) Holdings(s peer.Session, h *domain.Holdings) {
	d.Look(s.Family(), func(f *family) {
		if w := f.workers.Workers()[s.Number()]; w != nil {
			h.Messages, h.Receives = uint64(w.Held.Jobs().Len()), uint64(len(w.Parked()))
			w.Held.Jobs().Scan(func(id uint64, j *backlog.Job) bool {
				return h.Add(adminapi.HoldingKindMessage, j.Queue.Route.Text(), strconv.FormatUint(id, 10))
			})
			for _, r := range w.Parked() {
				h.Add(adminapi.HoldingKindReceive, r.Selector().Text(), "")
			}
		}
		f.ListSubscriptions(s, h)
	})
}

// Usage is part of domain.Inspected.
func (d *Domain) Usage(number uint32, use domain.Use) {
	// A send that would exceed a byte limit is rejected, so the limit counts as used up once not even an empty job fits.
	useBytes := func(name string, used, limit int64) {
		if used+bounds.QueueMessageOverhead > limit {
			used = max(used, limit)
		}
		use(name, used, limit)
	}
	var index int64
	d.Look(number, func(f *family) {
		use("queues_per_family_max", int64(f.jobs.Queues().Len()), d.Limits.QueuesPerFamilyMax)
		index = f.indexBytes()
		ordinary, long := f.idempotency.Counts()
		use("queue_keys_max", ordinary, d.Limits.QueueKeysMax)
		use("queue_long_keys_max", long, d.Limits.QueueLongKeysMax)
		use("queue_records_max", f.records.Len(), d.Limits.QueueRecordsMax)
		use("queue_paused_groups_max", int64(f.jobs.Totals().PausedGroups), d.Limits.QueuePausedGroupsMax)
		use("queue_rated_groups_max", int64(f.jobs.Totals().RatedGroups), d.Limits.QueueRatedGroupsMax)
		use("queue_pending_endings_max", f.outbox.Len(), d.Limits.QueuePendingEndingsMax)
		f.Registrations.Usage(use)
	})
	var depth, bytes int64
	visitQueues(d, number, func(f *family, q *backlog.Queue) (workers int) {
		depth, bytes = max(depth, q.Depth()), max(bytes, f.bytesOf(q))
		if crowdsOut(f, q.Route.Path(), bounds.QueueOverhead) { // which covers any one job
			index = max(index, d.Limits.QueueIndexBytesMax)
		}
		return 0
	})
	useBytes("queue_index_bytes_max", index, d.Limits.QueueIndexBytesMax)
	use("queue_depth_max", depth, d.Limits.QueueDepthMax)
	useBytes("queue_bytes_max", bytes, d.Limits.QueueBytesMax)
}

// Queues lists queues for the admin interface.
func (d *Domain) Queues(ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.Queue) bool) error {
	holders, from := holdersOf(d, number), ""
	return domain.Slices(ctx, d.Durable, number, yield, func(f *family) (items []adminapi.Queue, more bool) {
		from, more = f.jobs.Slice(from, func(q *backlog.Queue) int {
			if !sel.Matches(q.Route) {
				return 0
			}
			item, workers := holders.describe(f, q)
			items = append(items, item)
			return workers
		})
		return items, more
	})
}

// holders are the workers with a reservation, by queue. They are found on request, so that reserving
// costs nothing more.
type holders map[*backlog.Queue][]*matching.Worker

func holdersOf(d *Domain, number uint32) holders {
	var workers []*matching.Worker
	d.Look(number, func(f *family) { workers = slices.Collect(maps.Values(f.workers.Workers())) })
	found := holders{}
	for _, w := range workers {
		d.Look(number, func(*family) {
			for _, j := range w.Held.Jobs().Scan {
				if known := found[j.Queue]; len(known) == 0 || known[len(known)-1] != w {
					found[j.Queue] = append(known, w)
				}
			}
		})
	}
	return found
}

// describe returns the description of a queue, and how many holders and parked requests it has walked.
func (h holders) describe(f *family, q *backlog.Queue) (item adminapi.Queue, walked int) {
	workers := map[*matching.Worker]bool{}
	count := func(w *matching.Worker) { workers[w], walked = true, walked+1 }
	for _, w := range h[q] {
		count(w)
	}
	f.workers.ParkedFor(q.Route, count)
	walked += f.workers.BusyFor(q.Route, func(w *matching.Worker) { workers[w] = true })
	stats, p, n := q.Stats(), q.Policy(), q.Shown()
	item = adminapi.Queue{
		Route: q.Route.Text(), Ready: n[backlog.Ready], Delayed: n[backlog.Delayed], Dead: n[backlog.Dead],
		Blocked: n.Blocked(), Reserved: n.Inflight(), Sent: stats.Sent, Removed: stats.Removed,
		Failing: q.Failing(), Groups: q.Groups(), Consumers: uint64(len(workers)), OldestSeconds: oldestAge(q, f.Clock.Wall()).Seconds(),
	}
	item.Policy = admindispatch.QueuePolicyOf(&p.PolicySettings)
	describeSteering(&item, f, q)
	addSuspended(&item.Suspended, f.flows.Waits(q.Route.Path()))
	if state := q.Gate(); state != wire.QueueGateOpen {
		item.Gate = state.String()
	}
	for g := range q.HeldGroups {
		item.HeldSeconds = g.For.Seconds()
		break
	}
	walked += describeStalls(&item, f, q)
	return item, walked
}

// HeldGroups returns at most limit groups of a queue that have a blocked job, first the one that
// has waited longest. Those behind a suspended job come last.
func (d *Domain) HeldGroups(number uint32, r pattern.Route, limit int) (groups []adminapi.HeldGroup, truncated bool) {
	d.Look(number, func(f *family) {
		q := f.jobs.Queue(r.Path())
		if q == nil {
			return
		}
		add := func(g backlog.HeldGroup) bool {
			truncated = len(groups) == limit
			if !truncated {
				groups = append(groups, adminapi.HeldGroup{
					Group: g.Name, Head: strconv.FormatUint(g.Head.ID, 10), Attempts: g.Head.Attempts,
					Messages: uint64(g.Jobs), Seconds: g.For.Seconds(),
				})
			}
			return !truncated
		}
		q.HeldGroups(add)
		q.GroupsWaitingFor(backlog.BehindSuspended)(add)
	})
	return groups, truncated
}
