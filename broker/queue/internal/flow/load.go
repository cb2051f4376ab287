package flow

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// This file follows rows. A step's row comes after those of its jobs and their outcomes, both at a start
// and in a batch, so no job resumes because another is not loaded yet.

// LoadJob follows the backlog, which has loaded, replaced or deleted the row of a job. j is nil after a
// deletion.
func (x *Index) LoadJob(id uint64, j *backlog.Job) {
	n := x.nodes[id]
	if n == nil && j != nil && j.Awaits() != "" {
		n = x.open(j.Queue.Route.Path(), id)
	}
	if n != nil {
		x.setJob(n, x.find(n.Path(), id))
		x.update(n)
	}
}

// LoadStep adds or replaces a step. After a clock was set back it waits at most its whole timeout.
func (x *Index) LoadStep(row *rows.Step, now clock.Instant, wall time.Time) {
	s := x.put(row)
	if row.DeadlineMs != 0 {
		s.deadline = now.Add(max(min(time.UnixMilli(row.DeadlineMs).Sub(wall), time.Duration(row.TimeoutMs)*time.Millisecond), 0))
	}
	x.packIfFinished(s)
	for _, n := range s.jobs {
		x.review(n)
	}
	x.review(s.Owner)
}

// put makes a step as its row says, apart from the instant of its deadline. Jobs are given only once.
func (x *Index) put(row *rows.Step) *Step {
	owner := x.open(row.Path, row.ID)
	x.chargeOwner(owner, 1)
	s := owner.Step(row.Name)
	if s == nil {
		s = &Step{Owner: owner, Name: strings.Clone(row.Name), ordinal: row.Ordinal, deadline: clock.Never}
		owner.attach(s)
		x.countStep(row.ID, row.Name)
	} else {
		x.charge(s, -1)
	}
	if s.packed {
		owner.detach(s)
		s.packed = false
		owner.attach(s)
	}
	if len(s.jobs) == 0 {
		s.jobs = make([]*Node, len(row.Jobs))
		for i, j := range row.Jobs {
			n := x.open(j.Path, j.ID)
			s.jobs[i], n.namedBy = n, append(n.namedBy, s)
			if row.Children {
				x.holdChild(owner, n, 1)
			}
		}
	}
	s.completed, s.failed, s.seen, s.Closed = 0, 0, nil, false
	for i, j := range row.Jobs {
		s.count(cmp.Or(j.Seen, s.jobs[i].end), 1)
		if row.Closed {
			s.seen = append(s.seen, j.Seen)
		}
	}
	s.CreatedMs, s.doneMs, s.DeadlineMs, s.timeoutMs = row.CreatedMs, row.DoneMs, row.DeadlineMs, row.TimeoutMs
	s.HasValue, s.ValueBytes = row.HasValue, uint32(row.Content().Size())
	s.Children, s.AllowFailure, s.Closed, s.TimedOut = row.Children, row.AllowFailure, row.Closed, row.TimedOut
	s.Failed, s.Scoped, s.signal, s.placed, s.links = row.Failed, row.Scoped, row.Signal, row.Placed, nil
	s.Cancelled, s.exact, s.detached = row.Cancelled, row.Exact, row.Detached
	if !row.Links.Empty() {
		s.links = new(row.Links)
	}
	x.charge(s, 1)
	if row.HasValue && !row.Signal && owner.Job != nil {
		owner.Job.Queue.NoteValue(int(s.ValueBytes))
	}
	return s
}

// ForgetStep follows the deletion of a step's row.
func (x *Index) ForgetStep(ref rows.StepRef) {
	s := x.nodes[ref.ID].Step(ref.Name)
	if s == nil {
		return
	}
	s.deleted = true
	s.Owner.detach(s)
	x.charge(s, -1)
	x.chargeOwner(s.Owner, -1)
	for _, n := range s.jobs {
		if s.Children {
			x.holdChild(s.Owner, n, -1)
		}
		n.namedBy = slices.DeleteFunc(n.namedBy, func(other *Step) bool { return other == s })
		x.review(n)
	}
	x.review(s.Owner)
}

// LoadOutcome adds an outcome.
func (x *Index) LoadOutcome(row *rows.Outcome) {
	n := x.open(row.Path, row.ID)
	x.putOutcome(n, row)
	x.update(n)
}

func (x *Index) putOutcome(n *Node, row *rows.Outcome) {
	if !n.hasOutcome {
		x.outcomes++
	}
	x.chargeValue(n, n.ResultBytes(), -1)
	x.chargeValue(n, row.Content().Size(), 1)
	if len(n.namedBy) > 0 || row.Content().Size() > 0 { // any other outcome was not meant to have a result
		x.jobs.Queue(n.Path()).NoteValue(row.Content().Size())
	}
	n.hasOutcome, n.resultBytes = true, uint32(row.Content().Size())
}

// ForgetOutcome follows the deletion of an outcome's row.
func (x *Index) ForgetOutcome(id uint64) {
	if n := x.nodes[id]; n != nil && n.hasOutcome {
		x.outcomes--
		x.chargeValue(n, n.ResultBytes(), -1)
		n.hasOutcome, n.resultBytes = false, 0
		x.update(n)
	}
}
