package fitz

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// SubscribeOptions says how to subscribe. Nil and zero fields mean the defaults.
type SubscribeOptions struct {
	// Buffer is how many items are kept for the reader, at most 65,536; a larger value is clamped. One more item ends a
	// subscription to leases, and drops the oldest of any other.
	Buffer int
}

// complete fills in the defaults.
func (o *SubscribeOptions) complete() SubscribeOptions {
	out := *cmp.Or(o, &SubscribeOptions{})
	out.Buffer = min(cmp.Or(out.Buffer, sdk.DefaultSubscriptionBuffer), 1<<16)
	return out
}

// check returns the size of the buffer, or what is wrong with it or with the selector.
func (o *SubscribeOptions) check(op *sdk.Operation, selector string) (int, error) {
	buffer, err := o.complete().Buffer, op.Check(selector)
	if buffer < 0 {
		err = errors.New("buffer: out of range")
	}
	if err != nil {
		return 0, in(op.Name, selector, invalid(err))
	}
	return buffer, nil
}

// Notice is one item of a NoticeSubscription: something that has happened on a route, or a gap.
type Notice struct {
	Route   string
	Body    []byte        // of a notice, or the payload of a schedule; a hint of KV or of a queue has none
	Backlog *QueueBacklog // of a hint of a queue, else nil
	Gap     *NoticeGap    // not nil: this is no notice, but the place where some are or may be missing
	Due     time.Time     // the minute for which a schedule fired; zero for other notices and from a 0.1.0 broker
}

// QueueBacklog counts the messages of a queue at one moment.
type QueueBacklog struct {
	Ready, Delayed, Reserved uint64
}

// NoticeGap describes notices that a subscription has missed (N-14).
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

// NoticeSubscription is a stream of notices that is restored after a reconnect, and has gaps where notices are missing.
// The hints of KV and of queues and the occurrences of schedules come as notices, too. All methods may be called from
// any goroutine.
type NoticeSubscription struct {
	engine  *engine
	feed    *sdk.Feed
	pattern string
	buffer  int
	merged  bool            // one unread item stands for all behind it: it only means to read again
	wake    chan struct{}   // holds something when there may be an item
	life    context.Context // ends behind the last item; its cause is why
	end     context.CancelCauseFunc

	mu      sync.Mutex
	dropped *NoticeGap // in front of items
	items   []Notice
}

func (c *engine) subscribe(
	ctx context.Context, feed *sdk.Feed, pattern string, o *SubscribeOptions, merged bool,
) (_ *NoticeSubscription, err error) {
	op := feed.Subscribe
	ctx, done := c.begin(ctx, op, pattern)
	defer func() { done(err) }()
	sub := &NoticeSubscription{engine: c, feed: feed, pattern: pattern, merged: merged, wake: make(chan struct{}, 1)}
	if sub.buffer, err = o.check(op, pattern); err != nil {
		return nil, err
	}
	sub.life, sub.end = context.WithCancelCause(context.Background())
	var hold func(context.Context) *SubscriptionLost
	for err = errOver; isUnsent(err); {
		var s *session
		if s, err = c.ready(ctx, 0, 0); err == nil {
			hold, err = sub.register(ctx, s, nil)
		}
	}
	if err == nil && !c.background(func() { sub.end(sub.keep(hold)) }) {
		err = errClosed
	}
	if err != nil {
		return nil, in(op.Name, pattern, err)
	}
	return sub, nil
}

