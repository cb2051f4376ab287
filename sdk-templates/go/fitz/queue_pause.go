package fitz

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Pause releases the job without using an attempt, and pauses its group for all workers, as after an HTTP 429. A job
// without a group pauses its queue. The job keeps its position, running handlers continue, and a longer pause is never
// shortened. The duration is rounded up to milliseconds, and is at most a day (queue_worker_pause_ms_max).
//
// It is the delivery's outcome, and has the errors of Retry.
func (m *QueueMessage) Pause(ctx context.Context, duration time.Duration, o *PauseOptions) error {
	d, op := m.delivery, &sdk.QueueSettleOperation
	if d == nil {
		return in(op.Name, m.Route, errNotDelivered)
	}
	const longest = bounds.QueueWorkerPauseMsMax * time.Millisecond
	if duration < 0 || duration > longest {
		err := fmt.Errorf("duration must be from 0 to %v (queue_worker_pause_ms_max), not %v", longest, duration)
		return in(op.Name, d.route, invalid(err))
	}
	one := d.settlement(wire.QueueOutcomeRelease, "")
	one.Pause, one.HasPause = uint64(max((duration+time.Millisecond-1).Milliseconds(), 1)), true
	if o != nil && o.WholeQueue {
		one.PauseQueue, one.HasPauseQueue = true, true
	}
	if d.job != nil {
		return in(op.Name, d.route, d.job.consumer.settleFor(ctx, d.job, one))
	}
	return in(op.Name, d.route, d.settleReceived(ctx, one))
}

// releasePaused releases the buffered jobs that a handler's pause covers. The lock is held.
func (k *QueueConsumer) releasePaused(by *job, wholeQueue bool) {
	k.buffer = slices.DeleteFunc(k.buffer, func(j *job) bool {
		paused := j.route == by.route && (wholeQueue || by.group == "" || j.group == by.group)
		if paused {
			k.settle(j.delivery, j.unstartedRelease())
		}
		return paused
	})
}
