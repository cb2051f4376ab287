package backlog

import (
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
)

// This file indexes the jobs whose last run has diverged from their flow's journal. A job stays in the index
// while it runs again, so that an alert does not end with each delivery.

// trackDiverged follows a change of a job's state or details.
func (q *Queue) trackDiverged(j *Job) {
	totals := &q.backlog.totals
	switch {
	case j.Diverged() && !j.state.Removed():
		if q.diverged == nil {
			q.diverged = &Jobs{}
		}
		if _, known := q.diverged.Set(j.ID, j); !known {
			totals.Diverged++
		}
	case q.diverged != nil:
		if _, known := q.diverged.Delete(j.ID); known {
			totals.Diverged--
		}
		if q.diverged.Len() == 0 {
			q.diverged = nil
		}
	}
}

// Diverged returns the number of the queue's diverged jobs, and the oldest of them or nil.
func (q *Queue) Diverged() (count uint64, oldest *Job) {
	if q.diverged == nil {
		return 0, nil
	}
	_, oldest, _ = q.diverged.Min()
	return uint64(q.diverged.Len()), oldest
}

// EndDivergence makes a reserved or waiting job an ordinary one without a last error, and adds that to a batch. It does
// nothing unless the job is diverged.
func (j *Job) EndDivergence(batch *store.Batch) {
	if !j.Diverged() || j.erased || j.state != Reserved && !j.state.Waits() {
		return
	}
	b := j.Queue.backlog
	b.remember(j)
	if j.ReasonBytes > 0 {
		batch.Delete(rows.ReasonKey(b.family, j.ID))
	}
	j.SetDetails(batch, j.Converged())
	j.Queue.trackDiverged(j)
}
