package flow

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Chore is a write that the rows call for. None is stored, so a restart finds them again.
type Chore uint8

const (
	None          Chore = iota
	Bury                // the job waits for a step that is broken or lost
	Revive              // the step of which it died is no longer broken
	CloseAfter          // its step after is done with allowed failures
	Decide              // the step for which it waits has a winner
	Cancel              // its graceful cancel is pending
	DeleteStep          // it has ended, and a step is left
	DeleteOutcome       // no step names it or belongs to it
)

// choreOf returns the next chore of a node, and the step that it concerns.
func (x *Index) choreOf(n *Node) (Chore, *Step) {
	j := n.Job
	switch {
	case j == nil && n.StepCount() > 0:
		return DeleteStep, n.newestStep()
	case j == nil && n.hasOutcome && len(n.namedBy) == 0:
		return DeleteOutcome, nil
	case j != nil && j.State() != backlog.Dead && x.CancelPending(j) && (!x.WaitsShielded(j) || len(x.ChildrenToCancel(n)) > 0):
		return Cancel, nil
	case n.awaits() == "" || j.Erased():
		return None, nil
	}
	switch s, now := n.Step(j.Awaits()), x.clock().Now(); {
	case j.State() == backlog.Dead && j.Extras().DeadOfStep && !j.Reviving() && s != nil && !s.Broken():
		return Revive, s
	case !j.State().Waits() || j.Expired(now):
	case s == nil || s.Broken():
		return Bury, s
	case s.HasJobs() && !s.Children && s.NeedsClosing(now):
		return CloseAfter, s
	case s.Winner() != nil:
		return Decide, s
	}
	return None, nil
}

// review follows every change of a node or of the step for which it waits.
func (x *Index) review(n *Node) {
	chore, _ := x.choreOf(n)
	if chore == None {
		x.chores.Delete(n.ID)
	} else {
		x.chores.Set(n.ID, n)
	}
	if n.awaits() != "" && n.Job.State().Waits() {
		x.wake(n.Job, n.Step(n.awaits()), chore)
	}
	x.countWait(n)
	x.dropIfUnused(n)
}

// wake resumes a waiting job whose step is durably done, or else sets its timer.
func (x *Index) wake(j *backlog.Job, s *Step, chore Chore) {
	now := x.clock().Now()
	if chore != None || j.Erased() || j.Expired(now) || s.Writing() {
		x.jobs.WakeAt(j, clock.Never)
	} else if state, _ := s.State(now); state == wire.QueueStepStateDone {
		x.jobs.Resume(j)
	} else {
		x.jobs.WakeAt(j, s.deadline)
	}
}

// HasChores reports whether TakeChore may be called.
func (x *Index) HasChores() bool { return x.chores.Len() > 0 }

// TakeChore returns the chore of the oldest job that had one. It is None if a request has overtaken it.
// One that is not carried out returns with the next change of its node.
func (x *Index) TakeChore() (Chore, *Node, *Step) {
	_, n, _ := x.chores.PopMin()
	chore, s := x.choreOf(n)
	return chore, n, s
}
