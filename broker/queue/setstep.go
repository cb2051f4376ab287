package queue

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// SetStep stores the first value of a job's step, and replies with the stored one once that is durable
//
func (d *Domain) SetStep(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueSetStepRequestView) {
	name := string(req.Name)
	if d.rejectsEmpty(s, call, "name", name) {
		return
	}
	value, invalid := parseValue(req.Value, req.ValueFile.Owned(), req.HasValueFile)
	if invalid != nil {
		d.ReplyDispatchError(s, call, invalid.Code, invalid.Text)
		return
	}
	measureStorage(d, s.Family())
	bytes := len(req.Route) + len(name) + len(req.Value)
	d.Execute(s, call, store.Reading, bytes, func(f *family, now clock.Instant) {
		f.Serve(now)
		if !f.unstored.mustWait() {
			f.setStep(s, call, r, &req, name, value)
			return
		}
		var kept wire.QueueSetStepRequestView
		decodeCopy(&kept, new(req.Owned()))
		route, keptValue := r.Clone(), rows.Value{Inline: kept.Value, File: value.File}
		f.unstored.add(s, call, f.Jobs.Find(r, req.MessageID), name, unstoredResult{
			bytes: bytes, execute: func(call peer.Call, _ clock.Instant) { f.setStep(s, call, route, &kept, name, keptValue) },
		})
	})
}

// setStep executes a SET_STEP whose write the store accepts.
func (f *family) setStep(
	s peer.Session, call peer.Call, r pattern.Route, req *wire.QueueSetStepRequestView, name string, value rows.Value,
) {
	j := f.present(s, call, r, req.MessageID)
	if j == nil {
		return
	}
	if req.HasGeneration && req.Generation <= j.Restarts() {
		f.whenDurable(s, call, j.State() == backlog.Settling, func(call peer.Call) {
			f.Do(func() {
				f.ReplyError(s, call, wire.CodeQueueMessageNotFound, "the job's flow has restarted since this step began")
			})
		})
		return
	}
	hold, unknown := f.holdValue(value)
	defer hold.Release()
	if unknown != nil && !f.Flows.Node(j.ID).Step(name).Decided() {
		f.ReplyError(s, call, unknown.Code, unknown.Text)
		return
	}
	source := firstValue
	if !req.HasGeneration && !req.HasCall && !runsJob(s, j) && f.Flows.HasEntries(j.ID) && !f.Flows.HasCall(j.ID, name) {
		source = signalValue
	}
	c, done, rejection := f.setValue(j, name, value, source)
	if rejection == nil && req.HasCall {
		f.noteEntry(&c.batch, j, name, rows.Call, req.Call)
	}
	switch {
	case rejection != nil:
		f.ReplyError(s, call, rejection.Code, rejection.Text)
	case done != nil:
		f.submitNotes(c.batch)
		f.answerWithValue(s, call, done, func(first rows.Value) domain.Message {
			return setStepReply(first, true, done.TimedOut)
		})
	default:
		request, reply := f.Hold(s, call), domain.Encode(setStepReply(value, false, false))
		f.submit(c, func() { request.Reply(reply) })
	}
}

func setStepReply(value rows.Value, duplicate, timedOut bool) domain.Message {
	reply := &wire.QueueSetStepReply{Duplicate: duplicate, TimedOut: timedOut}
	reply.Value, reply.ValueFile, reply.HasValueFile = value.Wire()
	return reply
}

// valueSource says what a value is to its step.
type valueSource uint8

const (
	firstValue     valueSource = iota
	signalValue                // a first value that does not come from the job's scope, so a restart must keep it
	correctedValue             // an operator's, which overwrites the step's result
)

// setValue gives a step its value. It returns the step instead if that is already done, unless the value corrects it.
func (f *family) setValue(
	j *backlog.Job, name string, value rows.Value, source valueSource,
) (c change, done *flow.Step, rejection *domain.Rejection) {
	replace := source == correctedValue
	// SET_STEP has no token, so a checkpoint looks like a signal, and its handler may have outlasted the reservation.
	fromHandler := j.Token() != 0 && j.Awaits() == "" || f.Flows.HasCall(j.ID, name)
	done, rejection = f.checkValue(j, name, value, fromHandler)
	if replace && rejection == nil {
		done, rejection = nil, f.checkCorrection(j, name, value)
	}
	if done != nil || rejection != nil {
		return c, done, rejection
	}
	f.skipOccurrence(j)
	if replace {
		f.Flows.ForgetEntriesAfter(&c.batch, j, name)
	}
	if source == signalValue {
		return f.storeSignal(j, name, flow.Signal{Value: value}), nil, nil
	}
	step := f.Flows.SetValue(&c.batch, j, name, value)
	c.publish = func() { f.Flows.Publish(step) }
	return c, nil, nil
}

// checkValue returns the step if it has a value or has timed out, or else why it cannot get this value.
func (f *family) checkValue(
	j *backlog.Job, name string, value rows.Value, fromHandler bool,
) (done *flow.Step, _ *domain.Rejection) {
	switch step := f.Flows.Node(j.ID).Step(name); {
	case step == nil:
	case step.HasJobs():
		return nil, badRequest("step %q has jobs, and cannot take a value", name)
	case len(step.Links().Any) > 0:
		return nil, badRequest("step %q waits for one of several steps, such as %q; signal that one", name, step.Links().Any[0])
	case step.Decided():
		return step, nil
	}
	if rejection := f.checkNewStep(j, name, 0); rejection != nil {
		return nil, rejection
	}
	if !fromHandler {
		return nil, f.claimSignalRoom(j, name, rows.RowBytes(value.Size()))
	}
	return nil, f.claimValueRoom(j, name, rows.RowBytes(value.Size()))
}

// checkCorrection returns why an operator cannot replace the value or the failure of a step.
func (f *family) checkCorrection(j *backlog.Job, name string, value rows.Value) *domain.Rejection {
	switch step := f.Flows.Node(j.ID).Step(name); {
	case step == nil || !step.HasValue && !step.Failed:
		return badRequest("step %q has no value to replace", name)
	case j.State() == backlog.Reserved:
		return badRequest("job %d is running, and may be using the value; try again after this attempt", j.ID)
	}
	return f.claimValueRoom(j, name, rows.RowBytes(value.Size()))
}
