package fitz

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// LeaseClient is the operations on leases of one client. All methods may be called from any goroutine.
type LeaseClient struct {
	baseService
	acquiring atomic.Int64  // acquires that are under way or wait in a line
	observers sync.Map      // *InventoryObserver of those that live
	listings  chan struct{} // holds something for every listing of an observer (OB-29)

	mu sync.Mutex
	// who waits for a key that is held or asked for; closed in turn, first in first out
	lines map[leaseKey][]chan struct{}
}

func newLeaseClient(base baseService) *LeaseClient {
	return &LeaseClient{
		baseService: base, lines: map[leaseKey][]chan struct{}{},
		listings: make(chan struct{}, bounds.SDKListParallelMax),
	}
}

func (c *engine) leaseClient() *LeaseClient { return serviceOf[*LeaseClient](c) }

// leaseKey is what can be held once in a engine: a route by an owner (L-99).
type leaseKey struct{ route, owner string }

// AcquireOptions says how to acquire. Nil and zero fields mean the defaults.
type AcquireOptions struct {
	OwnerID string // logical owner; the default is that of the client
	// Wait is how long to wait while another owner holds the lease, in whole seconds. The default is
	// DefaultAcquireWait.
	Wait        time.Duration
	ManualRenew bool // do not renew: the lease ends with its ttl unless Extend is called
}

// Acquire takes the lease of a concrete route, and waits in a queue while another owner holds it. The ttl is the life
// of the lease when it is not renewed, in whole seconds. When ctx ends its error is returned at once, and no lease
// stays held.
//
// Within one client a route can be held once by an owner. A second Acquire of it waits until the first lease is
// released or lost. A wait above lease_wait_secs_max is served by asking again, which keeps the position in the wait
// queue.
func (l *LeaseClient) Acquire(ctx context.Context, route string, ttl time.Duration, o *AcquireOptions) (*Lease, error) {
	return l.acquire(ctx, route, ttl, o.complete().Wait, o)
}

// complete fills in the defaults.
func (o *AcquireOptions) complete() AcquireOptions {
	out := *cmp.Or(o, &AcquireOptions{})
	out.Wait = cmp.Or(out.Wait, sdk.DefaultAcquireWait)
	return out
}

// TryAcquire is Acquire without waiting. False: another owner holds the lease, or this client does.
func (l *LeaseClient) TryAcquire(
	ctx context.Context, route string, ttl time.Duration, o *AcquireOptions,
) (*Lease, bool, error) {
	lease, err := l.acquire(ctx, route, ttl, 0, o)
	if CodeOf(err) == sdk.CodeLeaseHeld {
		return nil, false, nil
	}
	return lease, err == nil, err
}

// Run acquires the lease, calls fn with a context that ends when the lease does, and releases the lease when fn has
// returned. It returns the error of fn, unless that only says that the context has ended because the lease was lost;
// then, and when fn has none, it returns *LeaseLost if the lease was lost.
//
// Client.Drain and Client.Close cancel fn with that loss, and keep renewing until it has returned or their time is up.
// From then on, Run fails with conn.closed and does not call fn. When the broker shuts down gracefully, the client
// cancels fn too, and keeps its session until fn has returned.
func (l *LeaseClient) Run(
	ctx context.Context, route string, ttl time.Duration, o *AcquireOptions, fn func(context.Context, *Lease) error,
) error {
	asked, wait := l.engine.clock.Now(), o.complete().Wait
	for left := wait; !l.engine.holders().isStopping(); left = max(wait-(l.engine.clock.Now()-asked).Truncate(time.Second), 0) {
		lease, err := l.acquire(ctx, route, ttl, left, o)
		if err != nil {
			return err
		}
		if called, err := lease.run(ctx, fn); called {
			return err
		}
	}
	return in(sdk.OpLeaseAcquire, route, l.engine.closeError())
}

// run calls fn unless a shutdown or a GOAWAY has cancelled the holders, and then releases the lease.
func (x *Lease) run(ctx context.Context, fn func(context.Context, *Lease) error) (called bool, err error) {
	defer func() { _ = x.Release(context.WithoutCancel(ctx)) }() // also when fn panics; a failure is an event
	working, end, began := x.scope(ctx, x.Route(), functionHolder)
	defer end()
	if !began {
		return false, nil
	}
	err = fn(working, x)
	over := x.Err()
	if over == nil || over == ErrReleased {
		return true, err
	}
	if err == nil || errors.Is(err, over) || errors.Is(err, context.Canceled) && context.Cause(working) == over {
		return true, over
	}
	return true, err
}

