package queue

import (
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file follows one run of a handler, to decide how it may end.

// noteFatal remembers an invalid request for a step of a running job, and returns its rejection, which may be nil.
func noteFatal(j *backlog.Job, rejection *domain.Rejection) *domain.Rejection {
	if rejection != nil && rejection.Code == wire.CodeQueueBadRequest {
		j.Note(func(run *backlog.Run) { run.Fatal = rejection.Text })
	}
	return rejection
}

// failedForGood reports whether the reason of a retry quotes that rejection. A handler that has caught
// the error and later fails for another reason is retried as usual.
func failedForGood(j *backlog.Job, reason string) bool {
	fatal := j.Run().Fatal
	return fatal != "" && strings.Contains(reason, fatal)
}

// mayComplete reports whether a token can complete a job. A delivery that was suspended has not done its
// remaining steps, and only of the latest delivery is that known.
func (f *family) mayComplete(j *backlog.Job, token uint64) bool {
	n := f.Flows.Node(j.ID)
	after := n.Step(flow.After)
	onlyAfter := n.StepCount() == 1 && after != nil && after.HasJobs() && !after.Children // that step suspends no delivery
	if (n.StepCount() == 0 || onlyAfter) && !f.Flows.HasEntries(j.ID) && j.Restarts() == 0 {
		return true
	}
	return token != 0 && token == j.Token() && !j.WasSuspended() && j.Run().Unfit == ""
}

// replacingLosesSteps reports whether replacing the job would abandon its steps or signals, or a flow that is partly done.
func (f *family) replacingLosesSteps(j *backlog.Job) bool {
	return f.Flows.Node(j.ID).StepCount() > 0 || j.Run().Stepping || j.Restarts() > 0
}

// noteOccurrence follows the send of a schedule's job, which may be the successor of a running one.
func noteOccurrence(occurrence *backlog.Job) {
	for _, j := range occurrence.Queue.Owners(occurrence.Extras().Unique) {
		j.Note(func(run *backlog.Run) { run.Occurrence = occurrence.ID })
	}
}

// skipOccurrence precedes a step of a job, and cancels such a successor. It would have been skipped had it
// come a moment later, and would otherwise end the flow at its first wait (H-21).
func (f *family) skipOccurrence(j *backlog.Job) {
	if !j.HasSuccessor() {
		return
	}
	if next, found := j.Queue.Jobs().Get(j.Run().Occurrence); found && !next.Erased() {
		c := &settlements{}
		c.removed = append(c.removed, f.remove(&c.batch, next, ending{state: wire.QueueJobStateCancelled}))
		j.SetReplaced(&c.batch, false)
		c.submit(f)
	}
}
