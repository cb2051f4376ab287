package fitz

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Lease is a lease that is held. It comes only from an acquire, and renews itself until it is released or lost. All
// methods may be called from any goroutine, and check the expiry before they answer.
type Lease struct{ *held }

// held is a lease without the handle, which the program may lose sight of.
type held struct {
	tenure
	session *session
	key     leaseKey
	// holds something while a RENEW is on its way: the deadline of the broker is that of the last one
	turn    chan struct{}
	unseen  atomic.Bool // the program has lost sight of the handle
	watched atomic.Bool // the program has called Done
	token   uint64      // guarded by the tenure's lock
}

// heldLeases is the set of leases that a session holds.
type heldLeases map[*held]struct{}

// leases returns the session's leases. The lock is held.
func (s *session) leases() heldLeases {
	return *stateOf(s, func() *heldLeases { return &heldLeases{} })
}

// ended loses the leases of a session.
func (*LeaseClient) ended(s *session, reason error) {
	s.mu.Lock()
	leases := slices.Collect(maps.Keys(s.leases()))
	s.mu.Unlock()
	why := s.lossReason(reason)
	for _, l := range leases {
		l.lose(why, reason)
	}
}

// lossReason returns why the leases are lost when the session ends with an error.
func (s *session) lossReason(err error) LeaseLostReason {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == errClosed:
		return sdk.LeaseLostClientClosed
	case s.goaway == wire.CodeGoawayShutdown:
		return sdk.LeaseLostBrokerRestarted
	}
	return sdk.LeaseLostDisconnected
}

// hold makes a lease of a grant that was asked for or confirmed at that instant.
func (a *acquire) hold(s *session, token uint64, sent time.Duration) (*Lease, error) {
	h := &held{tenure: tenure{manual: a.manual}, session: s, key: a.key, turn: make(chan struct{}, 1), token: token}
	h.init(a.engine, h)
	h.mu.Lock()
	defer h.mu.Unlock()
	s.mu.Lock()
	over := s.err
	if over == nil {
		s.leases()[h] = struct{}{}
	}
	s.mu.Unlock()
	if over != nil {
		return nil, over
	}
	h.renewed(sent, a.ttl)
	x := &Lease{h}
	runtime.AddCleanup(x, func(h *held) { h.unseen.Store(true) }, h)
	return x, nil
}

// look ends a lease that is over although no timer has come yet (L-104): its deadline has passed, or the broker may
// have ended the session.
func (h *held) look() {
	now := h.engine.clock.Now()
	h.session.lookAt(now)
	if h.expiredAt(now) {
		h.lose(sdk.LeaseLostExpired, nil)
	}
}

// keep makes one automatic renewal, which schedules the next one.
func (h *held) keep() {
	if h.unseen.Swap(false) { // it is renewed without end
		h.engine.event(Event{Name: sdk.EventLeaseLeaked, Route: h.key.route})
	}
	_ = h.renew(h.life, 0) // is tried again
}

