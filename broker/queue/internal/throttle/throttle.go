// Package throttle decides whether a queue may deliver: its pause, its concurrency limit, its rate,
// and the wait after a failover. It knows no jobs, only how many are running.
//
// A rate, also that of a group, is a [Bucket]: one instant, so nothing refills it. Without a burst, a
// window over the last period also keeps the deliveries within the rate. A [Gate] reads no clock and
// sets no timer: Update says when to call it again. The family lock protects it.
package throttle

import (
	"cmp"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Gate is the throttle of one queue. The zero value is open. A change takes effect with Update.
type Gate struct {
	Bucket
	state       wire.QueueGate
	paused      bool          // by its policy
	suspended   bool          // by a pause with an end
	concurrency uint64        // 0 for no limit
	heldUntil   clock.Instant // until when exclusive jobs wait after a failover, or 0
}

// Configure applies a policy.
func (g *Gate) Configure(p *fieldset.PolicySettings, now clock.Instant) {
	g.paused, g.concurrency = p.Paused, uint64(p.Concurrency)
	g.SetRate(Rate{Count: p.Rate, Burst: p.Burst, PeriodMs: p.RatePeriod}, now)
}

// Suspend begins or ends a pause that is not part of the policy.
func (g *Gate) Suspend(suspended bool) { g.suspended = suspended }

// Hold makes exclusive jobs wait until an instant. With a concurrency limit, all jobs are exclusive.
func (g *Gate) Hold(until clock.Instant) { g.heldUntil = until }

// Holds reports whether exclusive jobs wait.
func (g *Gate) Holds() bool { return g.heldUntil > 0 }

// HeldUntil returns the instant of Hold, or 0 once it has passed.
func (g *Gate) HeldUntil() clock.Instant { return g.heldUntil }

// Update opens or closes the gate, and returns when time alone may change it, or clock.Never.
func (g *Gate) Update(running uint64, now clock.Instant) (next clock.Instant) {
	if g.heldUntil <= now {
		g.heldUntil = 0
	}
	next = cmp.Or(g.heldUntil, clock.Never)
	tokenAt := g.TokenAt(now)
	switch {
	case g.paused, g.suspended:
		g.state = wire.QueueGatePaused
	case g.Holds() && g.concurrency > 0:
		g.state = wire.QueueGateFailover
	case g.concurrency > 0 && running >= g.concurrency:
		g.state = wire.QueueGateConcurrency
	case g.interval > 0 && tokenAt > now:
		g.state, next = wire.QueueGateRate, min(next, tokenAt)
	default:
		g.state = wire.QueueGateOpen
	}
	return next
}

// Open reports whether the queue may deliver.
func (g *Gate) Open() bool { return g.state == wire.QueueGateOpen }

// State returns what keeps the queue from delivering. After a failover that may concern only the
// jobs with a group or a unique key, while the gate is open.
func (g *Gate) State() wire.QueueGate {
	if g.Holds() && g.state != wire.QueueGatePaused {
		return wire.QueueGateFailover
	}
	return g.state
}
