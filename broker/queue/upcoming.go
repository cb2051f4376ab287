package queue

import (
	"cmp"
	"math"
	"time"
)

// Timers of the same time fire in any order, and deadlines that come from the wall clock differ a
// little. So a job of a group lets those go first that are due no later than itself, or it would
// overtake them.

// dueTolerance is how far ahead of its own timer a job may be made due for that. A larger
// difference comes from a step of the wall clock.
const dueTolerance = 50 * time.Millisecond

func dueBefore(a, b *message) bool {
	return cmp.Or(cmp.Compare(a.more().group, b.more().group), cmp.Compare(a.dueMs, b.dueMs),
		cmp.Compare(a.id, b.id)) < 0
}

// trackUpcoming follows a job that is about to get a state and details.
func (t *lineTable) trackUpcoming(m *message, to state, d *details) {
	switch {
	case m.more().group == "":
	case to == delayed && d.position == 0:
		t.upcoming.Set(m)
	case m.state == delayed:
		t.upcoming.Delete(m)
	}
}

// overdueBefore returns a job of the message's group that is due no later but still delayed, or
// nil.
func (f *family) overdueBefore(m *message) (earlier *message) {
	if m.more().group == "" || m.queue.lines.upcoming.Len() == 0 {
		return nil
	}
	m.queue.lines.upcoming.Ascend(&message{details: m.details, dueMs: math.MinInt64}, func(first *message) bool {
		if dueBefore(first, m) && first.at <= f.Clock.Now().Add(dueTolerance) {
			earlier = first
		}
		return false
	})
	return earlier
}

// endDelay makes a delayed message ready, or first one that it must not overtake. Its timer then
// fires again.
func (f *family) endDelay(m *message) {
	if earlier := f.overdueBefore(m); earlier != nil {
		f.wheel.Add(m)
		m = earlier
	}
	f.release(m, f.afterDelay(m.details))
}

// releaseSent makes a message ready that was sent without a delay, or whose delay is already over.
func (f *family) releaseSent(m *message) {
	for earlier := f.overdueBefore(m); earlier != nil; earlier = f.overdueBefore(m) {
		f.release(earlier, earlier.details)
	}
	f.release(m, m.details)
}
