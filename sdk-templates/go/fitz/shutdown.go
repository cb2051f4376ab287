package fitz

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the three ways in which a client ends a session in order: leave, Drain and close. The order of their
// steps is the contract, so they name the domains and do not go through the services.

// leave finishes what is running in a session that the broker will close, within its grace period (W-67). Queue
// handlers are not waited for: their reservations are stored, and resume in the next session.
func (c *Client) leave(s *session, m wire.Goaway) error {
	reason := local(sdk.CodeConnGoaway, "the broker is shutting down: "+hide(m.Reason, s.token), nil)
	grace := time.Duration(m.GraceMs) * time.Millisecond
	end := c.clock.Now() + grace
	late, stop := after(c.clock, grace)
	defer stop()
	s.beginLeaving()
	var parted []<-chan struct{}
	for _, k := range c.queues.consumers.all() {
		parted = append(parted, k.part(s))
	}
	c.setStatus(func(now *ConnStatus) { now.State, now.Reason = sdk.ConnDraining, reason })
	s.finishServing(late) // first, because handlers may need the session
	for _, done := range parted {
		if err := c.until(s, done, max(end-c.clock.Now(), 0)); err != nil {
			return err
		}
	}
	c.partHolders(s, reason, max(end-c.clock.Now(), 0)) // while their last writes can still use the session
	c.use(nil)
	if err := c.until(s, s.quiet(), max(end-c.clock.Now(), 0)); err != nil {
		return err
	}
	s.shutWindow(late)
	return reason
}

// partHolders cancels the work under a session's leases, and waits for it (L-109). It waits beyond the rest of the grace
// period, because a broker that has to close the session makes its successor wait for the holders.
func (c *Client) partHolders(s *session, reason error, grace time.Duration) {
	holders := c.holders()
	holders.part(s, reason)
	s.partWatchedLeases()
	timeout := min(c.options.limits.CloseTimeout, math.MaxInt64/4) // so that the deadline cannot overflow
	late, stop := withTimeout(c.life, c.clock, grace+timeout, errLate)
	defer stop()
	briefly, stopBriefly := withTimeout(late, c.clock, timeout, errLate)
	defer stopBriefly()
	holders.awaitWork(briefly.Done(), (*holder).isParting)
	holders.abandon(func(h *holder) bool { return h.isParting() && h.kind == watchedHolder })
	holders.awaitWork(late.Done(), (*holder).isParting)
	holders.abandon((*holder).isParting)
	holders.awaitReleases(s, late.Done())
}

// Drain closes the client in order: its workers and consumers are drained; the work under leases and held keys is
// cancelled and waited for; its outboxes are drained; then nothing new begins, which fails with conn.closed; what is
// running is waited for, transactions and transfers too, but no waiting acquire, hold or receive, no watch and no
// follower; then comes Close, whose error it returns. When ctx ends first, its error is returned, and the client closes
// in the background and abandons what is still running. Call Close to wait for that and to get its error.
//
// The work under a lease or a held key is the function of LeaseClient.Run, or what uses a handle's Context. It can still
// use the client, and has until the deadline of ctx to end, or four times the close timeout if ctx has none. Work that
// calls Drain with its own context is not waited for. With another context, a handle whose Context the calling goroutine
// has taken gets at most the close timeout.
func (c *Client) Drain(ctx context.Context) error { return c.drain(ctx, false) }

func (c *Client) drain(ctx context.Context, afterSignal bool) error {
	c.holders().exemptCaller(ctx, afterSignal)
	consumers := c.queues.consumers.all()
	for _, k := range consumers {
		k.stop(errClosed)
	}
	c.rpc.drain(ctx) // first, because handlers may need the client
	for _, k := range consumers {
		_ = k.Wait(ctx) // the end of ctx is reported below
	}
	c.drainHolders(ctx) // before the outboxes, which may take their last writes
	c.queues.outboxes.drain(ctx)
	s := c.refuse()
	c.lease.closeObservers()
	c.setStatus(func(now *ConnStatus) { now.State = sdk.ConnDraining })
	select {
	case <-s.quiet():
	case <-s.done:
	case <-ctx.Done():
	}
	c.link().awaitIdle(ctx)
	closed := make(chan error, 1)
	go func() { closed <- c.closeAndWait() }()
	var err error
	select {
	case err = <-closed:
	case <-ctx.Done():
		if !errors.Is(context.Cause(ctx), c.closeError()) { // or else the close has ended the caller's own lease or key
			return ctx.Err()
		}
		err = <-closed
	}
	if err != nil {
		return err
	}
	return c.queues.outboxes.abandonedError()
}

