package fitz

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// QueueClient sends and receives messages that wait in the broker, in one queue for each route such as
// queue://acme/jobs/mail. A message is delivered at least once. Times are whole seconds, and are never rounded.
type QueueClient struct{ client *Client }

// Queue returns the operations on queues.
func (c *Client) Queue() *QueueClient { return &QueueClient{c} }

// secondMs is the unit of the times of queues.
const secondMs = int(time.Second / time.Millisecond)

// QueueMessage is a message that this client has reserved. Unless it is completed, it is delivered again when its
// reservation expires or the session ends.
type QueueMessage struct {
	ID    uint64 // the same in every delivery, and never that of another message
	Route string
	Body  []byte

	session  *session
	token    uint64
	sent     time.Duration // of the request that set the expiry, for a consumer
	consumed bool          // a consumer extends and completes it
}

// ReceiveOptions are the options of Receive. Nil and zero fields mean the defaults.
type ReceiveOptions struct {
	Count       int           // at most so many messages, up to queue_batch_max; 0: one
	Wait        time.Duration // for the first message; 0: none
	Reservation time.Duration // after which the messages are delivered again
}

// complete returns the options with the defaults filled in.
func (o *ReceiveOptions) complete() ReceiveOptions {
	o = cmp.Or(o, &ReceiveOptions{})
	return ReceiveOptions{cmp.Or(o.Count, 1), o.Wait, cmp.Or(o.Reservation, sdk.DefaultQueueReservation)}
}

// longestWait is how long one RESERVE can wait.
const longestWait = bounds.QueueWaitSecsMax * time.Second

// request returns one RESERVE, or what is wrong with the options or the selector.
func (o ReceiveOptions) request(selector string) (*request, error) {
	op := &sdk.QueueReserveOperation
	reservation, err := sdk.Units[uint64]("reservation", o.Reservation, secondMs)
	wait, other := sdk.Units[uint64]("wait", o.Wait, secondMs)
	if o.Count < 1 || o.Count > bounds.QueueBatchMax {
		err = errors.New("number of messages: out of range")
	}
	if err = cmp.Or(err, other); err != nil {
		return nil, in(op.Name, selector, invalid(err))
	}
	value, err := encode(op, selector, &wire.QueueReserveRequest{
		Selector: selector, Reservation: reservation, Batch: uint32(o.Count), HasBatch: true,
		Wait: min(wait, bounds.QueueWaitSecsMax), HasWait: true,
	})
	return &request{typ: op.Type, value: value, wait: min(o.Wait, longestWait)}, err
}

// Receive reserves the oldest messages of the queues that match a selector. It returns none when the wait is over.
// The caller completes each message, and extends it when the work takes longer; Consume does both.
func (q *QueueClient) Receive(ctx context.Context, selector string, o *ReceiveOptions) ([]*QueueMessage, error) {
	terms := o.complete()
	if _, err := terms.request(selector); err != nil {
		return nil, err
	}
	for {
		s, err := q.client.ready(ctx, 0, 0)
		if err != nil {
			return nil, in(sdk.OpQueueReceive, selector, err)
		}
		messages, err := s.reserve(ctx, selector, terms)
		if isUnsent(err) {
			continue
		}
		if err != nil || len(messages) > 0 || terms.Wait <= longestWait {
			return messages, err
		}
		terms.Wait -= longestWait
	}
}

// reserve sends one RESERVE. Messages that come when it was given up are given back.
func (s *session) reserve(ctx context.Context, selector string, o ReceiveOptions) (_ []*QueueMessage, err error) {
	ctx, done := s.client.begin(ctx, &sdk.QueueReserveOperation, selector)
	defer func() { done(err) }()
	r, err := o.request(selector)
	if err != nil {
		return nil, err
	}
	reply := &reserved{session: s, selector: selector, count: o.Count, sent: s.client.clock.Now()}
	r.arrived = func(value []byte, late bool) {
		if late && reply.DecodeValue(value) == nil {
			for _, m := range reply.messages {
				m.giveBack()
			}
		}
	}
	if err := s.exchange(ctx, r, reply); err != nil {
		return nil, in(sdk.OpQueueReceive, selector, err)
	}
	return reply.messages, nil
}

