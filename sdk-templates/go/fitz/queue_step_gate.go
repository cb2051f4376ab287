package fitz

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// insideStep is the context key that marks the function of one of a delivery's steps.
type insideStep struct{ gate *stepGate }

// stepGate keeps a delivery's steps and waits apart, because a step that a suspension interrupts runs again.
type stepGate struct {
	mu           sync.Mutex
	steps, waits int           // in flight
	failure      *error        // of the step that failed last
	closed       bool          // the handler has failed, so no wait holds back
	changed      chan struct{} // made on demand
}

// gate returns the delivery's gate, which is made on first use.
func (d *delivery) gate() *stepGate {
	if d.stepGate.Load() == nil {
		d.stepGate.CompareAndSwap(nil, new(stepGate))
	}
	return d.stepGate.Load()
}

// beginWait counts a wait, once no step is in flight. It fails if one of these steps does, because a suspension would
// hide that error. The time is limited, because a step's function that waits with another context than its own would
// wait for itself forever.
func (g *stepGate) beginWait(ctx context.Context, c *engine) (overdue bool, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if ctx.Value(insideStep{g}) == nil {
		earlier := g.failure
		overdue, err = g.join(ctx, c, sdk.DefaultQueueWaitJoinMax, func() bool { return g.closed })
		if err != nil {
			return false, err
		}
		if g.failure != earlier {
			return false, fmt.Errorf("a concurrent step failed: %w", *g.failure)
		}
	}
	g.waits++
	return overdue, nil
}

// close ends the waits that hold back, and lets the steps in flight finish.
func (g *stepGate) close(ctx context.Context, c *engine) (overdue bool) {
	g.update(func() { g.closed = true })
	g.mu.Lock()
	defer g.mu.Unlock()
	overdue, _ = g.join(ctx, c, sdk.DefaultQueueFailureJoinMax, func() bool { return false })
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

// finishSteps lets the running steps of a handler finish if its job is about to be redelivered, which would repeat
// them. No other step or wait begins.
func (j *job) finishSteps(failed bool) {
	gate := j.stepGate.Load()
	if gate == nil || j.ctx.Err() != nil {
		return
	}
	k := j.consumer
	k.mu.Lock()
	redelivered := failed || j.blockedBy != nil
	j.stepsClosed = redelivered
	k.mu.Unlock()
	if redelivered && gate.close(j.ctx, k.engine) {
		j.warnOfOverdueStep("queue_failure_join_max")
	}
}

// warnOfOverdueStep warns that a step has outlasted the limit of this name.
func (d *delivery) warnOfOverdueStep(limit string) {
	d.warnOfStep("", fmt.Errorf("a step of job %d has outlasted %s", d.id, limit))
}

// warnOfStep emits fitz.queue.step_overdue, once for each kind of warning.
func (d *delivery) warnOfStep(kind string, err error) {
	d.inHandler(func(j *job) { j.warnOnceOf(sdk.EventQueueStepOverdue, kind, err) })
}

func (g *stepGate) endWait() {
	g.update(func() { g.waits-- })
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
