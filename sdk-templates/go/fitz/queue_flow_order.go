package fitz

import (
	"slices"
	"sort"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// fullGaps is how many results wait for flow_result_gap before the handler makes another call. A later value only
// waits until the previous call has returned, so that a large fan-out does not take a millisecond for each step.
const fullGaps = 10

// lapsesMax is how often a run waits in vain for due calls before it gives up its order. A loop whose steps were
// reordered would otherwise wait in each round.
const lapsesMax = 3

// flowOrder returns a flow's results one at a time, in the same order in every run, and delays new work
// until the run has repeated the journal. The lock of the flow's gate guards it, and every method needs that
// lock. Sequential code never waits here, and sets no timer.
type flowOrder struct {
	flow *Flow

	queue   []*resultTurn // by rank
	ranks   int           // the greatest one so far
	current *resultTurn   // it is granted, and its call has not returned
	gapEnd  time.Duration // until then, the handler may still react to the last result
	gaps    int           // how many results have waited for a gap since the last call

	held      []*heldCall // in the order of their calls
	heldSteps int         // how many of them the gate counts

	extraPatience time.Duration
	working       int           // running functions, requests and fetches
	progressAt    time.Duration // of the last call, result or end of work
	unordered     bool          // the due calls have not come in time, and delay no result until they have
	lapses        int           // how often that has happened
	pooled        bool          // a call has overtaken the due entries; see overtakes
	earlyFailures int           // how many failures have done that
	timer         Timer         // of the next review
	timerAt       time.Duration
	awaited       divergence // what the job was last told; see noteAwaited
}

// resultTurn is the place of a result in the order.
type resultTurn struct {
	call    *journaledCall
	rank    int           // the step's position in the listing, or beyond it for a new result
	since   time.Duration // when it took its place
	listed  bool          // an earlier run has stored the result
	failure bool
	ready   bool // its call has the result, and waits to return it
	gapped  bool // it has waited for a gap
	granted bool
	wake    chan struct{} // made on demand, and closed when it is granted

	// overtook is set if the result was returned before its turn. It then keeps its place, and makes the calls that
	// followed it due only when that turn comes. So the rest of the run keeps its order.
	overtook bool

	storing bool          // its SET_STEP is not answered yet
	sentIn  *session      // where that was sent last
	moved   chan struct{} // made on demand, and closed when one of those two changes
}

func (o *flowOrder) now() time.Duration { return o.flow.job.consumer.engine.clock.Now() }

// begin notes a call. The caller then gives a listed result its place, and calls review.
func (o *flowOrder) begin(c *journaledCall) {
	now := o.now()
	o.flow.journal.begin(c, now)
	c.prompt = now-o.progressAt < sdk.DefaultFlowReactionPause
	o.progressAt, o.gapEnd, o.gaps = now, 0, 0
	o.pooled = o.pooled && (c.threaded || len(o.queue) > 0)
}

// placeListed gives a result its place in the listing.
func (o *flowOrder) placeListed(c *journaledCall) {
	c.turn = &resultTurn{call: c, rank: o.flow.positions[c.key.step], since: o.now(), listed: true}
	c.turn.failure = o.flow.listed[c.key.step].HasFailure
	o.queue = slices.Insert(o.queue, o.indexAfter(c.turn.rank), c.turn)
}

// placeNew gives a result the last place.
func (o *flowOrder) placeNew(c *journaledCall) {
	o.ranks++
	c.turn = &resultTurn{call: c, rank: o.ranks, since: o.now()}
	o.queue = append(o.queue, c.turn)
}

// indexAfter returns the index of the first turn with a greater rank.
func (o *flowOrder) indexAfter(rank int) int {
	return sort.Search(len(o.queue), func(i int) bool { return o.queue[i].rank > rank })
}

// take returns when the handler may get a call's result, or the scope is no longer active. It releases the lock
// meanwhile. No further result is returned until leave.
func (o *flowOrder) take(c *journaledCall) {
	if c.turn == nil {
		o.placeNew(c)
	}
	f, t := o.flow, c.turn
	t.ready = true
	o.review()
	if !t.granted {
		t.wake = make(chan struct{})
		f.gate.mu.Unlock()
		select {
		case <-t.wake:
		case <-f.active.Done():
		}
		f.gate.mu.Lock()
	}
	o.noteResult(c.key)
	if !t.overtook {
		f.journal.markFollowersDue(c.key)
	}
}

// noteResult notes that the handler gets a result.
func (o *flowOrder) noteResult(key callKey) {
	o.progressAt = o.now()
	o.flow.journal.noteResult(key, o.progressAt)
}

// leave ends a call's turn, or gives up its place.
func (o *flowOrder) leave(c *journaledCall) {
	t := c.turn
	if t == nil {
		return
	}
	c.turn = nil
	if t == o.current {
		o.current, o.gapEnd = nil, o.now()+sdk.DefaultFlowResultGap
	} else {
		o.dequeue(t)
	}
	o.review()
}

func (o *flowOrder) dequeue(t *resultTurn) {
	if i := slices.Index(o.queue, t); i == 0 {
		o.queue = o.queue[1:]
	} else {
		o.queue = slices.Delete(o.queue, i, i+1)
	}
}

// review lets every result and call continue whose time has come, and sets the timer for the others.
func (o *flowOrder) review() {
	if o.flow.journal.due.all == 0 && o.lapses < lapsesMax {
		o.unordered = false
	}
	if len(o.queue)+len(o.held) > 0 && o.flow.active.Err() == nil {
		now := o.now()
		o.passOvertakers()
		if o.awaitsDueCalls() && o.dependsOnOrder() && o.lacksProgress(o.patience()/2, now) {
			due := o.flow.journal.due
			o.unordered, o.pooled = true, o.pooled || due.all > due.unthreaded
			o.lapses++
		}
		o.grantTurn(now)
		o.reviewHeld(now)
	}
	o.noteAwaited()
}

// awaitsDueCalls reports whether an earlier run had made further calls before its next result.
func (o *flowOrder) awaitsDueCalls() bool { return o.flow.journal.due.all > 0 && !o.unordered }

// dependsOnOrder reports whether something would continue if the run gave up its order.
func (o *flowOrder) dependsOnOrder() bool {
	return o.firstResult() != nil ||
		slices.ContainsFunc(o.held, func(h *heldCall) bool { return !h.abandoned && !o.flow.journal.forbids(h.call) })
}

// firstResult returns the first turn whose result the handler has not got, or nil.
func (o *flowOrder) firstResult() *resultTurn {
	if i := slices.IndexFunc(o.queue, func(t *resultTurn) bool { return !t.overtook }); i >= 0 {
		return o.queue[i]
	}
	return nil
}

// passOvertakers removes the results whose turn has come after they were returned.
func (o *flowOrder) passOvertakers() {
	for j := &o.flow.journal; o.current == nil && j.due.all == 0 && len(o.queue) > 0 && o.queue[0].overtook; {
		j.markFollowersDue(o.queue[0].call.key)
		o.queue = o.queue[1:]
	}
}

// grantTurn lets the next result be returned, if its time has come.
func (o *flowOrder) grantTurn(now time.Duration) {
	if o.current != nil {
		return
	}
	t := o.nextTurn(now)
	if t == nil || !t.ready {
		return
	}
	if now < o.gapEnd && (o.gaps < fullGaps || t.failure) {
		t.gapped = true
		o.reviewAt(o.gapEnd, now)
		return
	}
	if t.gapped {
		o.gaps++
	}
	o.current, t.granted, t.overtook = t, true, t.listed && o.flow.journal.due.all > 0
	if !t.overtook {
		o.dequeue(t)
	} else if t.failure {
		o.earlyFailures++
	}
	if t.wake != nil {
		close(t.wake)
	}
}

// nextTurn returns the first result that need not wait for the due calls, or nil.
func (o *flowOrder) nextTurn(now time.Duration) *resultTurn {
	for _, t := range o.queue {
		unjournaled := t.call.added || t.listed && t.call.listed == nil
		switch {
		case t.overtook:
		case !o.awaitsDueCalls() || unjournaled:
			return t
		case !o.overtakes(t.call, t.since, now):
		case t.failure:
			return o.turnBeforeFailure(t, now)
		default:
			return t
		}
	}
	return nil
}

// turnBeforeFailure returns the result that overtakes the due calls in place of a failure, or nil. As in the run that
// stored it, the failure comes only when no value does, so that the handler knows all the work that it must undo.
func (o *flowOrder) turnBeforeFailure(failure *resultTurn, now time.Duration) *resultTurn {
	if i := slices.IndexFunc(o.queue, func(t *resultTurn) bool { return !t.overtook && !t.failure }); i >= 0 {
		return o.queue[i]
	}
	if o.working > 0 {
		return nil
	}
	if at := o.progressAt + reactionPause(o.earlyFailures); now < at {
		o.reviewAt(at, now)
		return nil
	}
	return failure
}

// overtakes reports whether a call that has waited since some time may continue before the due calls have come.
//
// Goroutines take the slots of a semaphore in another order in each run. A call that is not due may so occupy the slot
// of one that is, which would delay the run by half its patience. Such a call continues after flow_prompt_time, and
// later ones after flow_result_gap. The calls of a race are due together, and so are not affected.
func (o *flowOrder) overtakes(c *journaledCall, since, now time.Duration) bool {
	early := c.listed == nil || !c.listed.due
	if !early || !c.threaded || o.flow.journal.due.unthreaded > 0 || !c.prompt && !o.pooled {
		return false
	}
	at := since + sdk.DefaultFlowResultGap
	if !o.pooled {
		at = since + sdk.DefaultFlowPromptTime + o.extraPatience/2
	}
	if now < at {
		o.reviewAt(at, now)
		return false
	}
	o.pooled = true
	return true
}

// reviewAt has review called at a time, or earlier.
func (o *flowOrder) reviewAt(at, now time.Duration) {
	if o.timer != nil && o.timerAt <= at {
		return
	}
	stopTimer(o.timer)
	f := o.flow
	o.timerAt = at
	o.timer = f.job.consumer.engine.clock.AfterFunc(at-now, func() {
		f.gate.mu.Lock()
		defer f.gate.mu.Unlock()
		if o.timerAt == at {
			o.timer = nil
		}
		o.review()
	})
}

// storeBefore returns the closest earlier result whose SET_STEP is not answered, or nil.
func (o *flowOrder) storeBefore(t *resultTurn) *resultTurn {
	for _, earlier := range slices.Backward(o.queue[:o.indexAfter(t.rank-1)]) {
		if earlier.storing {
			return earlier
		}
	}
	return nil
}

// awaitEarlierStores returns when a session has got the SET_STEPs of all earlier results, or has ended. The broker then
// stores the values in the order in which the handler gets them, and they still share an fsync. It releases the lock
// meanwhile.
func (o *flowOrder) awaitEarlierStores(t *resultTurn, s *session) {
	for !s.hasEnded() {
		earlier := o.storeBefore(t)
		if earlier == nil || earlier.sentIn == s {
			return
		}
		if earlier.moved == nil {
			earlier.moved = make(chan struct{})
		}
		moved := earlier.moved
		o.flow.gate.mu.Unlock()
		select {
		case <-moved:
		case <-s.done:
		}
		o.flow.gate.mu.Lock()
	}
}

// noteSent notes the session that has got the result's SET_STEP. Nil means that it is not sent again.
func (t *resultTurn) noteSent(s *session) {
	t.sentIn, t.storing = s, s != nil
	if t.moved != nil {
		close(t.moved)
		t.moved = nil
	}
}
