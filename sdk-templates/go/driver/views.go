package driver

import (
	"context"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// entry is one lease of a listing, a change or an inventory.
func entry(e fitz.LeaseEntry) result {
	out := fields(e.LeaseFields)
	maps.Copy(out, result{
		"route": e.Route, "owner_id": e.OwnerID, "holder_incarnation": e.HolderIncarnation, "renewals": e.Renewals,
		"acquired_at": e.AcquiredAt.Format(time.RFC3339Nano), "expires_in_ms": e.Remaining.Milliseconds(),
	})
	return out
}

func entries(all iter.Seq[fitz.LeaseEntry]) []result {
	out := []result{}
	for e := range all {
		out = append(out, entry(e))
	}
	return out
}

// listing is a listing that is read page by page.
type listing struct {
	leases   *fitz.LeaseClient
	selector string
	options  fitz.ListOptions // of its beginning
	next     fitz.Cursor
	over     bool // the last page was read
}

func openList(_ context.Context, c *call, x *fitz.Client) (result, error) {
	l := &listing{leases: x.Lease(), selector: c.Args.Selector, options: fitz.ListOptions{PageSize: c.Args.PageSize}}
	if c.Args.CursorOf != "" {
		c.mu.Lock()
		other, ok := c.handles[c.Args.CursorOf].(*listing)
		c.mu.Unlock()
		if !ok {
			return nil, mistake("there is no such listing: %q", c.Args.CursorOf)
		}
		l.options.Cursor, l.next = other.next, other.next
	}
	c.keep(l)
	return nil, nil
}

func nextPage(ctx context.Context, _ *call, l *listing) (result, error) {
	if l.over {
		return result{"items": []result{}, "ended": true}, nil
	}
	options := fitz.ListOptions{PageSize: l.options.PageSize, Cursor: l.next}
	var page fitz.Page[fitz.LeaseEntry]
	var err error
	for page, err = range l.leases.List(l.selector, &options).Pages(ctx) {
		break
	}
	if err != nil {
		return nil, err
	}
	l.next, l.over = page.Cursor, page.Cursor.IsZero()
	return result{"items": entries(slices.Values(page.Items)), "has_next": !l.over}, nil
}

// collect reads a listing of its own from the beginning to the end.
func collect(ctx context.Context, _ *call, l *listing) (result, error) {
	var all []fitz.LeaseEntry
	for e, err := range l.leases.List(l.selector, &l.options).All(ctx) {
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	return result{"items": entries(slices.Values(all))}, nil
}

// stream is a subscription, or a loop over the changes of an observer.
type stream struct {
	start func() // lets the driver read
	stop  context.CancelFunc
	items chan result // that were read ahead
	err   error       // behind them

	reader *fitz.StreamReader // if it reads records

	mu   sync.Mutex
	left []result // of a read that was cancelled
}

// openStream reads items until they end. Then ended is called, unless the stream was closed.
func openStream[T any](
	c *call, ahead int, items func(context.Context) iter.Seq2[T, error], write func(T) result, ended func(error),
) *stream {
	ctx, stop := context.WithCancel(c.context)
	started := make(chan struct{})
	s := &stream{start: sync.OnceFunc(func() { close(started) }), stop: stop, items: make(chan result, ahead)}
	c.keep(s)
	c.group.Go(func() {
		defer stop()
		defer close(s.items)
		select {
		case <-started:
		case <-ctx.Done():
		}
		for item, err := range items(ctx) {
			if err != nil {
				s.err = err
				if ctx.Err() == nil {
					ended(err)
				}
				return
			}
			select {
			case s.items <- write(item):
			case <-ctx.Done():
				return
			}
		}
	})
	return s
}

// read returns n items, or fewer when the stream ends before; 0 takes those that are there. Behind the last one comes
// the error of the stream.
func (s *stream) read(ctx context.Context, n *int, key string) (result, error) {
	s.start()
	s.mu.Lock()
	defer s.mu.Unlock()
	want, open := 1, true
	if n != nil {
		want = *n
	}
	for open && len(s.left) < max(want, 1) {
		var item result
		select {
		case item, open = <-s.items:
		default:
			if want == 0 {
				return s.take(key), nil
			}
			select {
			case item, open = <-s.items:
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		if open {
			s.left = append(s.left, item)
		}
	}
	out := s.take(key)
	if !open && len(out[key].([]result)) == 0 {
		out["ended"] = true
		return out, s.err
	}
	return out, nil
}

func reading(key string) func(context.Context, *call, *stream) (result, error) {
	return func(ctx context.Context, c *call, s *stream) (result, error) { return s.read(ctx, c.Args.N, key) }
}

func (s *stream) take(key string) result {
	taken := s.left
	s.left = nil
	return result{key: append([]result{}, taken...)}
}

func closeStream(_ context.Context, _ *call, s *stream) (result, error) {
	s.stop()
	return nil, nil
}

// subscriptionAhead is how many changes of a subscription are read ahead, so that a runner that reads none has them
// lost to no overflow.
const subscriptionAhead = 1 << 12

func openSubscription(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	sub, err := x.Lease().Subscribe(ctx, c.Args.Selector, c.options.(*fitz.SubscribeOptions))
	if err != nil {
		return nil, err
	}
	readSubscription(c, sub.All, func(change fitz.LeaseChange) result {
		out := result{"route": change.Route, "revision": change.Revision}
		if change.Held != nil {
			out["held"] = entry(*change.Held)
		}
		return out
	})
	return nil, nil
}

func readSubscription[T any](c *call, items func(context.Context) iter.Seq2[T, error], write func(T) result) *stream {
	s := openStream(c, subscriptionAhead, items, write, func(err error) { c.emit(c.As, "sub.ended", describe(err)) })
	if !c.Args.Paused {
		s.start()
	}
	return s
}

func openObserver(_ context.Context, c *call, x *fitz.Client) (result, error) {
	o, err := x.Lease().Observe(c.Args.Selector, c.options.(*fitz.ObserveOptions))
	if err != nil {
		return nil, err
	}
	c.keep(o)
	c.group.Go(func() { // reports every state behind the first one, until the observer has ended
		last := result{"state": fitz.ObserverStarting}
		for s := range o.StatusChanges(context.Background()) {
			now := result{"state": s.State}
			if s.Reason != "" {
				now["reason"] = s.Reason
			}
			if !maps.Equal(now, last) {
				c.emit(c.As, "observer.state", now)
			}
			last = now
		}
	})
	return nil, nil
}

func snapshot(_ context.Context, _ *call, o *fitz.InventoryObserver) (result, error) {
	i, ok := o.Snapshot()
	if !ok {
		return result{"synced": false}, nil
	}
	out := inventory(i)
	out["synced"] = true
	return out, nil
}

func inventory(i *fitz.Inventory) result {
	routes := []string{}
	for e := range i.All() {
		routes = append(routes, e.Route)
	}
	return result{
		"version": i.Version, "lifetime": i.BrokerLifetime, "stale": i.Stale, "taken_at_ms": i.TakenAt.UnixMilli(),
		"routes": routes, "items": entries(i.All()),
	}
}

func observerStatus(_ context.Context, _ *call, o *fitz.InventoryObserver) (result, error) {
	s := o.Status()
	out := result{
		"state": s.State, "synced": s.Synced, "refreshing": s.Refreshing, "generation": s.Generation,
		"lifetime": s.BrokerLifetime,
		"passes":   s.Passes, "drift_found": s.DriftFound, "notifications": s.Notifications, "dropped": s.Dropped,
	}
	if s.Reason != "" {
		out["reason"] = s.Reason
	}
	if !s.LastSyncAt.IsZero() {
		out["last_sync_at_ms"] = s.LastSyncAt.UnixMilli()
	}
	if s.LastError != nil {
		out["last_error"] = describe(s.LastError)
	}
	return out, nil
}

// openChanges answers when the loop has begun, so that it misses nothing of what comes next.
func openChanges(ctx context.Context, c *call, o *fitz.InventoryObserver) (result, error) {
	begun, begin := context.WithCancel(ctx)
	defer begin()
	openStream(c, 1, func(ctx context.Context) iter.Seq2[fitz.InventoryChange, error] {
		return o.Changes(looped{ctx, begin})
	}, change, func(error) { begin() }).start()
	<-begun.Done()
	return nil, ctx.Err()
}

// looped is the context of a loop. It reports when the loop looks at it first.
type looped struct {
	context.Context
	begin func()
}

// Err is part of context.Context.
func (l looped) Err() error {
	l.begin()
	return l.Context.Err()
}

func change(c fitz.InventoryChange) result {
	out := result{"kind": c.Kind}
	switch c.Kind {
	case fitz.InventoryReset:
		out["snapshot"] = inventory(c.Inventory)
	case fitz.InventoryStale:
		out["reason"] = c.Reason
	}
	if c.Before.Route != "" {
		out["route"], out["before"] = c.Before.Route, entry(c.Before)
	}
	if c.After.Route != "" {
		out["route"], out["after"] = c.After.Route, entry(c.After)
	}
	return out
}
