package queue

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file carries out the chores of package flow and those of superseded and corrected dead letters, one slice in each
// critical section.

// choreSlicesMax limits the slices that are not done yet, so that the purge of many flows cannot fill the
// store's queue.
const choreSlicesMax = 4

// hasChores reports whether a slice can start. Until all rows are loaded, the chores are not true.
func (f *family) hasChores() bool {
	return (f.Flows.HasChores() || f.Jobs.Superseding() || f.Jobs.EndsFlows()) && !f.loading && f.choreSlices < choreSlicesMax
}

// chores are those of one slice, which share a batch.
type chores struct {
	settlements
	revived  []*backlog.Job
	released []*backlog.Job // dead descendants that stop holding their groups
	unended  []*backlog.Job // corrected roots that need another slice

	requested []*backlog.Job // whose graceful cancel is new, or needs another slice
	due       []*backlog.Job // running jobs whose graceful cancel is due
}

// doChores submits a slice. Nobody waits for deleted rows, so they alone cause no fsync.
func (f *family) doChores() {
	c := &chores{settlements: settlements{noRoom: f.Store.Recheck(store.Adding) != ""}}
	for room := bounds.StorageSliceMax; room > 0 && f.Flows.HasChores(); room-- {
		chore, n, step := f.Flows.TakeChore()
		if chore == flow.DeleteStep && f.copiesSteps(n) {
			step = c.cancelWhileCopying(f, n)
		} else if chore == flow.Cancel {
			room -= c.advanceCancel(f, n, room)
		} else {
			c.add(f, chore, n, step)
		}
		if step != nil {
			room -= len(step.Jobs())
		}
	}
	for room := bounds.StorageSliceMax; room > 0 && f.Jobs.Superseding(); {
		room -= f.Jobs.SupersedeSlice(&c.batch)
	}
	for room := bounds.StorageSliceMax; room > 0 && f.Jobs.EndsFlows(); {
		room -= c.endFlow(f, f.Jobs.TakeEndingFlow(), room)
	}
	within := store.Buffered
	if len(c.failed)+len(c.removed)+len(c.steps)+len(c.revived)+len(c.released)+len(c.requested)+len(c.due) > 0 {
		within = 0
	}
	f.choreSlices++
	f.Submit(c.batch, within, func() {
		f.choreSlices--
		c.publish(f)
	})
}

func (c *chores) add(f *family, chore flow.Chore, n *flow.Node, step *flow.Step) {
	switch chore {
	case flow.Bury:
		e := outcome.Event{Kind: outcome.StepLost}
		if step != nil {
			e = outcome.Event{Kind: outcome.StepBroken, Reason: whyBroken(step), NoRoom: c.noRoom}
		}
		c.fail(f, f.attempts.decide(n.Job, e))
	case flow.Revive:
		supersededRoot := n.Job.Depth() == 0 && n.Job.Superseded() // only a retry by its own id requeues that
		if !supersededRoot && n.Job.StartRevival(&c.batch) {
			c.revived = append(c.revived, n.Job)
		}
	case flow.CloseAfter:
		c.steps = append(c.steps, f.Flows.Close(&c.batch, step))
	case flow.Decide:
		c.steps = append(c.steps, f.Flows.Decide(&c.batch, step))
	case flow.DeleteStep:
		if step.EndsChildren() {
			c.cancelChildren(f, step)
		}
		f.Flows.DeleteStep(&c.batch, step)
		f.stopSparing(step)
	case flow.DeleteOutcome:
		f.Flows.DeleteOutcome(&c.batch, n)
	}
}

// cancelChildren cancels the jobs of a cancelled parent's step, and drops the dead ones.
func (c *chores) cancelChildren(f *family, step *flow.Step) {
	for _, child := range step.Jobs() {
		if j := child.Job; j != nil && !j.Erased() {
			e := ending{state: wire.QueueJobStateCancelled, forget: j.State() == backlog.Dead}
			c.removed = append(c.removed, f.remove(&c.batch, j, e))
		}
	}
}

