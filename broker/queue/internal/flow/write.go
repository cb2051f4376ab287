package flow

import (
	"bytes"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
)

// This file adds changes to a batch, and to the index at once. A function that returns a step takes one
// that is missing or not closed, and Publish must follow its batch.

// SetValue gives a value to a job's step.
func (x *Index) SetValue(batch *store.Batch, j *backlog.Job, name string, value rows.Value) *Step {
	row := x.rowOf(j, name)
	row.HasValue, row.Value, row.File = true, value.Inline, value.File
	return x.write(batch, &row)
}

// Signal is a value that another program has sent to a job.
type Signal struct {
	rows.Value
	Key   string // its idempotency key, or empty
	Exact bool   // it answers one step, and no later wait with that name
}

// SetSignal gives a signal to a job's step.
func (x *Index) SetSignal(batch *store.Batch, j *backlog.Job, name string, signal Signal) *Step {
	row := x.rowOf(j, name)
	row.HasValue, row.Value, row.File = true, signal.Inline, signal.File
	row.Signal, row.Links.Key, row.Exact = true, signal.Key, signal.Exact
	return x.write(batch, &row)
}

// SetFailure closes a job's step with an encoded failure. It is listed after the step follows, or else first. With
// cancelled, the failure is the job's graceful cancel.
func (x *Index) SetFailure(batch *store.Batch, j *backlog.Job, name, follows string, failure []byte, cancelled bool) *Step {
	row := x.rowOf(j, name)
	row.Failed, row.Value, row.Closed, row.TimedOut = true, failure, true, true
	row.Placed, row.Links.Follows, row.Cancelled = true, follows, cancelled
	return x.write(batch, &row)
}

// SetAny makes a job's step wait for one of the steps with some sorted names.
func (x *Index) SetAny(batch *store.Batch, j *backlog.Job, name string, names []string) *Step {
	row := x.rowOf(j, name)
	row.Links.Any = names
	return x.write(batch, &row)
}

// Decide stores the name of a step's winner as its value.
func (x *Index) Decide(batch *store.Batch, s *Step) *Step {
	return x.SetValue(batch, s.Owner.Job, s.Name, rows.Value{Inline: []byte(s.Winner().Name)})
}

// SetJobs gives jobs to a job's step, after their rows. Without any it is done.
func (x *Index) SetJobs(
	batch *store.Batch, j *backlog.Job, name string, jobs []rows.StepJob, children, allowFailure bool,
) *Step {
	row := x.rowOf(j, name)
	row.Jobs, row.Children, row.AllowFailure, row.Closed = jobs, children, allowFailure, len(jobs) == 0
	return x.write(batch, &row)
}

// Expect makes a step for which a job is about to wait without a deadline.
func (x *Index) Expect(batch *store.Batch, j *backlog.Job, name string) *Step {
	row := x.rowOf(j, name)
	return x.write(batch, &row)
}

// SetDeadline gives a deadline to a job's step.
func (x *Index) SetDeadline(batch *store.Batch, j *backlog.Job, name string, timeout time.Duration) *Step {
	row := x.rowOf(j, name)
	row.DeadlineMs = rows.DueMs(clock.Latest(x.clock(), x.clock().Wall()), timeout)
	row.TimeoutMs = timeout.Milliseconds()
	s := x.write(batch, &row)
	s.deadline = x.clock().Now().Add(timeout)
	return s
}

// Close records a done step's timeout and the states of its jobs.
func (x *Index) Close(batch *store.Batch, s *Step) *Step {
	row := s.closedRow()
	_, row.TimedOut = s.State(x.clock().Now())
	return x.write(batch, &row)
}

// closedRow returns the row of a step without a value that keeps the states of its jobs as its handler sees them.
func (s *Step) closedRow() rows.Step {
	row := s.row()
	row.Closed, row.TimedOut, row.Cancelled = true, s.TimedOut, s.Cancelled
	for i := range s.jobs {
		row.Jobs[i].Seen = s.JobState(i)
	}
	return row
}

// rowOf returns the row of a job's step, or a new one.
func (x *Index) rowOf(j *backlog.Job, name string) rows.Step {
	n := x.nodes[j.ID]
	if s := n.Step(name); s != nil {
		return s.row()
	}
	row := rows.Step{
		StepRef: rows.StepRef{Path: j.Queue.Route.Path(), ID: j.ID, Name: name}, CreatedMs: x.clock().Wall().UnixMilli(),
		Scoped: j.Run().InScope,
	}
	if newest := n.newestStep(); newest != nil {
		row.Ordinal = newest.ordinal + 1
	}
	return row
}

func (x *Index) write(batch *store.Batch, row *rows.Step) *Step {
	if row.HasValue || row.Closed || row.Children {
		row.Links.Any = nil
	}
	if row.HasValue || row.Failed {
		switch s := x.nodes[row.ID].Step(row.Name); {
		case s == nil:
		case !s.HasValue && !s.Failed: // a correction keeps the time
			row.DoneMs = x.clock().Wall().UnixMilli()
		case s.Large():
			batch.Delete(store.ReferenceKey(row.Key(x.family)))
		}
	}
	row.Save(batch, x.family)
	s := x.put(row)
	s.writes++
	if row.Signal {
		x.unsyncedSignals[s] = rows.Value{Inline: bytes.Clone(row.Value), File: row.File}
	}
	return s
}

// Publish follows the durable writes of steps, after their batch's jobs are published. The caller then
// announces ready jobs.
func (x *Index) Publish(steps ...*Step) {
	for _, s := range steps {
		s.writes--
		if s.signal && !s.Writing() {
			delete(x.unsyncedSignals, s)
		}
		if !s.deleted {
			x.packIfFinished(s)
			x.review(s.Owner)
		}
	}
}

// Complete adds the outcome of a job to the batch that removes it, if it is in a flow. Only a step that
// names the job needs its result.
func (x *Index) Complete(batch *store.Batch, j *backlog.Job, result rows.Value) {
	n := x.nodes[j.ID]
	if n == nil {
		return
	}
	row := rows.Outcome{Path: n.Path(), ID: n.ID, Attempts: j.Attempts, FinishedMs: x.clock().Wall().UnixMilli()}
	if len(n.namedBy) > 0 {
		row.Result, row.File = result.Inline, result.File
	}
	row.Save(batch, x.family)
	x.putOutcome(n, &row)
}

// DeleteStep deletes a step of a job that has ended.
func (x *Index) DeleteStep(batch *store.Batch, s *Step) {
	rows.EraseWithValue(batch, s.Ref().Key(x.family), int(s.ValueBytes))
	x.ForgetStep(s.Ref())
}

// DeleteOutcome deletes an outcome that no step needs.
func (x *Index) DeleteOutcome(batch *store.Batch, n *Node) {
	rows.EraseWithValue(batch, rows.OutcomeKey(x.family, n.Path(), n.ID), n.ResultBytes())
	x.ForgetOutcome(n.ID)
}
