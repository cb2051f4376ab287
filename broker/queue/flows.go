package queue

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has what the requests of flows share: their checks, and reading values and results.

func routeText(path string) string { return route.Queue.Scheme + "://" + path }

func badRequest(format string, args ...any) *domain.Rejection {
	return reject(wire.CodeQueueBadRequest, fmt.Sprintf(format, args...))
}

// Refuse adds the missing access to the denial of a signal, whose sender does not expect to need it.
func (d *Domain) Refuse(s peer.Session, call peer.Call, _ string, code wire.Code, text string) {
	if call.Type == wire.TypeQueueSetStep && text == wire.TextPermissionDenied {
		text += ": a signal or checkpoint needs consume access to the job's queue"
	}
	d.ReplyDispatchError(s, call, code, text)
}

// checkNewStep rejects a step that a job cannot have. The same request adds planned others before it.
func checkNewStep(f *family, j *backlog.Job, name string, planned int) *domain.Rejection {
	switch n := f.flows.Node(j.ID); {
	case !f.domain.Stores(wire.CapFlows):
		return reject(wire.CodeQueueFull, TextNoFlows)
	case int64(len(n.Steps())+planned) >= f.Limits.QueueStepsMax && n.Step(name) == nil:
		return badRequest("step %q %s", name, textTooManySteps(f, j))
	}
	return nil
}

// textTooManySteps is the part of that rejection that does not depend on the step.
func textTooManySteps(f *family, j *backlog.Job) string {
	return fmt.Sprintf("would give job %d more than queue_steps_max (%d) steps", j.ID, f.Limits.QueueStepsMax)
}

// whenDurable answers without the lock, and with writing only after the writes in flight (ST-04).
func whenDurable(f *family, s peer.Session, call peer.Call, writing bool, answer func(peer.Call)) {
	if writing {
		f.AfterFlush(s, call, answer)
	} else {
		f.Then(func() { answer(call) })
	}
}

// readStepValue reads a durable value without the lock. It is not found if its job has ended meanwhile.
func readStepValue(f *family, s *flow.Step) (value []byte, found bool, err error) {
	row, found, err := readFlowRow(f, s.Ref().Key(f.Number), rows.DecodeStep, s.Deleted)
	return row.Value, found, err
}

// readOutcome is readStepValue for the outcome of a completed job.
func readOutcome(f *family, n *flow.Node) (row rows.Outcome, found bool, err error) {
	deleted := func() bool { return !n.HasOutcome() }
	return readFlowRow(f, rows.OutcomeKey(f.Number, n.Path(), n.ID), rows.DecodeOutcome, deleted)
}

// readFlowRow reads a row that the index has announced. Unless it was deleted meanwhile, a missing one is
// corruption (ST-13).
func readFlowRow[Row any](
	f *family, key []byte, decode func(store.Key, []byte) (Row, bool), deleted func() bool,
) (row Row, found bool, err error) {
	value, found, err := f.Store.Get(key)
	var valid bool
	switch {
	case err != nil:
		return row, false, err
	case found:
		row, valid = decode(store.Split(key), value)
	default:
		f.Do(func() { valid = deleted() })
	}
	if !valid {
		return row, false, f.Store.Corrupt(key)
	}
	return row, found, nil
}

// answerUnread answers a request for which such a row of a step was not found.
func answerUnread(f *family, s peer.Session, call peer.Call, step *flow.Step, err error) {
	if err != nil {
		f.ReplyCorrupt(s, call, fmt.Sprintf("step %q of message %d", step.Name, step.Owner.ID))
	} else {
		f.notFound(s, call, false)
	}
}

// answerWithValue replies with the value of a step that is done for good, once that is durable.
func answerWithValue(f *family, s peer.Session, call peer.Call, step *flow.Step, reply func([]byte) domain.Message) {
	empty := step.ValueBytes == 0
	whenDurable(f, s, call, step.Writing(), func(call peer.Call) {
		if empty {
			s.Reply(call, domain.Encode(reply(nil)))
		} else if value, found, err := readStepValue(f, step); found {
			s.Reply(call, domain.Encode(reply(value)))
		} else {
			answerUnread(f, s, call, step, err)
		}
	})
}

// recordOf returns a job as GET reports it, with its place in a flow.
func recordOf(f *family, j *backlog.Job) *rows.Record {
	j = j.Shown()
	r := j.Record()
	r.Depth, r.HasDepth = uint32(j.Depth()), j.Depth() > 0
	r.AwaitedStep, r.HasAwaitedStep = j.Awaits(), j.Awaits() != ""
	if p, isChild := j.Extras().Parent.Step(); isChild {
		r.Parent, r.HasParent = wire.QueueParent{Route: routeText(p.Path), ID: p.ID, Step: p.Name}, true
	}
	if s := f.flows.Node(j.ID).Step(j.Awaits()); s != nil && j.State() == backlog.Suspended {
		r.ReadyAt, r.HasReadyAt = uint64(s.DeadlineMs), s.DeadlineMs != 0
	}
	return r
}

// isNamed reports whether a step names the job, and so depends on how it ends.
func (f *family) isNamed(j *backlog.Job) bool { return len(f.flows.Node(j.ID).NamedBy()) > 0 }
