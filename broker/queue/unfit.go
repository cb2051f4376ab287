package queue

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file takes a job away from a handler that would misread its steps, as an old worker does during a rolling
// deployment. The handler may catch an error and undo work, so all that it does afterwards is rejected too.

// openScope follows a request with the token of a running job as scope_token, and returns why its handler may not
// continue. A listing begins the scope, and a call only continues it.
func (f *family) openScope(s peer.Session, j *backlog.Job, isCall bool) *domain.Rejection {
	if run := j.Run(); !run.InScope || !isCall && run.Unfit != "" {
		j.Note(func(run *backlog.Run) { run.InScope, run.Unfit = true, "" })
		if isCall { // the scope was opened before a failover, and its steps may be running
			f.repeatRecall(j)
		}
	}
	if !s.Wants(wire.CapFlowJournal) && f.Flows.HasEntries(j.ID) {
		noteUnfit(j, "the flow has a journal, which this worker's SDK does not check")
	}
	checkCancellable(s, j)
	return rejectUnfit(j)
}

// checkReader returns why the handler of a running job may not read a step, which may be nil. inScope is whether the
// request itself shows that it comes from the scope. A value that is too large is rejected when it is read.
func checkReader(s peer.Session, j *backlog.Job, step *flow.Step, inScope bool) *domain.Rejection {
	if step != nil && step.Scoped && !inScope && !j.Run().InScope {
		noteUnfit(j, fmt.Sprintf("step %q belongs to the scope flow, which this handler has not opened", step.Name))
	}
	checkCancellable(s, j)
	rejection := rejectUnfit(j)
	if step != nil && step.Large() && !readsFiles(s) {
		noteUnfit(j, fmt.Sprintf("step %q has a value that is too large for this worker's SDK", step.Name))
	}
	return rejection
}

// checkCancellable makes a handler unfit that would take a cancelled step for one that has timed out.
func checkCancellable(s peer.Session, j *backlog.Job) {
	if j.CancelRequested() && !s.Wants(wire.CapFlowJournal) {
		noteUnfit(j, "the flow has a graceful cancel, which this worker's SDK does not know")
	}
}

// checkResultsReader is checkReader for the results of a step's jobs.
func checkResultsReader(s peer.Session, j *backlog.Job, step *flow.Step) *domain.Rejection {
	rejection := rejectUnfit(j)
	if !readsFiles(s) && slices.ContainsFunc(step.Jobs(), func(n *flow.Node) bool { return rows.IsLarge(n.ResultBytes()) }) {
		noteUnfit(j, fmt.Sprintf("step %q has a result that is too large for this worker's SDK", step.Name))
	}
	return rejection
}

// runsJob reports whether a request without a token may come from the job's handler.
func runsJob(s peer.Session, j *backlog.Job) bool {
	return j.State() == backlog.Reserved && j.Holder() == s.Number()
}

func noteUnfit(j *backlog.Job, why string) {
	if j.Run().Unfit == "" {
		j.Note(func(run *backlog.Run) { run.Unfit = why + "; the job waits for a newer worker" })
	}
}

// rejectUnfit returns the rejection for every request of an unfit handler, or nil. It is transient, so that no SDK
// takes it for a fault of the job.
func rejectUnfit(j *backlog.Job) *domain.Rejection {
	if why := j.Run().Unfit; why != "" {
		return reject(wire.CodeQueueFull, why)
	}
	return nil
}

// handBack ends the reservation of an unfit handler, whatever outcome that has chosen.
func (c *settlements) handBack(f *family, j *backlog.Job) {
	f.domain.metrics.ReturnedTotal.Inc()
	e := outcome.Event{Kind: outcome.HandlerUnfit, Reason: j.Run().Unfit, NoRoom: c.noRoom, Delay: stepPause}
	c.fail(f, f.attempts.decide(j, e))
	if f.unfitWarning.Take(f.Clock.Now()) {
		f.Then(func() {
			f.Log.Warn("a worker cannot continue a flow", "family", f.Number, "route", j.Queue.Route.Text(), "reason", e.Reason)
		})
	}
}
