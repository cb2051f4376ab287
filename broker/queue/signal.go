package queue

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Signal gives a value to a job's next wait with a name, and replies once that is durable.
func (d *Domain) Signal(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueSignalRequestView) {
	name, key := string(req.Name), string(req.Key)
	if d.rejectsEmpty(s, call, "name", name) {
		return
	}
	value, invalid := parseValue(req.Value, req.ValueFile.Owned(), req.HasValueFile)
	if invalid != nil {
		d.ReplyDispatchError(s, call, invalid.Code, invalid.Text)
		return
	}
	measureStorage(d, s.Family())
	d.Execute(s, call, store.Removing, len(req.Route)+len(name)+len(req.Value), func(f *family, now clock.Instant) {
		f.Serve(now)
		j := f.present(s, call, r, req.MessageID)
		if j == nil {
			return
		}
		next, duplicate := f.Flows.StepForSignal(j.ID, name, key, req.Exact)
		step := f.Flows.Node(j.ID).Step(next)
		if duplicate {
			reply := domain.Encode(&wire.QueueSignalReply{Step: next, Duplicate: true})
			f.whenDurable(s, call, step == nil || step.Writing(), func(call peer.Call) { s.Reply(call, reply) })
			return
		}
		if ended := f.whyTooLate(j, next, req.Exact, now); ended != "" {
			f.whenDurable(s, call, step == nil || step.Writing(), func(call peer.Call) {
				f.ReplyError(s, call, wire.CodeQueueWaitEnded, fmt.Sprintf("the wait %q %s", name, ended))
			})
			return
		}
		hold, rejection := f.holdValue(value)
		defer hold.Release()
		if rejection == nil {
			rejection = f.checkSignal(j, next, value)
		}
		if rejection != nil {
			f.ReplyError(s, call, rejection.Code, rejection.Text)
			return
		}
		f.skipOccurrence(j)
		c := f.storeSignal(j, next, flow.Signal{Value: value, Key: key, Exact: req.Exact && d.Stores(wire.CapFlowJournal)})
		request, reply := f.Hold(s, call), domain.Encode(&wire.QueueSignalReply{Step: next})
		f.submit(c, func() { request.Reply(reply) })
	})
}

// storeSignal gives a signal to a step without a value.
func (f *family) storeSignal(j *backlog.Job, name string, signal flow.Signal) (c change) {
	f.Flows.MarkSignal(f.forMarks(&c.batch), j, name)
	step := f.Flows.SetSignal(&c.batch, j, name, signal)
	c.publish = func() { f.Flows.Publish(step) }
	return c
}

// whyTooLate returns why a signal comes too late for a job's step, or else the empty string.
func (f *family) whyTooLate(j *backlog.Job, name string, exact bool, now clock.Instant) string {
	step := f.Flows.Node(j.ID).Step(name)
	switch {
	case !exact:
		return ""
	case step == nil && f.Flows.WaitHasEnded(j.ID, name, now):
		return "has ended: it has timed out, another name has won, or the flow has restarted"
	case step == nil:
		return ""
	}
	switch _, timedOut := step.State(now); {
	case step.Cancelled:
		return "was cancelled"
	case timedOut:
		return "has timed out"
	case step.Decided():
		return "already has an answer"
	}
	return ""
}

// checkSignal returns why a step without a value cannot take a signal. One for which the job already waits needs no
// new step, so the limit on signals does not apply.
func (f *family) checkSignal(j *backlog.Job, name string, value rows.Value) *domain.Rejection {
	n, limit := f.Flows.Node(j.ID), f.Limits.QueueStepsMax/2
	switch {
	case len(name) > bounds.QueueStepNameBytesMax:
		return badRequest("step %q is longer than queue_step_name_bytes_max (%d)", name, bounds.QueueStepNameBytesMax)
	case n.Step(name) == nil && n.Signals() >= limit:
		return badRequest("job %d has %d signals, which is half of queue_steps_max", j.ID, limit)
	}
	_, rejection := f.checkValue(j, name, value, false)
	return rejection
}
