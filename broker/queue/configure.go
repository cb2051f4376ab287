package queue

import (
	"cmp"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Configure changes the policy of a queue, and replies once that is durable. A full store takes it
// too, because pausing and keep_dead are ways out of that state.
func (d *Domain) Configure(s peer.Session, call peer.Call, r pattern.Route, received wire.QueueConfigureRequestView) {
	req := received.Owned()
	if stream, err := rows.ParseEndings(req.Endings); err == nil && !s.AuthorizeRoute(wire.AccessWrite, stream) {
		d.ReplyDispatchError(s, call, wire.CodeQueueUnauthorized, wire.TextPermissionDenied)
		return
	}
	d.actFor(s, call, len(req.Route), configuring(r, &req))
}

// configuring returns the action that changes a policy. Its setting paused replaces a pause with an end.
func configuring(r pattern.Route, req *wire.QueueConfigureRequest) action {
	return func(f *family) (change, *domain.Rejection) {
		batch, rejection := f.configure(r, req)
		if rejection != nil {
			return change{}, rejection
		}
		if req.HasPaused {
			f.Jobs.Queue(r.Path()).Resume("", !req.Paused)
		}
		return f.policyChange(batch), nil
	}
}

// policyChange completes the batch of a policy or a pause that is already in force. Until it is durable, requests that
// would show it wait.
func (f *family) policyChange(batch store.Batch) change {
	f.configuring++
	return change{batch: append(batch, throttleRows(f.Jobs.SaveUrgent)...), publish: func() { f.configuring-- }}
}

// configure puts a changed policy in force at once, so that changes in flight build on each other,
// and returns its row.
func (f *family) configure(r pattern.Route, req *wire.QueueConfigureRequest) (batch store.Batch, _ *domain.Rejection) {
	q := f.Jobs.Queue(r.Path())
	p := changedPolicy(*q.Policy(), req, clock.Latest(f.Clock, f.Clock.Wall()))
	switch err, unavailable := p.Validate(), f.domain.Require(p.Stored.Needs()); {
	case err != nil:
		return nil, reject(wire.CodeQueueBadRequest, err.Error())
	case p == *q.Policy():
		return nil, nil
	case unavailable != nil:
		return nil, unavailable
	case q == nil:
		if rejection := f.checkSend(&plan{}, r, nil, dedup.Verdict{}); rejection != nil { // which counts the new queue
			return nil, rejection
		}
	}
	if p.Paused {
		f.recallPrefetched(q, "")
	}
	f.Jobs.Open(r).SetPolicy(p)
	p.Save(&batch, f.Number, r.Path())
	if p.Endings == "" {
		f.Outbox.ForgetGaps(&batch, r.Path())
	}
	return batch, nil
}

// changedPolicy returns a policy after a CONFIGURE.
func changedPolicy(p rows.Policy, req *wire.QueueConfigureRequest, wall time.Time) rows.Policy {
	if req.HasRate && req.Rate == 0 {
		p.RatePeriod, p.Burst = 0, 0
	}
	if req.HasGroupRate && req.GroupRate == 0 {
		p.GroupRatePeriod, p.GroupBurst = 0, 0
	}
	p.FromQueueConfigureRequest(req)
	p.ToQueueStoredPolicy(&p.Stored)
	p.KeepDeadSinceMs = cmp.Or(p.KeepDeadSinceMs, uint64(wall.UnixMilli()))
	if p.KeepDead == 0 {
		p.KeepDeadSinceMs = 0
	}
	return p
}
