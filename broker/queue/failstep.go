package queue

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// FailStep stores the failure of a running job's step, unless that has a result, and replies once the result is
// durable.
func (d *Domain) FailStep(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueFailStepRequestView) {
	name := string(req.Name)
	if d.rejectsEmpty(s, call, "name", name) {
		return
	}
	failure := domain.Encode(new(req.Failure.Owned()))
	measureStorage(d, s.Family())
	bytes := len(req.Route) + len(name) + len(failure) + len(req.Causes) + len(req.Trace)
	d.Execute(s, call, store.Reading, bytes, func(f *family, now clock.Instant) {
		f.Serve(now)
		if !f.unstored.mustWait() {
			f.failStep(s, call, r, &req, name, failure, now)
			return
		}
		var kept wire.QueueFailStepRequestView
		decodeCopy(&kept, new(req.Owned()))
		route := r.Clone()
		f.unstored.add(s, call, f.Jobs.Find(r, req.MessageID), name, unstoredResult{
			bytes: bytes, execute: func(call peer.Call, now clock.Instant) { f.failStep(s, call, route, &kept, name, failure, now) },
		})
	})
}

// failStep executes a FAIL_STEP whose write the store accepts. failure is the request's, encoded.
func (f *family) failStep(
	s peer.Session, call peer.Call, r pattern.Route, req *wire.QueueFailStepRequestView, name string, failure []byte, now clock.Instant,
) {
	follows := string(req.Follows)
	j := f.present(s, call, r, req.MessageID)
	if j == nil {
		return
	}
	if !j.HeldBy(j.Holder(), req.Token, now) {
		f.ReplyError(s, call, wire.CodeQueueInflightExpired, wire.TextInflightExpired)
		return
	}
	var c change
	noteCall := func() {
		if req.HasCall {
			f.noteEntry(&c.batch, j, name, rows.Call, req.Call)
		}
	}
	if step := f.Flows.Node(j.ID).Step(name); step != nil && (step.HasValue || step.Closed || step.HasJobs()) {
		noteCall()
		f.submitNotes(c.batch)
		reply := domain.Encode(&wire.QueueFailStepReply{Stored: step.Failed})
		f.whenDurable(s, call, step.Writing(), func(call peer.Call) { s.Reply(call, reply) })
		return
	}
	if req.Cancelled && !j.CancelRequested() {
		f.ReplyError(s, call, wire.CodeQueueBadRequest, "cancelled needs a job with a graceful cancel")
		return
	}
	if rejection := f.checkFailure(j, name, follows, len(failure)); rejection != nil {
		f.ReplyError(s, call, rejection.Code, rejection.Text)
		return
	}
	f.skipOccurrence(j)
	step := f.Flows.SetFailure(&c.batch, j, name, follows, failure, req.Cancelled)
	noteCall()
	if !req.Failure.Abandoned && !req.Cancelled {
		f.storeStepFailure(&c.batch, j, s, req)
	}
	c.publish = func() { f.Flows.Publish(step) }
	request := f.Hold(s, call)
	f.submit(c, func() { request.Reply(domain.Encode(&wire.QueueFailStepReply{Stored: true})) })
}

// checkFailure returns why a step without a result cannot get a failure of some bytes.
func (f *family) checkFailure(j *backlog.Job, name, follows string, bytes int) *domain.Rejection {
	if follows != "" && (follows == name || f.Flows.Node(j.ID).Step(follows) == nil) {
		return badRequest("follows: the job has no other step %q", follows)
	}
	if rejection := noteFatal(j, f.checkNewStep(j, name, 0)); rejection != nil {
		return rejection
	}
	return f.claimValueRoom(j, name, bytes)
}
