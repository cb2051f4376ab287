package queue

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the graceful cancel. A request only marks its job. A chore then passes it to the children,
// and once those have ended, ends the job's wait or recalls its run. So a restart or failover continues it.

const textCancelled = "the job has a graceful cancel"

// cleanedUp is the ending of a job whose handler has had its turn to clean up.
var cleanedUp = ending{state: wire.QueueJobStateCancelled, byHolder: true, cause: rows.CleanedUp}

// removeGracefully executes a REMOVE with graceful.
func (d *Domain) removeGracefully(s peer.Session, call peer.Call, r pattern.Route, req *wire.QueueRemoveRequestView) {
	if req.Force || req.FreeSlot {
		d.ReplyDispatchError(s, call, wire.CodeQueueBadRequest, "graceful cannot be combined with force or free_slot")
		return
	}
	d.actFor(s, call, len(req.Route), func(f *family) (change, *domain.Rejection) {
		j := f.Jobs.Find(r, req.MessageID)
		if j == nil || j.State() == backlog.Stub {
			return change{}, reject(wire.CodeQueueMessageNotFound, wire.TextMessageNotFound)
		}
		return f.cancelGracefully(j)
	})
}

// cancelGracefully is the action that requests a graceful cancel of a job.
func (f *family) cancelGracefully(j *backlog.Job) (change, *domain.Rejection) {
	if unavailable := f.domain.Require(wire.CapFlowJournal); unavailable != nil {
		return change{}, unavailable
	}
	if j.State() == backlog.Dead && !j.Reviving() && f.Flows.HasBegun(j) {
		if rejection := checkNewerJobs(j); rejection != nil {
			return change{}, rejection
		}
	}
	return f.cancelWhenSteady(j), nil
}

// cancelWhenSteady requests the cancel now, or after the write that is about to replace the job's details.
func (f *family) cancelWhenSteady(j *backlog.Job) change {
	switch {
	case j.Erased() || j.CancelRequested() && j.State() != backlog.Dead:
		return change{}
	case isChanging(j):
		return change{again: func() change { return f.cancelWhenSteady(j) }}
	}
	c := &chores{}
	c.requestCancel(f, j)
	return change{batch: c.batch, publish: func() { c.publish(f) }}
}

// isChanging reports whether a write in flight decides the job's next state.
func isChanging(j *backlog.Job) bool {
	return j.State() == backlog.Storing || j.State() == backlog.Settling || j.Reviving()
}

// isWithdrawn reports whether a job has a graceful cancel and nothing to clean up, so that it must not run again.
func (f *family) isWithdrawn(j *backlog.Job) bool { return j.CancelRequested() && !f.Flows.HasBegun(j) }

// requestCancel adds the cancel request of a job that is not changing, or removes a job with nothing to clean up.
func (c *chores) requestCancel(f *family, j *backlog.Job) {
	if j.State() != backlog.Reserved && !f.Flows.HasBegun(j) {
		e := ending{state: wire.QueueJobStateCancelled, forget: j.State() == backlog.Dead}
		c.removed = append(c.removed, f.remove(&c.batch, j, e))
		return
	}
	requested := j.Marked(func(s *wire.QueueStoredJob) { s.CancelRequested = true })
	if j.State() == backlog.Dead {
		j.Details = requested
		if j.StartRevival(&c.batch) {
			c.revived = append(c.revived, j)
		} else { // another job has taken its unique key meanwhile
			j.Save(&c.batch, backlog.Dead, requested)
		}
		return
	}
	j.SetDetails(&c.batch, requested)
	j.Note(func(run *backlog.Run) { run.Interrupted = true })
	if j.State() == backlog.Delayed && !j.Diverged() && !j.WaitsForRoom() && steerable(j, f.Clock.Now()) {
		f.Jobs.Reschedule(&c.batch, j, 0)
	}
	c.requested = append(c.requested, j)
}

// advanceCancel is the chore of a job whose cancel is pending. It changes at most limit children, and returns how many.
func (c *chores) advanceCancel(f *family, n *flow.Node, limit int) (changed int) {
	j, unfinished := n.Job, false
	c.steps = append(c.steps, f.Flows.AllowFailures(&c.batch, n)...)
	for _, child := range f.Flows.ChildrenToCancel(n) {
		switch {
		case child.Erased() || child.CancelRequested(): // the request of a sibling has reached it
		case changed == limit || isChanging(child):
			unfinished = true
		default:
			c.requestCancel(f, child)
			changed++
		}
	}
	switch step := n.Step(j.Awaits()); {
	case unfinished, f.Flows.WaitsShielded(j): // the latter must be looked at again, so that its step can wake it
		c.requested = append(c.requested, j)
	case !f.Flows.CancelDue(j):
	case j.State() == backlog.Reserved && !j.Run().Recalled:
		c.due = append(c.due, j)
	case j.State() != backlog.Suspended || j.Expired(f.Clock.Now()):
	case step == nil:
		c.add(f, flow.Bury, n, nil)
	case step.Writing():
	case step.Settled():
		f.Jobs.Resume(j)
		f.Flows.Observe(j)
	default:
		c.steps = append(c.steps, f.Flows.CancelWait(&c.batch, step))
	}
	return changed
}

// publishCancels follows the fsync of the chores' requests.
func (c *chores) publishCancels(f *family) {
	for _, j := range c.requested {
		f.Flows.Observe(j)
		f.recallIfDue(j)
	}
	for _, j := range c.due {
		f.recallIfDue(j)
	}
}

// recallIfDue tells the holder of a running job of its cancel, once. Only a flow can clean up, so any other handler is
// cancelled as a whole.
func (f *family) recallIfDue(j *backlog.Job) {
	if j.State() != backlog.Reserved || j.Run().Recalled || !f.Flows.CancelDue(j) {
		return
	}
	w := f.Matcher.Workers()[j.Holder()]
	switch cleansUp := w != nil && w.Session.Wants(wire.CapFlowJournal); {
	case cleansUp && j.Run().InScope:
		recall := &wire.QueueRecall{MessageIds: []uint64{j.ID}, Graceful: true, HasGraceful: true}
		w.Session.Relay(wire.TypeQueueRecall, domain.Encode(recall))
	case cleansUp && f.Flows.HasBegun(j): // no step runs yet, and a worker that released the job would get it again
		return
	default:
		recalls{j.Holder(): {j.ID}}.push(f)
	}
	j.Note(func(run *backlog.Run) { run.Recalled = true })
}

// repeatRecall follows a request whose holder may have missed the recall during a reconnect or a failover.
func (f *family) repeatRecall(j *backlog.Job) {
	if f.Flows.CancelDue(j) {
		j.Note(func(run *backlog.Run) { run.Recalled = false })
		f.Submit(nil, 0, func() { f.recallIfDue(j) }) // the request may not be durable yet
	}
}
