package fitz

import (
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// removalInterval is the least time between two reports of a running reader.
const removalInterval = time.Second

// removals reports the removed records that a reader has skipped.
type removals struct {
	engine   *engine
	selector string

	mu    sync.Mutex
	count uint64        // not reported yet
	next  time.Duration // when the next report may be made
	timer Timer         // for it; nil if count is 0
}

// add reports skipped records, at once or together with others when the interval is over.
func (r *removals) add(count uint64) {
	if count == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count += count
	if left := r.next - r.engine.clock.Now(); left <= 0 {
		r.report()
	} else if r.timer == nil {
		r.timer = r.engine.clock.AfterFunc(left, func() { go r.flush() })
	}
}

// flush reports what is left. A loop that ends calls it, because the program may exit next.
func (r *removals) flush() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count > 0 {
		r.report()
	}
}

// report logs before it returns, for the same reason. The lock is held.
func (r *removals) report() {
	if r.timer != nil {
		r.timer.Stop()
	}
	c := r.engine
	c.visibleLog().Warn(sdk.EventStreamRecordsRemoved, "route", r.selector, "count", r.count)
	c.event(Event{Name: sdk.EventStreamRecordsRemoved, Route: r.selector, Count: r.count})
	r.count, r.next, r.timer = 0, c.clock.Now()+removalInterval, nil
}
