package queue

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has what the requests of flows share: their checks, and reading values and results.

func badRequest(format string, args ...any) *domain.Rejection {
	return reject(wire.CodeQueueBadRequest, fmt.Sprintf(format, args...))
}

// Refuse adds the missing access to the denial of a signal, whose sender does not expect to need it.
func (d *Domain) Refuse(s peer.Session, call peer.Call, _ string, code wire.Code, text string) {
	if (call.Type == wire.TypeQueueSetStep || call.Type == wire.TypeQueueSignal) && text == wire.TextPermissionDenied {
		text += ": a signal or checkpoint needs consume access to the job's queue"
	}
	d.ReplyDispatchError(s, call, code, text)
}

// checkNewStep rejects a step that a job cannot have. The same request adds planned others before it.
func (f *family) checkNewStep(j *backlog.Job, name string, planned int) *domain.Rejection {
	limit := int(f.Limits.QueueStepsMax)
	if j.CancelRequested() { // a job at the limit must still be able to clean up
		limit += limit/2 + 1
	}
	if f.Flows.ExceedsSteps(j.ID, name, limit-planned) {
		return badRequest("step %q %s", name, f.textTooManySteps(j))
	}
	return nil
}

// textTooManySteps is the part of that rejection that does not depend on the step.
func (f *family) textTooManySteps(j *backlog.Job) string {
	return fmt.Sprintf("would give job %d more than queue_steps_max (%d) steps; a long flow continues with restart", j.ID, f.Limits.QueueStepsMax)
}

// whenDurable answers without the lock, and with writing only after the writes in flight (ST-04).
func (f *family) whenDurable(s peer.Session, call peer.Call, writing bool, answer func(peer.Call)) {
	if writing {
		f.AfterFlush(s, call, answer)
	} else {
		f.Then(func() { answer(call) })
	}
}

// answerUnread answers a request for which such a row of a step was not found.
func (f *family) answerUnread(s peer.Session, call peer.Call, step *flow.Step, err error) {
	if err != nil {
		f.ReplyCorrupt(s, call, fmt.Sprintf("step %q of message %d", step.Name, step.Owner.ID))
	} else {
		f.notFound(s, call, false)
	}
}

// answerWithValue replies with the value of a step that is done for good, once that is durable.
func (f *family) answerWithValue(s peer.Session, call peer.Call, step *flow.Step, reply func(rows.Value) domain.Message) {
	hasValue := step.HasValue && step.ValueBytes > 0
	f.whenDurable(s, call, step.Writing(), func(call peer.Call) { f.replyWithValue(s, call, step, hasValue, reply) })
}

// replyWithValue reads the durable value of a step, unless that is empty, and replies. It runs without the lock.
func (f *family) replyWithValue(s peer.Session, call peer.Call, step *flow.Step, hasValue bool, reply func(rows.Value) domain.Message) {
	if !hasValue {
		s.Reply(call, domain.Encode(reply(rows.Value{})))
	} else if row, found, err := f.ReadStep(step); !found {
		f.answerUnread(s, call, step, err)
	} else if f.offerOrReject(s, call, row.File) {
		s.Reply(call, domain.Encode(reply(row.Content())))
	}
}

// isNamed reports whether a step names the job, and so depends on how it ends.
func (f *family) isNamed(j *backlog.Job) bool { return len(f.Flows.Node(j.ID).NamedBy()) > 0 }
