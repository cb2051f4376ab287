package queue

import "github.com/fitzwire/fitz/broker/clock"

// A job with a group, a unique key or a concurrency limit is exclusive: its reservation keeps other
// jobs from running. The end of a session does not prove that its handler has stopped, so that
// reservation belongs to its token until it is settled or expires. This takes no write, so the
// next broker lifetime cannot know of it, and withholds all exclusive jobs for a time.

// heldExclusively reports whether a reservation belongs to its token without being kept. One that has
// outlasted its session still does when the concurrency limit is removed.
func (m *message) heldExclusively() bool {
	return m.state == stub || m.state == reserved && (m.excludesOthers() || m.orphaned())
}

// orphaned reports whether a reservation has outlasted its session without being kept.
func (m *message) orphaned() bool { return m.session == 0 && !m.kept }

// mayRunUnstored reports whether the handler of an exclusive job may be running, and only memory says so.
func (m *message) mayRunUnstored() bool {
	return !m.kept && m.heldExclusively() && !m.terms.has(awaitsKeep)
}

// hasExclusiveJobs reports whether a handler of the queue could hold up other jobs.
func (q *queue) hasExclusiveJobs() bool {
	return q.lines != nil && len(q.lines.groups)+len(q.lines.keys) > 0 ||
		q.policy().Concurrency > 0 && q.messages.Len() > 0
}

// withholds reports whether the queue's exclusive jobs wait for the handlers of an earlier lifetime.
func (q *queue) withholds() bool { return q.gate != nil && q.gate.opensAt > 0 }

// HoldGroups withholds exclusive jobs until an instant, when the handlers that an earlier lifetime
// has started are cancelled. It is called after Load and before the first request.
func (d *Domain) HoldGroups(until clock.Instant) {
	for _, f := range d.families() {
		f.Do(func() {
			for _, q := range f.queues.All {
				if q.hasExclusiveJobs() {
					q.ownGate().opensAt = until
					f.updateGate(q.gate)
					f.startReview(q) // which blocks the jobs of its lines
				}
			}
		})
	}
}

// NeedsHold reports whether the next lifetime must call HoldGroups, because an exclusive job may be
// running that the store does not know of. It is called when all sessions have ended.
func (d *Domain) NeedsHold() (needed bool) {
	for _, f := range d.families() {
		d.visitQueues(f.Number, func(q *queue) int {
			needed = needed || q.needsHold()
			return 0
		})
	}
	return needed
}

func (q *queue) needsHold() bool {
	if q.withholds() {
		return true
	}
	if q.counts[reserved]+q.counts[stub] == 0 {
		return false
	}
	for _, m := range q.messages.Scan {
		if m.mayRunUnstored() {
			return true
		}
	}
	return false
}
