package fitz

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// fullPauses is how many held failures get all of flow_reaction_pause. Later pauses shrink, so that they add up to
// three seconds for a thousand failures.
const fullPauses = 10

// reactionPause returns the quiet pause before a failure that follows some others.
func reactionPause(earlier int) time.Duration {
	return sdk.DefaultFlowReactionPause * fullPauses / time.Duration(max(fullPauses, earlier+1))
}

// failureHold delays failures until none of its calls is busy, so that the handler knows all the work that it must undo
// . Go cannot tell when a goroutine has reacted to a result, so each failure also waits for a quiet pause. The
// lock of the flow's gate guards it.
type failureHold struct {
	flow      *Flow
	busy      map[*flowCall]bool
	held      []*heldFailure // in the order of failing; the first stays until its call has returned
	changes   int            // how often a call has stopped being busy
	changedAt time.Duration  // when that happened last, by the client's clock
	returned  int            // how many failures it has released
	timer     Timer          // of the next review
}

type heldFailure struct {
	call     *flowCall
	since    time.Duration
	release  context.CancelFunc
	released bool // by review
}

// holdNewFailure returns when a step's new failure may be returned, the step is cancelled or the scope is no longer
// active. A step that has run alone returns at once.
func (c *flowCall) holdNewFailure() {
	h := &c.flow.newFailures
	c.flow.gate.mu.Lock()
	alone := len(h.busy) == 1 && h.busy[c] && len(h.held) == 0 && h.changes == c.changes
	c.flow.gate.mu.Unlock()
	if !alone {
		h.await(c)
	}
}

// await takes the lock, and returns when a failure is released or cancelled, or the scope is no longer active.
func (h *failureHold) await(c *flowCall) {
	f := h.flow
	ctx, release := context.WithCancel(c.ctx)
	defer release()
	failure := &heldFailure{call: c, since: f.job.consumer.engine.clock.Now(), release: release}
	f.gate.mu.Lock()
	h.held = append(h.held, failure)
	c.failureHeld = true
	h.markIdle(c)
	f.gate.mu.Unlock()
	select {
	case <-ctx.Done():
	case <-f.active.Done():
	}
}

// markIdle notes that a call delays no failure, and begins the quiet pause again.
func (h *failureHold) markIdle(c *flowCall) {
	delete(h.busy, c)
	h.changes++
	h.changedAt = h.flow.job.consumer.engine.clock.Now()
	h.review()
}

// markBusy follows markIdle, for a call that continues.
func (h *failureHold) markBusy(c *flowCall) {
	if c.counted {
		h.busy[c] = true
	}
}

// remove forgets a call, and releases its failure.
func (h *failureHold) remove(c *flowCall) {
	if c.failureHeld {
		i := slices.IndexFunc(h.held, func(failure *heldFailure) bool { return failure.call == c })
		h.held[i].release()
		h.held = slices.Delete(h.held, i, i+1)
		c.failureHeld = false
	}
	h.markIdle(c)
}

// review releases the first failure if its time has come, and otherwise sets the timer.
func (h *failureHold) review() {
	stopTimer(h.timer)
	f := h.flow
	if len(h.held) == 0 || h.held[0].released || f.active.Err() != nil {
		return
	}
	first, clock := h.held[0], f.job.consumer.engine.clock
	now := clock.Now()
	due := h.changedAt + reactionPause(h.returned)
	warnAt, limit := first.since+sdk.DefaultQueueFailureJoinMax, first.since+sdk.DefaultQueueWaitJoinMax
	switch {
	case len(h.busy) == 0 && now >= due:
		h.returned++
		first.released = true
		first.release()
		return
	case len(h.busy) == 0:
	case now < warnAt:
		due = warnAt
	case now < limit:
		h.warnOfBusyCall()
		due = limit
	default:
		h.dropBusyCalls(now)
		return
	}
	h.timer = clock.AfterFunc(due-now, func() { f.gate.update(h.review) })
}

// warnOfBusyCall names one of the calls that delay a failure.
func (h *failureHold) warnOfBusyCall() {
	for c := range h.busy {
		h.flow.job.warnOfStep(sdk.MessageFlowFailureHeld, fmt.Errorf("step %q %s", c.step, sdk.MessageFlowFailureHeld))
		return
	}
}

// dropBusyCalls lets nothing wait for the busy calls again. The limit begins anew, or it would also drop the calls with
// which the handler reacts to the first failure.
func (h *failureHold) dropBusyCalls(now time.Duration) {
	h.flow.job.warnOfOverdueStep("queue_wait_join_max")
	for _, failure := range h.held {
		failure.since = now
	}
	for c := range h.busy {
		c.uncount()
	}
	h.flow.gate.wake()
}
