package throttle

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

// windowSteps limits the memory of a window at any rate. Deliveries within that fraction of a period
// are counted together until the last of them is a period old, so the rate can be that much lower.
const windowSteps = 64

// window counts the deliveries of the last period. A bucket alone would allow its size on top of the
// rate. The zero value has no limit and counts nothing.
type window struct {
	limit, total uint32
	period       time.Duration
	steps        []step // oldest first
}

// step is the deliveries between two instants.
type step struct {
	first, last clock.Instant
	count       uint32
}

func (w *window) add(now clock.Instant) {
	if w.limit == 0 {
		return
	}
	if n := len(w.steps); n == 0 || now.Sub(w.steps[n-1].first) >= w.period/windowSteps {
		w.steps = append(w.steps, step{first: now})
	}
	newest := &w.steps[len(w.steps)-1]
	newest.last = max(newest.last, now)
	newest.count++
	w.total++
}

// remove undoes the add of an instant, unless that has left the window.
func (w *window) remove(at clock.Instant) {
	for i := range w.steps {
		if s := &w.steps[i]; s.first <= at && at <= s.last && s.count > 0 {
			s.count--
			w.total--
			return
		}
	}
}

// advance forgets the deliveries that are a period old.
func (w *window) advance(now clock.Instant) {
	old := 0
	for ; old < len(w.steps) && now.Sub(w.steps[old].last) >= w.period; old++ {
		w.total -= w.steps[old].count
	}
	w.steps = slices.Delete(w.steps, 0, old)
}

// fullUntil returns when the oldest deliveries leave a window that is full, and otherwise 0.
func (w *window) fullUntil() clock.Instant {
	if w.limit == 0 || w.total < w.limit {
		return 0
	}
	return w.steps[0].last.Add(w.period)
}
