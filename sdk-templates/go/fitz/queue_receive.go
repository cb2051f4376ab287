package fitz

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// longestWait is how long one TAKE can wait.
const longestWait = bounds.QueueWaitSecsMax * time.Second

// takeOperation is TAKE under the name that errors and spans have for reserving messages.
var takeOperation = func() *sdk.Operation {
	op := sdk.QueueTakeOperation
	op.Name = sdk.OpQueueReceive
	return &op
}()

// take is what a TAKE asks for.
type take struct {
	ReceiveOptions
	selector string
	settles  bool // every reservation will end with SETTLE, as a consumer's does
}

// request returns one TAKE, or what is wrong with the selector.
func (t take) request() (*request, error) {
	value, err := encode(takeOperation, t.selector, &wire.QueueTakeRequest{
		Selector: t.selector, Reservation: seconds(t.Reservation), Batch: uint32(t.Count),
		Wait: min(seconds(t.Wait), bounds.QueueWaitSecsMax), Settles: t.settles,
		Attachments: t.Attachments, HasAttachments: t.Attachments,
	})
	return &request{typ: takeOperation.Type, value: value, wait: min(t.Wait, longestWait)}, err
}

// take sends one TAKE, and reads the bodies that its reply leaves out. It passes reservations that it cannot return to
// release, which must not wait. If the request was abandoned, late is closed after its reply was handled so.
func (s *session) take(
	ctx context.Context, t take, release func([]*delivery),
) (taken []*delivery, late <-chan struct{}, err error) {
	received := s.engine.counted(0)
	ctx, done := s.engine.beginMoving(ctx, takeOperation, t.selector, received)
	defer func() {
		if received != nil && !t.settles {
			received.count = len(taken)
			for _, d := range taken {
				received.headers = append(received.headers, d.message.Headers)
				received.routes = append(received.routes, d.route)
			}
		}
		err = in(takeOperation.Name, t.selector, err)
		done(err)
	}()
	r, err := t.request()
	if err != nil {
		return nil, nil, err
	}
	reply, answered := &takeReply{take: t, session: s, sentAs: r}, make(chan struct{})
	r.arrived = func(value []byte, late bool) {
		if late && reply.DecodeValue(value) == nil {
			release(reply.deliveries)
		}
		close(answered)
	}
	if err := s.exchange(ctx, r, reply); err != nil {
		if r.late {
			late = answered
		}
		return nil, late, err
	}
	whole, err := s.readBodies(ctx, reply.deliveries)
	if err != nil {
		release(reply.deliveries)
	}
	return whole, nil, err
}

// readBodies fills in absent bodies, and returns the deliveries without those whose message is gone.
func (s *session) readBodies(ctx context.Context, deliveries []*delivery) ([]*delivery, error) {
	whole := make([]*delivery, 0, len(deliveries))
	for _, d := range deliveries {
		if d.bodyAbsent {
			var reply wire.QueueReadBodyReply
			read := &wire.QueueReadBodyRequest{Route: d.route, MessageID: d.id}
			err := s.engine.ask(ctx, &sdk.QueueReadBodyOperation, d.route, read, &reply)
			if CodeOf(err) == sdk.CodeQueueMessageNotFound { // an earlier holder has completed it
				continue
			}
			if err != nil {
				return nil, err
			}
			d.message.Body, d.files.body = reply.Body, payloadsOf(reply.Files, 0).body
		}
		whole = append(whole, d)
	}
	return whole, nil
}

// unstartedRelease returns the release of a message that the program has not seen, which returns its token to the
// queue's rate.
func (d *delivery) unstartedRelease() wire.QueueSettlement {
	one := d.settlement(wire.QueueOutcomeRelease, "")
	one.Unstarted, one.HasUnstarted = true, true
	return one
}

// releaseMessages makes messages that the program has not seen ready again in the background, without using an attempt.
func (s *session) releaseMessages(deliveries []*delivery) {
	s.postReleases(deliveries, (*delivery).unstartedRelease)
}

// postReleases sends a release for each message in the background, or leaves them to a later session.
func (s *session) postReleases(deliveries []*delivery, release func(*delivery) wire.QueueSettlement) {
	if s.hasEnded() {
		releaseLater(s.engine, deliveries)
		return
	}
	var outcomes []*outcome
	for _, d := range deliveries {
		outcomes = append(outcomes, &outcome{route: d.route, settlement: release(d)})
	}
	for _, b := range batchOutcomes(outcomes, s.valueMax()) {
		s.insist(step{typ: wire.TypeQueueSettle, message: b.request()}, 0)
	}
}

// takeReply is the reply of a TAKE.
type takeReply struct {
	take
	session    *session
	sentAs     *request
	deliveries []*delivery
}

// DecodeValue implements sdk.Reply.
func (t *takeReply) DecodeValue(value []byte) error {
	var reply wire.QueueTakeReply
	if err := reply.DecodeValue(value); err != nil {
		return err
	}
	if len(reply.Deliveries) > t.Count {
		return errors.New("more messages than were asked for")
	}
	reserved := t.sentAs.sent + min(sdk.Time(reply.Waited, 1), never/4)
	t.deliveries = make([]*delivery, len(reply.Deliveries))
	for i, one := range reply.Deliveries {
		d := &delivery{
			session: t.session, route: cmp.Or(one.ConcreteRoute, t.selector), id: one.MessageID, token: one.Token,
			sentAt: one.SentAt, attempt: one.Attempt, reserved: reserved, reservation: t.Reservation,
			keepFirst: one.KeepFirst, files: payloadsOf(reply.Files, i), group: one.Group, unique: one.Unique,
			last: one.HasMaxAttempts && one.Attempt >= one.MaxAttempts,
		}
		d.bodyAbsent = !one.HasBody && d.files.body == nil
		d.message = QueueMessage{
			ID: d.id, Route: d.route, Body: one.Body, Attempt: one.Attempt, SentAt: decodeInstant(one.SentAt),
			Headers:   decodePairs(one.Headers, func(h wire.QueueHeader) (string, string) { return h.Key, h.Value }),
			LastError: one.LastError, MaxAttempts: one.MaxAttempts, Attachment: d.files.attachment, delivery: d,
			Group: one.Group, Unique: one.Unique, Priority: one.Priority,
		}
		t.deliveries[i] = d
	}
	return nil
}
