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
	case hasSteps && b.dyingRoots[dead] != nil:
		b.dyingRoots[dead] = b.dyingRoots[dead].Marked(mark)
		dead.Save(batch, Dead, b.dyingRoots[dead])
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

// NoteDying remembers the details with which a job of a flow is about to settle as a dead letter, so that a replacement
// can mark it before that is durable.
func (b *Backlog) NoteDying(j *Job, d *rows.Details) {
	if j.Extras().Unique == "" {
		return
	}
	if b.dyingRoots == nil {
		b.dyingRoots = map[*Job]*rows.Details{}
	}
	b.dyingRoots[j] = d
}

// endDying undoes NoteDying for a job that has settled, and returns its details d with the marks that it has gained.
func (b *Backlog) endDying(j *Job, to State, d *rows.Details) *rows.Details {
	if noted := b.dyingRoots[j]; noted != nil && to == Dead {
		d = noted
	}
	delete(b.dyingRoots, j)
	return d
}

// EndsFlows reports whether TakeEndingFlow may be called.
func (b *Backlog) EndsFlows() bool { return b.endingFlows.Len() > 0 }

// EndsDescendants reports whether the job is a root whose unfinished descendants that chore has yet to cancel.
func (j *Job) EndsDescendants() bool { return j.markable() && j.Extras().Stored().EndsDescendants }

// TakeEndingFlow returns a root with the mark ends_descendants. FinishEndingFlow or ContinueEndingFlow must follow.
func (b *Backlog) TakeEndingFlow() *Job {
	_, root, _ := b.endingFlows.PopMin()
	return root
}

// FinishEndingFlow removes that mark, and adds this to the batch that has changed the last descendants.
func (b *Backlog) FinishEndingFlow(batch *store.Batch, root *Job) {
	if root.markable() {
		b.markDead(batch, root, func(s *wire.QueueStoredJob) { s.EndsDescendants = false })
	}
}

// ContinueEndingFlow asks for another slice of that chore, unless the root has lost its mark.
func (b *Backlog) ContinueEndingFlow(root *Job) {
	if root.EndsDescendants() {
		b.endingFlows.Set(root.ID, root)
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
