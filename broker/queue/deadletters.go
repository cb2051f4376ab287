package queue

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the requests with which a program retries or drops one dead letter.

const textSuperseded = "the dead letter is superseded, because a newer job with its unique key or its flow's has completed; " +
	"if it stood for other work, send it again, or retry it by its ID through the admin interface"

// RetryDeadLetter requeues a dead letter, and replies once that is durable. It rejects a superseded one, because a
// program that retries all dead letters has to name each.
func (d *Domain) RetryDeadLetter(
	s peer.Session, call peer.Call, r pattern.Route, req wire.QueueRetryDeadLetterRequestView,
) {
	d.changeDead(s, call, r, req.MessageID, func(f *family, j *backlog.Job) *domain.Rejection {
		if rejection := checkNewerJobs(j); rejection != nil {
			return rejection
		}
		if f.staysDead(j) {
			return reject(wire.CodeQueueRetryBlocked, whyBroken(f.Flows.Node(j.ID).Step(j.Awaits())))
		}
		f.revive([]*backlog.Job{j})
		return nil
	})
}

// checkNewerJobs rejects the requeueing of a dead letter if a newer job has taken over its work.
func checkNewerJobs(j *backlog.Job) *domain.Rejection {
	if owners := j.Queue.Owners(j.Extras().Unique); len(owners) > 0 {
		text := fmt.Sprintf("the unfinished job %d has the dead letter's unique key", owners[len(owners)-1].ID)
		return reject(wire.CodeQueueRetryBlocked, text)
	}
	if newer := j.Root().Correction(); newer != nil && newer.State() != backlog.Dead {
		text := fmt.Sprintf("the unfinished job %d has the unique key of the dead letter's flow; "+
			"to repair the flow of job %d instead, cancel that job first", newer.ID, j.Root().ID)
		return reject(wire.CodeQueueRetryBlocked, text)
	}
	if newer := j.ReplacedBy(); newer != nil {
		text := fmt.Sprintf("job %d has replaced job %d, and is a dead letter too; retry the newer job, or drop it first",
			newer.ID, j.Root().ID)
		return reject(wire.CodeQueueRetryBlocked, text)
	}
	if j.Superseded() {
		return reject(wire.CodeQueueRetryBlocked, textSuperseded)
	}
	return nil
}

// DropDeadLetter removes a dead letter, and replies once that is durable.
func (d *Domain) DropDeadLetter(
	s peer.Session, call peer.Call, r pattern.Route, req wire.QueueDropDeadLetterRequestView,
) {
	d.changeDead(s, call, r, req.MessageID, func(f *family, j *backlog.Job) *domain.Rejection {
		f.discard([]*backlog.Job{j}, nil, operation{to: backlog.Gone})
		return nil
	})
}

// changeDead executes a request for one dead letter, whose change submits its own batch. A rejection waits for the
// fsync too, because a write that is not durable yet may be its cause (ST-04).
func (d *Domain) changeDead(
	s peer.Session, call peer.Call, r pattern.Route, id uint64, change func(*family, *backlog.Job) *domain.Rejection,
) {
	d.Execute(s, call, store.Removing, len(r.Text()), func(f *family, now clock.Instant) {
		f.Serve(now)
		j := f.present(s, call, r, id)
		if j == nil {
			return
		}
		rejection := reject(wire.CodeQueueMessageNotDead, "the job is not a dead letter")
		if j.State() == backlog.Dead && !j.Reviving() {
			rejection = change(f, j)
		}
		if rejection != nil {
			f.AfterFlush(s, call, func(call peer.Call) { f.ReplyError(s, call, rejection.Code, rejection.Text) })
			return
		}
		request := f.Hold(s, call)
		f.Submit(nil, 0, func() { request.Reply(domain.Success) })
	})
}
