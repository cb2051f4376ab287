package backlog

import (
	"cmp"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/throttle"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// gate is what a queue has while it has a policy or a pause, or waits after a failover. While it is closed, the
// queue's lanes are in no ring and have nothing for a request, and their jobs keep their state and
// order.
type gate struct {
	timer.Deadline // at which it may open
	throttle.Gate
	queue  *Queue
	policy rows.Policy
	spent  map[*Job]clock.Instant // when the current reservations took their tokens
	// newGroup is the bucket of every group without a limiter. Nothing is spent from it.
	newGroup throttle.Bucket
}

var noPolicy = &rows.Policy{}

// Policy returns the queue's settings, which must not be changed. q may be nil.
func (q *Queue) Policy() *rows.Policy {
	if q == nil || q.gate == nil {
		return noPolicy
	}
	return &q.gate.policy
}

// Open reports whether the queue may deliver.
func (q *Queue) Open() bool { return q.gate == nil || q.gate.Open() }

// Gate returns what keeps the queue from delivering.
func (q *Queue) Gate() wire.QueueGate {
	if q.gate == nil {
		return wire.QueueGateOpen
	}
	return q.gate.State()
}

// ownGate returns the queue's gate, which update removes again if nothing needs it.
func (q *Queue) ownGate() *gate {
	if q.gate == nil {
		q.gate = &gate{queue: q}
	}
	return q.gate
}

// SetPolicy puts a policy in force.
func (q *Queue) SetPolicy(p rows.Policy) {
	before, paced, g := *q.Policy(), q.paces(), q.ownGate()
	g.policy = p
	now := q.backlog.Env.Clock.Now()
	g.Configure(&p.PolicySettings, now)
	g.newGroup.SetRate(groupRate(&p), now)
	if q.storesTokens(true) && groupRate(&p) != groupRate(&before) {
		g.newGroup.Fill(now)
	}
	g.update()
	q.applyRates(&before)
	regrouped := p.GroupConcurrency != before.GroupConcurrency || p.HoldOnDead != before.HoldOnDead || q.paces() != paced
	if q.jobs.Len() > 0 && (regrouped || p.KeepDead != before.KeepDead) {
		q.startReview()
	}
}

// Withhold makes the queue's exclusive jobs wait until an instant, if it has any.
func (q *Queue) Withhold(until clock.Instant) {
	t := q.chains
	if t != nil && len(t.groups)+len(t.unique)+t.aside.Len() > 0 || q.Policy().Concurrency > 0 && q.jobs.Len() > 0 {
		q.ownGate().Hold(until)
		q.gate.update()
		q.startReview() // which blocks the jobs of its chains
	}
}

func (q *Queue) withholds() bool { return q.gate != nil && q.gate.Holds() }

// NeedsHold reports whether an exclusive job may be running that the store does not know of.
func (q *Queue) NeedsHold() bool {
	needed := q.withholds()
	if !needed && q.Count(Reserved)+q.Count(Stub) > 0 {
		q.jobs.Scan(func(_ uint64, j *Job) bool {
			needed = j.MayRunUnstored()
			return !needed
		})
	}
	return needed
}

// Expire is part of timer.Task.
func (g *gate) Expire() { g.update() }

// update opens or closes the gate.
func (g *gate) update() {
	q, b, wasOpen, held := g.queue, g.queue.backlog, g.Open(), g.Holds()
	wasPaused := g.State() == wire.QueueGatePaused
	b.wheel.Remove(g)
	g.At = g.Update(q.Count(Reserved)+q.Count(Stub), b.Env.Clock.Now())
	recount(&b.totals.Paused, wasPaused, g.State() == wire.QueueGatePaused)
	if held && !g.Holds() {
		q.startReview() // which unblocks the jobs of its chains
	}
	if g.At != clock.Never {
		b.wheel.Add(g)
	} else if g.policy == (rows.Policy{}) && g.Open() {
		q.gate = nil
		q.Touch()
	}
	if wasOpen == q.Open() {
		return
	}
	for p := range domain.Payloads {
		switch l := q.Lane(p); {
		case l == nil:
		case q.Open():
			q.joinRings(p)
			q.markReadied()
		default:
			l.leaveRings()
		}
	}
}

// review applies a changed policy, or the start or end of a wait after a failover, to the jobs of a
// queue, one slice at a time.
type review struct {
	timer.Deadline
	queue *Queue
	from  uint64
}

func (q *Queue) startReview() {
	if q.review == nil {
		q.review = &review{queue: q}
		q.backlog.wheel.Add(q.review)
	}
	q.review.from = 0
}

// Expire is part of timer.Task.
func (r *review) Expire() {
	b := r.queue.backlog
	var slice []*Job
	r.queue.jobs.Ascend(r.from, func(_ uint64, j *Job) bool {
		slice = append(slice, j)
		return len(slice) < bounds.StorageSliceMax
	})
	for _, j := range slice {
		r.from = j.ID + 1
		if j.state == Dead {
			b.timeDeadLetter(j)
		} else if j.Chained() {
			b.refresh(j, false)
			r.queue.relist(r.queue.chains.groups[j.Extras().Group])
		}
	}
	if len(slice) < bounds.StorageSliceMax {
		r.queue.review = nil
		return
	}
	b.wheel.Set(r, b.Env.Clock.Now().Add(time.Millisecond)) // others get the lock meanwhile
}

// BlockEarly blocks a ready job that a review will block but has not reached, or whose group has no
// token, and reports whether it has done so.
func (b *Backlog) BlockEarly(j *Job) bool {
	if j.hasGroupRate() {
		j.checkGroupRate()
	}
	if j.Queue.review != nil && j.Chained() {
		b.refresh(j, false)
	}
	return j.state == Blocked
}

// deadLetterLeft returns how long a dead letter still stays, and false if it stays for ever.
func (b *Backlog) deadLetterLeft(j *Job) (left time.Duration, limited bool) {
	p, c := j.Queue.Policy(), b.Env.Clock
	if p.KeepDead == 0 || j.erased || j.reviving {
		return 0, false
	}
	keep, death := domain.Ms(int64(p.KeepDead)), time.UnixMilli(cmp.Or(j.Extras().DeadMs, int64(p.KeepDeadSinceMs)))
	return min(death.Add(keep).Sub(clock.Reached(c, c.Wall())), keep), true
}

// timeDeadLetter sets the timer of a dead letter as its queue's policy now says.
func (b *Backlog) timeDeadLetter(j *Job) {
	switch left, limited := b.deadLetterLeft(j); {
	case !limited:
		b.wheel.Remove(j)
	case left > 0:
		b.wheel.Set(j, b.Env.Clock.Now().Add(left))
	default:
		b.wheel.Set(j, 0)
	}
}

// DeadLetterExpired reports whether a dead letter whose timer has fired must go. If the policy has
// changed since, it sets the timer again.
func (b *Backlog) DeadLetterExpired(j *Job) bool {
	if left, limited := b.deadLetterLeft(j); limited && left <= 0 {
		return true
	}
	b.timeDeadLetter(j)
	return false
}
