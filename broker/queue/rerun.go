package queue

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Rerun sends a copy of a finished job that has a history, and replies once that is durable.
func (d *Domain) Rerun(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueRerunRequestView) {
	key, err := dedup.Parse(req.Key, req.HasKey, 0, false, 0)
	if err != nil {
		d.ReplyDispatchError(s, call, wire.CodeQueueBadRequest, err.Error())
		return
	}
	if reason := d.Store.For(s.Family()).Refusal(store.Removing); reason != "" {
		d.ReplyDispatchError(s, call, wire.CodeQueueFull, reason)
		return
	}
	job, rejection, err := d.Mailbox(s.Family()).Family.copyOfFinished(r, req.MessageID)
	within := syncWithin(d.Limits, false)
	if rejection == nil && err == nil {
		d.sendValid(s, call, r, []Job{job}, domain.ItemFiles{job.files}, key, nil, within)
		return
	}
	// An idempotency key can outlast the record, and a resend must still succeed.
	d.Execute(s, call, store.Removing, len(req.Route), func(f *family, _ clock.Instant) {
		switch v := f.checkIdempotency(r, key); {
		case v.Resent:
			f.answerResend(f.Hold(s, call), v.Receipt, within)
		case rejection != nil:
			f.ReplyError(s, call, rejection.Code, rejection.Text)
		default:
			f.ReplyCorrupt(s, call, historyName(req.MessageID))
		}
	})
}

// copyOfFinished returns the job that runs a finished one again. It takes the lock, and reads without it.
func (f *family) copyOfFinished(r pattern.Route, id uint64) (job Job, rejection *domain.Rejection, err error) {
	var leaving bool
	f.Do(func() {
		switch j := f.Jobs.Find(r, id); {
		case j == nil:
		case j.Erased():
			leaving = true
		case j.State() == backlog.Dead:
			rejection = reject(wire.CodeQueueMessageNotFinished, "the job is a dead letter; retry it instead")
		default:
			rejection = reject(wire.CodeQueueMessageNotFinished, "the job has not finished")
		}
	})
	if rejection != nil {
		return job, rejection, nil
	}
	if leaving { // its record may not be readable yet (ST-04)
		if err := f.Store.Flush(); err != nil {
			return job, reject(wire.CodeQueueFull, err.Error()), nil
		}
	}
	kept, err := f.Stored.Kept(r.Path(), id)
	if err == nil {
		job, err = copyOf(r, kept)
	}
	if rejection = whyNoHistory(err); rejection != nil {
		return job, rejection, nil
	}
	return job, nil, err
}

func copyOf(r pattern.Route, kept history.Kept) (Job, error) {
	c, err := kept.Content()
	if err != nil {
		return Job{}, err
	}
	return NewJobWithFiles(r, wire.QueueEntry{
		Body: c.Body, Headers: c.Headers, Group: kept.Group, Unique: kept.Unique, Priority: kept.Priority,
		MaxAttempts: kept.History.MaxAttempts,
	}, c.Files)
}
