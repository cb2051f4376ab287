package fitz

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// ScheduleClient keeps cron definitions in the broker and receives their occurrences. Definitions are durable;
// an occurrence is live, like a notice.
type ScheduleClient struct{ client *Client }

// Schedule returns the operations on schedules.
func (c *Client) Schedule() *ScheduleClient { return &ScheduleClient{c} }

// Subscribe returns the occurrences whose routes match a selector such as schedule://acme/**, with the payload as the
// body. The subscription is restored and has gaps, like one to notices; an occurrence in a gap does not come again.
func (s *ScheduleClient) Subscribe(
	ctx context.Context, selector string, o *SubscribeOptions,
) (*NoticeSubscription, error) {
	return s.client.subscribe(ctx, &sdk.ScheduleFeed, selector, o, false)
}