// drainHolders cancels the work under leases and held keys, and waits for it. If ctx ends first, that is left to Close.
func (c *Client) drainHolders(ctx context.Context) {
	holders, patience := c.holders(), ctx
	if _, limited := ctx.Deadline(); !limited {
		const longest = math.MaxInt64 / 2 / sdk.DefaultDrainHolderFactor // so that the deadline cannot overflow
		var cancel context.CancelFunc
		patience, cancel = withTimeout(ctx, c.clock, min(c.options.limits.CloseTimeout, longest)*sdk.DefaultDrainHolderFactor, errLate)
		defer cancel()
	}
	holders.stop()
	briefly, stop := withTimeout(patience, c.clock, c.options.limits.CloseTimeout, errLate)
	defer stop()
	holders.awaitWork(briefly.Done(), (*holder).isAwaited)
	if ctx.Err() == nil {
		holders.abandon(func(h *holder) bool { return h.brief && !h.shutsDown })
	}
	holders.awaitWork(patience.Done(), (*holder).isAwaited)
	if ctx.Err() == nil {
		holders.abandon((*holder).isAwaited)
	}
}

// Close releases the client's leases, held keys and reserved messages, sends the messages in its outboxes if it is
// connected, ends its subscriptions and its session, and waits for its goroutines, all within the close timeout. It is
// idempotent; running calls fail with conn.closed.
//
// If outboxes have abandoned messages, at this close or after a permanent error, the first Close fails with
// outbox.abandoned and their count. It leaves out those that Outbox.Drain has counted. So a program with an outbox checks
// the error of Close, which defer would discard.
//
// It first cancels queue handlers and the work under leases and held keys (see Drain), and gives them a quarter of the
// close timeout to end. It does not wait for a function of LeaseClient.Run that calls it from its own goroutine.
func (c *Client) Close() error {
	c.holders().exemptCaller(context.Background(), false)
	if err := c.closeAndWait(); err != nil {
		return err
	}
	return c.queues.outboxes.abandonedError()
}

// closeAndWait closes the client, and waits for that at most for the close timeout.
func (c *Client) closeAndWait() error {
	c.beginClose()
	late, stop := after(c.clock, c.options.limits.CloseTimeout)
	defer stop()
	select {
	case <-c.ended:
		return nil
	case <-late:
		return in(sdk.OpClose, "", local(sdk.CodeRequestTimeout, "the client did not close in time", nil))
	}
}

// close ends everything. A broker that does not answer gets half of the close timeout for releases, outboxes
// and notices, and another eighth for CLOSING.
func (c *Client) close() {
	c.queues.consumers.setUnhealthy(c.closeReason())
	s := c.refuse()
	c.lease.closeObservers()
	s.closeWorkers()
	late, stop := after(c.clock, c.options.limits.CloseTimeout/2)
	latest, stopLatest := after(c.clock, c.options.limits.CloseTimeout/2+c.options.limits.CloseTimeout/8)
	consumers := c.queues.consumers.all()
	for _, k := range consumers {
		k.closeWithClient()
	}
	holdersEnded := c.closeHolders()
	awaited := c.kv.claims.releaseAll()
	s.releaseAll(c.options.limits.CloseTimeout / 2)
	<-holdersEnded
	c.holders().awaitReleases(s, late)
	for _, k := range consumers {
		awaited = append(awaited, k.done)
	}
	for _, done := range awaited {
		select {
		case <-done:
		case <-s.done:
		case <-late:
		}
	}
	s.shutWindow(late)
	c.queues.outboxes.flush(s, late)
	c.queues.announceClosing(latest)
	stop()
	stopLatest()
	c.terminate()
}

// closeHolders cancels the work under leases and held keys. The channel is closed when that has ended or has used up the
// time of a cancelled handler, and the last releases have begun.
func (c *Client) closeHolders() <-chan struct{} {
	holders, ended := c.holders(), make(chan struct{})
	late, stop := after(c.clock, c.options.limits.CloseTimeout/4)
	holders.stop()
	go func() {
		defer close(ended)
		defer stop()
		holders.awaitWork(late, (*holder).isAwaited)
		holders.abandon(func(*holder) bool { return true })
	}()
	return ended
}
