package fitz

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// QueueMessage is one delivery of a message that this client has reserved. Without an outcome (Complete, Commit, Retry,
// Reject, Snooze, Pause, a suspension of its flow, or the result of a handler), the message is redelivered when its
// reservation ends.
type QueueMessage struct {
	ID        uint64 // the same in every delivery, and never that of another message
	Route     string
	Body      []byte
	Attempt   uint32            // counts from 1, across all consumers and broker restarts
	SentAt    time.Time         // when the broker accepted the message
	Headers   map[string]string // empty if it was sent without any
	LastError string            // why the previous attempt failed; empty if none has

	// MaxAttempts is the Attempt whose failure makes the message a dead letter. It is 0 if there is no limit.
	MaxAttempts uint32

	// Group is the job's group. Like Unique and Priority, it is the zero value if the job has none.
	Group string
	// Unique is the job's unique key.
	Unique string
	// Priority is the job's priority.
	Priority int32

	// Attachment is nil unless the message has one, which needs the option Attachments. Read it with Client.Download
	// before the message is completed.
	Attachment *Attachment

	delivery *delivery
}

// delivery is a reservation. It has its own copy of what identifies the message, because programs may change theirs.
type delivery struct {
	message QueueMessage

	session           *session
	route, group      string
	unique            string
	id, token, sentAt uint64
	attempt           uint32
	reserved          time.Duration // the reservation began no earlier
	reservation       time.Duration // that its TAKE asked for
	bodyAbsent        bool
	keepFirst         bool // it is a last attempt, which must be kept before its handler starts
	last              bool // the message has a limit of attempts, and this is the last
	files             payloads

	result    atomic.Pointer[[]byte] // the last one of SetResult
	resultErr atomic.Pointer[error]  // why the last result could not be set or stored

	job                *job        // nil after Receive
	settled, completed atomic.Bool // after Receive: by SETTLE or COMMIT, by COMPLETE
	givenUp            atomic.Bool // after Receive: a later session releases it
}

var (
	errConsumed error = local(sdk.CodeConfigInvalid, "the consumer extends the reservation", nil)
	errSettled  error = local(sdk.CodeHandleStale, "the delivery already has an outcome", nil)
	errNotHeld  error = local(sdk.CodeHandleStale, "the reservation has ended", nil)
)

// ReservationToken identifies this delivery's reservation for QueueClient.AwaitStep, which a program that uses Receive
// calls. A handler uses Flow instead. It returns 0 for a message that does not come from Receive or Consume.
func (m *QueueMessage) ReservationToken() uint64 {
	if m.delivery == nil {
		return 0
	}
	return m.delivery.token
}

// Extend lets the reservation expire after a time from now on, which may be shorter than before: a message that is
// extended and forgotten is delivered again after that time. In a later session it fails with handle.stale, and in a
// handler with config.invalid.
func (m *QueueMessage) Extend(ctx context.Context, reservation time.Duration) error {
	d, op := m.delivery, &sdk.QueueExtendOperation
	if d.job != nil {
		return in(op.Name, d.route, errConsumed)
	}
	secs, err := sdk.Units[uint64]("reservation", reservation, secondMs)
	if err != nil {
		return in(op.Name, d.route, invalid(err))
	}
	extend := &wire.QueueExtendRequest{Route: d.route, MessageID: d.id, Token: d.token, Reservation: secs}
	return d.session.engine.askVia(ctx, d.session, op, d.route, extend, &wire.QueueExtendReply{})
}

// Complete removes the message permanently, and sends the result of SetResult. After Receive, it fails with
// handle.stale in a later session.
//
// In a handler it confirms that the work is finished, and replaces the handler's result. It works even if the handler
// is cancelled or overdue, and then waits for the broker at most for the request timeout.
func (m *QueueMessage) Complete(ctx context.Context) error {
	d, op := m.delivery, &sdk.QueueCompleteOperation
	if err := d.prepareCompletion(); err != nil {
		return in(op.Name, d.route, err)
	}
	completion, err := d.completion(ctx)
	if err != nil {
		return in(op.Name, d.route, err)
	}
	if d.job != nil {
		return in(op.Name, d.route, d.job.consumer.settleFor(ctx, d.job, completion))
	}
	if d.result.Load() != nil { // COMPLETE cannot carry it
		return in(op.Name, d.route, d.settleReceived(ctx, completion))
	}
	if d.settled.Load() {
		return in(op.Name, d.route, errSettled)
	}
	complete := &wire.QueueCompleteRequest{Route: d.route, MessageID: d.id, Token: d.token}
	err = d.session.engine.askVia(ctx, d.session, op, d.route, complete, &wire.QueueCompleteReply{})
	if err == nil {
		d.completed.Store(true)
	} else {
		d.releaseIfStale()
	}
	return err
}

