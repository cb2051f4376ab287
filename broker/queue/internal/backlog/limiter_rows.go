package backlog

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/throttle"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
)

// This file saves and loads limiters. The backlog submits no write, so it lists those whose rows are out
// of date. A listed limiter is not dropped, so its deletion cannot follow the row of a successor.

// row returns what a start needs of the limiter.
func (l *limiter) row() rows.Throttle {
	row := rows.Throttle{Path: l.queue.Route.Path(), Group: l.group, Operator: l.operator.Pause, Worker: l.worker.Pause}
	if c := l.queue.backlog.Env.Clock; l.rated && l.storesTokens() {
		left := l.bucket().FullIn(c.Now()) // before the wall clock is read, so that a delay errs on the late side
		row.FullMs = uint64(max(rows.DueMs(clock.Latest(c, c.Wall()), left), 1))
	}
	return row
}

// saveFirst lists a change that must be durable before the reply to its request.
func (l *limiter) saveFirst() {
	b := l.queue.backlog
	l.unsaved, b.urgent = true, append(b.urgent, l)
}

// saveLater lists a change that a crash may forget.
func (l *limiter) saveLater() {
	if b := l.queue.backlog; !l.unsaved {
		l.unsaved, b.deferred = true, append(b.deferred, l)
	}
}

// HasUrgent reports whether SaveUrgent has work, and HasDeferred whether SaveDeferred has.
func (b *Backlog) HasUrgent() bool   { return len(b.urgent) > 0 }
func (b *Backlog) HasDeferred() bool { return len(b.deferred) > 0 }

// SaveUrgent adds the pauses and the tokens that this step has changed to a batch, which is submitted
// next.
func (b *Backlog) SaveUrgent(batch *store.Batch) {
	b.save(batch, b.urgent)
	b.urgent = b.urgent[:0]
}

// SaveDeferred is SaveUrgent for one slice of the changes that no request waits for.
func (b *Backlog) SaveDeferred(batch *store.Batch) {
	left := max(len(b.deferred)-bounds.StorageSliceMax, 0)
	b.save(batch, b.deferred[left:])
	b.deferred = b.deferred[:left]
}

func (b *Backlog) save(batch *store.Batch, listed []*limiter) {
	for _, l := range listed {
		if !l.unsaved {
			continue
		}
		if row := l.row(); l.stored || !row.Empty() {
			row.Save(batch, b.family)
			l.stored = !row.Empty()
		}
		l.unsaved = false
		l.dropIfUnused()
	}
	clear(listed)
}

// LoadThrottle keeps a row for StartLimiters, or forgets it if it is empty. A mirror has only the rows,
// because their times are to be read with the clock of the leader.
func (b *Backlog) LoadThrottle(row rows.Throttle) {
	key := string(store.QueueThrottles.Key(b.family, row.Path, []byte(row.Group)))
	if row.Empty() {
		b.loaded.Delete(key)
	} else {
		b.loaded.Set(key, &row)
	}
}

// StartLimiters puts the loaded rows in force, after EmptyBucket. A clock that was set back lengthens no
// pause beyond its whole length, and at most empties a bucket.
//
// restoredUs is the Unix time in microseconds at which the data was restored, or 0. The backup lacks the
// deliveries that followed it, so every stored bucket counts as empty at that time.
func (b *Backlog) StartLimiters(restoredUs uint64) {
	c := b.Env.Clock
	wall, now := clock.Reached(c, c.Wall()), c.Now()
	left := func(untilMs uint64) time.Duration { return max(time.UnixMilli(int64(untilMs)).Sub(wall), -time.Hour) }
	resumed := func(p rows.Pause) pause {
		if p.UntilMs == rows.Forever {
			return pause{p, clock.Never}
		}
		return pause{p, now.Add(min(left(p.UntilMs), domain.Ms(int64(p.LengthMs))))}
	}
	refilledMs := func(tokens *throttle.Bucket) uint64 {
		if restoredUs == 0 {
			return 0
		}
		return restoredUs/1000 + uint64(tokens.FillTime().Milliseconds())
	}
	for _, q := range b.queues.All {
		if q.gate == nil {
			continue
		}
		for _, tokens := range []*throttle.Bucket{&q.gate.Bucket, &q.gate.newGroup} {
			if fullIn := left(refilledMs(tokens)); fullIn > 0 && q.storesTokens(tokens == &q.gate.newGroup) {
				tokens.Restore(fullIn, now)
				q.gate.update()
			}
		}
	}
	for _, row := range b.loaded.Scan {
		r, _ := domain.RouteOf(&route.Queue, row.Path)
		q := b.Open(r)
		l := q.ownLimiter(row.Group)
		l.operator, l.worker, l.stored = resumed(row.Operator), resumed(row.Worker), true
		if row.FullMs != 0 && l.storesTokens() {
			l.bucket().Restore(left(max(row.FullMs, refilledMs(l.bucket()))), now)
			q.gate.update()
		}
		l.update()
	}
	b.loaded.Clear()
	b.TakeReadied(func(*Queue) {})
}
