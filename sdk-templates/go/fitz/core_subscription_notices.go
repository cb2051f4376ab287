package fitz

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// Notice is one item of a NoticeSubscription: something that has happened on a route, or a gap.
type Notice struct {
	Route   string
	Body    []byte        // of a notice, or the payload of a schedule; a hint of KV or of a queue has none
	Backlog *QueueBacklog // of a hint of a queue, else nil
	Gap     *NoticeGap    // if it is not nil, this item is no notice, and says that notices may be missing here
	Due     time.Time     // the minute for which a schedule fired; zero for other notices
}

// QueueBacklog counts the messages of a queue at one moment.
type QueueBacklog struct {
	Ready, Delayed, Reserved uint64
}

// NoticeSubscription is a stream of notices that is restored after a reconnect, and has gaps where notices are missing.
// The hints of KV and of queues and the occurrences of schedules come as notices, too. All methods may be called from
// any goroutine.
type NoticeSubscription struct{ items subscription[Notice] }

func (c *engine) subscribe(
	ctx context.Context, feed *sdk.Feed, pattern string, o *SubscribeOptions,
) (*NoticeSubscription, error) {
	n := &NoticeSubscription{subscription[Notice]{own: ownNotice}}
	if err := n.items.open(ctx, c, feed, pattern, o); err != nil {
		return nil, err
	}
	return n, nil
}

func ownNotice(pushed any) (Notice, *NoticeGap) {
	notice := pushed.(Notice)
	notice.Body = slices.Clone(notice.Body)
	return notice, notice.Gap
}

// Next returns the next notice or gap, or waits for it. After the last notice it returns *SubscriptionLost if the
// client was closed, or the broker's error if the subscription cannot be restored. After Close it returns conn.closed.
// When ctx ends first its error is returned, and nothing is consumed.
func (n *NoticeSubscription) Next(ctx context.Context) (Notice, error) {
	notice, gap, err := n.items.next(ctx)
	notice.Gap = gap
	return notice, err
}

// All yields notices and gaps until the subscription ends; the error comes once and last. The subscription is closed
// when the loop ends.
func (n *NoticeSubscription) All(ctx context.Context) iter.Seq2[Notice, error] {
	return stream(ctx, n.Next, n.Close)
}

// Close ends the subscription at once. It is idempotent.
func (n *NoticeSubscription) Close() error { return n.items.close() }

// Pattern returns the text that was subscribed to.
func (n *NoticeSubscription) Pattern() string { return n.items.pattern }

// routed gives a push its route, which must be one of its domain.
func routed(grammar *pattern.Grammar, id uint64, text []byte, notice Notice, err error) (uint64, any, error) {
	if notice.Route = string(text); err == nil {
		_, err = grammar.ParseRoute(notice.Route)
	}
	return id, notice, err
}