// renew sends one RENEW and acts on its result. A failure does not lose the lease, the deadline does, unless the broker
// answers that it is gone (L-97). A ttl of 0 is that of the RENEW before it, which may still be under way.
func (h *held) renew(ctx context.Context, ttl time.Duration) error {
	select {
	case h.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-h.turn }()
	h.look() // a timer that comes late sends nothing (L-104)
	c := h.engine
	h.mu.Lock()
	if h.life.Err() != nil {
		h.mu.Unlock()
		return context.Cause(h.life)
	}
	ttl = cmp.Or(ttl, h.ttl)
	sent, token, before := c.clock.Now(), h.token, h.deadline
	h.expireAt(min(before, expiry(sent, ttl))) // a shorter ttl counts as soon as it is sent
	h.mu.Unlock()
	reply, err := renew(ctx, h.session, h.key, token, ttl)
	if reason := lostOf(err); reason != "" {
		h.lose(reason, err)
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.tooLate() {
		return err
	}
	if err == nil {
		h.token = reply.FencingToken // L-46
		h.renewed(sent, ttl)
		c.event(Event{Name: sdk.EventLeaseRenewed, Route: h.key.route})
		return nil
	}
	if OutcomeOf(err) == sdk.OutcomeRejected { // the broker has not changed its deadline
		h.expireAt(before)
	}
	h.renewalFailed()
	c.event(Event{Name: sdk.EventLeaseRenewFailed, Route: h.key.route, Err: err})
	return err
}

// over ends the lease once. False: it had ended. After true the key is still to be left.
func (h *held) over(how error) bool {
	if !h.finish(how) {
		return false
	}
	h.session.mu.Lock()
	delete(h.session.leases(), h)
	h.session.mu.Unlock()
	if how != ErrReleased {
		h.engine.event(Event{Name: sdk.EventLeaseLost, Route: h.key.route, Err: how})
	}
	return true
}

func (h *held) lost(reason LeaseLostReason, cause error) error {
	return &LeaseLost{Route: h.key.route, OwnerID: h.key.owner, Reason: reason, Err: cause}
}

// lose ends a lease that others may hold from now on.
func (h *held) lose(reason LeaseLostReason, cause error) {
	if !h.over(h.lost(reason, cause)) {
		return
	}
	if reason == sdk.LeaseLostExpired && cause == nil {
		h.engine.background(h.freeLate)
	} else {
		h.engine.leaseClient().leave(h.key)
	}
}

// freeLate releases a lease that has expired here, because the broker may count it as held for long: a renewal whose
// answer did not come has moved its deadline. The margin is the program's, to end its work before others begin.
func (h *held) freeLate() {
	h.awaitMargin(h.engine.life)
	<-h.newRelease().start()
}

// newRelease prepares the release of a lease that is over here. Its key is left after that, so that the broker hears of
// the release before the next acquire.
func (h *held) newRelease() *release {
	h.mu.Lock()
	defer h.mu.Unlock()
	return &release{session: h.session, key: h.key, token: h.token, leavesKey: true}
}

func (h *held) lostToClose() error { return h.lost(sdk.LeaseLostClientClosed, h.engine.closeError()) }

func (h *held) lostToGoaway(p *parting) error {
	if p == nil || p.session != h.session {
		return nil
	}
	return h.lost(h.session.lossReason(p.reason), p.reason)
}

// partWatchedLeases signals the loss to each lease whose Done the program has asked for.
func (s *session) partWatchedLeases() {
	s.mu.Lock()
	leases := slices.Collect(maps.Keys(s.leases()))
	s.mu.Unlock()
	for _, h := range leases {
		if h.watched.Load() {
			s.engine.holders().partWatched(&h.tenure, h.key.route)
		}
	}
}

func (h *held) releaseToClose() (await func()) {
	if !h.over(cmp.Or(context.Cause(h.signal), h.lostToClose())) {
		return nil
	}
	answered := h.newRelease().start()
	return func() { <-answered }
}

// releaseAll releases the session's leases that protect no running work, because the client is closed. It waits for the
// answers at most for that time, and no longer than the leases would last.
func (s *session) releaseAll(most time.Duration) {
	s.mu.Lock()
	leases := slices.Collect(maps.Keys(s.leases()))
	s.mu.Unlock()
	var released []<-chan error
	left := time.Duration(0)
	for _, h := range leases {
		if !s.engine.holders().protects(&h.tenure) && h.over(h.lostToClose()) {
			released = append(released, h.newRelease().start())
			h.mu.Lock()
			left = max(left, h.deadline-s.engine.clock.Now())
			h.mu.Unlock()
		}
	}
	late, stop := after(s.engine.clock, min(most, left))
	defer stop()
	for _, r := range released {
		select {
		case <-r:
		case <-late:
			return
		case <-s.done:
			return
		}
	}
}

// Route returns what is held.
func (x *Lease) Route() string { return x.key.route }

// OwnerID returns the logical owner.
func (x *Lease) OwnerID() string { return x.key.owner }

// FencingToken returns a number that grows each time the route is acquired, also across broker restarts. A resource
// that rejects smaller tokens than it has seen is safe from holders that do not know yet that they lost the lease.
func (x *Lease) FencingToken() uint64 {
	x.look()
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.token
}

// BrokerLifetime returns the identity of the broker process that granted the lease.
func (x *Lease) BrokerLifetime() string { return x.session.lifetime() }

// Deadline returns when the lease is lost unless it is renewed, on the wall clock as it is now. The clock of WithClock
// decides, not this time.
func (x *Lease) Deadline() time.Time { return x.wallDeadline() }

// Done returns a channel that is closed when the lease is released or lost. It is closed before the broker can give the
// lease to somebody else because the ttl is over or because it has heard nothing of the session for too long, and never
// waits for the network.
//
// Release the lease when its work has stopped, also after a loss. If the broker shuts down gracefully, the client
// closes the channel and keeps the lease until it is released, at most for the close timeout.
func (x *Lease) Done() <-chan struct{} {
	if !x.watched.Swap(true) {
		x.engine.holders().partWatched(&x.tenure, x.Route())
	}
	return x.done()
}

// Err returns nil while the lease is held, then ErrReleased or *LeaseLost.
func (x *Lease) Err() error { return x.cause() }

// State returns whether the lease is held, was released or was lost.
func (x *Lease) State() LeaseState { return x.state() }

// Context returns a context that ends with parent or with the lease. Its cause is then that of parent or Err.
//
// Call the cancel function when the work under the lease has ended. Until then, Client.Drain, Client.Close and a stopping
// broker treat that work like the function of LeaseClient.Run: the context is cancelled, and the release waits.
func (x *Lease) Context(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, end, _ := x.scope(parent, x.Route(), handleHolder)
	return ctx, end
}

// Extend replaces the ttl, from now on and for the renewals that follow. It may shorten the lease. A failure does not
// end the lease unless the broker answers that it is gone; Err returns that.
func (x *Lease) Extend(ctx context.Context, ttl time.Duration) (err error) {
	if err := checkTTL(ttl); err != nil {
		return in(sdk.OpLeaseExtend, x.Route(), invalid(err))
	}
	ctx, done := x.engine.begin(ctx, &sdk.LeaseRenewOperation, x.Route())
	defer func() { done(err) }()
	if err := x.Err(); err != nil {
		return err
	}
	working, cancel := x.within(ctx)
	defer cancel()
	err = x.renew(working, ttl)
	if over := x.Err(); over != nil {
		return over
	}
	return err
}

// Release ends the lease. It has ended here at once, and Release waits for the answer of the broker; when ctx ends
// first, its error is returned and the release continues. It does nothing if the lease is already released or lost.
func (x *Lease) Release(ctx context.Context) (err error) {
	ctx, done := x.engine.begin(ctx, &sdk.LeaseReleaseOperation, x.Route())
	defer func() { done(err) }()
	x.look()
	if !x.over(ErrReleased) {
		return nil
	}
	return x.newRelease().run(ctx)
}

// LogValue implements slog.LogValuer. It does not show the fencing token.
func (x *Lease) LogValue() slog.Value {
	return slog.GroupValue(slog.String("route", x.Route()), slog.String("owner", x.OwnerID()))
}
