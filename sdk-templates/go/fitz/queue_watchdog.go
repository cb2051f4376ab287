package fitz

import (
	"errors"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// watchdog is the part of a consumer that notices hung handlers and a stalled process.
type watchdog struct {
	overdue    int           // handlers that still run after their timeout and its grace period
	stuckLogAt time.Duration // when a stuck consumer may be reported again
	stalledAt  time.Duration // when the last reported stall ended
}

var (
	errStillRunning       = errors.New("earlier runs of this job have not returned")
	errStuck        error = local(sdk.CodeConsumerStuck, "every handler still runs after its timeout", nil)
)

// hogsSlots reports whether overdue runs of a job's message hold half of the slots. The lock is held.
func (k *QueueConsumer) hogsSlots(j *job) bool {
	runs := 0
	for other := range k.running {
		if other.overdue && other.id == j.id && other.sentAt == j.sentAt && other.route == j.route {
			runs++
		}
	}
	return 2*runs >= k.options.Concurrency
}

// passedOver returns the outcome of a job that hogsSlots keeps from starting. It uses an attempt, as one more timeout
// would, but never the last: that is left to a consumer that starts it.
func (j *job) passedOver() wire.QueueSettlement {
	if !j.last {
		return j.settlement(wire.QueueOutcomeRetry, errStillRunning.Error())
	}
	snooze := j.settlement(wire.QueueOutcomeSnooze, "")
	snooze.Delay, snooze.HasDelay = uint64(sdk.DefaultQueueTimeoutGrace.Milliseconds()), true
	return snooze
}

// reviewStuck reports or stops a consumer whose slots are all overdue, and returns when to look again. The lock is held.
func (k *QueueConsumer) reviewStuck(now time.Duration) time.Duration {
	if k.overdue < k.options.Concurrency || k.abandoned {
		return never
	}
	if k.options.StopWhenStuck {
		k.abandoned = true
		k.fail(errStuck)
		return never
	}
	if now >= k.stuckLogAt {
		k.stuckLogAt = now + sdk.DefaultQueueStuckLogInterval
		k.alert(Event{Name: sdk.EventQueueStuck, Route: k.selector, Count: uint64(k.overdue)})
	}
	return k.stuckLogAt
}

// reviewStall cancels a handler whose reservation was lost to a stall. The lock is held.
func (k *QueueConsumer) reviewStall(j *job, now time.Duration) {
	if !j.renews() {
		return
	}
	if err := k.noteStall(j, now); err != nil {
		j.stalled = j.ctx.Err() == nil
		j.lose(err)
	}
}

// noteStall returns an error if the timer of a job's KEEP is too late to save the reservation. It then reports the
// stall, and raises the reservation of later jobs. The lock is held.
func (k *QueueConsumer) noteStall(j *job, now time.Duration) error {
	const jitter = sdk.DefaultLostMarginMin // of a timer that was due just before the deadline
	if !j.timed || now < j.keepAt+jitter || now < j.deadline && (j.kept || !j.session.isSilent(now)) {
		return nil
	}
	j.timed = false
	stall := max((now - j.timedAt).Round(time.Second), time.Second)
	err := fmt.Errorf("process stalled for %ds", stall/time.Second)
	k.reservation = max(k.reservation, min(stall*sdk.DefaultQueueStallFactor, sdk.DefaultQueueRaisedReservationMax))
	if j.timedAt >= k.stalledAt { // once for all jobs
		k.stalledAt = now
		k.alert(Event{Name: sdk.EventQueueStalled, Route: k.selector, Err: err}, "reservation", k.reservation)
	}
	return err
}
