package view

import (
	"context"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/failures"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
)

// QueueFailures returns the stored failures of a job.
func (v Admin[F]) QueueFailures(_ context.Context, p *admindispatch.QueueFailures) (adminapi.JobFailures, error) {
	result := adminapi.JobFailures{Failures: []adminapi.JobFailure{}}
	if err := v.families.Available(store.Reading); err != nil {
		return result, err
	}
	f, failed, left := v.families.Mailbox(p.Family).Family.State(), false, false
	f.Do(func() {
		j := f.Jobs.Find(p.Route, p.ID)
		failed, left = j != nil && j.MayHaveFailures(), j == nil || j.State() == backlog.Stub
	})
	if left {
		r, err := f.Stored.Find(p.Route.Path(), p.ID)
		if err != nil {
			return result, err
		}
		failed = r != nil && r.History.Failures > 0
	}
	if !failed {
		return result, nil
	}
	if err := v.families.Store.Flush(); err != nil { // the row of a loss is buffered
		return result, err
	}
	stored, err := failures.Read(&f.Base, p.Route.Path(), p.ID)
	for _, x := range stored {
		result.Failures = append(result.Failures, adminapi.JobFailure{
			FailedAt: domain.FormatMs(int64(x.FailedAt)), Attempt: x.Attempt, Service: x.Service, Address: x.Address,
			Reason: x.Reason, Causes: x.Causes, Trace: x.Trace,
		})
	}
	return result, err
}
