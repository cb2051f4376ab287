package backlog

import (
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A replacement of a dead root corrects its whole flow. A flow may have any number of jobs, so the send
// marks only the root, as corrected and with ends_descendants. A chore then changes the descendants, and removes the
// second mark. The completion that supersedes the root sets it again.

// CorrectFlow adds those marks to the batch of a replacement, if the job from DeadToCorrect has steps. It reports
// whether the replacement corrects a flow, which it also does through an earlier correction that has died.
func (b *Backlog) CorrectFlow(batch *store.Batch, dead *Job, hasSteps bool) bool {
	mark := func(s *wire.QueueStoredJob) { s.Corrected, s.EndsDescendants = true, true }
	switch {
	case hasSteps && dead.markable():
		b.markDead(batch, dead, mark)
	case hasSteps:
		if d := b.corrections.markDying(dead, mark); d != nil {
			dead.Save(batch, Dead, d)
		}
	}
	return hasSteps || dead.Extras().Stored().CorrectionID == dead.ID
}

// ReplacedBy returns the job, unfinished or dead, that was sent to replace a dead letter or its dead root, or nil. To
// requeue the dead letter as well could do the work twice. A superseded one has none.
func (j *Job) ReplacedBy() *Job {
	root := j.Root()
	next := root.Correction()
	if next == nil || root.Superseded() {
		return nil
	}
	key := root.Extras().Unique
	root.Queue.chains.deadWithKeys.Ascend(deadLetter{name: key, id: root.ID + 1}, func(x deadLetter) bool {
		if x.name != key || x.class == supersedesOlder {
			return false
		}
		if !x.job.erased {
			next = x.job
		}
		return x.job.erased
	})
	if next.erased || next.Extras().Stored().CorrectionID == 0 {
		return nil
	}
	return next
}

// EndsDescendants reports whether the job is a root whose unfinished descendants have yet to be cancelled.
func (j *Job) EndsDescendants() bool { return j.markable() && j.Extras().Stored().EndsDescendants }

// FinishEndingFlow removes a root's mark ends_descendants, in the batch that has changed its last descendants.
func (b *Backlog) FinishEndingFlow(batch *store.Batch, root *Job) {
	if root.markable() {
		b.markDead(batch, root, func(s *wire.QueueStoredJob) { s.EndsDescendants = false })
	}
}

// StartRelease adds to a batch that a dead descendant no longer holds its group, and reports false if it holds none.
// It keeps holding until Release, because the completion that supersedes it may not be durable yet.
func (j *Job) StartRelease(batch *store.Batch) bool {
	if j.Extras().Group == "" || j.holdClass(j.Details) == released {
		return false
	}
	j.Save(batch, Dead, j.releasedDetails())
	return true
}

// Release follows the batch of StartRelease. The step ends with announce.
func (b *Backlog) Release(j *Job) {
	if j.markable() {
		b.move(j, Dead, j.releasedDetails())
	}
}

func (j *Job) releasedDetails() *rows.Details {
	return j.Marked(func(s *wire.QueueStoredJob) { s.Superseded, s.CompletedGroup = true, j.Extras().Group })
}

// placeDescendant gives a new descendant of a correction the earliest place from which a dead job of a corrected flow
// could hold it. It looks at one slice of its group's dead letters.
func (q *Queue) placeDescendant(j *Job) {
	step, isChild := j.Extras().Parent.Step()
	if !isChild || !q.holdsOnDead() {
		return
	}
	parent := q.backlog.Queue(step.Path).Find(step.ID)
	if parent == nil || parent.Root().Extras().Stored().CorrectionID != parent.Root().ID {
		return
	}
	root, seen := parent.Root(), 0
	q.chains.scanDead(j.Extras().Group, func(x deadLetter) bool {
		if x.class != released && x.depth >= j.Depth() && comparePlaces(x.job, j) < 0 && root.corrects(x.job.Root()) {
			j.Details = atPlaceOf(x.job, j.Details).Marked(func(s *wire.QueueStoredJob) { s.CorrectionID = root.ID })
		}
		seen++
		return x.class != released && seen < bounds.StorageSliceMax
	})
}

// corrects reports whether a correction has replaced the flow of another root.
func (j *Job) corrects(old *Job) bool {
	return old.Extras().Stored().Corrected && old.Queue == j.Queue && old.Extras().Unique == j.Extras().Unique && old.ID < j.ID
}
