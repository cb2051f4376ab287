package fitz

import (
	"context"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// heldCall is a call that waits for the journal before it has an effect.
type heldCall struct {
	call    *journaledCall
	since   time.Duration
	release chan struct{}

	// An abandoned step waits for its cancellation instead, which an earlier run made after ranFor.
	abandoned bool
	ranFor    time.Duration
}

// delays reports whether a call must wait before it has an effect. A threaded call that no entry forbids to have
// one still lets the replay continue first, because that may cancel it as an earlier run did.
func (o *flowOrder) delays(c *journaledCall) bool {
	j := &o.flow.journal
	if c.added || j.unreached.all == 0 {
		return false
	}
	replaying := o.current != nil || len(o.queue) > 0 && o.queue[0].listed
	return j.forbids(c) || o.awaitsDueCalls() || replaying && !o.unordered
}

// hold returns when a call may continue, ctx is cancelled or the scope is no longer active. It releases the lock
// meanwhile.
func (o *flowOrder) hold(ctx context.Context, h *heldCall) {
	f := o.flow
	h.since, h.release = o.now(), make(chan struct{})
	o.held = append(o.held, h)
	o.heldSteps += h.steps()
	o.review()
	f.gate.wake()
	f.gate.mu.Unlock()
	select {
	case <-h.release:
	case <-ctx.Done():
	case <-f.active.Done():
	}
	f.gate.mu.Lock()
	if i := slices.Index(o.held, h); i >= 0 {
		o.held = slices.Delete(o.held, i, i+1)
		o.heldSteps -= h.steps()
		o.progressAt = o.now()
		o.review()
	}
}

// steps returns how often the flow's gate counts the call.
func (h *heldCall) steps() int {
	if h.abandoned || h.call.key.wait {
		return 0
	}
	return 1
}

// reviewHeld releases the calls that may continue, and lets the run diverge if another has waited too long.
func (o *flowOrder) reviewHeld(now time.Duration) {
	f := o.flow
	o.held = slices.DeleteFunc(o.held, func(h *heldCall) bool {
		if h.abandoned || f.journal.forbids(h.call) {
			return false
		}
		if o.delays(h.call) && (!o.awaitsDueCalls() || !o.overtakes(h.call, h.since, now)) {
			return false
		}
		o.heldSteps -= h.steps()
		o.progressAt = now
		close(h.release)
		return true
	})
	for _, h := range o.held {
		if !h.abandoned && !f.journal.forbids(h.call) {
			continue
		}
		if o.lacksProgress(o.patience()+h.ranFor, now) && f.checkEnd() == nil {
			f.diverge(o.divergenceOf(h))
		}
		if !h.abandoned { // the other calls have the same patience
			return
		}
	}
}

func (o *flowOrder) patience() time.Duration { return sdk.DefaultFlowPatience + o.extraPatience }

// lacksProgress reports whether nothing has happened for a time plus the lateness of the due calls. Otherwise review
// is called again when that may have changed.
func (o *flowOrder) lacksProgress(d, now time.Duration) bool {
	if o.working > 0 {
		return false
	}
	at := o.progressAt + d
	if now >= at {
		at += o.flow.journal.lateness()
	}
	if now < at {
		o.reviewAt(at, now)
	}
	return now >= at
}

func (o *flowOrder) divergenceOf(h *heldCall) divergence {
	if h.abandoned {
		return divergence{missing: h.call.key.step, called: h.call.key.step}
	}
	return divergence{missing: o.flow.journal.missing(), called: h.call.key.step}
}

// noteAwaited tells the job how its run diverges if the worker's timeout ends it now.
func (o *flowOrder) noteAwaited() {
	var awaited divergence
	switch {
	case o.flow.active.Err() != nil:
	case len(o.held) > 0:
		awaited = o.divergenceOf(o.held[0])
	case o.awaitsDueCalls():
		if t := o.firstResult(); t != nil {
			awaited = divergence{missing: o.flow.journal.missing(), called: t.call.key.step}
		}
	}
	if awaited != o.awaited {
		o.awaited = awaited
		o.flow.job.inHandler(func(j *job) { j.awaited = awaited })
	}
}

// beginWork notes a function, request or fetch, during which the run does not lose patience. It takes the lock.
func (f *Flow) beginWork() {
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	f.order.working++
}

// endWork follows beginWork.
func (f *Flow) endWork() {
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	f.order.working--
	f.order.progressAt = f.order.now()
	f.order.review()
}