func checkTTL(ttl time.Duration) error {
	if ttl < time.Second || ttl > bounds.LeaseTTLSecsMax*time.Second || ttl%time.Second != 0 { // L-102
		return fmt.Errorf("ttl must be whole seconds from 1 s to %v, not %v", bounds.LeaseTTLSecsMax*time.Second, ttl)
	}
	return nil
}

func seconds(d time.Duration) uint64 { return uint64(d / time.Second) }

func (l *LeaseClient) acquire(
	ctx context.Context, route string, ttl, wait time.Duration, o *AcquireOptions,
) (lease *Lease, err error) {
	op := &sdk.LeaseAcquireOperation
	a := acquire{LeaseClient: l, key: leaseKey{route, l.engine.options.owner}, ttl: ttl, wait: wait,
		began: l.engine.clock.Now()}
	if o != nil {
		a.manual = o.ManualRenew
		if o.OwnerID != "" {
			a.key.owner = o.OwnerID
		}
	}
	err = errors.Join(op.Check(route), checkOwner(a.key.owner), checkTTL(ttl))
	if wait < 0 || wait%time.Second != 0 {
		err = errors.Join(err, fmt.Errorf("wait must be whole seconds, at least 0, not %v", wait))
	}
	if err != nil {
		return nil, in(op.Name, route, invalid(err))
	}
	l.acquiring.Add(1)
	defer l.acquiring.Add(-1)
	ctx, done := l.engine.begin(ctx, op, route)
	defer func() { done(err) }()
	if err := l.enter(ctx, a.key, wait); err != nil {
		return nil, in(op.Name, route, err)
	}
	if lease, err = a.run(ctx); err != nil {
		l.leave(a.key)
		return nil, in(op.Name, route, err)
	}
	return lease, nil
}

// enter takes a key, or waits until it is free in this client.
func (l *LeaseClient) enter(ctx context.Context, key leaseKey, wait time.Duration) error {
	l.mu.Lock()
	line, taken := l.lines[key]
	var err error
	switch {
	case !taken:
		l.lines[key] = nil
	case wait == 0:
		err = ownRefusal(wire.CodeLeaseHeld, "this client holds the lease or waits for it")
	case len(line) >= l.engine.options.limits.Queue:
		err = local(sdk.CodeRequestOverload, "too many waiters for this lease", nil)
	}
	if !taken || err != nil {
		l.mu.Unlock()
		return err
	}
	turn := make(chan struct{})
	l.lines[key] = append(line, turn)
	l.mu.Unlock()
	over, stop := after(l.engine.clock, wait)
	defer stop()
	select {
	case <-turn:
		return nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-over:
		err = ownRefusal(wire.CodeLeaseTimeout, "the wait timed out")
	case <-l.engine.life.Done():
		err = l.engine.closeError()
	}
	l.mu.Lock()
	place := slices.Index(l.lines[key], turn)
	if place >= 0 {
		l.lines[key] = slices.Delete(l.lines[key], place, place+1)
	}
	l.mu.Unlock()
	if place < 0 { // the turn came meanwhile
		l.leave(key)
	}
	return err
}

// leave gives a key to the next in its line.
func (l *LeaseClient) leave(key leaseKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	line := l.lines[key]
	if len(line) == 0 {
		delete(l.lines, key)
		return
	}
	close(line[0])
	l.lines[key] = slices.Delete(line, 0, 1)
}

// acquire is one acquire that has its key.
type acquire struct {
	*LeaseClient
	key    leaseKey
	ttl    time.Duration
	wait   time.Duration
	manual bool
	began  time.Duration
}

