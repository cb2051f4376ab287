package rpc

import (
	"container/list"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The phases of a domain. A cluster's leader goes through them in this order when it hands over (P-26).
const (
	dispatching int32 = iota
	holding           // running calls finish, and the others stay queued
	rejecting         // sessions have got GOAWAY, so their clients resend what is rejected
)

// replyMargin is how long before its deadline a call stops waiting for the end of maintenance. Its
// caller then learns that no worker has run it, which a timeout would leave open.
const replyMargin = 250 * time.Millisecond

const textDraining = "the broker is draining, and has not passed the call to a worker"

// ExpectWorkers lets calls without a worker wait until rpc_worker_wait_ms after opensAt, while the
// workers of an earlier lifetime reconnect (P-25). It is called before the first call.
func (d *Domain) ExpectWorkers(opensAt clock.Instant) {
	d.expectedUntil = opensAt.Add(domain.Ms(d.limits.RPCWorkerWaitMs))
}

// FinishCalls stops dispatching for good. It returns when no caller waits for a running call, or
// when ctx ends (P-26).
func (d *Domain) FinishCalls(ctx context.Context) {
	d.phase.Store(holding)
	var families []uint32
	for _, b := range d.All {
		families = append(families, b.Family.number)
	}
	for _, number := range families {
		d.With(number, func(f *family) {
			f.turn(d.clock.Now(), func(*family) { f.endOpenStreams(slices.Collect(maps.Values(f.calls))) })
		})
	}
	for d.hasRunningCalls() {
		select {
		case <-d.finished:
		case <-ctx.Done():
			return
		}
	}
}

// EndOpenStreams ends the open-ended streams that a session reads or serves. It has been sent away,
// and its client would otherwise hold back all other requests for the whole grace (P-27).
func (d *Domain) EndOpenStreams(s peer.Session) {
	d.execute(s, func(f *family) {
		p := f.parties[s.Number()]
		if p == nil {
			return
		}
		var calls []*call
		for _, of := range []*list.List{&p.calling, &p.serving} {
			for e := of.Front(); e != nil; e = e.Next() {
				calls = append(calls, e.Value.(*call))
			}
		}
		f.endOpenStreams(calls)
	})
}

// endOpenStreams fails those of the calls that a drain would wait for in vain: they have no timeout,
// and have been streaming for longer than the drain can last.
func (f *family) endOpenStreams(calls []*call) {
	const text = "the broker is draining; open the stream again"
	limit := domain.Ms(f.domain.limits.ClusterDrainCallsMs)
	for _, c := range calls {
		if c.caller != nil && c.worker != nil && !c.budgeted && c.transfer == nil && c.sequence > 0 && f.now.Sub(c.came) > limit {
			f.domain.fail(c.caller.session, c.id, wire.CodeRPCWorkerNotFound, text)
			f.abandon(c, wire.RPCStopReasonRequested)
		}
	}
}

func (d *Domain) hasRunningCalls() bool {
	for _, b := range d.All {
		if b.Family.hasRunningCalls() {
			return true
		}
	}
	return false
}

// hasRunningCalls leaves out cancelled calls, whose handlers nobody waits for.
func (f *family) hasRunningCalls() bool { return len(f.calls) > len(f.waiting) }

// reportFinished wakes FinishCalls if the family has no running call.
func (f *family) reportFinished() {
	if f.hasRunningCalls() {
		return
	}
	select {
	case f.domain.finished <- struct{}{}:
	default: // it has yet to see an earlier report
	}
}

// RejectCalls ends the calls that FinishCalls has held back, and all later ones, with 6003. Sessions
// must have got GOAWAY (P-43). Without FinishCalls it does nothing.
func (d *Domain) RejectCalls() {
	if !d.phase.CompareAndSwap(holding, rejecting) {
		return
	}
	for _, b := range d.All {
		for f := b.Family; len(f.waiting) > 0; {
			c := f.waiting[0]
			d.fail(c.caller.session, c.id, wire.CodeRPCBackpressure, textDraining)
			f.end(c)
		}
	}
}

var textsNoWorker = [domain.Payloads]string{
	domain.Inline:     "no worker serves the route",
	domain.LargeBody:  "no worker of the route can fetch a body that is larger than one record",
	domain.Attachment: "no worker of the route has asked for attachments",
}

// screen returns why a call with the pools in f.matched may neither run nor wait, or the code 0. If
// the call waits only because of maintenance, it sets the time of its next review.
func (f *family) screen(c *call) (wire.Code, string) {
	c.review = clock.Never
	switch phase := f.domain.phase.Load(); {
	case phase == rejecting:
		return wire.CodeRPCBackpressure, textDraining
	case !f.isServed(c):
		return f.awaitWorker(c)
	case phase == holding:
		c.review = c.deadline.Add(-replyMargin)
		if c.review <= f.now {
			return wire.CodeRPCBackpressure, textDraining
		}
	}
	return 0, ""
}

// isServed reports whether a pool in f.matched has a worker that takes the call's payloads.
func (f *family) isServed(c *call) bool {
	return slices.ContainsFunc(f.matched, func(p *pool) bool { return p.takers[c.payload()] > 0 })
}

// awaitWorker is screen for a call without a worker (P-03, P-25).
func (f *family) awaitWorker(c *call) (wire.Code, string) {
	until, missing := f.domain.expectedUntil, domain.Inline
	for _, p := range f.matched {
		until = max(until, p.expectedUntil)
		if p.leaving > 0 { // its time begins when the session closes
			until = max(until, f.now.Add(domain.Ms(f.domain.limits.RPCWorkerWaitMs)))
		}
		if p.workers > 0 {
			missing = c.payload()
		}
	}
	c.review = min(until, c.deadline.Add(-replyMargin))
	switch {
	case c.review <= f.now:
		return wire.CodeRPCRouteNotRegistered, textsNoWorker[missing]
	case c.caller.session.SentAway() && f.delaysItsWorker(c):
		return wire.CodeRPCBackpressure, textDraining
	}
	return 0, ""
}

// delaysItsWorker reports whether a call of a session that was sent away may keep its worker from
// reconnecting, because a client leaves only after its calls. Either the caller is that worker, or
// the call has waited so long that two clients may be waiting for each other.
func (f *family) delaysItsWorker(c *call) bool {
	matches := func(a absence) bool { return slices.Contains(f.matched, a.pool) }
	return f.now.Sub(c.came) >= domain.Ms(f.domain.limits.RPCWorkerWaitMs) ||
		slices.ContainsFunc(f.index.leaving[c.caller.session.Number()], matches)
}

// review screens a queued call again, whose review is due.
func (f *family) review(c *call) {
	defer func() { clear(f.matched) }()
	f.match(c.line.route)
	if code, text := f.screen(c); code != 0 {
		f.domain.fail(c.caller.session, c.id, code, text)
		f.end(c)
		return
	}
	f.deadlines.Add(c)
}

// reviewCallsOf makes the queued calls of a session due for a review.
func (f *family) reviewCallsOf(s peer.Session) {
	for e := f.party(s).calling.Front(); e != nil; e = e.Next() {
		if c := e.Value.(*call); c.line != nil {
			c.review = f.now
			f.deadlines.Moved(c)
		}
	}
}

// absence is a registration whose session was sent away, and that its client will repeat. It keeps
// its pool and its share of rpc_family_bytes_max.
type absence struct {
	pool  *pool
	bytes int64
	until clock.Instant // set when the session has closed
}

// expectBack starts the time in which the workers of a closed session may register again.
func (x *index) expectBack(session uint64, until clock.Instant) {
	for _, a := range x.leaving[session] {
		a.pool.leaving--
		a.until, a.pool.expectedUntil = until, until
		x.absent.Push(a)
	}
	delete(x.leaving, session)
}

// nextAbsenceEnd returns when endAbsences has something to do.
func (x *index) nextAbsenceEnd() clock.Instant {
	if x.absent.Len() == 0 {
		return clock.Never
	}
	return x.absent.First().until
}

// endAbsences releases at most limit registrations whose time is over.
func (x *index) endAbsences(now clock.Instant, limit int) {
	for ; limit > 0 && x.nextAbsenceEnd() <= now; limit-- {
		a := x.absent.Pop()
		x.release(a.pool, a.bytes)
	}
}
