package fitz

import (
	"context"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// intake is the part of a consumer that reserves messages, with one TAKE in flight.
type intake struct {
	taking       bool   // a TAKE awaits its reply, or the backoff after a failed one runs
	takeFailures int    // in a row
	buffer       []*job // whose handlers have not started, oldest first

	recalled map[uint64]bool // IDs of the jobs that were cancelled since the TAKE was sent; nil if there is none
}

// terms returns what a TAKE asks for. The lock is held once the consumer runs.
func (k *QueueConsumer) terms(count int, wait time.Duration) take {
	o := ReceiveOptions{
		Count: min(count, bounds.QueueBatchMax), Wait: wait, Reservation: k.reservation, Attachments: k.options.Attachments,
	}
	return take{o, k.selector, true}
}

// nextTake returns how many messages to ask for now. If that is any, a TAKE must follow. The lock is held.
func (k *QueueConsumer) nextTake(s *session) int {
	if k.taking || s == nil || !k.takesIn(s) || len(k.unanswered) >= bounds.SDKQueueUnsettledMax {
		return 0
	}
	ahead := k.options.Prefetch
	if k.slow > 0 {
		ahead = 0
	}
	if len(k.buffer) > ahead/2 {
		return 0
	}
	count := k.freeSlots() + ahead - len(k.buffer)
	k.taking = count > 0
	return count
}

// takesIn reports whether the consumer wants messages from a session.
func (k *QueueConsumer) takesIn(s *session) bool {
	return k.serving.Err() == nil && s.staying.Err() == nil
}

// takeFirst sends the first TAKE, which does not wait. After an error the consumer ends.
func (k *QueueConsumer) takeFirst(ctx context.Context, first take) error {
	for {
		s, err := k.engine.ready(ctx, 0, 0)
		var deliveries []*delivery
		var late <-chan struct{}
		if err == nil {
			deliveries, late, err = s.take(ctx, first, k.releaseDeliveries)
		}
		if isUnsent(err) {
			continue
		}
		if err == nil {
			k.finishTake(deliveries)
			return nil
		}
		k.stop(nil)
		k.requests.Go(func() {
			k.awaitLate(s, late)
			k.finishTake(nil)
		})
		return err
	}
}

// takeMore sends a TAKE that waits. It is cancelled when the consumer stops or the session is being left.
func (k *QueueConsumer) takeMore(s *session, terms take) {
	c := k.engine
	ctx, cancel := context.WithCancel(k.serving)
	defer cancel()
	defer context.AfterFunc(s.staying, cancel)()
	deliveries, late, err := s.take(ctx, terms, k.releaseDeliveries)
	switch {
	case err == nil:
		k.takeFailures = 0
	case ctx.Err() != nil:
		k.awaitLate(s, late)
	case isUnsent(err):
	case passes(err) || CodeOf(err) == sdk.CodeQueueUnauthorized || CodeOf(err) == sdk.CodeQueueBadRequest:
		k.reportTake(err)
		_ = sleep(ctx, c.clock, c.delay(sdk.DefaultGapBackoff, k.takeFailures)) // run sees what has ended
		k.takeFailures++
	default:
		k.mu.Lock()
		k.fail(err)
		k.mu.Unlock()
	}
	k.finishTake(deliveries)
}

// reportTake reports a TAKE that will be retried. A single lost connection is not worth a log record.
func (k *QueueConsumer) reportTake(err error) {
	e := Event{Name: sdk.EventQueueRequestFailed, Route: k.selector, Err: err}
	if k.takeFailures == 0 && !meaningOf(err).fromBroker {
		k.engine.event(e)
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.alert(e)
}

// awaitLate waits for the reply to an abandoned TAKE, if there is one, so that its messages are released in order.
func (k *QueueConsumer) awaitLate(s *session, late <-chan struct{}) {
	if late != nil {
		_ = k.engine.until(s, late, k.engine.options.limits.RequestTimeout) // otherwise no reply will come
	}
}

// finishTake hands the result of a TAKE to the handlers, and allows the next TAKE.
func (k *QueueConsumer) finishTake(deliveries []*delivery) {
	now := k.engine.clock.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.taking = false
	for _, d := range deliveries {
		d.job = &job{delivery: d, consumer: k, since: now, deadline: expiry(d.reserved, d.reservation)}
		k.buffer = append(k.buffer, d.job)
	}
	k.releaseRecalled()
	k.reviewBuffer(now)
	k.dispatch()
}

// reviewBuffer releases the messages that should not wait here any longer. That includes those of an ended session,
// because the broker holds a job that excludes others until it hears of it. The lock is held.
func (k *QueueConsumer) reviewBuffer(now time.Duration) {
	k.buffer = slices.DeleteFunc(k.buffer, func(j *job) bool {
		ended := j.session.hasEnded()
		if ended {
			k.settle(j.delivery, j.unstartedRelease())
		}
		return ended
	})
	if len(k.buffer) == 0 {
		return
	}
	due := k.buffer[0].since + sdk.DefaultQueueKeepAfter
	switch {
	case !k.takesIn(k.buffer[0].session):
		k.releaseBuffer(0)
	case k.slow > 0 || now >= due:
		k.releaseBuffer(k.freeSlots())
	case len(k.buffer) > k.freeSlots():
		k.arm(due, now)
	}
}

// releaseBuffer releases the buffered messages after the first ones. The lock is held.
func (k *QueueConsumer) releaseBuffer(first int) {
	first = min(first, len(k.buffer))
	for _, j := range k.buffer[first:] {
		k.settle(j.delivery, j.unstartedRelease())
	}
	k.buffer = slices.Delete(k.buffer, first, len(k.buffer))
}

// releaseDeliveries releases messages that never reached the buffer.
func (k *QueueConsumer) releaseDeliveries(deliveries []*delivery) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, d := range deliveries {
		k.settle(d, d.unstartedRelease())
	}
	notify(k.wake)
}