// awaitsCancellation reports whether a chore is going to cancel a job, because an ancestor was cancelled or its root
// corrected.
func (f *family) awaitsCancellation(j *backlog.Job) bool {
	step, isChild := j.Extras().Parent.Step()
	if !isChild {
		return false
	}
	switch parent := f.Flows.Node(step.ID); {
	case parent == nil || parent.HasOutcome():
		return false
	case parent.Job == nil || parent.Job.Erased():
		s := parent.Step(step.Name)
		return s != nil && s.EndsChildren()
	default:
		return parent.Job.EndsDescendants() || f.awaitsCancellation(parent.Job)
	}
}

// endFlow cancels the unfinished descendants of a corrected root. If the root is superseded, it also releases
// the groups of the dead ones. It changes at most limit descendants, and returns how many jobs it has changed.
func (c *chores) endFlow(f *family, root *backlog.Job, limit int) (changed int) {
	superseded := root.Superseded()
	for j := range f.Flows.Node(root.ID).Remains {
		switch {
		case changed == limit:
			c.unended = append(c.unended, root)
			return changed
		case j.State() != backlog.Dead || j.Reviving():
			c.removed = append(c.removed, f.remove(&c.batch, j, ending{state: wire.QueueJobStateCancelled}))
			changed++
		case superseded && j.StartRelease(&c.batch):
			c.released = append(c.released, j)
			changed++
		}
	}
	f.Jobs.FinishEndingFlow(&c.batch, root)
	return changed + 1
}

func (c *chores) publish(f *family) {
	for _, j := range c.released {
		f.Jobs.Release(j)
	}
	for _, root := range c.unended {
		f.Jobs.ContinueEndingFlow(root)
	}
	holders := recalls{}
	for _, x := range c.removed {
		if x.recalled {
			holders.add(x.job)
		}
	}
	holders.push(f)
	f.publishRevivals(c.revived)
	c.publishCancels(f)
	c.settlements.publish(f)
}

// publishRevivals requeues dead letters, whose batch is durable. The step ends with announce.
func (f *family) publishRevivals(jobs []*backlog.Job) {
	for _, j := range jobs {
		f.Jobs.Revive(j)
		f.Flows.Observe(j)
	}
}

// whyBroken returns the last error of a job that dies of a step. It shortens a route that would not fit.
func whyBroken(step *flow.Step) string {
	culprit, what := step.Culprit(), "is a dead letter"
	if culprit.State() == wire.QueueJobStateCancelled {
		what = "was cancelled"
	}
	const ellipsis = "…"
	head, tail := fmt.Sprintf("step %q: job %s", step.Name, rows.RouteText(culprit.Path())), fmt.Sprintf("#%d %s", culprit.ID, what)
	if room := bounds.QueueReasonBytesMax - len(tail); len(head) > room {
		head = strings.ToValidUTF8(head[:room-len(ellipsis)], "") + ellipsis
	}
	return head + tail
}

// staysDead reports whether a dead letter would die of its step again at once.
func (f *family) staysDead(j *backlog.Job) bool {
	return j.Extras().DeadOfStep && f.Flows.Node(j.ID).Step(j.Awaits()).Broken()
}

// spareForFlow reports whether a dead letter outlasts keep_dead, because only its retry can repair a step
// or because its flow holds groups for a running correction. While steps are being loaded, it sets the
// timer again.
func (f *family) spareForFlow(j *backlog.Job) bool {
	if f.loading {
		f.Wheel.Set(j, f.Clock.Now().Add(100*time.Millisecond))
		return true
	}
	if newer := j.Correction(); newer != nil && newer.State() != backlog.Dead && j.Extras().Stored().Corrected {
		f.Wheel.Set(j, f.Clock.Now().Add(time.Minute)) // nothing reports the end of the correction
		return true
	}
	return slices.ContainsFunc(f.Flows.Node(j.ID).NamedBy(), (*flow.Step).Broken)
}

// stopSparing applies keep_dead to the dead letters of a deleted step.
func (f *family) stopSparing(step *flow.Step) {
	for _, n := range step.Jobs() {
		if n.Job != nil && n.Job.State() == backlog.Dead {
			f.Wheel.Set(n.Job, f.Clock.Now())
		}
	}
}
