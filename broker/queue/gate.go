package queue

import (
	"cmp"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// gate is what a queue has while it has a policy, or waits after a failover. While it is closed,
// the queue's lanes are in no ring and have nothing for a request, and their messages keep their
// state and order.
type gate struct {
	deadline // at which it may open
	queue    *queue
	policy   policy
	state    wire.QueueGate
	emptyAt  clock.Instant // the bucket has gained one token in each interval since then, up to its burst
	opensAt  clock.Instant // until when exclusive jobs wait after a failover, or 0
}

// burstTime is the default size of a bucket. Timers run late, and without it a queue would stay
// below its rate.
const burstTime = 100 * time.Millisecond

// lateness is how late a delivery may be without postponing the next token. It covers a tick of the
// wheel and a turn.
const lateness = 25 * time.Millisecond

// interval returns the time in which the bucket gains a token, rounded up. The policy has a rate.
func (p *policy) interval() time.Duration {
	period, rate := cmp.Or(domain.Ms(int64(p.RatePeriod)), time.Second), time.Duration(p.Rate)
	return (period + rate - 1) / rate
}

// fillTime returns the time in which an empty bucket becomes full.
func (p *policy) fillTime() time.Duration {
	interval := p.interval()
	return interval * cmp.Or(time.Duration(p.Burst), max(burstTime/interval, 1))
}

// open reports whether the queue may deliver.
func (q *queue) open() bool { return q.gate == nil || q.gate.state == wire.QueueGateOpen }

// gateState returns what keeps the queue from delivering, which after a failover may concern only
// the jobs of its lines.
func (q *queue) gateState() wire.QueueGate {
	switch {
	case q.gate == nil:
		return wire.QueueGateOpen
	case q.withholds() && q.gate.state != wire.QueueGatePaused:
		return wire.QueueGateFailover
	}
	return q.gate.state
}

// ownGate returns the queue's gate, which updateGate removes again if nothing needs it.
func (q *queue) ownGate() *gate {
	if q.gate == nil {
		q.gate = &gate{queue: q}
	}
	return q.gate
}

// setGate gives the queue's gate a policy.
func (f *family) setGate(q *queue, p policy) {
	g, now := q.ownGate(), f.Clock.Now()
	switch before := g.policy; {
	case p.Rate == 0:
	case before.Rate == 0:
		g.emptyAt = now - clock.Instant(p.fillTime())
	default: // the tokens stay, so that changing the rate neither grants nor takes a burst
		tokens := float64(min(now.Sub(g.emptyAt), before.fillTime())) / float64(before.interval())
		g.emptyAt = now - clock.Instant(min(tokens*float64(p.interval()), float64(p.fillTime())))
	}
	g.policy = p
	f.updateGate(g)
}

// emptyBucket is for the start of a broker lifetime, which cannot know what the one before has just
// delivered.
func (f *family) emptyBucket(q *queue) {
	if g := q.gate; g != nil {
		g.emptyAt = f.Clock.Now()
		f.updateGate(g)
	}
}

// spendToken counts a delivery for the rate. The message is reserved next, which updates the gate.
func (q *queue) spendToken(now clock.Instant) {
	p, g := q.policy(), q.gate
	if p.Rate == 0 {
		return
	}
	if full := now - clock.Instant(p.fillTime()); full.Sub(g.emptyAt) >= min(lateness, p.interval()) {
		g.emptyAt = full
	}
	g.emptyAt = g.emptyAt.Add(p.interval())
}

// updateGate opens or closes a gate. The step ends with announce.
func (f *family) updateGate(g *gate) {
	q, p, was := g.queue, &g.policy, g.state
	f.wheel.Remove(g)
	if g.opensAt > 0 && g.opensAt <= f.Clock.Now() {
		g.opensAt = 0
		f.startReview(q) // which unblocks the jobs of its lines
	}
	g.at = cmp.Or(g.opensAt, clock.Never)
	switch {
	case p.Paused:
		g.state = wire.QueueGatePaused
	case g.opensAt > 0 && p.Concurrency > 0:
		g.state = wire.QueueGateFailover
	case p.Concurrency > 0 && q.counts[reserved]+q.counts[stub] >= uint64(p.Concurrency):
		g.state = wire.QueueGateConcurrency
	case p.Rate > 0 && g.emptyAt.Add(p.interval()) > f.Clock.Now():
		g.state, g.at = wire.QueueGateRate, min(g.at, g.emptyAt.Add(p.interval()))
	default:
		g.state = wire.QueueGateOpen
		if *p == (policy{}) && g.opensAt == 0 {
			q.gate = nil
			f.used(q)
		}
	}
	if g.at != clock.Never {
		f.wheel.Add(g)
	}
	if (was == wire.QueueGateOpen) == q.open() {
		return
	}
	for payload := range domain.Payloads {
		switch l := q.lane(payload); {
		case l == nil:
		case q.open():
			q.joinGroups(payload)
			f.arouse(q)
		default:
			l.leaveGroups()
		}
	}
}

func (g *gate) expire(f *family) { f.updateGate(g) }
