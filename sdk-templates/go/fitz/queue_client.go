package fitz

import (
	"context"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// QueueClient sends and receives messages that wait in the broker, in one queue for each route such as
// queue://acme/jobs/mail. A message is delivered at least once. Reservations and the wait of Receive are whole
// seconds, and are never rounded. The delay and expiry of a message are rounded up to milliseconds.
type QueueClient struct {
	baseService
	consumers *consumerSet
	outboxes  *outboxSet
	stale     *staleMessages // a pointer, so that the struct stays comparable
	received  *atomic.Bool   // Receive was called
}

func newQueueClient(base baseService) *QueueClient {
	return &QueueClient{
		baseService: base, consumers: newConsumerSet(base.engine), outboxes: &outboxSet{engine: base.engine},
		stale: new(staleMessages), received: new(atomic.Bool),
	}
}

func (q *QueueClient) opened(s *session) {
	q.stale.release(s)
	q.consumers.review()
}

func (q *QueueClient) ended(*session, error) { q.consumers.review() }

// Receive reserves the oldest messages of the queues that match a selector. It returns none when the wait is over.
// The caller settles each message, and extends it when the work takes longer; Consume does both. Closing the
// client frees the messages that have no outcome yet.
//
// Large bodies are fetched before Receive returns, and it returns fewer messages once they add up to 64 MiB. If one
// cannot be fetched, Receive fails, that message uses an attempt, and the others are released.
func (q *QueueClient) Receive(ctx context.Context, selector string, o *ReceiveOptions) ([]*QueueMessage, error) {
	options, err := o.complete()
	if err != nil {
		return nil, in(sdk.OpQueueReceive, selector, invalid(err))
	}
	t := take{ReceiveOptions: options, selector: selector}
	if _, err := t.request(); err != nil {
		return nil, err
	}
	q.received.Store(true)
	for {
		s, err := q.engine.ready(ctx, 0, 0)
		if err != nil {
			return nil, in(sdk.OpQueueReceive, selector, err)
		}
		deliveries, _, err := s.take(ctx, t, s.releaseMessages)
		if isUnsent(err) {
			continue
		}
		if err == nil {
			deliveries, err = s.loadBodies(ctx, deliveries, t.Reservation)
		}
		if err != nil || len(deliveries) > 0 || t.Wait <= longestWait {
			var messages []*QueueMessage
			for _, d := range deliveries {
				messages = append(messages, &d.message)
			}
			return messages, err
		}
		t.Wait -= longestWait
	}
}

// Subscribe returns a hint with route and backlog whenever a message becomes ready in a queue that matches a pattern.
// The subscription is restored and has gaps, like one to notices. A consumer does not need it.
func (q *QueueClient) Subscribe(ctx context.Context, pattern string, o *SubscribeOptions) (*NoticeSubscription, error) {
	return q.engine.subscribe(ctx, &sdk.QueueFeed, pattern, o)
}

func (q *QueueClient) receivers() receivers {
	return receivers{
		wire.TypeQueueNotify: pushReceiver(&sdk.QueueFeed, decodeQueueHint),
		wire.TypeQueueRecall: q.consumers.recall,
	}
}

func decodeQueueHint(value []byte) (uint64, any, error) {
	var view wire.QueueNotifyView
	err := view.DecodeValue(value)
	hint := Notice{Backlog: &QueueBacklog{view.Ready, view.Delayed, view.Inflight}}
	return routed(&route.Queue, view.SubscriptionID, view.ConcreteRoute, hint, err)
}
