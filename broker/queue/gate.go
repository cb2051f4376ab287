package queue

import (
	"cmp"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// gate is what a queue with a policy has. While it is closed, the queue's lanes are in no ring and have nothing for a
// request, and their messages keep their state and order.
type gate struct {
	deadline // of the next token, while there is none
	queue    *queue
	policy   policy
	state    wire.QueueGate
	emptyAt  clock.Instant // the bucket has gained one token in each interval since then, up to its burst
}

// burstTime is the default size of a bucket. Timers run late, and without it a queue would stay below its rate.
const burstTime = 100 * time.Millisecond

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
func (q *queue) open() bool { return q.gateState() == wire.QueueGateOpen }

func (q *queue) gateState() wire.QueueGate {
	if q.gate == nil {
		return wire.QueueGateOpen
	}
	return q.gate.state
}

// setGate gives the queue's gate a policy, and removes the gate with the empty one.
func (f *family) setGate(q *queue, p policy) {
	if q.gate == nil {
		q.gate = &gate{queue: q}
	}
	g, now := q.gate, f.Clock.Now()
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
	if p == (policy{}) {
		q.gate = nil
	}
}

// emptyBucket is for the start of a broker lifetime, which cannot know what the one before has just delivered.
func (f *family) emptyBucket(q *queue) {
	if g := q.gate; g != nil {
		g.emptyAt = f.Clock.Now()
		f.updateGate(g)
	}
}

// spendToken counts a delivery for the rate. The message is reserved next, which updates the gate.
func (q *queue) spendToken(now clock.Instant) {
	if p := q.policy(); p.Rate > 0 {
		q.gate.emptyAt = max(q.gate.emptyAt, now-clock.Instant(p.fillTime())).Add(p.interval())
	}
}

// updateGate opens or closes a gate. The step ends with announce.
func (f *family) updateGate(g *gate) {
	q, p, was := g.queue, &g.policy, g.state
	f.wheel.Remove(g)
	switch {
	case p.Paused:
		g.state = wire.QueueGatePaused
	case p.Concurrency > 0 && q.counts[reserved]+q.counts[stub] >= uint64(p.Concurrency):
		g.state = wire.QueueGateConcurrency
	case p.Rate > 0 && g.emptyAt.Add(p.interval()) > f.Clock.Now():
		g.state, g.at = wire.QueueGateRate, g.emptyAt.Add(p.interval())
		f.wheel.Add(g)
	default:
		g.state = wire.QueueGateOpen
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
