package fitz

import (
	"context"
	"sync/atomic"
)

// watchedContext is a handler's context. It records whether the handler can have noticed a cancellation.
type watchedContext struct {
	context.Context
	noticed atomic.Bool
}

// Done implements context.Context. Deriving a cancellable context calls it too.
func (c *watchedContext) Done() <-chan struct{} {
	c.noticed.Store(true)
	return c.Context.Done()
}

// Err implements context.Context.
func (c *watchedContext) Err() error {
	err := c.Context.Err()
	if err != nil {
		c.noticed.Store(true)
	}
	return err
}

// Value implements context.Context. context.Cause can bypass Err, by asking for the inner context as a value.
func (c *watchedContext) Value(key any) any {
	value := c.Context.Value(key)
	if _, inner := value.(context.Context); inner {
		c.noticed.Store(true)
	}
	return value
}
