package disk

import (
	"sync"
	"time"
)

// Pebble merges each drain into the next level at once, which frees deleted data soon and keeps reads fast. But with
// many busy routes every such compaction rewrites that whole level. So while writes fill one generation after another,
// compactions wait, and then merge several drains together.

// A deferral ends with deferredDrains drains, after deferralMax, or when nothing is written for deferralPause.
const (
	deferredDrains = 4
	deferralMax    = 20 * time.Second
	deferralPause  = 100 * time.Millisecond
)

// deferral decides whether compactions wait. It is safe for concurrent use, and never calls Pebble.
type deferral struct {
	mu             sync.Mutex
	drainsLeft     int // 0 while compactions may run
	began, written time.Time
	compactions    int // that are running
	forGood        bool
}

func (d *deferral) update(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change()
}

func (d *deferral) noteWrite()                 { d.update(func() { d.written = time.Now() }) }
func (d *deferral) noteDrained()               { d.update(func() { d.drainsLeft = max(d.drainsLeft-1, 0) }) }
func (d *deferral) countCompactions(delta int) { d.update(func() { d.compactions += delta }) }

// begin starts a deferral, unless the compactions after the last one are still running or have not had time to start.
func (d *deferral) begin() {
	d.update(func() {
		if d.drainsLeft == 0 && d.compactions == 0 && d.began.IsZero() {
			d.drainsLeft, d.began = deferredDrains, time.Now()
		}
	})
}

// beginForGood lets no further compaction start, because closing Pebble would wait for it.
func (d *deferral) beginForGood() { d.update(func() { d.forGood = true }) }

// end lets compactions run. It reports whether the scheduler has yet to learn that.
func (d *deferral) end() (waiting bool) {
	d.update(func() { d.drainsLeft, waiting = 0, !d.began.IsZero() })
	return waiting
}

// active answers the scheduler.
func (d *deferral) active() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.drainsLeft == 0 || time.Since(d.began) >= deferralMax || time.Since(d.written) >= deferralPause {
		d.drainsLeft, d.began = 0, time.Time{}
	}
	return d.drainsLeft > 0 || d.forGood
}
