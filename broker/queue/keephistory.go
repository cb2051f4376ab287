package queue

import (
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
)

// This file hands a job's body, failures and steps to its record, if its queue has keep_history.

// erase adds the deletion of a job's rows to a batch, apart from those that its record takes over. r may be nil.
func (f *family) erase(batch *store.Batch, j *backlog.Job, r *rows.Record) {
	n, keepReason := f.Flows.Node(j.ID), r != nil && r.ReasonBytes > 0
	if r != nil && r.ExpiryMs > 0 && j.Queue.Policy().KeepHistory {
		if steps := n.Listed(); f.hasRoomForHistory(j, steps) {
			f.keepHistory(batch, j, r, f.Flows.Outline(n, steps))
			return
		}
		r.DropHistory()
		f.reportDroppedHistory()
	}
	j.Erase(batch, keepReason)
	n.MarkSpent()
}

// reportDroppedHistory counts one, and warns at most once a minute.
func (f *family) reportDroppedHistory() {
	f.domain.metrics.HistoriesDroppedTotal.Inc()
	if f.historyWarning.Take(f.Clock.Now()) {
		f.Then(func() {
			f.Log.Warn("histories of finished jobs are not kept", "family", f.Number, "reason", "storage is nearly full",
				"remedy", "shorten keep_finished, purge finished jobs, or add storage")
		})
	}
}

func (f *family) keepHistory(batch *store.Batch, j *backlog.Job, r *rows.Record, outline rows.Outline) {
	h := rows.History{
		Owned: j.Bequeath(batch, r.ReasonBytes > 0), MaxAttempts: j.MaxAttempts, Depth: j.Extras().Depth, Parent: j.Extras().Parent,
	}
	if h.Steps = uint32(len(outline)); h.Steps > 0 {
		batch.Set(rows.OutlineKey(f.Number, j.Queue.Route.Path(), j.ID), outline.Encode())
	}
	r.SetHistory(h)
}

// hasRoomForHistory is false while finishing a job must free its space. It measures again after the critical section,
// because otherwise only a send would, and a backlog can drain without any.
func (f *family) hasRoomForHistory(j *backlog.Job, steps []*flow.Step) bool {
	if !f.measuring.Swap(true) {
		f.Then(func() {
			f.measuring.Store(false)
			measureStorage(f.domain, f.Number)
		})
	}
	return !f.Store.NearlyFull(j.Payload() != domain.Inline || slices.ContainsFunc(steps, (*flow.Step).Large))
}

// copiesSteps reports whether the steps of an ended job must stay until the sweeper has copied them to its record, and
// starts that. After a restart only the store knows whether the record keeps any.
func (f *family) copiesSteps(n *flow.Node) bool {
	if _, started := f.copying[n]; started {
		return true
	}
	if n.Spent() || f.Records.Count(n.Path()) == 0 {
		n.MarkSpent()
		return false
	}
	f.copying[n] = slices.DeleteFunc(n.Steps(), func(s *flow.Step) bool { return !s.EndsChildren() })
	f.sweeper.CopySteps(n.Path(), n.ID, func() {
		delete(f.copying, n)
		n.MarkSpent()
		f.Flows.RepeatChore(n)
	})
	return true
}

// cancelWhileCopying cancels the children of one step of a cancelled job, so that they do not run until the sweeper has
// had its turn. It returns that step, or nil if none is left.
func (c *chores) cancelWhileCopying(f *family, n *flow.Node) *flow.Step {
	left := f.copying[n]
	if len(left) == 0 {
		return nil
	}
	step := left[len(left)-1]
	f.copying[n] = left[:len(left)-1]
	c.cancelChildren(f, step)
	f.Flows.RepeatChore(n)
	return step
}
