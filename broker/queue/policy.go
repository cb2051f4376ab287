package queue

import (
	"cmp"
	"errors"
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// policy is what CONFIGURE has set for a queue. Zero stands for each default.
type policy struct {
	wire.QueuePolicy
	keepDeadSinceMs uint64 // Unix time at which KeepDead was first set
}

var noPolicy = &policy{}

// policy returns the queue's settings, which must not be changed.
func (q *queue) policy() *policy {
	if q.gate == nil {
		return noPolicy
	}
	return &q.gate.policy
}

// changed returns the policy after a CONFIGURE.
func (p policy) changed(req *wire.QueueConfigureRequest, wall time.Time) (policy, error) {
	if req.HasRate && req.Rate == 0 {
		p.RatePeriod, p.Burst = 0, 0
	}
	setIf(&p.Paused, req.Paused, req.HasPaused)
	setIf(&p.Concurrency, req.Concurrency, req.HasConcurrency)
	setIf(&p.Rate, req.Rate, req.HasRate)
	setIf(&p.RatePeriod, req.RatePeriod, req.HasRatePeriod)
	setIf(&p.Burst, req.Burst, req.HasBurst)
	setIf(&p.GroupConcurrency, req.GroupConcurrency, req.HasGroupConcurrency)
	setIf(&p.MaxAttempts, req.MaxAttempts, req.HasMaxAttempts)
	setIf(&p.FirstBackoff, req.FirstBackoff, req.HasFirstBackoff)
	setIf(&p.LongestBackoff, req.LongestBackoff, req.HasLongestBackoff)
	setIf(&p.KeepFinished, req.KeepFinished, req.HasKeepFinished)
	setIf(&p.KeepDead, req.KeepDead, req.HasKeepDead)
	p.keepDeadSinceMs = cmp.Or(p.keepDeadSinceMs, uint64(wall.UnixMilli()))
	if p.KeepDead == 0 {
		p.keepDeadSinceMs = 0
	}
	return p, p.check()
}

func setIf[T any](setting *T, value T, given bool) {
	if given {
		*setting = value
	}
}

// check also covers the ranges that the codec enforces, because rows and the admin interface bypass
// it.
func (p *policy) check() error {
	switch {
	case p.Rate == 0 && (p.RatePeriod > 0 || p.Burst > 0):
		return errors.New("rate_period and burst need a rate")
	case p.LongestBackoff > 0 && p.LongestBackoff < p.FirstBackoff:
		return errors.New("longest_backoff must be at least first_backoff")
	}
	_, err := (&wire.QueueConfigureRequest{
		Route: "queue://a/b/c",
		Rate:  p.Rate, HasRate: true, RatePeriod: p.RatePeriod, HasRatePeriod: true, Burst: p.Burst, HasBurst: true,
		FirstBackoff: p.FirstBackoff, HasFirstBackoff: true, LongestBackoff: p.LongestBackoff, HasLongestBackoff: true,
		KeepFinished: p.KeepFinished, HasKeepFinished: true, KeepDead: p.KeepDead, HasKeepDead: true,
	}).AppendValue(nil)
	return err
}

func (p *policy) encode() []byte {
	return store.AppendNumbers(nil, flag(p.Paused), uint64(p.Concurrency), uint64(p.Rate), p.RatePeriod,
		uint64(p.Burst), uint64(p.GroupConcurrency), uint64(p.MaxAttempts), p.FirstBackoff, p.LongestBackoff,
		p.KeepFinished, p.KeepDead, p.keepDeadSinceMs)
}

// decodePolicy reads a row of store.QueuePolicies.
func decodePolicy(row store.Key, value []byte) (p policy, ok bool) {
	var paused, concurrency, rate, burst, width, attempts uint64
	rest, ok := store.ReadNumbers(value, &paused, &concurrency, &rate, &p.RatePeriod, &burst,
		&width, &attempts, &p.FirstBackoff, &p.LongestBackoff, &p.KeepFinished, &p.KeepDead, &p.keepDeadSinceMs)
	p.Paused, p.Concurrency, p.Rate, p.Burst = paused == 1, uint32(concurrency), uint32(rate), uint32(burst)
	p.GroupConcurrency, p.MaxAttempts = uint32(width), uint32(attempts)
	_, valid := domain.RouteOf(&route.Queue, row.Name)
	return p, ok && valid && len(rest) == 0 && row.Suffix == "" && paused <= 1 &&
		max(concurrency, rate, burst, width, attempts) <= math.MaxUint32 && p != policy{} && p.check() == nil
}

// loadPolicy puts a stored policy in force, with an empty bucket, and reports whether its row is
// valid.
func (f *family) loadPolicy(row store.Key, value []byte) bool {
	p, ok := decodePolicy(row, value)
	if !ok {
		return false
	}
	q, _ := f.queueAt(row.Name)
	f.setPolicy(q, p)
	f.emptyBucket(q)
	return true
}

// setPolicy puts a policy in force. The step ends with announce.
func (f *family) setPolicy(q *queue, p policy) {
	before := *q.policy()
	f.paused += int64(flag(p.Paused)) - int64(flag(before.Paused))
	f.setGate(q, p)
	if q.messages.Len() > 0 && (p.GroupConcurrency != before.GroupConcurrency || p.KeepDead != before.KeepDead) {
		f.startReview(q)
	}
}

// review applies a changed policy, or the start or end of a wait after a failover, to the messages of
// a queue, one slice in each turn.
type review struct {
	deadline
	queue *queue
	from  uint64
}

func (f *family) startReview(q *queue) {
	if q.review == nil {
		q.review = &review{queue: q}
		f.wheel.Add(q.review)
	}
	q.review.from = 0
}

func (r *review) expire(f *family) {
	var slice []*message
	r.queue.messages.Ascend(r.from, func(_ uint64, m *message) bool {
		slice = append(slice, m)
		return len(slice) < bounds.StorageSliceMax
	})
	for _, m := range slice {
		r.from = m.id + 1
		if m.state == dead {
			f.timeDeadLetter(m)
		} else if m.lined() {
			f.refresh(m)
		}
	}
	if len(slice) < bounds.StorageSliceMax {
		r.queue.review = nil
		return
	}
	r.at = f.Clock.Now().Add(time.Millisecond) // others get the lock meanwhile
	f.wheel.Add(r)
}

// attemptLimit returns the attempt whose failure makes a message a dead letter, or 0 if there is
// none.
func (f *family) attemptLimit(m *message) uint32 {
	return cmp.Or(m.maxAttempts, m.queue.policy().MaxAttempts, uint32(min(f.Limits.QueueAttemptsMax, math.MaxUint32)))
}

// backoffRange returns the first and the longest backoff of a queue.
func (f *family) backoffRange(q *queue) (first, longest time.Duration) {
	p := q.policy()
	first = domain.Ms(cmp.Or(int64(p.FirstBackoff), f.Limits.QueueBackoffFirstMs))
	return first, domain.Ms(cmp.Or(int64(p.LongestBackoff), max(f.Limits.QueueBackoffMaxMs, int64(p.FirstBackoff))))
}

// keepFinished returns for how many milliseconds the message's record stays.
func (m *message) keepFinished() int64 {
	if x := m.more(); x.hasKeep {
		return x.keepMs
	}
	return int64(m.queue.policy().KeepFinished)
}

// deadLetterLeft returns how long a dead letter still stays, and false if it stays for ever.
func (f *family) deadLetterLeft(m *message) (left time.Duration, limited bool) {
	p := m.queue.policy()
	if p.KeepDead == 0 || m.erased || m.reviving {
		return 0, false
	}
	keep, death := domain.Ms(int64(p.KeepDead)), time.UnixMilli(cmp.Or(m.more().deadMs, int64(p.keepDeadSinceMs)))
	return min(death.Add(keep).Sub(clock.Reached(f.Clock, f.Clock.Wall())), keep), true
}

// timeDeadLetter sets the timer of a dead letter as its queue's policy now says.
func (f *family) timeDeadLetter(m *message) {
	f.wheel.Remove(m)
	left, limited := f.deadLetterLeft(m)
	if !limited {
		return
	}
	m.at = 0
	if left > 0 {
		m.at = f.Clock.Now().Add(left)
	}
	f.wheel.Add(m)
}

// expireDeadLetter deletes a dead letter, unless the policy has changed since its timer was set.
func (f *family) expireDeadLetter(m *message) {
	if left, limited := f.deadLetterLeft(m); !limited || left > 0 {
		f.timeDeadLetter(m)
		return
	}
	f.domain.metrics.DeadLettersExpiredTotal.Inc()
	var batch store.Batch
	x := f.remove(&batch, m, ending{state: wire.QueueJobStateCancelled, forget: true})
	f.Submit(batch, store.Buffered, func() { f.publishRemoval(x) })
}
