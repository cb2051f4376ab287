package flow

import (
	"slices"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/store"
)

// This file says how far a graceful cancel has come. The job's row has the request, and a cancelled
// step shows that its handler has got it. Everything else follows from the states of its children.

// HasBegun reports whether a handler may have done work for the job that needs a clean-up.
func (x *Index) HasBegun(j *backlog.Job) bool {
	if j.Restarts() > 0 || x.HasEntries(j.ID) {
		return true
	}
	steps := x.nodes[j.ID].Steps()
	waitsForAfter := slices.ContainsFunc(steps, func(s *Step) bool { return s.HasJobs() && !s.Children && s.Awaited() })
	return !waitsForAfter && slices.ContainsFunc(steps, func(s *Step) bool { return !s.signal && (s.Children || !s.HasJobs()) })
}

// CancelPending reports whether the job has a graceful cancel that has not ended any of its steps yet.
func (x *Index) CancelPending(j *backlog.Job) bool {
	return j.CancelRequested() && !j.Erased() && !x.nodes[j.ID].HasCancelledStep()
}

// HasCancelledStep reports whether a graceful cancel has ended one of the job's steps. n may be nil.
func (n *Node) HasCancelledStep() bool {
	if n == nil {
		return false
	}
	for _, packed := range n.packed.all() {
		if packed.unpack(n).Cancelled {
			return true
		}
	}
	return slices.ContainsFunc(n.steps, func(s *Step) bool { return s.Cancelled })
}

// Shield makes a graceful cancel spare a step's wait and its children.
func (x *Index) Shield(batch *store.Batch, j *backlog.Job, step string) {
	x.remind(batch, j, shieldedStep.of(step))
}

// Shielded reports whether Shield was called for a job's step.
func (x *Index) Shielded(id uint64, step string) bool { return x.remembers(id, shieldedStep.of(step)) }

// WaitsShielded reports whether a job is suspended at a shielded step.
func (x *Index) WaitsShielded(j *backlog.Job) bool {
	return j.State() == backlog.Suspended && x.Shielded(j.ID, j.Awaits())
}

// ChildrenToCancel returns the children that have yet to get a job's request, in the order of LiveChildren.
func (x *Index) ChildrenToCancel(n *Node) (children []*backlog.Job) {
	var last *Step
	var shielded bool
	for s, child := range n.LiveChildren {
		if s != last {
			last, shielded = s, x.Shielded(n.ID, s.Name)
		}
		if !shielded && !child.Erased() && !child.CancelRequested() {
			children = append(children, child)
		}
	}
	return children
}

// CancelDue reports whether such a cancel no longer waits for children. A child that has had its run, and
// has become a dead letter without getting its cancel, has no clean-up to finish.
func (x *Index) CancelDue(j *backlog.Job) bool {
	if !x.CancelPending(j) {
		return false
	}
	for _, child := range x.nodes[j.ID].LiveChildren {
		if child.State() != backlog.Dead || child.Reviving() || !x.CancelPending(child) {
			return false
		}
	}
	return true
}

// LiveChildren yields the children that are unfinished or dead letters, with their steps. The newest come first, so that
// cancelling them in this order unblocks none. n may be nil.
func (n *Node) LiveChildren(yield func(*Step, *backlog.Job) bool) {
	if n == nil {
		return
	}
	for _, s := range slices.Backward(n.steps) {
		for _, child := range slices.Backward(s.jobs) {
			if s.Children && child.Job != nil && !yield(s, child.Job) {
				return
			}
		}
	}
}

// AllowFailures keeps the children that get the job's request from breaking their steps. It returns those steps.
func (x *Index) AllowFailures(batch *store.Batch, n *Node) (written []*Step) {
	for _, s := range n.steps {
		if s.Children && !s.AllowFailure && !s.Settled() && !x.Shielded(n.ID, s.Name) {
			row := s.row()
			row.AllowFailure = true
			written = append(written, x.write(batch, &row))
		}
	}
	return written
}

// CancelWait closes a step that is not settled, so that every wait for it fails as cancelled.
func (x *Index) CancelWait(batch *store.Batch, s *Step) *Step {
	row := s.closedRow()
	row.TimedOut, row.Cancelled, row.DoneMs = true, true, x.clock().Wall().UnixMilli()
	return x.write(batch, &row)
}

// DetachChildren lets the children of a job continue, although the same batch removes it as cancelled. Nothing waits for
// those rows, so they need no Publish.
func (x *Index) DetachChildren(batch *store.Batch, j *backlog.Job) {
	for s := range x.nodes[j.ID].LiveChildren {
		if s.detached {
			continue
		}
		row := s.row()
		if s.Closed {
			row = s.closedRow()
		}
		row.Detached = true
		row.Save(batch, x.family)
		x.put(&row)
	}
}

// EndsChildren reports whether the step has children that are cancelled with their parent, once that has left its queue.
func (s *Step) EndsChildren() bool { return s.Children && !s.detached && !s.Owner.hasOutcome }
