package queue

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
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

// QueueRerun is Rerun for an operator.
func (o operator) QueueRerun(ctx context.Context, p *admindispatch.QueueRerun) (changed adminapi.Changed, err error) {
	d, key := o.domain, dedup.Use{Name: p.Key}
	if reason := d.Store.For(p.Family).Refusal(store.Adding); reason != "" {
		return changed, errors.New(reason)
	}
	job, unavailable, err := d.Mailbox(p.Family).Family.copyOfFinished(p.Route, p.ID)
	if err != nil {
		return changed, err
	}
	var receipt rows.Receipt
	rejection, err := d.act(ctx, p.Family, func(f *family) (change, *domain.Rejection) {
		v := f.checkIdempotency(p.Route, key)
		if v.Resent {
			receipt = v.Receipt
			return change{}, nil
		}
		if unavailable != nil {
			return change{}, unavailable
		}
		c, x, rejection := f.sendCopy(p.Route, job, key, v)
		receipt, changed.Count = x.Receipt, x.stored
		if x.last != nil {
			changed.Bytes = x.last.BodySize()
		}
		return c, rejection
	})
	switch {
	case err != nil:
		return adminapi.Changed{}, err
	case rejection == nil:
		changed.ID = strconv.FormatUint(receipt.OnlyID(), 10)
		return changed, nil
	case rejection.Code == wire.CodeQueueFull:
		return changed, errors.New(rejection.Text)
	}
	return changed, &admindispatch.Rejection{Status: statusConflict, Code: "rerun.rejected", Err: errors.New(rejection.Text)}
}

// sendCopy checks and writes an operator's rerun. v is about its idempotency key.
func (f *family) sendCopy(r pattern.Route, job Job, key dedup.Use, v dedup.Verdict) (c change, x sent, _ *domain.Rejection) {
	var p plan
	jobs := []Job{job}
	if rejection := cmp.Or(f.checkSend(&p, r, jobs, v), p.checkGroups(f, r, jobs)); rejection != nil {
		return c, x, rejection
	}
	hold, code, text := domain.HoldItems(f.Store, job.files)
	if code != 0 {
		return c, x, reject(code, text)
	}
	x = f.writeSend(&c.batch, r, jobs, key)
	c.publish = func() {
		hold.Release()
		x.publish(f)
	}
	return c, x, nil
}
