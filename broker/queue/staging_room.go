package queue

import (
	"errors"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// This file has what a stream consumer needs to share its window between groups, and to keep a
// small one when its queue is full.

// Occupancy describes the jobs of a queue, with those that were added.
type Occupancy struct {
	Unfinished
	// Fronts counts the unfinished jobs that wait behind no other, and at least one for each group.
	Fronts      int64
	DeadLetters int64
	// GroupWidth is how many jobs of a group may run at once.
	GroupWidth int64
}

// Occupancy returns the occupancy of a queue.
func (s *Staging) Occupancy(r pattern.Route) Occupancy {
	o := Occupancy{Unfinished: s.Unfinished(r), GroupWidth: 1}
	if q := s.mailbox.Family.jobs.Queue(r.Path()); q != nil {
		o.Fronts = max(o.Jobs-int64(q.Count(backlog.Blocked)), int64(q.Groups()))
		o.DeadLetters = int64(q.Count(backlog.Dead))
		o.GroupWidth = max(int64(q.Policy().GroupConcurrency), 1)
	}
	return o
}

// GroupSize returns how many jobs a group has that are due. One that has ended counts until that is
// durable.
func (s *Staging) GroupSize(r pattern.Route, group string) int64 {
	return int64(s.mailbox.Family.jobs.Queue(r.Path()).GroupSize(group))
}

// AddBeyondLimits is AddFirst without the limits on queues and their jobs. The caller
// has a limit of its own.
func (s *Staging) AddBeyondLimits(batch *store.Batch, r pattern.Route, jobs []Job) (added int, err error) {
	f := s.mailbox.Family
	if len(jobs) == 0 {
		return 0, nil
	}
	if f.Paused() {
		return 0, errFanout
	}
	var p plan
	for i := range jobs {
		if rejection := p.checkOptions(f, &jobs[i]); rejection != nil {
			return 0, errors.New(rejection.Text)
		}
	}
	s.sent = append(s.sent, writeSend(f, batch, r, jobs, dedup.Use{}))
	return len(jobs), nil
}

var errFanout = errors.New("storage_fanout_jobs_max is reached")
