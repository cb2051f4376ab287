package view

import (
	"strconv"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Holdings is part of domain.Inspected.
func (v *View[F]) Holdings(s peer.Session, h *domain.Holdings) {
	v.look(s.Family(), func(f *state.Family) {
		if w := f.Matcher.Workers()[s.Number()]; w != nil {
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

// CountJobs adds the counts of its jobs to a tenant. It visits no queue.
func (v *View[F]) CountJobs(t *adminapi.Tenant) {
	v.look(t.Family, func(f *state.Family) {
		totals := f.Jobs.Totals()
		t.JobsWaiting = totals.Jobs[backlog.Ready] + totals.Jobs[backlog.Delayed] + totals.Jobs.Blocked()
		t.JobsRunning, t.JobsDead = totals.Jobs.Inflight(), totals.Jobs[backlog.Dead]
		t.JobsSent, t.JobsRemoved = f.Jobs.Sent, f.Jobs.Removed
	})
}

// Usage is part of domain.Inspected.
func (v *View[F]) Usage(number uint32, use domain.Use) {
	// A send that would exceed a byte limit is rejected, so the limit counts as used up once not even an empty job fits.
	useBytes := func(name string, used, limit int64) {
		if used+bounds.QueueMessageOverhead > limit {
			used = max(used, limit)
		}
		use(name, used, limit)
	}
	var index int64
	var room state.IndexRoom
	v.look(number, func(f *state.Family) {
		use("queues_per_family_max", int64(f.Jobs.Queues().Len()), v.families.Limits.QueuesPerFamilyMax)
		index, room = f.IndexBytes(), f.IndexRoom()
		ordinary, long := f.Idempotency.Counts()
		use("queue_keys_max", ordinary, v.families.Limits.QueueKeysMax)
		use("queue_long_keys_max", long, v.families.Limits.QueueLongKeysMax)
		use("queue_records_max", f.Records.Len(), v.families.Limits.QueueRecordsMax)
		use("queue_paused_groups_max", int64(f.Jobs.Totals().PausedGroups), v.families.Limits.QueuePausedGroupsMax)
		use("queue_rated_groups_max", int64(f.Jobs.Totals().RatedGroups), v.families.Limits.QueueRatedGroupsMax)
		use("queue_pending_endings_max", f.Outbox.Len(), v.families.Limits.QueuePendingEndingsMax)
		f.Registrations.Usage(use)
	})
	var depth, bytes int64
	indexLimit := max(index+room.Free, 1) // of the budget, that is what this family can get
	v.visitQueues(number, func(f *state.Family, q *backlog.Queue) (workers int) {
		depth, bytes = max(depth, q.Depth()), max(bytes, f.BytesOf(q))
		if f.CrowdsOut(q.Route.Path(), bounds.QueueOverhead, room.Free) { // which covers any one job
			index = max(index, indexLimit)
		}
		return 0
	})
	if room.Limit == "" { // the family has had no request
		room.Limit, indexLimit = state.FamilyIndexLimit, v.families.Limits.QueueIndexBytesMax
	}
	useBytes(room.Limit, index, indexLimit)
	use("queue_depth_max", depth, v.families.Limits.QueueDepthMax)
	useBytes("queue_bytes_max", bytes, v.families.Limits.QueueBytesMax)
}
