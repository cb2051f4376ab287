package queue

import (
	"math"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has a job's clock: the broker's time, plus what a test has skipped of the job's waits.

// clockOf returns the Unix time in milliseconds on a job's clock.
func (f *family) clockOf(j *backlog.Job) int64 {
	return f.Clock.Wall().UnixMilli() + int64(j.Extras().Stored().Skipped)
}

// applyUntil replaces a wait's time on the job's clock with the timeout that is left.
func (f *family) applyUntil(j *backlog.Job, req *wire.QueueAwaitStepRequestView) *domain.Rejection {
	if !req.HasUntil {
		return nil
	}
	switch left := max(int64(min(req.Until, math.MaxInt64))-f.clockOf(j), 0); {
	case req.HasTimeout:
		return badRequest("until cannot be combined with a timeout")
	case left > bounds.QueueFlowWaitMsMax:
		return badRequest("until must be at most a hundred years (queue_flow_wait_ms_max) ahead")
	default:
		req.Timeout, req.HasTimeout = uint64(left), true
		return nil
	}
}

// msUntilDue returns how long a job's delay, or the timeout of the step for which it is suspended, still lasts.
func (f *family) msUntilDue(j *backlog.Job) int64 {
	switch step := f.Flows.Node(j.ID).Step(j.Awaits()); {
	case j.State() == backlog.Delayed:
		return msUntil(f.Clock, uint64(j.LastDueMs()))
	case j.State() == backlog.Suspended && step != nil:
		if state, _ := step.State(f.Clock.Now()); state == wire.QueueStepStateOpen {
			return msUntil(f.Clock, uint64(step.DeadlineMs))
		}
	}
	return 0
}

// advanceClock moves the clock of a waiting job forward, unless the time is not positive.
func advanceClock(batch *store.Batch, j *backlog.Job, ms int64) {
	if ms > 0 {
		j.SetDetails(batch, j.Marked(func(s *wire.QueueStoredJob) { s.Skipped += uint64(ms) }))
	}
}
