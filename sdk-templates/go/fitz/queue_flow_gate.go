package fitz

import (
	"context"
	"sync"
	"time"
)

// insideStep is the context key that marks the function of one of a flow's steps.
type insideStep struct{ gate *stepGate }

// stepGate counts a flow's steps in flight. A wait and the end of the scope hold back for them, because the next
// delivery would run them again.
type stepGate struct {
	mu      sync.Mutex
	steps   int
	changed chan struct{} // made on demand
}

// endStep notes that a step is no longer in flight.
func (g *stepGate) endStep() {
	g.update(func() { g.steps-- })
}

// close lets the steps in flight finish.
func (g *stepGate) close(ctx context.Context, c *engine, limit time.Duration) (overdue bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	overdue, _ = g.join(ctx, c, limit, func() bool { return false })
	return overdue
}

// join blocks until no step is in flight or it is abandoned, and reports whether the limit came first. The caller
// holds mu, which is released meanwhile.
func (g *stepGate) join(ctx context.Context, c *engine, limit time.Duration, abandoned func() bool) (bool, error) {
	if g.steps == 0 {
		return false, nil
	}
	passed := false
	timer := c.clock.AfterFunc(limit, func() { g.update(func() { passed = true }) })
	defer timer.Stop()
	err := g.until(ctx, func() bool { return g.steps == 0 || passed || abandoned() })
	return err == nil && passed && g.steps > 0, err
}

// update makes a change, and wakes the callers of until.
func (g *stepGate) update(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	g.wake()
}

// wake wakes the callers of until. The caller holds mu.
func (g *stepGate) wake() {
	if g.changed != nil {
		close(g.changed)
		g.changed = nil
	}
}

// until blocks until a condition holds. The caller holds mu, which is released meanwhile.
func (g *stepGate) until(ctx context.Context, holds func() bool) error {
	for !holds() {
		if g.changed == nil {
			g.changed = make(chan struct{})
		}
		changed := g.changed
		g.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		g.mu.Lock()
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}
