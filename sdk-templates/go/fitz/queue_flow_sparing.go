package fitz

import "context"

// sparingContext is a call's context as its function sees it. A cancellation that follows the end of the scope does not
// reach it. An errgroup reacts to that end by cancelling the other branches, whose functions should instead finish and
// store their values.
type sparingContext struct {
	context.Context
	// done is closed when the function is to see that the call's context has ended.
	done chan struct{}
}

// Done implements context.Context.
func (c *sparingContext) Done() <-chan struct{} { return c.done }

// Err implements context.Context.
func (c *sparingContext) Err() error {
	if !hasFired(c.done) {
		return nil
	}
	return c.Context.Err()
}

// spareRunningCalls keeps the flow's code from cancelling any further function. The lock is held.
func (f *Flow) spareRunningCalls() {
	for _, c := range f.running {
		c.spared = c.ctx.Err() == nil
	}
}

// functionContext returns the context from which one try derives its own. The caller calls release after that try.
func (c *flowCall) functionContext() (_ context.Context, release func()) {
	if done := c.ctx.Done(); done == nil || done == c.flow.ctx.Done() { // the flow's code cannot cancel it
		return c.ctx, func() {}
	}
	ctx, released := &sparingContext{c.ctx, make(chan struct{})}, make(chan struct{})
	stop := context.AfterFunc(c.ctx, func() {
		defer close(ctx.done)
		c.flow.gate.mu.Lock()
		spared := c.spared
		c.flow.gate.mu.Unlock()
		if spared {
			awaitDeadline(c.ctx, released)
		}
	})
	return ctx, func() {
		stop()
		close(released)
	}
}

// awaitDeadline returns at the deadline of a context, even a cancelled one, or when a channel is closed.
func awaitDeadline(ctx context.Context, closed <-chan struct{}) {
	limit := context.WithoutCancel(ctx)
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		limit, cancel = context.WithDeadline(limit, deadline)
		defer cancel()
	}
	select {
	case <-limit.Done():
	case <-closed:
	}
}
