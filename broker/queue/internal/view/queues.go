package view

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Admin has the methods of admindispatch.QueueHandler that only read.
type Admin[F Family] struct{ *View[F] }

// Queues lists the selected queues of a family in the order of their routes.
func (v Admin[F]) Queues(ctx context.Context, p *admindispatch.Queues, yield func(adminapi.Queue) bool) error {
	holders, from := v.holdersOf(p.Family), ""
	if p.HasAfter {
		from = p.After.Path() + "\x00"
	}
	return inBatches(ctx, v.View, p.Family, yield, func(f *state.Family) (items []adminapi.Queue, more bool) {
		from, more = f.Jobs.Slice(from, func(q *backlog.Queue) int {
			if !p.Selector.Matches(q.Route) {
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

func (v *View[F]) holdersOf(number uint32) holders {
	var workers []*matching.Worker
	v.look(number, func(f *state.Family) { workers = slices.Collect(maps.Values(f.Matcher.Workers())) })
	found := holders{}
	for _, w := range workers {
		v.look(number, func(*state.Family) {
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
func (h holders) describe(f *state.Family, q *backlog.Queue) (item adminapi.Queue, walked int) {
	workers := map[*matching.Worker]bool{}
	count := func(w *matching.Worker) { workers[w], walked = true, walked+1 }
	for _, w := range h[q] {
		count(w)
	}
	f.Matcher.ParkedFor(q.Route, count)
	walked += f.Matcher.BusyFor(q.Route, func(w *matching.Worker) { workers[w] = true })
	stats, p, n := q.Stats(), q.Policy(), q.Shown()
	item = adminapi.Queue{
		Route: q.Route.Text(), Ready: n[backlog.Ready], Delayed: n[backlog.Delayed], Dead: n[backlog.Dead],
		Blocked: n.Blocked(), Reserved: n.Inflight(), Sent: stats.Sent, Removed: stats.Removed,
		Failing: q.Failing(), Groups: q.Groups(), Consumers: uint64(len(workers)), OldestSeconds: oldestAge(q, f.Clock.Wall()).Seconds(),
	}
	item.Policy = admindispatch.QueuePolicyOf(&p.PolicySettings)
	describeStops(&item, f, q)
	describeSilence(&item, q)
	describeDiverged(&item, q)
	addSuspended(&item.Suspended, f.Flows.Waits(q.Route.Path()))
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

// gapAttention is how long a gap needs an operator's attention. Its count stays.
const gapAttention = time.Hour

func isRecentGap(f *state.Family, g rows.Gaps) bool {
	return g.Count > 0 && f.Clock.Wall().Sub(time.UnixMilli(int64(g.AtMs))) < gapAttention
}

// shownEnd returns the empty string for a pause without an end.
func shownEnd(p backlog.Pause) string {
	if p.UntilMs == 0 {
		return ""
	}
	return domain.FormatMs(p.UntilMs)
}

// describeStops adds the pauses, the stopped groups and the gaps of endings to an item of the list of queues.
func describeStops(item *adminapi.Queue, f *state.Family, q *backlog.Queue) {
	pause, _ := q.Pause("")
	item.PausedUntil, item.PausedGroups = shownEnd(pause), q.PausedGroupCount()
	item.DeadHeldGroups = q.CountGroupsWaitingFor(backlog.BehindDeadLetter)
	item.RateLimitedGroups = q.CountGroupsWaitingFor(backlog.GroupRate)
	if g := f.Outbox.Gaps(q.Route.Path()); g.Count > 0 {
		item.EndingGaps = adminapi.EndingGaps{
			Count: g.Count, LastAt: domain.FormatMs(int64(g.AtMs)), Cause: g.Cause, Recent: isRecentGap(f, g),
		}
	}
}