// Retry uses up this attempt, and returns once that is durable. The message is redelivered after a delay, with the
// reason as its LastError, or becomes a dead letter if this was its last attempt. A reason is cut to 1024 bytes
// (queue_reason_bytes_max).
//
// Retry, Reject and Snooze fail with handle.stale if the reservation has ended or the delivery already has an outcome.
// In a handler they replace the handler's result, and the consumer delivers the outcome even if ctx ends.
func (m *QueueMessage) Retry(ctx context.Context, reason string, o *RetryOptions) error {
	options, err := o.complete()
	if err != nil {
		return in(sdk.QueueSettleOperation.Name, m.Route, invalid(err))
	}
	return m.delivery.settle(ctx, wire.QueueOutcomeRetry, reason, options)
}

// Reject makes the message a dead letter with a reason, and returns once that is durable. See Retry for its errors.
func (m *QueueMessage) Reject(ctx context.Context, reason string) error {
	return m.delivery.settle(ctx, wire.QueueOutcomeReject, reason, RetryOptions{})
}

// Snooze redelivers the message after a delay without using an attempt, and returns once that is durable. The delay is
// rounded up to milliseconds. See Retry for its errors.
func (m *QueueMessage) Snooze(ctx context.Context, delay time.Duration) error {
	return m.delivery.settle(ctx, wire.QueueOutcomeSnooze, "", RetryOptions{Delay: delay})
}

// settle sends an outcome that the program chose.
func (d *delivery) settle(ctx context.Context, outcome wire.QueueOutcome, reason string, o RetryOptions) error {
	op, delay := &sdk.QueueSettleOperation, o.Delay
	const longest = bounds.QueueRetryDelayMsMax * time.Millisecond
	if delay < 0 || delay > longest {
		return in(op.Name, d.route, invalid(fmt.Errorf("delay must be from 0 to %v, not %v", longest, delay)))
	}
	one := d.settlement(outcome, reason)
	one.Delay = uint64((delay + time.Millisecond - 1).Milliseconds())
	one.HasDelay = delay > 0 || outcome == wire.QueueOutcomeSnooze
	one.Undecodable, one.HasUndecodable = o.Undecodable, o.Undecodable
	if d.job != nil {
		one = d.job.consumer.diagnose(sdk.FailureOf(ctx)).addTo(one)
		return in(op.Name, d.route, d.job.consumer.settleFor(ctx, d.job, one))
	}
	return in(op.Name, d.route, d.settleReceived(ctx, one))
}

// settleReceived sends the outcome of a delivery that Receive has returned.
func (d *delivery) settleReceived(ctx context.Context, one wire.QueueSettlement) error {
	if d.completed.Load() || d.settled.Swap(true) {
		return errSettled
	}
	var reply wire.QueueSettleReply
	request := &wire.QueueSettleRequest{Route: d.route, Settlements: []wire.QueueSettlement{one}}
	if err := d.session.engine.askVia(ctx, d.session, &sdk.QueueSettleOperation, d.route, request, &reply); err != nil {
		d.settled.Store(false) // SETTLE is safe to resend
		d.releaseIfStale()
		return err
	}
	if len(reply.Stale) > 0 {
		return errNotHeld
	}
	return nil
}

// hasOutcome reports whether it is too late for the program to choose an outcome. The one that a consumer has sent for
// an overdue handler does not count. The consumer's lock is held, if there is a consumer.
func (d *delivery) hasOutcome() bool {
	if j := d.job; j != nil {
		return j.decided && !j.imposed || j.blockedBy != nil
	}
	return d.settled.Load() || d.completed.Load()
}

// settlement returns the wire form of an outcome, with the reason as valid UTF-8 within its limit. Only a completion
// has the result.
func (d *delivery) settlement(outcome wire.QueueOutcome, reason string) wire.QueueSettlement {
	reason = fitText(reason, bounds.QueueReasonBytesMax)
	one := wire.QueueSettlement{
		MessageID: d.id, Token: d.token, SentAt: d.sentAt, Outcome: outcome, Reason: reason, HasReason: reason != "",
	}
	if result := d.result.Load(); result != nil && outcome == wire.QueueOutcomeComplete {
		one.Result, one.HasResult = *result, true
	}
	return one
}

// fitText returns text as valid UTF-8 of at most limit bytes, cut at a character boundary.
func fitText(text string, limit int) string {
	text = strings.ToValidUTF8(text, string(utf8.RuneError))
	if len(text) <= limit {
		return text
	}
	for !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit]
}
