package queue

import (
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
)

// cause is a reason that the broker gives. It takes no row, and its number is in the store.
type cause uint8

const (
	noCause cause = iota
	sessionEnded
	reservationExpired
	lifetimeEnded
	notCompleted // format 1 counted attempts without a reason
	reasonDropped
	unreadable // from format 3 on
)

var causeTexts = [...]string{
	sessionEnded:       "the worker's session ended",
	reservationExpired: "the reservation expired",
	lifetimeEnded:      "expired",
	notCompleted:       "the reservation ended without completion",
	reasonDropped:      "the reason was not stored because storage was full",
	unreadable:         "the stored message is corrupt",
}

func (c cause) String() string { return causeTexts[c] }

// lastErrorBytes returns the length of the reason, whoever gave it.
func (d *details) lastErrorBytes() int { return int(d.reasonBytes) + len(d.cause.String()) }

// fate is what becomes of a message that was not completed. It is first saved and then enacted.
type fate struct {
	to      state // ready, delayed or dead
	details *details
	at      clock.Instant // the end of the delay
	deadOf  string        // why it is dead
	reason  string        // from a worker, if it is new
}

// expiredFate makes a dead letter of a message whose lifetime has ended.
func expiredFate(d details) fate {
	d.cause, d.reasonBytes = lifetimeEnded, 0
	return fate{to: dead, details: &d, deadOf: deadOfExpiry}
}

// returned makes a message ready at the position that it had.
func (f *family) returned(d *details) fate {
	if d.expired(f.Clock.Now()) {
		return expiredFate(*d)
	}
	return fate{to: ready, details: d}
}

// requeued puts a message behind all that is ready when a delay ends.
func (f *family) requeued(d details, delay time.Duration) fate {
	now := f.Clock.Now()
	if d.expired(now) {
		return expiredFate(d)
	}
	d.position, d.readyMs, d.holdMs = f.domain.highestID(), dueMs(clock.Latest(f.Clock, f.Clock.Wall()), delay), delay.Milliseconds()
	d.setTurn(f.turns)
	if delay == 0 {
		return fate{to: ready, details: &d}
	}
	return fate{to: delayed, details: &d, at: now.Add(delay)}
}

// useAttempt counts a failed attempt in the next details of a message, and reports whether it was
// the last.
func (f *family) useAttempt(m *message, d *details, why cause, reason string) (last bool) {
	d.attempts = min(d.attempts, math.MaxUint32-1) + 1
	d.cause, d.reasonBytes = why, uint16(len(reason))
	limit := f.attemptLimit(m)
	return limit > 0 && d.attempts >= limit
}

// backoff returns the delay of a queue's message that has used so many attempts.
func (f *family) backoff(q *queue, attempts uint32) time.Duration {
	delay, longest := f.backoffRange(q)
	for n := uint32(1); n < attempts && delay < longest; n++ {
		delay += min(delay, longest-delay)
	}
	return f.jitter(min(delay, longest))
}

// jitter returns whole milliseconds from half of a delay to all of it.
func (f *family) jitter(delay time.Duration) time.Duration {
	ms := delay.Milliseconds()
	return domain.Ms(ms - int64(f.token()%uint64(ms/2+1)))
}

// saveFate adds a fate to a batch, and returns it with the time of a death.
func (f *family) saveFate(batch *store.Batch, m *message, x fate) fate {
	if x.to == dead {
		m.queue.releaseKey(m)
		x.details = f.withTimeOfDeath(m, x)
	}
	m.save(batch, x.to, x.details)
	if x.reason != "" && x.details.reasonBytes > 0 && !m.erased {
		batch.Set(m.reasonKey(), []byte(x.reason))
	}
	return x
}

// withTimeOfDeath returns the details of a new dead letter. One that has expired died then, even if
// the broker was down.
func (f *family) withTimeOfDeath(m *message, x fate) *details {
	if !f.domain.CanControl() {
		return x.details
	}
	d, more := *x.details, *x.details.more()
	more.deadMs = clock.Latest(f.Clock, f.Clock.Wall()).UnixMilli()
	if x.deadOf == deadOfExpiry {
		more.deadMs = min(more.deadMs, d.sentMs(m.dueMs)+d.lifetimeMs)
	}
	d.setExtras(more)
	return &d
}

// enact moves a message to its fate. The step ends with announce.
func (f *family) enact(m *message, x fate) {
	if x.details.attempts > m.attempts {
		m.queue.noteFailure()
	}
	if x.to == ready {
		f.release(m, x.details)
		return
	}
	m.at = x.at
	f.moveWith(m, x.to, x.details)
	if x.to == dead {
		f.reportDead(m, x)
		if f.awaited(m) {
			f.answerWaiters(m, f.recordOf(m))
		}
	}
}

// decide enacts a fate that no request waits for. Its write is buffered, so a crash can forget it.
// Only a death that others in a line or a WAIT would see is synced first: the job could otherwise
// run again after them.
func (f *family) decide(m *message, x fate) {
	x = f.limitUnconfirmed(m, x)
	if f.syncsDeath(m, x) {
		changes := &settlements{}
		f.addFate(changes, m, x)
		f.Submit(changes.batch, domain.Ms(f.Limits.QueueLossWindowMs), func() { f.publishSettlements(changes) })
		return
	}
	var batch store.Batch
	f.enact(m, f.saveFate(&batch, m, x))
	f.submitBuffered(batch)
}

func (f *family) syncsDeath(m *message, x fate) bool {
	return x.to == dead && (m.lined() || f.awaited(m))
}

func (f *family) submitBuffered(batch store.Batch) {
	if len(batch) > 0 {
		f.Store.Submit(store.Change{Batch: batch, Within: store.Buffered})
	}
}