// reserved is the reply of a RESERVE, in the layout that its selector asks for.
type reserved struct {
	session  *session
	selector string
	count    int
	sent     time.Duration
	messages []*QueueMessage
}

// DecodeValue implements sdk.Reply.
func (r *reserved) DecodeValue(value []byte) (err error) {
	var plain wire.QueueReserveReply
	var routed wire.QueueReserveRoutedReply
	if strings.Contains(r.selector, "*") {
		err = routed.DecodeValue(value)
	} else {
		err = plain.DecodeValue(value)
	}
	add := func(route string, id, token uint64, body []byte) {
		m := &QueueMessage{ID: id, Route: route, Body: body, session: r.session, token: token, sent: r.sent}
		r.messages = append(r.messages, m)
	}
	for _, m := range plain.Messages {
		add(r.selector, m.MessageID, m.Token, m.Body)
	}
	for _, m := range routed.Messages {
		add(m.ConcreteRoute, m.MessageID, m.Token, m.Body)
	}
	if len(r.messages) > r.count {
		return errors.New("more messages than were asked for")
	}
	return err
}

var errConsumed error = local(sdk.CodeConfigInvalid, "the consumer extends and completes the message", nil)

// Extend lets the reservation expire after a time from now on, which may be shorter than before: a message that is
// extended and forgotten is delivered again after that time. In a later session it fails with handle.stale.
func (m *QueueMessage) Extend(ctx context.Context, reservation time.Duration) error {
	if m.consumed {
		return in(sdk.OpQueueExtend, m.Route, errConsumed)
	}
	return m.extend(ctx, reservation)
}

func (m *QueueMessage) extend(ctx context.Context, reservation time.Duration) error {
	op := &sdk.QueueExtendOperation
	secs, err := sdk.Units[uint64]("reservation", reservation, secondMs)
	if err != nil {
		return in(op.Name, m.Route, invalid(err))
	}
	return m.session.client.askVia(ctx, m.session, op, m.Route, m.extension(secs), &wire.QueueExtendReply{})
}

func (m *QueueMessage) extension(secs uint64) *wire.QueueExtendRequest {
	return &wire.QueueExtendRequest{Route: m.Route, MessageID: m.ID, Token: m.token, Reservation: secs}
}

// giveBack ends the reservation as soon as the wire allows, and does not wait.
func (m *QueueMessage) giveBack() {
	m.session.insist(step{typ: wire.TypeQueueExtend, message: m.extension(1)}, 0)
}

// Complete removes the message for good. In a later session it fails with handle.stale.
func (m *QueueMessage) Complete(ctx context.Context) error {
	if m.consumed {
		return in(sdk.OpQueueComplete, m.Route, errConsumed)
	}
	return m.complete(ctx)
}

func (m *QueueMessage) complete(ctx context.Context) error {
	op := &sdk.QueueCompleteOperation
	complete := &wire.QueueCompleteRequest{Route: m.Route, MessageID: m.ID, Token: m.token}
	return m.session.client.askVia(ctx, m.session, op, m.Route, complete, &wire.QueueCompleteReply{})
}

// QueueBacklog counts the messages of a queue at one moment.
type QueueBacklog struct {
	Ready, Delayed, Reserved uint64
}

// Subscribe returns a hint with route and backlog whenever a message becomes ready in a queue that matches a pattern.
// The subscription is restored and has gaps, like one to notices. A consumer does not need it.
func (q *QueueClient) Subscribe(ctx context.Context, pattern string, o *SubscribeOptions) (*NoticeSubscription, error) {
	return q.client.subscribe(ctx, &sdk.QueueFeed, pattern, o, false)
}
