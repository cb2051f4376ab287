package queue

import (
	"cmp"
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var suspendedReply = domain.Encode(&wire.QueueAwaitStepReply{State: wire.QueueAwaitStateSuspended})

// AwaitStep replies with a step that is done. Otherwise it ends the reservation, and the job waits for the
// step. A full store takes it, because it adds no user data and workers must be able to go on.
func (d *Domain) AwaitStep(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueAwaitStepRequestView) {
	name := string(req.Name)
	if d.rejectsEmpty(s, call, "name", name) {
		return
	}
	anyOf, badAny := parseAny(name, &req)
	d.Execute(s, call, store.Removing, len(req.Route)+len(name), func(f *family, now clock.Instant) {
		f.Serve(now)
		j := f.present(s, call, r, req.MessageID)
		if j == nil {
			f.endStub(f.Jobs.Find(r, req.MessageID), req.Token) // its worker sends no outcome after this answer
			return
		}
		f.stays.find(j, req.Token).end()
		if j.HeldBy(j.Holder(), req.Token, now) && j.Run().StayedAt == name { // its worker knows of no new reservation
			f.attempts.end(j, outcome.Event{Kind: outcome.Released})
			f.ReplyError(s, call, wire.CodeQueueInflightExpired, wire.TextInflightExpired)
			f.announce()
		} else if !j.HeldBy(j.Holder(), req.Token, now) {
			f.answerStaleAwait(s, call, j, name)
		} else if unfit := checkReader(s, j, f.Flows.Node(j.ID).Step(name), req.ResetAttempts); unfit != nil {
			f.ReplyError(s, call, unfit.Code, unfit.Text)
		} else if rejection := cmp.Or(badAny, f.applyUntil(j, &req), f.checkWait(j, name, anyOf)); rejection != nil {
			noteFatal(j, rejection)
			f.ReplyError(s, call, rejection.Code, rejection.Text)
		} else {
			f.await(s, call, j, name, anyOf, &req)
		}
	})
}

// parseAny returns a sorted copy of the names in the option any, or nil without it.
func parseAny(name string, req *wire.QueueAwaitStepRequestView) ([]string, *domain.Rejection) {
	if !req.HasAny {
		return nil, nil
	}
	names := req.Owned().Any
	if len(names) == 0 || slices.ContainsFunc(names, func(other string) bool { return other == name || !rows.ValidStepName(other) }) {
		return nil, badRequest("any needs the names of other steps, each with 1 to %d bytes", bounds.QueueStepNameBytesMax)
	}
	slices.Sort(names)
	return names, nil
}

// checkWait returns why a job cannot wait for a step, or with anyOf for one of some others.
func (f *family) checkWait(j *backlog.Job, name string, anyOf []string) *domain.Rejection {
	if rejection := f.checkNewStep(j, name, 0); rejection != nil {
		return rejection
	}
	need := f.stepNeed(j, name)
	switch step := f.Flows.Node(j.ID).Step(name); {
	case !replacesAny(step, anyOf):
	case step != nil && step.HasJobs():
		return badRequest("step %q has jobs, and cannot wait for other steps", name)
	default:
		need.Index += flow.LinksCharge(&rows.StepLinks{Any: anyOf})
	}
	if need.Index == 0 {
		return nil
	}
	return f.claimRoom(j, name, admission.Work, need)
}

// replacesAny reports whether a request changes the names for which a step waits. The step may be nil.
func replacesAny(step *flow.Step, anyOf []string) bool {
	return anyOf != nil && (step == nil || !step.HasValue && !step.Closed && !slices.Equal(step.Links().Any, anyOf))
}

// answerStaleAwait answers a request without the job's reservation, which may repeat the one that ended it.
func (f *family) answerStaleAwait(s peer.Session, call peer.Call, j *backlog.Job, name string) {
	f.whenDurable(s, call, j.State() == backlog.Settling, func(call peer.Call) {
		f.Do(func() {
			if j.Awaits() == name {
				s.Reply(call, suspendedReply)
			} else {
				f.ReplyError(s, call, wire.CodeQueueInflightExpired, wire.TextInflightExpired)
			}
		})
	})
}

func (f *family) await(
	s peer.Session, call peer.Call, j *backlog.Job, name string, anyOf []string, req *wire.QueueAwaitStepRequestView,
) {
	f.skipOccurrence(j)
	changes := &settlements{}
	if replacesAny(f.Flows.Node(j.ID).Step(name), anyOf) {
		changes.steps = append(changes.steps, f.Flows.SetAny(&changes.batch, j, name, anyOf))
		f.Flows.NoteAny(f.forMarks(&changes.batch), j, anyOf)
	}
	step := changes.expect(f, j, name, req)
	f.Flows.Take(f.forMarks(&changes.batch), j, name)
	if req.HasCall {
		f.noteEntry(&changes.batch, j, name, rows.WaitCall, req.Call)
	}
	if req.Shield {
		f.Flows.Shield(f.forMarks(&changes.batch), j, name)
	}
	now, reply := f.Clock.Now(), suspendedReply
	var stay *stay
	cancels := f.Flows.CancelPending(j) && !step.Settled() && !f.Flows.Shielded(j.ID, name)
	if cancels && f.Flows.CancelDue(j) {
		changes.steps = append(changes.steps, f.Flows.CancelWait(&changes.batch, step))
	}
	switch state, timedOut := step.State(now); {
	case step.Cancelled:
		reply = nil
	case state != wire.QueueStepStateDone || cancels:
		stay = f.stays.plan(s, call, j, step, req)
		changes.suspend(f, j, step, req.ResetAttempts)
	case step.Winner() != nil:
		reply = domain.Encode(doneReply(false, rows.Value{Inline: []byte(step.Winner().Name)}))
		changes.steps = append(changes.steps, f.Flows.Decide(&changes.batch, step))
	case step.NeedsClosing(now):
		changes.steps = append(changes.steps, f.Flows.Close(&changes.batch, step))
		reply = domain.Encode(doneReply(timedOut, rows.Value{}))
	default:
		f.submitNotes(changes.batch)
		f.answerWithValue(s, call, step, func(value rows.Value) domain.Message { return doneReply(timedOut, value) })
		return
	}
	request := f.Hold(s, call)
	f.Submit(changes.batch, 0, func() {
		switch { // before the job can be delivered again
		case reply == nil && request.Take():
			f.ReplyError(s, request.Call, wire.CodeQueueJobCancelled, textCancelled)
		case !stay.begin(request):
			request.Reply(reply)
		}
		changes.publish(f)
		stay.endUnlessWaiting()
	})
	f.announce() // a reservation that has ended may have opened the gate
}

func doneReply(timedOut bool, value rows.Value) *wire.QueueAwaitStepReply {
	if timedOut {
		return &wire.QueueAwaitStepReply{State: wire.QueueAwaitStateTimedOut}
	}
	reply := &wire.QueueAwaitStepReply{State: wire.QueueAwaitStateDone}
	reply.Value, reply.ValueFile, reply.HasValueFile = value.Wire()
	return reply
}

// expect returns the awaited step. It adds its row if that is new, or is not done and gets its first deadline.
func (c *settlements) expect(f *family, j *backlog.Job, name string, req *wire.QueueAwaitStepRequestView) *flow.Step {
	step := f.Flows.Node(j.ID).Step(name)
	if step != nil {
		state, _ := step.State(f.Clock.Now())
		if state == wire.QueueStepStateDone || step.DeadlineMs != 0 || !req.HasTimeout {
			return step
		}
	}
	if req.HasTimeout {
		step = f.Flows.SetDeadline(&c.batch, j, name, domain.Ms(int64(req.Timeout)))
	} else {
		step = f.Flows.Expect(&c.batch, j, name)
	}
	c.steps = append(c.steps, step)
	return step
}

// suspend ends a reservation as a snooze does, so a job that has expired dies and one with a successor is
// cancelled. Any other waits for the step.
func (c *settlements) suspend(f *family, j *backlog.Job, step *flow.Step, resetAttempts bool) {
	j.MarkSuspended()
	x := f.attempts.decide(j, outcome.Event{Kind: outcome.Snoozed})
	if !x.Cancel && x.to == backlog.Ready {
		extras := *x.Details.Extras()
		extras.Awaits = step.Name
		x.Details.SetExtras(extras)
		if resetAttempts {
			x.Details.Attempts, x.Details.Losses = 0, 0
		}
	}
	c.fail(f, x)
}
