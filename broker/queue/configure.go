package queue

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Configure changes the policy of a queue, and replies once that is durable. A full store takes it
// too, because pausing and keep_dead are ways out of that state.
func (d *Domain) Configure(s peer.Session, call peer.Call, r pattern.Route, view wire.QueueConfigureRequestView) {
	req := view.Owned()
	if stream, err := rows.ParseEndings(req.Endings); err == nil && !s.AuthorizeRoute(wire.AccessWrite, stream) {
		d.ReplyDispatchError(s, call, wire.CodeQueueUnauthorized, wire.TextPermissionDenied)
		return
	}
	d.executeSetting(s, call, len(req.Route), configuring(r, &req))
}

// setting puts a policy or a pause in force and returns its rows, or changes nothing.
type setting func(*family) (store.Batch, *domain.Rejection)

// configuring returns the setting of a CONFIGURE, whose paused replaces a pause with an end.
func configuring(r pattern.Route, req *wire.QueueConfigureRequest) setting {
	return func(f *family) (store.Batch, *domain.Rejection) {
		batch, rejection := configure(f, r, req)
		if rejection == nil && req.HasPaused {
			f.jobs.Queue(r.Path()).Resume("", !req.Paused)
		}
		return append(batch, throttleRows(f, f.jobs.SaveUrgent)...), rejection
	}
}

// executeSetting applies the setting of a request, and replies once that is durable.
func (d *Domain) executeSetting(s peer.Session, call peer.Call, bytes int, apply setting) {
	d.Execute(s, call, store.Removing, bytes, func(f *family, now clock.Instant) {
		f.Serve(now)
		batch, rejection := apply(f)
		if rejection != nil {
			f.ReplyError(s, call, rejection.Code, rejection.Text)
			return
		}
		request := f.Hold(s, call)
		submitPolicy(f, batch, func() { request.Reply(domain.Success) })
	})
}

// PolicyError is a change of a policy that is invalid. Other errors of SetPolicy may pass.
type PolicyError string

func (e PolicyError) Error() string { return string(e) }

// SetPolicy is Configure for the admin interface. It ignores the route in the request.
func (d *Domain) SetPolicy(ctx context.Context, number uint32, r pattern.Route, req wire.QueueConfigureRequest) error {
	return d.applySetting(ctx, number, configuring(r, &req))
}

// applySetting is executeSetting for the admin interface.
func (d *Domain) applySetting(ctx context.Context, number uint32, apply setting) error {
	if err := cmp.Or(ctx.Err(), d.Available(store.Removing)); err != nil {
		return err
	}
	var rejection *domain.Rejection
	d.With(number, func(f *family) {
		var batch store.Batch
		if batch, rejection = apply(f); rejection == nil {
			submitPolicy(f, batch, func() {})
		}
	})
	switch {
	case rejection == nil:
		return d.Store.Flush()
	case rejection.Code == wire.CodeQueueBadRequest:
		return PolicyError(rejection.Text)
	}
	return errors.New(rejection.Text)
}

// configure puts a changed policy in force at once, so that changes in flight build on each other,
// and returns its row.
func configure(f *family, r pattern.Route, req *wire.QueueConfigureRequest) (batch store.Batch, _ *domain.Rejection) {
	q := f.jobs.Queue(r.Path())
	p := changedPolicy(*q.Policy(), req, clock.Latest(f.Clock, f.Clock.Wall()))
	switch err, unavailable := p.Validate(), f.domain.Require(p.Needs()); {
	case err != nil:
		return nil, reject(wire.CodeQueueBadRequest, err.Error())
	case p == *q.Policy():
		return nil, nil
	case unavailable != nil:
		return nil, unavailable
	case q == nil:
		if rejection := checkSend(f, r, nil, dedup.Verdict{}); rejection != nil { // which counts the new queue
			return nil, rejection
		}
	}
	if p.Paused {
		recallPrefetched(f, q, "")
	}
	f.jobs.Open(r).SetPolicy(p)
	p.Save(&batch, f.Number, r.Path())
	if p.Endings == "" {
		f.outbox.ForgetGaps(&batch, r.Path())
	}
	return batch, nil
}

// changedPolicy returns a policy after a CONFIGURE.
func changedPolicy(p rows.Policy, req *wire.QueueConfigureRequest, wall time.Time) rows.Policy {
	if req.HasRate && req.Rate == 0 {
		p.RatePeriod, p.Burst = 0, 0
	}
	if req.HasGroupRate && req.GroupRate == 0 {
		p.GroupRatePeriod = 0
	}
	p.FromQueueConfigureRequest(req)
	p.ToQueueStoredPolicy(&p.Stored)
	p.KeepDeadSinceMs = cmp.Or(p.KeepDeadSinceMs, uint64(wall.UnixMilli()))
	if p.KeepDead == 0 {
		p.KeepDeadSinceMs = 0
	}
	return p
}

func submitPolicy(f *family, batch store.Batch, done func()) {
	f.configuring++
	f.Submit(batch, 0, func() {
		f.configuring--
		done()
	})
	f.announce()
}

// Info replies with the policy and the counts of a queue.
func (d *Domain) Info(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueInfoRequestView) {
	path := r.Clone().Path()
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		answer := func(call peer.Call) { s.Reply(call, domain.Encode(info(f, path, s))) }
		if q := f.jobs.Queue(path); f.configuring > 0 || q != nil && (q.Changing() || q.Steered()) {
			f.AfterFlush(s, call, func(call peer.Call) { f.Do(func() { answer(call) }) })
		} else {
			answer(call)
		}
	})
}

// info returns the reply to an INFO, with the fields that the session can decode.
func info(f *family, path string, s peer.Session) *wire.QueueInfoReply {
	q := f.jobs.Queue(path)
	if q == nil {
		return &wire.QueueInfoReply{Finished: f.records.Count(path)}
	}
	n := q.Shown()
	reply := &wire.QueueInfoReply{
		Ready: n[backlog.Ready], Delayed: n[backlog.Delayed], Blocked: n.Blocked(),
		Running: n[backlog.Reserved] + n[backlog.Settling], Dead: n[backlog.Dead],
		Finished: f.records.Count(path), Groups: q.Groups(), Gate: q.Gate(),
	}
	q.Policy().ToQueueInfoReply(reply)
	for g := range q.HeldGroups {
		reply.HeldGroup, reply.HeldBy, reply.HeldFor = g.Name, g.Head.ID, uint64(g.For.Milliseconds())
		reply.HasHeldGroup, reply.HasHeldBy, reply.HasHeldFor = true, true, true
		break
	}
	if s.Wants(wire.CapJobEndings) { // the diagnosis is not free
		addStalls(reply, f, q)
	}
	addEndings(reply, f, path)
	addStopped(reply, q)
	reply.Suspended, reply.HasSuspended = n[backlog.Suspended], n[backlog.Suspended] > 0
	fieldset.RestrictQueueInfoReply(reply, s.Wants)
	return reply
}
