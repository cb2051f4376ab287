package view

import (
	"context"
	"encoding/base64"
	"math"
	"strconv"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// QueueJob returns the record of a job. With Recent, it also knows the latest endings of jobs without a record, as
// WAIT does.
func (v Admin[F]) QueueJob(_ context.Context, p *admindispatch.QueueJob) (adminapi.QueueJob, error) {
	lookUp := v.job
	if p.Recent {
		lookUp = v.recentJob
	}
	job, err := lookUp(p.Family, p.Route, p.ID)
	if err == nil && job.HistoryKept {
		err = addKeptBody(&job, v.families.Mailbox(p.Family).Family.State(), p.Route.Path(), p.ID)
	}
	return job, err
}

// job returns the record of a job, after any removal or burial of it is durable.
func (v *View[F]) job(number uint32, r pattern.Route, id uint64) (adminapi.QueueJob, error) {
	if err := v.families.Available(store.Reading); err != nil {
		return adminapi.QueueJob{}, err
	}
	f, removed, dying := v.families.Mailbox(number).Family.State(), false, false
	f.Do(func() {
		j := f.Jobs.Find(r, id)
		removed, dying = j != nil && j.Erased(), j != nil && j.Burying()
	})
	if removed || dying {
		if err := v.families.Store.Flush(); err != nil {
			return adminapi.QueueJob{}, err
		}
	}
	whole, err := f.LookUp(r, id, removed)
	if err == nil && whole.State == wire.QueueJobStateUnknown {
		whole.ResultDropped, err = f.Stored.Evicted(r.Path(), id)
	}
	return adminJob(f, whole, math.MaxInt32), err
}

// recentJob is job that falls back on the latest endings.
func (v *View[F]) recentJob(number uint32, r pattern.Route, id uint64) (adminapi.QueueJob, error) {
	job, err := v.job(number, r, id)
	if err != nil || job.State != adminapi.QueueJobStateUnknown {
		return job, err
	}
	f := v.families.Mailbox(number).Family.State()
	var recent *rows.Record
	f.Do(func() { recent = f.RecentEnding(r.Path(), id) })
	if recent == nil {
		return job, nil
	}
	if err := v.families.Store.Flush(); err != nil { // an ending is remembered before it is durable
		return job, err
	}
	whole, err := f.Stored.WithLastError(recent)
	return adminJob(f, whole, math.MaxInt32), err
}

// QueueFinished lists the records of a queue's finished jobs by falling ID.
func (v Admin[F]) QueueFinished(ctx context.Context, p *admindispatch.QueueFinished, yield func(adminapi.QueueJob) bool) error {
	if err := v.families.Available(store.Reading); err != nil {
		return err
	}
	before := uint64(math.MaxUint64)
	if p.HasBefore {
		before = max(p.Before, 1) // IDs start at 1
	}
	f := v.families.Mailbox(p.Family).Family.State()
	return f.Stored.List(ctx, p.Route.Path(), before, func(r wire.QueueJobRecord) bool {
		return yield(adminJob(f, r, excerptSize(p.MaxBytes, p.HasMaxBytes)))
	})
}

// adminJob returns a record with at most maxBytes of its result.
func adminJob(f *state.Family, r wire.QueueJobRecord, maxBytes int) adminapi.QueueJob {
	result := rows.ResultOf(&r)
	job := adminapi.QueueJob{
		ID: strconv.FormatUint(r.ID, 10), State: r.State.String(), Attempts: r.Attempts, Group: r.Group,
		Unique: r.Unique, LastError: r.LastError, Progress: r.Progress,
		Result:     base64.StdEncoding.EncodeToString(startOf(f, result, maxBytes)),
		ResultSize: uint64(result.Size()), ResultDropped: r.ResultDropped, MaxAttempts: r.MaxAttempts,
		Waits: adminWaits(r.Waits), Superseded: r.Superseded, HistoryKept: r.HistoryKept, HistoryDropped: r.HistoryDropped,
		CancelRequested: r.CancelRequested, Restarts: r.Restarts,
	}
	if r.Priority != 0 {
		job.Priority = strconv.Itoa(int(r.Priority))
	}
	if r.HasReadyAt {
		job.ReadyAt = domain.FormatMs(int64(r.ReadyAt))
	}
	if r.HasExpiresAt {
		job.ExpiresAt = domain.FormatMs(int64(r.ExpiresAt))
	}
	if r.HasSentAt {
		job.SentAt = domain.FormatMs(int64(r.SentAt))
	}
	if r.HasFinishedAt {
		job.FinishedAt = domain.FormatMs(int64(r.FinishedAt))
	}
	return job
}

func adminWaits(waits []wire.QueueJobWait) (shown []adminapi.JobWait) {
	for _, w := range waits {
		x := adminapi.JobWait{Cause: w.Cause}
		if w.HasHeldBy {
			x.HeldBy = strconv.FormatUint(w.HeldBy, 10)
		}
		if w.HasNotBefore {
			x.NotBefore = domain.FormatMs(int64(w.NotBefore))
		}
		shown = append(shown, x)
	}
	return shown
}
