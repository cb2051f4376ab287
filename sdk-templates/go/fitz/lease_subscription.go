package fitz

import (
	"context"
	"iter"
	"runtime"

	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Subscription is a raw subscription: it yields everything that happens, and ends with *SubscriptionLost when something
// may have been missed. It is not restored. All methods may be called from any goroutine.
type Subscription[T any] struct {
	selector string
	leave    func()
	changes  chan T          // that were not read
	life     context.Context // ends behind the last change; its cause is why
	end      context.CancelCauseFunc
}

// Next returns the next change, or waits for it. After the last one it returns *SubscriptionLost, or conn.closed after
// Close. When ctx ends first its error is returned, and nothing is consumed.
func (s *Subscription[T]) Next(ctx context.Context) (change T, err error) {
	if err := ctx.Err(); err != nil {
		return change, err
	}
	if end := context.Cause(s.life); CodeOf(end) == sdk.CodeConnClosed {
		return change, end // whatever is left
	}
	select {
	case change = <-s.changes:
		return change, nil
	case <-ctx.Done():
		return change, ctx.Err()
	case <-s.life.Done():
	}
	select {
	case change = <-s.changes:
		return change, nil
	default:
		return change, context.Cause(s.life)
	}
}

// All yields changes until the subscription ends; the error comes once and last. The subscription is closed when the
// loop ends.
func (s *Subscription[T]) All(ctx context.Context) iter.Seq2[T, error] {
	return stream(ctx, s.Next, s.Close)
}

// Close ends the subscription at once. It is idempotent.
func (s *Subscription[T]) Close() error {
	s.leave()
	s.end(subscriptionClosed(s.selector))
	return nil
}

// Selector returns the text that was subscribed to.
func (s *Subscription[T]) Selector() string { return s.selector }

// LeaseChange is one change of what is held: a route was granted or became free.
type LeaseChange struct {
	Route    string
	Revision uint64      // the tenant's revision after this change, which orders changes until the broker restarts
	Held     *LeaseEntry // who holds it now; nil when it is free
}

// Subscribe yields every change of the leases that match a selector.
//
// The subscription ends with *SubscriptionLost when a change may have been missed: on a disconnect, when the broker
// ends it, when the reader is too slow. It is not restored; subscribe and list again, or use an observer, which does
// both.
func (l *LeaseClient) Subscribe(
	ctx context.Context, selector string, o *SubscribeOptions,
) (*Subscription[LeaseChange], error) {
	c, op := l.engine, &sdk.LeaseSubscribeOperation
	buffer, err := o.check(op, selector)
	if err != nil {
		return nil, err
	}
	ctx, done := c.begin(ctx, op, selector)
	sub := &Subscription[LeaseChange]{selector: selector, changes: make(chan LeaseChange, buffer)}
	sub.life, sub.end = context.WithCancelCause(context.Background())
	err = errOver
	for isUnsent(err) {
		var s *session
		if s, err = c.ready(ctx, 0, 0); err != nil {
			break
		}
		w := &watcher{unread: func() int { return len(sub.changes) }}
		sub.leave = func() { s.unwatch(selector, w) }
		w.ended = func(lost *SubscriptionLost) {
			c.event(Event{Name: sdk.EventSubscriptionLost, Route: selector, Count: lost.Dropped, Err: lost})
			sub.end(lost)
		}
		w.pushed = func(change any) {
			if len(sub.changes) > buffer/2 {
				runtime.Gosched() // a burst must not overrun a reader that only lacks a processor
			}
			select {
			case sub.changes <- change.(LeaseChange):
			default:
				if s.unwatch(selector, w) {
					w.ended(&SubscriptionLost{Selector: selector, Reason: sdk.SubscriptionLostOverflow, Dropped: 1})
				}
			}
		}
		err = s.watch(ctx, &sdk.LeaseFeed, selector, w)
	}
	done(err)
	if err != nil {
		return nil, in(op.Name, selector, err)
	}
	return sub, nil
}

func (*LeaseClient) receivers() receivers {
	return receivers{wire.TypeLeaseChanged: pushReceiver(&sdk.LeaseFeed, decodeLeaseChange)}
}

// decodeLeaseChange reads a change that was pushed.
func decodeLeaseChange(value []byte) (uint64, any, error) {
	var view wire.LeaseChangedView
	if err := view.DecodeValue(value); err != nil {
		return view.SubscriptionID, nil, err
	}
	m := view.Owned()
	change := LeaseChange{Route: m.Change.Released.Route, Revision: m.Revision}
	if m.Change.Kind == wire.LeaseChangeKindHeld {
		entry, err := leaseEntry(&m.Change.Held.Item)
		if err != nil {
			return m.SubscriptionID, nil, err
		}
		change.Route, change.Held = entry.Route, &entry
	}
	_, err := route.Lease.ParseRoute(change.Route)
	return m.SubscriptionID, change, err
}
