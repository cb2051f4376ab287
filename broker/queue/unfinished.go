package queue

import (
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Unfinished counts the jobs of a queue that are neither removed nor dead.
type Unfinished struct{ Jobs, Bytes int64 }

func (q *queue) unfinished() Unfinished {
	return Unfinished{q.depth() - int64(q.counts[dead]), q.bytes - q.deadBytes}
}

func (f *family) unfinished(r pattern.Route) Unfinished {
	if q, known := f.queues.Get(r.Path()); known {
		return q.unfinished()
	}
	return Unfinished{}
}

// Unfinished returns the unfinished jobs of a queue. It takes the queue lock.
func (d *Domain) Unfinished(number uint32, r pattern.Route) (u Unfinished) {
	b := d.Mailbox(number)
	b.Lock()
	defer b.Unlock()
	return b.Family.unfinished(r)
}

// roomWatch wakes a sender inside the broker that waits for jobs to finish.
type roomWatch struct {
	jobs, step int64 // unfinished when it began, and how many of them it waits for
	wake       func()
}

// checkRoom ends the watch when enough jobs have finished, or any while the workers have none left.
func (q *queue) checkRoom() {
	w := q.roomWatch
	if finished := w.jobs - q.unfinished().Jobs; finished >= w.step || finished > 0 && q.counts[ready] == 0 {
		q.roomWatch = nil
		w.wake()
	}
}

// IsPaused reports whether the policy of a queue pauses it. It takes the queue lock.
func (d *Domain) IsPaused(number uint32, r pattern.Route) bool {
	b := d.Mailbox(number)
	b.Lock()
	defer b.Unlock()
	q, known := b.Family.queues.Get(r.Path())
	return known && q.gate != nil && q.gate.state == wire.QueueGatePaused
}
