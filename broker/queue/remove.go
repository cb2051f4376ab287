package queue

import (
	"bytes"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Complete removes a job that the session has reserved.
func (d *Domain) Complete(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueCompleteRequestView) {
	d.Execute(s, call, store.Removing, len(req.Route), func(f *family, now clock.Instant) {
		if j := f.reserved(s, call, r, req.MessageID, req.Token, now); j != nil {
			j.Queue.ClearFailures()
			f.removeFor(f.Hold(s, call), j, ending{state: wire.QueueJobStateCompleted, byHolder: true})
		} else {
			f.endStub(f.Jobs.Find(r, req.MessageID), req.Token)
			f.completeLateByToken(r.Path(), req.MessageID, req.Token)
		}
	})
}

// Remove removes a job that waits, or with force one that is reserved. With graceful, its flow cleans up first.
func (d *Domain) Remove(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueRemoveRequestView) {
	if req.Graceful {
		d.removeGracefully(s, call, r, &req)
		return
	}
	d.Execute(s, call, store.Removing, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		if j := f.Jobs.Find(r, req.MessageID); req.FreeSlot && j != nil && j.State() == backlog.Stub {
			request := f.Hold(s, call)
			f.endStub(j, j.Token())
			f.Submit(nil, domain.Ms(f.Limits.QueueLossWindowMs), func() { request.Reply(domain.Success) })
			return
		}
		switch j := f.present(s, call, r, req.MessageID); {
		case j == nil:
		case j.State().Waits(), req.Force && j.State() != backlog.Dead, req.FreeSlot && j.Unattended():
			f.removeFor(f.Hold(s, call), j, ending{state: wire.QueueJobStateCancelled, freeSlot: req.FreeSlot})
		case j.State() == backlog.Dead, j.Burying():
			f.notWaiting(s, call, j, "the message is a dead letter")
		default:
			f.notWaiting(s, call, j, "the message is reserved")
		}
	})
}

// removeFor removes a job, and replies to a request once that is durable.
func (f *family) removeFor(request *domain.Pending, j *backlog.Job, e ending) {
	batch := make(store.Batch, 0, 2)
	x := f.remove(&batch, j, e)
	f.Submit(batch, domain.Ms(f.Limits.QueueLossWindowMs), func() {
		if x.recalled {
			recalls{j.Holder(): {j.ID}}.push(f)
		}
		x.publish(f)
		request.Reply(domain.Success)
		f.announce()
	})
	f.announce() // a reservation that has ended may have opened the gate
}

// ending is how a job leaves its queue.
type ending struct {
	state    wire.QueueJobState // completed or cancelled
	byHolder bool               // it is the outcome of the current reservation
	forget   bool               // no record is kept
	freeSlot bool               // it leaves no stub
	cause    rows.Cause         // replaces the job's last error, if it is set
	result   rows.Result
	noRoom   bool // for the result, in a record that was asked for and in the stream of endings

	defaultResult rows.Result // the result as a default record can have it
}

// removal is a job whose removal is written. Until it is published, the job is hidden, but holds up
// its group and its unique key.
type removal struct {
	job       *backlog.Job
	completed bool
	recalled  bool               // it was cancelled under its holder, who is to be told
	record    *rows.Record       // nil unless it is stored or awaited
	result    *rows.ResultExpiry // nil unless it leaves a default record
}

// remove adds the removal of a job to a batch, with its record if one is kept.
func (f *family) remove(batch *store.Batch, j *backlog.Job, e ending) removal {
	if e.state == wire.QueueJobStateCompleted && j.CancelRequested() && !f.Flows.CancelPending(j) {
		e = cleanedUp
		f.Flows.DetachChildren(batch, j)
	}
	x := removal{job: j, completed: e.state == wire.QueueJobStateCompleted}
	keepMs := j.KeepFinishedMs()
	if e.forget {
		keepMs = 0
	}
	// A cancelled job that was delivered may still get a result.
	keepsResult := keepMs == 0 && !e.forget && (e.result.Present() || !x.completed && j.Token() != 0 && e.cause == rows.NoCause) && f.keepsResult(j)
	savesResult := keepsResult && x.completed
	if keepMs > 0 || savesResult || f.waiters.await(j) {
		x.record = finalRecord(f.Clock, j, e, keepMs)
	}
	f.noteEnding(j, &e, keepMs > 0, keepsResult && !x.completed)
	f.streamRemoval(batch, j, &e)
	if x.completed {
		f.Flows.Complete(batch, j, e.result.Value) // first, so that a mirror never takes the job for cancelled
		f.Jobs.Supersede(batch, j)
		f.attempts.reportUntakenSignals(j)
	} else {
		f.Jobs.PassPlace(batch, j)
	}
	x.recalled = j.State() == backlog.Reserved && !e.byHolder && !x.completed
	leavesStub := j.State() == backlog.Reserved && !e.byHolder && !e.freeSlot && j.Exclusive()
	f.erase(batch, j, x.record)
	if keepMs > 0 {
		x.record.Save(batch, f.Number, j.Queue.Route.Path())
	} else if savesResult {
		x.result = f.saveResult(batch, j.Queue.Route.Path(), *x.record, e.defaultResult)
	}
	if !leavesStub {
		f.Jobs.Move(j, backlog.Completing)
		return x
	}
	if j.Kept() {
		j.SaveStub(batch)
	}
	f.Jobs.Move(j, backlog.Stub)
	return x
}

// finalRecord returns the record of a job that is about to be removed, which is stored unless keepMs is 0.
func finalRecord(c clock.Clock, j *backlog.Job, e ending, keepMs int64) *rows.Record {
	r, wall := j.Record(), c.Wall()
	r.State, r.FinishedAt, r.HasFinishedAt = e.state, uint64(wall.UnixMilli()), true
	r.HasReadyAt, r.HasExpiresAt, r.Progress = false, false, ""
	if keepMs > 0 {
		r.ExpiryMs = uint64(clock.Latest(c, wall).UnixMilli() + keepMs)
	}
	repaired := j.Reviving() && j.Extras().DeadOfStep
	if keepMs == 0 || j.Erased() || repaired || j.State() == backlog.Settling { // its reason is deleted, or is being replaced
		r.ReasonBytes = 0
	}
	if e.cause != rows.NoCause {
		r.Cause, r.ReasonBytes = e.cause, 0
	}
	kept := e.result.Storable(keepMs > 0 && e.noRoom)
	kept.Inline = bytes.Clone(kept.Inline)
	r.SetResult(kept.Value, kept.Dropped)
	return r
}

// publish forgets the job, whose batch is durable. The step ends with announce.
func (x removal) publish(f *family) {
	if x.job.State() == backlog.Completing {
		f.Jobs.Move(x.job, backlog.Gone)
	}
	f.Flows.Removed(x.job)
	if x.result != nil {
		f.sweeper.NoteResult(*x.result)
	}
	if x.record != nil {
		f.sweeper.Note(x.job.Queue.Route.Path(), x.record)
		f.waiters.answer(x.job, x.record)
	}
}

// isStub reports whether a job, which may be nil, is the stub of a token's reservation.
func isStub(j *backlog.Job, token uint64) bool {
	return j != nil && j.State() == backlog.Stub && j.Token() == token
}

// endStub removes such a stub with a batch of its own, and leaves any other job alone.
func (f *family) endStub(j *backlog.Job, token uint64) {
	if isStub(j, token) {
		changes := &settlements{}
		changes.removeStub(f, j)
		changes.submit(f)
	}
}
