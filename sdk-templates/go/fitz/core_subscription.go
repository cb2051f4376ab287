package fitz

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sync"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// check returns the size of the buffer, or what is wrong with the options or the selector.
func (o *SubscribeOptions) check(op *sdk.Operation, selector string) (int, error) {
	options, err := o.complete()
	err = cmp.Or(err, op.Check(selector))
	if options.NoEcho && op.Name != sdk.OpNoticeSubscribe {
		err = errors.New("NoEcho: only a subscription to notices has this option")
	}
	if err != nil {
		return 0, in(op.Name, selector, invalid(err))
	}
	return options.Buffer, nil
}

// NoticeGap describes notices that a subscription has missed.
type NoticeGap struct {
	Reason SubscriptionLostReason
	Lost   uint64 // how many, as far as known: what is published while there is no registration is not counted
}

// join returns one gap for g, which may be nil, and another. Only the count of an overflow is complete, so that any
// other reason wins.
func (g *NoticeGap) join(other NoticeGap) *NoticeGap {
	if g != nil {
		other.Lost += g.Lost
		if g.Reason != sdk.SubscriptionLostOverflow {
			other.Reason = g.Reason
		}
	}
	return &other
}

// subscription is a stream of a feed's items that is restored after a reconnect, and has gaps where items are missing.
// Each public type of such a stream wraps one.
type subscription[T any] struct {
	// own copies what the feed's decoder has read, which all watchers share, or returns the gap that it reports.
	own func(pushed any) (T, *NoticeGap)

	engine  *engine
	feed    *sdk.Feed
	pattern string
	buffer  int
	wake    chan struct{}   // holds something when there may be an item
	life    context.Context // ends behind the last item; its cause is why
	end     context.CancelCauseFunc

	mu      sync.Mutex
	dropped *NoticeGap // in front of items
	items   []itemOrGap[T]
}

// itemOrGap is one place in a subscription's buffer.
type itemOrGap[T any] struct {
	value T
	gap   *NoticeGap
}

// open subscribes, and keeps the subscription registered from then on.
func (n *subscription[T]) open(
	ctx context.Context, c *engine, feed *sdk.Feed, pattern string, o *SubscribeOptions,
) (err error) {
	op := feed.Subscribe
	ctx, done := c.begin(ctx, op, pattern)
	defer func() { done(err) }()
	n.engine, n.feed, n.pattern, n.wake = c, feed, pattern, make(chan struct{}, 1)
	if n.buffer, err = o.check(op, pattern); err != nil {
		return err
	}
	n.life, n.end = context.WithCancelCause(context.Background())
	var hold func(context.Context) *SubscriptionLost
	for err = errOver; isUnsent(err); {
		var s *session
		if s, err = c.ready(ctx, 0, 0); err == nil {
			hold, err = n.register(ctx, s, nil)
		}
	}
	if err == nil && !c.background(func() { n.end(n.keep(hold)) }) {
		n.end(n.keep(hold)) // a drain has ended with the reply: the request has succeeded, and the stream ends at once
	}
	return in(op.Name, pattern, err)
}

// register subscribes in one session; the gap, if any, comes in front of its items. hold returns why that
// registration has ended, or leaves it and returns nil when its context ends.
func (n *subscription[T]) register(
	ctx context.Context, s *session, gap *NoticeGap,
) (hold func(context.Context) *SubscriptionLost, err error) {
	ended := make(chan *SubscriptionLost, 1)
	w := &watcher{unread: n.unread, ended: func(lost *SubscriptionLost) { ended <- lost }}
	w.pushed = func(pushed any) {
		value, gap := n.own(pushed)
		n.add(itemOrGap[T]{value, gap})
	}
	if gap != nil {
		w.began = func() { n.add(itemOrGap[T]{gap: gap}) }
	}
	return func(ctx context.Context) *SubscriptionLost {
		select {
		case lost := <-ended:
			return lost
		case <-ctx.Done():
			s.unwatch(n.pattern, w)
			return nil
		}
	}, s.watch(ctx, n.feed, n.pattern, w)
}

