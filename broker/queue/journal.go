package queue

import (
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file writes the journals of flows, says how a run differs from one, and deletes their
// entries on request.

// noteEntry adds the entry of a handler's call to a batch, unless the step has one of that kind.
func (f *family) noteEntry(batch *store.Batch, j *backlog.Job, name string, kind rows.NoteKind, call wire.QueueStepCallView) {
	if !f.domain.Stores(wire.CapFlowJournal) {
		return
	}
	added := f.Flows.AddEntry(batch, j, name, kind, call)
	if added && j.State() == backlog.Reserved { // a late value says nothing about the present code
		j.EndDivergence(batch)
	}
}

// forMarks returns the batch, or nil if the data format does not store the marks of signals.
func (f *family) forMarks(batch *store.Batch) *store.Batch {
	if f.domain.Stores(wire.CapFlowJournal) {
		return batch
	}
	return nil
}

// submitNotes stores a batch that has only entries and marks, if any. No reply waits for it, and it shares the fsync
// of the next write, which is usually the step's value.
func (f *family) submitNotes(batch store.Batch) {
	if len(batch) > 0 {
		f.Store.Defer(batch)
		f.ReportIndex()
	}
}

// describeDivergence returns the last error of a job whose run has called one step instead of a missing one. If those
// are the same and have an entry, the run has used that name for another kind of call.
func (f *family) describeDivergence(j *backlog.Job, missing, called, codeError string) string {
	if called == missing {
		if earlier, found := f.earlierCall(j, missing); found {
			return outcome.DescribeReuse(missing, earlier, codeError)
		}
	}
	return outcome.DescribeDivergence(missing, called, codeError)
}

// earlierCall returns the kind of the call that has made a step's first entry.
func (f *family) earlierCall(j *backlog.Job, name string) (kind outcome.CallKind, found bool) {
	switch step := f.Flows.Node(j.ID).Step(name); {
	case !f.Flows.HasCall(j.ID, name):
		return outcome.Wait, f.Flows.HasWaitCall(j.ID, name)
	case step != nil && step.HasJobs():
		return outcome.Send, true
	case step != nil && (step.HasValue || step.Failed && !step.Cancelled):
		return outcome.Step, true
	}
	return outcome.StepOrSend, true
}

// forgetJournal deletes the entries of a job that is not running, which leaves it nothing to diverge from.
func (f *family) forgetJournal(batch *store.Batch, j *backlog.Job) {
	j.EndDivergence(batch)
	f.Flows.ForgetEntries(batch, j)
}

// forgetting deletes the entries of a group's jobs that are not running, or for "" those of the whole queue.
func (f *family) forgetting(group string) operation {
	selects := func(j *backlog.Job) bool { return j.State() != backlog.Reserved && f.Flows.HasEntries(j.ID) }
	return operation{to: backlog.Delayed, selects: selects, forgets: true}.within(group)
}

// forgetSlice applies such an operation.
func (f *family) forgetSlice(q *backlog.Queue, slice []*backlog.Job) {
	var c change
	c.publish = q.Steer(func() {
		for _, j := range slice {
			f.forgetJournal(&c.batch, j)
		}
	}).Publish
	f.submit(c, func() {})
}
