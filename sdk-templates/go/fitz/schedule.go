package fitz

import (
	"context"
	"iter"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// ScheduleClient keeps cron definitions in the broker and receives their occurrences. Definitions are durable;
// an occurrence is live, like a notice.
type ScheduleClient struct{ client *Client }

// Schedule returns the operations on schedules.
func (c *Client) Schedule() *ScheduleClient { return &ScheduleClient{c} }

// ScheduleEntry is one definition.
type ScheduleEntry struct {
	Route   string // its identity, such as schedule://acme/ops/report/run
	Cron    string // minute, hour, day, month and weekday, in UTC (H-06)
	Payload []byte
	Single  bool // an occurrence goes to one registration that matches, instead of to all
}

func (e ScheduleEntry) onWire() wire.ScheduleEntry {
	entry := wire.ScheduleEntry{Route: e.Route, Cron: e.Cron, Payload: e.Payload}
	if e.Single {
		entry.Mode = wire.ScheduleDeliveryModeSingle
	}
	return entry
}

// Create stores a definition, in place of one with the same route.
func (s *ScheduleClient) Create(ctx context.Context, entry ScheduleEntry) error {
	create := wire.ScheduleCreateRequest(entry.onWire())
	return s.client.ask(ctx, &sdk.ScheduleCreateOperation, entry.Route, &create, &wire.ScheduleCreateReply{})
}

// CreateMany stores from 1 to schedule_batch_max definitions with different routes, all or none.
func (s *ScheduleClient) CreateMany(ctx context.Context, entries []ScheduleEntry) error {
	op, create := &sdk.ScheduleCreateBatchOperation, &wire.ScheduleCreateBatchRequest{}
	for _, entry := range entries {
		if err := sdk.ScheduleCreateOperation.Check(entry.Route); err != nil {
			return in(op.Name, entry.Route, invalid(err))
		}
		create.Entries = append(create.Entries, entry.onWire())
	}
	return s.client.ask(ctx, op, "", create, &wire.ScheduleCreateBatchReply{})
}

// Cancel removes a definition, if there is one.
func (s *ScheduleClient) Cancel(ctx context.Context, route string) error {
	cancel := &wire.ScheduleCancelRequest{Route: route}
	return s.client.ask(ctx, &sdk.ScheduleCancelOperation, route, cancel, &wire.ScheduleCancelReply{})
}

// List yields every definition in the order of routes, and asks for them page by page. It needs read access to
// schedule://**. An error is yielded once, last.
func (s *ScheduleClient) List(ctx context.Context) iter.Seq2[ScheduleEntry, error] {
	return sequence(func(yield func(ScheduleEntry) bool) error {
		op := &sdk.ScheduleListV2Operation
		for page := (&wire.ScheduleListV2Request{Limit: bounds.ScheduleListPageMax, HasLimit: true}); ; {
			var reply wire.ScheduleListV2Reply
			if err := s.client.ask(ctx, op, "", page, &reply); err != nil {
				return err
			}
			for _, e := range reply.Entries {
				if !yield(ScheduleEntry{e.Route, e.Cron, e.Payload, e.Mode == wire.ScheduleDeliveryModeSingle}) {
					return nil
				}
			}
			if !reply.HasMore {
				return nil
			}
			if !reply.HasContinuation || reply.Continuation == page.Continuation {
				return in(op.Name, "", violation("the page cursor does not advance", nil))
			}
			page.Continuation, page.HasContinuation = reply.Continuation, true
		}
	})
}

// Subscribe returns the occurrences whose routes match a selector such as schedule://acme/**, with the payload as the
// body. The subscription is restored and has gaps, like one to notices; an occurrence in a gap does not come again.
func (s *ScheduleClient) Subscribe(
	ctx context.Context, selector string, o *SubscribeOptions,
) (*NoticeSubscription, error) {
	return s.client.subscribe(ctx, &sdk.ScheduleFeed, selector, o, false)
}