// keep registers again whenever the registration ends (N-15). It returns why the stream ends.
func (n *subscription[T]) keep(hold func(context.Context) *SubscriptionLost) error {
	c := n.engine
	ctx, cancel := context.WithCancel(c.life)
	defer cancel()
	defer context.AfterFunc(n.life, cancel)()
	for attempts := 0; ; {
		since := c.clock.Now()
		lost := hold(ctx)
		if lost == nil {
			return c.lostToClose(n.pattern)
		}
		if c.clock.Now()-since >= sdk.DefaultGapBackoffReset {
			attempts = 0
		}
		for err := error(lost); err != nil; attempts++ {
			if attempts > 0 && sleep(ctx, c.clock, c.delay(sdk.DefaultGapBackoff, attempts-1)) != nil {
				return c.lostToClose(n.pattern)
			}
			s := c.awaitSession(ctx)
			if s == nil {
				return c.lostToClose(n.pattern)
			}
			hold, err = n.register(ctx, s, &NoticeGap{lost.Reason, lost.Dropped})
			if CodeOf(err) == sdk.CodeConnUnsupported {
				return err
			}
			if e := meaningOf(err); e.fromBroker && e.Retry == sdk.RetryNever && ClassOf(err) != sdk.ClassUnauthorized {
				return err
			}
		}
	}
}

// add keeps an item for the reader, in place of the oldest when the buffer is full.
func (n *subscription[T]) add(item itemOrGap[T]) {
	n.mu.Lock()
	if len(n.items) == n.buffer {
		gap := NoticeGap{sdk.SubscriptionLostOverflow, 1}
		if oldest := n.shift(); oldest.gap != nil {
			gap = *oldest.gap
		}
		n.dropped = n.dropped.join(gap)
	}
	n.items = append(n.items, item)
	behind := len(n.items) > n.buffer/2 && n.dropped == nil
	n.mu.Unlock()
	notify(n.wake)
	if behind {
		runtime.Gosched() // a burst must not overrun a reader that only lacks a processor
	}
}

// shift takes the oldest item. The lock is held.
func (n *subscription[T]) shift() (item itemOrGap[T]) {
	item, n.items[0], n.items = n.items[0], item, n.items[1:]
	return item
}

func (n *subscription[T]) unread() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.items)
}

func (n *subscription[T]) take() (item itemOrGap[T], ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.items) == 0 {
		return item, false
	}
	if item.gap, n.dropped = n.dropped, nil; item.gap == nil {
		item = n.shift()
	}
	if len(n.items) > 0 {
		notify(n.wake) // for another reader
	}
	if gap := item.gap; gap != nil {
		n.engine.event(Event{Name: sdk.EventSubscriptionLost, Route: n.pattern, Count: gap.Lost,
			Err: &SubscriptionLost{Selector: n.pattern, Reason: gap.Reason, Dropped: gap.Lost}})
	}
	return item, true
}

// next returns the next item or gap, as NoticeSubscription.Next documents it.
func (n *subscription[T]) next(ctx context.Context) (none T, _ *NoticeGap, _ error) {
	for ctx.Err() == nil {
		end := context.Cause(n.life)
		if end != nil && CodeOf(end) == sdk.CodeConnClosed {
			return none, nil, end // whatever is left
		}
		if item, ok := n.take(); ok {
			return item.value, item.gap, nil
		}
		if end != nil {
			return none, nil, end
		}
		select {
		case <-n.wake:
		case <-n.life.Done():
		case <-ctx.Done():
		}
	}
	notify(n.wake) // this call may have taken it from another reader
	return none, nil, ctx.Err()
}

// close ends the subscription at once.
func (n *subscription[T]) close() error {
	n.end(subscriptionClosed(n.pattern))
	return nil
}

// lostToClose returns the error of a subscription that ends with its client.
func (c *engine) lostToClose(selector string) error {
	return &SubscriptionLost{Selector: selector, Reason: sdk.SubscriptionLostClientClosed, Err: c.closeError()}
}

func subscriptionClosed(selector string) error {
	return in(sdk.OpSubscription, selector, local(sdk.CodeConnClosed, "the subscription was closed", nil))
}
