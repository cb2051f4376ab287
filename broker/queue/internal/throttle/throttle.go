// Package throttle decides whether a queue may deliver: its pause, its concurrency limit, its rate,
// and the wait after a failover. It knows no jobs, only how many are running.
//
// The rate is a token bucket that is kept as one instant, so nothing refills it. Without a burst, a
// window over the last period also keeps the deliveries within the rate. A [Gate] reads no clock and
// sets no timer: Update says when to call it again. The family lock protects it.
package throttle

import (
	"cmp"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	// burstTime is the default size of a bucket. Timers run late, and without it a queue would stay
	// below its rate.
	burstTime = 100 * time.Millisecond
	// lateness is how late a delivery may be without postponing the next token. It covers a tick of
	// the wheel and a wait for the lock.
	lateness = 25 * time.Millisecond
)

// Gate is the throttle of one queue. The zero value is open. A change takes effect with Update.
type Gate struct {
	state       wire.QueueGate
	paused      bool
	concurrency uint64        // 0 for no limit
	interval    time.Duration // in which the bucket gains a token; 0 without a rate
	fillTime    time.Duration // in which an empty bucket becomes full
	emptyAt     clock.Instant // the bucket has gained one token in each interval since then, up to its burst
	heldUntil   clock.Instant // until when exclusive jobs wait after a failover, or 0
	recent      window        // has a limit if there is a rate without a burst
}

// Configure applies a policy. A new rate starts with a full bucket.
func (g *Gate) Configure(p *wire.QueuePolicy, now clock.Instant) {
	before := *g
	g.paused, g.concurrency, g.interval = p.Paused, uint64(p.Concurrency), 0
	g.recent = window{}
	if p.Rate == 0 {
		return
	}
	period, rate := cmp.Or(domain.Ms(int64(p.RatePeriod)), time.Second), time.Duration(p.Rate)
	g.interval = (period + rate - 1) / rate
	if p.Burst == 0 {
		g.recent = before.recent
		g.recent.limit, g.recent.period = p.Rate, period
	}
	g.fillTime = g.interval * cmp.Or(time.Duration(p.Burst), max(burstTime/g.interval, 1))
	g.emptyAt = now - clock.Instant(g.fillTime)
	if before.interval > 0 { // the tokens stay, so that changing the rate neither grants nor takes a burst
		tokens := float64(min(now.Sub(before.emptyAt), before.fillTime)) / float64(before.interval)
		g.emptyAt = now - clock.Instant(min(tokens*float64(g.interval), float64(g.fillTime)))
		if tokens < 0 { // the wait of EmptyBucket does not depend on the new rate
			g.emptyAt = before.emptyAt
		}
	}
}

// EmptyBucket takes all tokens away, for a gate that cannot know of earlier deliveries. Without a
// burst it also waits for as long as those may have been ahead of the rate.
func (g *Gate) EmptyBucket(now clock.Instant) {
	g.emptyAt = now
	if g.recent.limit > 0 {
		g.emptyAt = now.Add(g.fillTime - g.interval + min(lateness, g.interval))
	}
}

// HasRate reports whether deliveries take tokens.
func (g *Gate) HasRate() bool { return g.interval > 0 }

// Spend counts a delivery for the rate.
func (g *Gate) Spend(now clock.Instant) {
	if g.interval == 0 {
		return
	}
	if full := now - clock.Instant(g.fillTime); full.Sub(g.emptyAt) >= min(lateness, g.interval) {
		g.emptyAt = full
	}
	g.emptyAt = g.emptyAt.Add(g.interval)
	g.recent.add(now)
}

// Refund undoes the Spend of an instant. The bucket still holds no more than its burst.
func (g *Gate) Refund(spent, now clock.Instant) {
	g.emptyAt = max(g.emptyAt.Add(-g.interval), min(g.emptyAt, now.Add(-g.fillTime)))
	g.recent.remove(spent)
}

// Hold makes exclusive jobs wait until an instant. With a concurrency limit, all jobs are exclusive.
func (g *Gate) Hold(until clock.Instant) { g.heldUntil = until }

// Holds reports whether exclusive jobs wait.
func (g *Gate) Holds() bool { return g.heldUntil > 0 }

// Update opens or closes the gate, and returns when time alone may change it, or clock.Never.
func (g *Gate) Update(running uint64, now clock.Instant) (next clock.Instant) {
	if g.heldUntil <= now {
		g.heldUntil = 0
	}
	next = cmp.Or(g.heldUntil, clock.Never)
	g.recent.advance(now)
	tokenAt := max(g.emptyAt.Add(g.interval), g.recent.fullUntil())
	switch {
	case g.paused:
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