// run asks until there is a lease or a refusal. A wait that is longer than one request may ask for is served by asking
// again, which keeps the position in the wait queue (L-101).
func (a *acquire) run(ctx context.Context) (*Lease, error) {
	c := a.engine
	left := a.wait // in whole seconds
	for useless := 0; ; {
		s, err := a.awaitSession(ctx)
		if err != nil {
			return nil, err
		}
		sent := c.clock.Now()
		left = max(min(left, a.wait-(sent-a.began).Truncate(time.Second)), 0)
		turn := min(left, bounds.LeaseWaitSecsMax*time.Second)
		grant, queued, err := a.ask(ctx, s, turn)
		switch {
		case isUnsent(err): // another session can have it
			continue
		case queued && RetryOf(err) == sdk.RetryReconnect && CodeOf(err) != sdk.CodeProtocolViolation:
			// a grant has ended with the session (L-101)
			continue
		case CodeOf(err) == sdk.CodeLeaseTimeout && left > turn:
			left -= turn
			continue
		case CodeOf(err) == sdk.CodeLeaseHeld && a.wait > 0: // the wait was used up before this request
			return nil, ownRefusal(wire.CodeLeaseTimeout, "the wait timed out")
		case err != nil:
			return nil, err
		}
		token := grant.FencingToken
		if queued && c.holders().hasParted(s) { // its work could not begin any more (L-109)
			a.discard(s, token)
			continue
		}
		if queued { // the moment of the grant is not known, so that it is confirmed before it is relied on (L-95)
			sent = c.clock.Now()
			var renewed wire.LeaseRenewReply
			if renewed, err = renew(ctx, s, a.key, token, a.ttl); err == nil {
				token = renewed.FencingToken
			}
		}
		// "Already held" means that the broker does not know yet that a lease has ended or that an acquire was given
		// up. That makes no handle, so that no two of them have one fencing token (L-100).
		if err == nil && grant.Kind == wire.LeaseGrantKindAcquired && c.clock.Now() < expiry(sent, a.ttl) {
			return a.hold(s, token, sent)
		}
		select {
		case <-a.discard(s, token):
		case <-ctx.Done(): // the release goes on
		}
		switch {
		case err != nil && lostOf(err) == "" && !isUnsent(err) && RetryOf(err) != sdk.RetryReconnect:
			return nil, err
		case useless > 0 && left == 0:
			return nil, &LeaseLost{Route: a.key.route, OwnerID: a.key.owner, Reason: sdk.LeaseLostExpired, Err: err}
		case useless > 0:
			// the next request notices the end of ctx
			_ = sleep(ctx, c.clock, c.delay(sdk.DefaultRetryBackoff, useless-1))
		}
		useless++
	}
}

// awaitSession returns a session in which work can begin under a new lease. It waits as long as the acquire would in the
// wait queue, however long the broker is away (L-101, L-109).
func (a *acquire) awaitSession(ctx context.Context) (*session, error) {
	c := a.engine
	if err := c.holders().goawayAround(ctx); err != nil {
		return nil, err
	}
	return c.readyExcept(ctx, 0, c.readyLimit(max(a.wait-(c.clock.Now()-a.began), 0)), c.holders().hasParted)
}

// ask sends one ACQUIRE. queued reports whether it has waited in the line of the broker.
func (a *acquire) ask(
	ctx context.Context, s *session, wait time.Duration,
) (grant wire.LeaseAcquireReply, queued bool, err error) {
	op := &sdk.LeaseAcquireOperation
	value, err := encode(op, a.key.route, &wire.LeaseAcquireRequest{
		Route: a.key.route, OwnerID: a.key.owner, TTL: seconds(a.ttl), Wait: uint32(seconds(wait)),
	})
	if err != nil {
		return grant, false, err
	}
	r := &request{
		typ: op.Type, value: value, wait: wait,
		queued: func(reply []byte) bool {
			var m wire.LeaseAcquireReplyView
			return m.DecodeValue(reply) == nil &&
				(m.Kind == wire.LeaseGrantKindQueued || m.Kind == wire.LeaseGrantKindAlreadyQueued)
		},
		arrived: func(reply []byte, late bool) {
			var m wire.LeaseAcquireReplyView
			if late && m.DecodeValue(reply) == nil { // a grant that is not wanted any more (L-73)
				a.engine.event(Event{Name: sdk.EventLeaseLateGrant, Route: a.key.route})
				a.discard(s, m.FencingToken)
			}
		},
	}
	err = s.exchange(ctx, r, &grant)
	s.mu.Lock()
	defer s.mu.Unlock()
	return grant, r.waiting, err
}

// discard releases, in the background, a grant that gets no handle.
func (a *acquire) discard(s *session, token uint64) <-chan error {
	return (&release{session: s, key: a.key, token: token}).start()
}

func renew(
	ctx context.Context, s *session, key leaseKey, token uint64, ttl time.Duration,
) (wire.LeaseRenewReply, error) {
	return sdk.LeaseRenew(ctx, s,
		&wire.LeaseRenewRequest{Route: key.route, OwnerID: key.owner, FencingToken: token, TTL: seconds(ttl)})
}

// lostOf returns how a lease was lost when the broker has answered with err, empty when that does not mean a loss
// (L-98).
func lostOf(err error) LeaseLostReason {
	switch CodeOf(err) {
	case sdk.CodeLeaseInvalidFence, sdk.CodeLeaseInvalidToken:
		return sdk.LeaseLostFenced
	case sdk.CodeLeaseExpired, sdk.CodeLeaseNotFound:
		return sdk.LeaseLostExpired
	}
	return ""
}
