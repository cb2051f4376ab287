package fitz

import (
	"context"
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
	c.use(nil)
	if err := c.until(s, s.quiet(), max(end-c.clock.Now(), 0)); err != nil {
		return err
	}
	s.shutWindow(late)
	return reason
}

// Drain closes the client in order: its workers, consumers and outboxes are drained; then nothing new begins, which
// fails with conn.closed; what is running is waited for, transactions and transfers too, but no waiting acquire, hold
// or receive, no watch and no follower; then comes Close. When ctx ends first, its error is returned, and Close gives up
// what is still running. Stats counts the messages that outboxes have abandoned.
func (c *Client) Drain(ctx context.Context) error {
	consumers := c.queues.consumers.all()
	for _, k := range consumers {
		k.stop(errClosed)
	}
	c.rpc.drain(ctx) // first, because handlers may need the client
	for _, k := range consumers {
		_ = k.Wait(ctx) // the end of ctx is reported below
	}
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
	go func() { closed <- c.Close() }()
	select {
	case err := <-closed:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close releases the client's leases, held keys and the messages of its consumers, flushes its outboxes if it is
// connected, ends its subscriptions and its session, and waits for its goroutines, all within the close timeout.
// Messages that remain in an outbox are logged. It is idempotent; running calls fail with conn.closed.
func (c *Client) Close() error {
	c.closing.Do(func() { go c.close() })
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
// and notices.
func (c *Client) close() {
	c.queues.consumers.setUnhealthy(errClosed)
	s := c.refuse()
	c.lease.closeObservers()
	s.closeWorkers()
	late, stop := after(c.clock, c.options.limits.CloseTimeout/2)
	consumers := c.queues.consumers.all()
	for _, k := range consumers {
		k.closeWithClient()
	}
	awaited := c.kv.claims.releaseAll()
	s.releaseAll(c.options.limits.CloseTimeout / 2)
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
	stop()
	c.terminate()
}
