// Package outbox takes the endings of a family's jobs to their streams (queue-endings.md).
//
// A job ends under the queue lock, which follows the stream lock, and its stream may have an open
// append session. So the batch that ends a job only stores the ending as a row. A second batch deletes
// that row, and either appends its record or counts it as a gap. Whichever batches a crash keeps, each
// ending is in exactly one of those three places.
//
// Memory has a few counters for each queue with pending endings or gaps. The family lock protects them.
package outbox

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

// warnEvery is the least time between two log lines about a family's gaps, or about its wait for room.
const warnEvery = time.Minute

// Env is what an outbox works with.
type Env struct {
	Family  *domain.Base
	Wheel   *timer.Wheel
	Metrics *metrics.Queue
	Streams domain.Appender
	// HasStream reports whether the policy of a queue still names a stream. Only such a queue keeps
	// its gaps, so the limit of queues also limits those rows.
	HasStream func(path string) bool
}

// Outbox has the pending endings and the gaps of one family.
type Outbox struct {
	env     Env
	relays  map[string]*relay // by the path of a queue with pending endings
	gaps    map[string]rows.Gaps
	pending int64
	room    roomWait
	// dropping is how many pending endings the relays are about to drop because of queue_pending_endings_max. Many relays
	// read their pages at once, so without it each would drop the family's whole excess.
	dropping int64
	// unused is above the number of every row. A new relay starts there, and so reads past no deleted rows.
	unused uint64
	warnAt clock.Instant // from when the next gap is logged
}

// New returns an empty outbox.
func New(env Env) *Outbox {
	o := &Outbox{env: env, relays: map[string]*relay{}, gaps: map[string]rows.Gaps{}}
	o.room.outbox = o
	return o
}

// Add adds an ending to the batch that ends its job. The caller submits that before it releases the lock.
func (o *Outbox) Add(batch *store.Batch, path string, e *rows.Ending) {
	r := o.relayOf(path, o.unused)
	batch.Set(r.key(r.next), e.Encode())
	if lacksError(e) {
		r.copyError(r.next, *e)
	}
	r.count(r.next)
}

// Load adds a stored row of an ending or of gaps, and reports whether it is valid. Rows come in key order.
func (o *Outbox) Load(t store.Table, k store.Key, value []byte) (valid bool) {
	if t == store.QueueEndingGaps {
		o.gaps[k.Name], valid = rows.DecodeGaps(k, value)
		return valid
	}
	if _, valid = rows.DecodeEnding(k, value); valid {
		number, _ := k.Number()
		o.relayOf(k.Name, number).count(number)
	}
	return valid
}

// relayOf returns the relay of a queue. A new one begins at a number, and is due at once.
func (o *Outbox) relayOf(path string, first uint64) *relay {
	r := o.relays[path]
	if r == nil {
		r = &relay{outbox: o, path: path, first: first, readable: first, next: first, givesUp: clock.Never}
		o.relays[path] = r
		o.env.Wheel.Set(r, 0)
	}
	return r
}

// Len returns the number of the family's pending endings.
func (o *Outbox) Len() int64 { return o.pending }

// Pending returns the number of a queue's pending endings.
func (o *Outbox) Pending(path string) uint64 {
	if r := o.relays[path]; r != nil {
		return uint64(r.pending)
	}
	return 0
}

// Gaps returns the gaps of a queue.
func (o *Outbox) Gaps(path string) rows.Gaps { return o.gaps[path] }

// ForgetGaps adds the reset of a queue's gaps to a batch.
func (o *Outbox) ForgetGaps(batch *store.Batch, path string) {
	if o.gaps[path].Count > 0 {
		delete(o.gaps, path)
		rows.Gaps{}.Save(batch, o.env.Family.Number, path)
	}
}

// drop submits the deletions of endings together with their count as gaps.
func (o *Outbox) drop(path string, deletions store.Batch, cause string) {
	f, count := o.env.Family, len(deletions)
	if o.env.HasStream(path) {
		g := rows.Gaps{Count: o.gaps[path].Count + uint64(count), AtMs: uint64(f.Clock.Wall().UnixMilli()), Cause: cause}
		o.gaps[path] = g
		g.Save(&deletions, f.Number, path)
	}
	f.Store.Submit(store.Change{Batch: deletions})
	o.env.Metrics.EndingGapsTotal.Add(float64(count))
	if now := f.Clock.Now(); now >= o.warnAt {
		o.warnAt = now.Add(warnEvery)
		f.Then(func() {
			f.Log.Warn("endings of jobs are missing from their stream",
				"family", f.Number, "route", "queue://"+path, "count", count, "reason", cause)
		})
	}
}
