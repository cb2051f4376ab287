package queue

import (
	"cmp"
	"context"
	"errors"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// TextOldFormat is the message of a request that is rejected because CanControl is false.
const TextOldFormat = "job control is unavailable until every node of the cluster is upgraded"

// CanControl reports whether the data has a format with the rows of job control.
func (d *Domain) CanControl() bool {
	return d.Format == nil || d.Format() >= store.FirstFormatWithJobControl
}

// Configure changes the policy of a queue, and replies once that is durable. A full store takes it
// too, because pausing and keep_dead are ways out of that state.
func (d *Domain) Configure(s peer.Session, call peer.Call, r pattern.Route, view wire.QueueConfigureRequestView) {
	req := view.Owned()
	d.Execute(s, call, store.Removing, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		batch, v := f.configure(r, &req)
		if v.code != 0 {
			f.ReplyError(s, call, v.code, v.text)
			return
		}
		request := f.Hold(s, call)
		f.submitPolicy(batch, func() { request.Reply(domain.Success) })
	})
}

// PolicyError is a change of a policy that is invalid. Other errors of SetPolicy may pass.
type PolicyError string

func (e PolicyError) Error() string { return string(e) }

// SetPolicy is Configure for the admin interface. It ignores the route in the request.
func (d *Domain) SetPolicy(ctx context.Context, number uint32, r pattern.Route, req wire.QueueConfigureRequest) error {
	if err := cmp.Or(ctx.Err(), d.Available(store.Removing)); err != nil {
		return err
	}
	var v verdict
	b := d.Mailbox(number)
	b.Do(func() {
		var batch store.Batch
		if batch, v = b.Family.configure(r, &req); v.code == 0 {
			b.Family.submitPolicy(batch, func() {})
		}
	})
	switch v.code {
	case 0:
		return d.Store.Flush()
	case wire.CodeQueueBadRequest:
		return PolicyError(v.text)
	}
	return errors.New(v.text)
}

// configure puts a changed policy in force at once, so that changes in flight build on each other,
// and returns its row.
func (f *family) configure(r pattern.Route, req *wire.QueueConfigureRequest) (batch store.Batch, v verdict) {
	q, known := f.queues.Get(r.Path())
	before := *noPolicy
	if known {
		before = *q.policy()
	}
	p, err := before.changed(req, clock.Latest(f.Clock, f.Clock.Wall()))
	switch {
	case err != nil:
		return nil, verdict{code: wire.CodeQueueBadRequest, text: err.Error()}
	case p == before:
		return nil, v
	case !f.domain.CanControl():
		return nil, verdict{code: wire.CodeQueueFull, text: TextOldFormat}
	case !known:
		if reason := f.full(r, f.growthBy(r, nil, true, nil)); reason != "" {
			return nil, verdict{code: wire.CodeQueueFull, text: reason}
		}
		q = f.create(r.Clone())
	}
	f.setPolicy(q, p)
	if key := store.QueuePolicies.Key(f.Number, r.Path(), nil); p == (policy{}) {
		batch.Delete(key)
	} else {
		batch.Set(key, p.encode())
	}
	return batch, v
}

func (f *family) submitPolicy(batch store.Batch, done func()) {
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
		answer := func(call peer.Call) { s.Reply(call, domain.Encode(f.info(path))) }
		if q, known := f.queues.Get(path); f.configuring > 0 || known && q.changing() {
			f.AfterFlush(s, call, func(call peer.Call) { f.Do(func() { answer(call) }) })
		} else {
			answer(call)
		}
	})
}

func (f *family) info(path string) *wire.QueueInfoReply {
	q, known := f.queues.Get(path)
	if !known {
		return &wire.QueueInfoReply{Finished: f.records.countOf(path)}
	}
	reply := &wire.QueueInfoReply{
		Ready: q.counts[ready], Delayed: q.counts[delayed], Blocked: q.counts[blocked],
		Running: q.counts[reserved] + q.counts[settling], Dead: q.counts[dead],
		Finished: f.records.countOf(path), Groups: q.groupCount(), Gate: q.gateState(), Policy: q.policy().QueuePolicy,
	}
	for l := range q.heldGroups {
		reply.HeldGroup, reply.HeldBy, reply.HeldFor = l.name, l.head().id,
			uint64(f.Clock.Now().Sub(l.since).Milliseconds())
		reply.HasHeldGroup, reply.HasHeldBy, reply.HasHeldFor = true, true, true
		break
	}
	return reply
}
