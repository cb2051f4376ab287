package queue

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file lets a flow begin again: in the same job with RESTART, or in the successor that its commit sends (Q-245 to
// Both read a few rows under the family lock, because no signal may arrive between that read and the write.

// Restart ends a reservation, and replaces the job's body and steps. It replies once that is durable.
func (d *Domain) Restart(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueRestartRequestView) {
	measureStorage(d, s.Family())
	d.Execute(s, call, store.Removing, len(req.Route)+len(req.Body), func(f *family, now clock.Instant) {
		f.Serve(now)
		j := f.present(s, call, r, req.MessageID)
		if j == nil {
			f.endStub(f.Jobs.Find(r, req.MessageID), req.Token) // its worker sends no outcome after this answer
			return
		}
		changes := &settlements{}
		var rejection *domain.Rejection
		switch {
		case req.HasGeneration && req.Generation <= j.Restarts(): // it is a resend
		case !j.HeldBy(j.Holder(), req.Token, now):
			rejection = reject(wire.CodeQueueInflightExpired, wire.TextInflightExpired)
		default:
			var release func()
			release, rejection = changes.restart(f, j, req.Body)
			defer release()
		}
		if rejection != nil {
			f.ReplyError(s, call, rejection.Code, rejection.Text)
			return
		}
		request := f.Hold(s, call)
		f.Submit(changes.batch, 0, func() {
			request.Reply(domain.Success) // before the job can be delivered again
			changes.publish(f)
		})
		f.announce() // a reservation that has ended may have opened the gate
	})
}

// restart adds the restart of a reserved job. The caller calls release after it has submitted the batch.
func (c *settlements) restart(f *family, j *backlog.Job, body []byte) (release func(), _ *domain.Rejection) {
	release = func() {}
	if rejection := f.checkRestart(j, len(body)); rejection != nil {
		return release, rejection
	}
	f.skipOccurrence(j)
	j.MarkSuspended()
	if j.HasSuccessor() {
		c.fail(f, f.attempts.decide(j, outcome.Event{Kind: outcome.Snoozed}))
		return release, nil
	}
	if f.Flows.Node(j.ID).HasCancelledStep() { // the next generation would get the cancel again
		c.removed = append(c.removed, f.remove(&c.batch, j, cleanedUp))
		return release, nil
	}
	headers, attachment, err := f.readEnvelope(j)
	if err != nil {
		return release, corruptFlow(j)
	}
	l, rejection := f.readCarryover(j, attachment)
	if rejection != nil {
		return release, rejection
	}
	key := rows.BodyKey(f.Number, j.ID)
	c.batch.Set(key, append(append(make([]byte, 0, len(body)+len(headers)), body...), headers...))
	if j.LargeBody > 0 {
		f.Store.SetFiles(&c.batch, key, store.Files{Attachment: attachment})
	}
	c.steps = f.Flows.Restart(&c.batch, j, uint16(len(body)), l.Carryover)
	x := f.attempts.decide(j, outcome.Event{Kind: outcome.Snoozed})
	if x.to != backlog.Dead {
		x.Details.Attempts, x.Details.Losses, x.Details.Cause, x.Details.ReasonBytes = 0, 0, rows.NoCause, 0
	}
	c.fail(f, x)
	return l.hold.Release, nil
}

// checkRestart returns why a reserved job cannot restart with a body of some size.
func (f *family) checkRestart(j *backlog.Job, size int) *domain.Rejection {
	if unavailable := f.domain.Require(wire.CapFlowJournal); unavailable != nil {
		return unavailable
	}
	if unfit := rejectUnfit(j); unfit != nil {
		return unfit
	}
	n := f.Flows.Node(j.ID)
	for step, child := range n.LiveChildren {
		return noteFatal(j, badRequest(
			"restart: job %d of step %q has not ended; wait for it, or send it without parent", child.ID, step.Name))
	}
	if growth := int64(size) - int64(j.Size) - n.ValueBytes(); growth > 0 {
		need := backlog.Need{Path: j.Queue.Route.Path(), Amount: admission.Amount{Rows: growth}, Stores: true}
		return f.claimRoom(j, "restart", admission.Work, need)
	}
	return nil
}

// readEnvelope returns what a job keeps when its body is replaced: its encoded headers, and the attachment that shares a
// reference with a large body.
func (f *family) readEnvelope(j *backlog.Job) (headers []byte, attachment store.File, err error) {
	key := rows.BodyKey(f.Number, j.ID)
	if j.HeaderBytes > 0 {
		value, _, err := f.Store.Get(key)
		if err != nil {
			return nil, attachment, err
		}
		if len(value) != int(j.Size)+int(j.HeaderBytes) {
			return nil, attachment, f.Store.Corrupt(key)
		}
		headers = value[j.Size:]
	}
	if j.LargeBody == 0 || !j.Attached {
		return headers, attachment, nil
	}
	files, err := f.Store.Files(key)
	return headers, files.Attachment, err
}

// carryover is a flow.Carryover with all its values, and a hold on their files.
type carryover struct {
	flow.Carryover
	hold *store.Hold
}

// readCarryover returns what a job leaves to its next generation. It also holds some other files.
func (f *family) readCarryover(j *backlog.Job, files ...store.File) (l carryover, _ *domain.Rejection) {
	l.Carryover = f.Flows.Carryover(j.ID, int(f.Limits.QueueRestartMemoryMax))
	for i := range l.Signals {
		signal := &l.Signals[i]
		if signal.Unread {
			key := signal.Step.Ref().Key(f.Number)
			value, _, err := f.Store.Get(key)
			row, ok := rows.DecodeStep(store.Split(key), value)
			if err == nil && !ok {
				err = f.Store.Corrupt(key)
			}
			if err != nil {
				return carryover{}, corruptFlow(j)
			}
			signal.Value = row.Content()
		}
		files = append(files, signal.File)
	}
	hold, code, _ := f.Store.HoldBeyondLimits(files...)
	if code != 0 {
		return carryover{}, corruptFlow(j)
	}
	l.hold = hold
	return l, nil
}

func corruptFlow(j *backlog.Job) *domain.Rejection {
	return reject(wire.CodeStorageCorrupt, fmt.Sprintf("the headers, a file or a signal of message %d cannot be read", j.ID))
}

// findHeir looks for the send of a commit that takes over the unique key of a job that it completes, and reads what
// passes to that successor.
func (s *Share) findHeir(f *family, p *completePart) (rejection *domain.Rejection) {
	key := p.job.Extras().Unique
	if key == "" || p.job.HasSuccessor() {
		return nil
	}
	for i := range s.sends {
		if send := &s.sends[i]; send.job.options.Extras().Unique == key && send.route.Path() == p.route.Path() &&
			(p.heir == nil || send.job.replace) {
			p.heir = send
		}
	}
	if p.heir == nil || !f.domain.Stores(wire.CapFlowJournal) {
		return nil
	}
	if p.carryover, rejection = f.readCarryover(p.job); rejection != nil {
		rejection.Part = p.index
	}
	return rejection
}