// register subscribes in one session; the gap, if any, comes in front of its notices. hold returns why that
// registration has ended, or leaves it and returns nil when its context ends.
func (n *NoticeSubscription) register(
	ctx context.Context, s *session, gap *NoticeGap,
) (hold func(context.Context) *SubscriptionLost, err error) {
	ended := make(chan *SubscriptionLost, 1)
	w := &watcher{unread: n.unread, ended: func(lost *SubscriptionLost) { ended <- lost }}
	w.pushed = func(item any) {
		notice := item.(Notice)
		notice.Body = slices.Clone(notice.Body)
		n.add(notice)
	}
	if gap != nil {
		w.began = func() { n.add(Notice{Gap: gap}) }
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
func (n *NoticeSubscription) keep(hold func(context.Context) *SubscriptionLost) error {
	c := n.engine
	ctx, cancel := context.WithCancel(c.life)
	defer cancel()
	defer context.AfterFunc(n.life, cancel)()
	closed := &SubscriptionLost{Selector: n.pattern, Reason: sdk.SubscriptionLostClientClosed, Err: errClosed}
	for attempts := 0; ; {
		since := c.clock.Now()
		lost := hold(ctx)
		if lost == nil {
			return closed
		}
		if c.clock.Now()-since >= sdk.DefaultGapBackoffReset {
			attempts = 0
		}
		for err := error(lost); err != nil; attempts++ {
			if attempts > 0 && sleep(ctx, c.clock, c.delay(sdk.DefaultGapBackoff, attempts-1)) != nil {
				return closed
			}
			s := c.awaitSession(ctx)
			if s == nil {
				return closed
			}
			hold, err = n.register(ctx, s, &NoticeGap{lost.Reason, lost.Dropped})
			if e := meaningOf(err); e.fromBroker && e.Retry == sdk.RetryNever && ClassOf(err) != sdk.ClassUnauthorized {
				return err
			}
		}
	}
}

// add keeps an item for the reader, in place of the oldest when the buffer is full.
func (n *NoticeSubscription) add(item Notice) {
	n.mu.Lock()
	if n.merged && len(n.items) > 0 {
		n.mu.Unlock()
		return
	}
	if len(n.items) == n.buffer {
		gap := NoticeGap{sdk.SubscriptionLostOverflow, 1}
		if oldest := n.shift(); oldest.Gap != nil {
			gap = *oldest.Gap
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
func (n *NoticeSubscription) shift() (item Notice) {
	item, n.items[0], n.items = n.items[0], item, n.items[1:]
	return item
}

func (n *NoticeSubscription) unread() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.items)
}

func (n *NoticeSubscription) take() (item Notice, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.items) == 0 {
		return item, false
	}
	if item.Gap, n.dropped = n.dropped, nil; item.Gap == nil {
		item = n.shift()
	}
	if len(n.items) > 0 {
		notify(n.wake) // for another reader
	}
	if gap := item.Gap; gap != nil {
		n.engine.event(Event{Name: sdk.EventSubscriptionLost, Route: n.pattern, Count: gap.Lost,
			Err: &SubscriptionLost{Selector: n.pattern, Reason: gap.Reason, Dropped: gap.Lost}})
	}
	return item, true
}

// Next returns the next notice or gap, or waits for it. Behind the last one it returns *SubscriptionLost when the
// client was closed, or the refusal that keeps the subscription from coming back; after Close, conn.closed. When ctx
// ends first its error is returned, and nothing is consumed.
func (n *NoticeSubscription) Next(ctx context.Context) (Notice, error) {
	for ctx.Err() == nil {
		end := context.Cause(n.life)
		if end != nil && CodeOf(end) == sdk.CodeConnClosed {
			return Notice{}, end // whatever is left
		}
		if item, ok := n.take(); ok {
			return item, nil
		}
		if end != nil {
			return Notice{}, end
		}
		select {
		case <-n.wake:
		case <-n.life.Done():
		case <-ctx.Done():
		}
	}
	notify(n.wake) // this call may have taken it from another reader
	return Notice{}, ctx.Err()
}

// All yields notices and gaps until the subscription ends; the error comes once and last. The subscription is closed
// when the loop ends.
func (n *NoticeSubscription) All(ctx context.Context) iter.Seq2[Notice, error] {
	return stream(ctx, n.Next, n.Close)
}

// Close ends the subscription at once. It is idempotent.
func (n *NoticeSubscription) Close() error {
	n.end(subscriptionClosed(n.pattern))
	return nil
}

// Pattern returns the text that was subscribed to.
func (n *NoticeSubscription) Pattern() string { return n.pattern }

// routed gives a push its route, which must be one of its domain.
func routed(grammar *pattern.Grammar, id uint64, text []byte, notice Notice, err error) (uint64, any, error) {
	if notice.Route = string(text); err == nil {
		_, err = grammar.ParseRoute(notice.Route)
	}
	return id, notice, err
}

func subscriptionClosed(selector string) error {
	return in(sdk.OpSubscription, selector, local(sdk.CodeConnClosed, "the subscription was closed", nil))
}
