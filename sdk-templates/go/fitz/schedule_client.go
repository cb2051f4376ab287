package fitz

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// ScheduleClient keeps cron definitions in the broker and receives their occurrences. Definitions are durable;
// an occurrence is live, like a notice.
type ScheduleClient struct{ baseService }

// Subscribe returns the occurrences whose routes match a selector such as schedule://acme/**, with the payload as the
// body. The subscription is restored and has gaps, like one to notices; an occurrence in a gap is not redelivered.
func (s *ScheduleClient) Subscribe(
	ctx context.Context, selector string, o *SubscribeOptions,
) (*NoticeSubscription, error) {
	return s.engine.subscribe(ctx, &sdk.ScheduleFeed, selector, o)
}

func (*ScheduleClient) receivers() receivers {
	return receivers{
		wire.TypeScheduleNotify: pushReceiver(&sdk.ScheduleFeed, decodeOccurrence),
		wire.TypeScheduleDue:    pushReceiver(&sdk.ScheduleFeed, decodeDue),
	}
}

func decodeOccurrence(value []byte) (uint64, any, error) {
	var view wire.ScheduleNotifyView
	err := view.DecodeValue(value)
	return routed(&route.Schedule, view.SubscriptionID, view.ConcreteRoute, Notice{Body: view.Payload}, err)
}

func decodeDue(value []byte) (uint64, any, error) {
	var view wire.ScheduleDueView
	err := view.DecodeValue(value)
	occurrence := Notice{Body: view.Payload, Due: decodeInstant(view.DueAt)}
	return routed(&route.Schedule, view.SubscriptionID, view.ConcreteRoute, occurrence, err)
}
