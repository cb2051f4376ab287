package fitz

import (
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// callKey names a call of a flow, or its result. A step has at most one call that makes it, and one that waits for it.
// The zero value stands for the start of the run.
type callKey struct {
	step string
	wait bool
}

// journalEntry is a call of an earlier run.
type journalEntry struct {
	key     callKey
	call    wire.QueueStepCall
	reached bool // this run has made the call
	due     bool // the handler has got the result that the call follows
	skipped bool // it is threaded, and the run has reached a later wait first
}

// entryCount counts entries, and those among them that the flow's own goroutine has made.
type entryCount struct{ all, unthreaded int }

func (n *entryCount) add(e *journalEntry, delta int) {
	n.all += delta
	if !e.call.Threaded {
		n.unthreaded += delta
	}
}

// journaledCall is what the journal knows of a call of this run.
type journaledCall struct {
	key      callKey
	entry    wire.QueueStepCall // which its requests carry, unless it is added
	listed   *journalEntry      // nil unless an earlier run has made the call
	added    bool               // it stores no entry, and the journal does not delay it
	threaded bool               // another goroutine than the flow's own has made it
	prompt   bool               // it came directly after another call or a result, so no timer has caused it
	turn     *resultTurn        // nil until its result has a place in the order
}

// flowJournal compares a run with the calls of earlier runs. It has no clock and delays nothing. The lock of
// the flow's gate guards it.
type flowJournal struct {
	entries   map[callKey]*journalEntry
	remaining []*journalEntry             // in the listing's order, from the first unreached one
	followers map[callKey][]*journalEntry // of the results that the handler has not got
	unreached entryCount
	due       entryCount // among the unreached ones

	pooled        []*journalEntry // the threaded steps and sends, in the listing's order
	pooledThrough map[string]int  // how many of them are listed up to each step
	pooledPassed  int             // how many of them precede a reached wait
	skipped       int             // how many of those are unreached

	openedAt  time.Duration
	last      callKey       // the result that the handler got last
	lastAt    time.Duration // when it got that result, or else the listing
	results   int           // how many it has got
	cancelled bool          // it has cancelled a call since the last one
}

// load adds the entries of a listed step.
func (j *flowJournal) load(step *wire.QueueStep) {
	if step.HasCall {
		j.add(&journalEntry{key: callKey{step.Name, false}, call: step.Call})
	}
	if step.HasWaitCall {
		j.add(&journalEntry{key: callKey{step.Name, true}, call: step.WaitCall})
	}
	if len(j.pooled) > 0 {
		j.pooledThrough[step.Name] = len(j.pooled)
	}
}

func (j *flowJournal) add(e *journalEntry) {
	if j.entries == nil {
		j.entries, j.followers = map[callKey]*journalEntry{}, map[callKey][]*journalEntry{}
		j.pooledThrough = map[string]int{}
	}
	if j.entries[e.key] != nil { // a step that has moved in the listing can be on two pages
		return
	}
	follows := callKey{e.call.Follows, e.call.FollowsWait && e.call.Follows != ""}
	j.entries[e.key] = e
	j.remaining = append(j.remaining, e)
	j.followers[follows] = append(j.followers[follows], e)
	j.unreached.add(e, 1)
	if e.call.Threaded && !e.key.wait {
		j.pooled = append(j.pooled, e)
	}
}

// open begins the run, after the listing.
func (j *flowJournal) open(now time.Duration) {
	j.openedAt, j.lastAt = now, now
	j.markFollowersDue(callKey{})
}

// begin reaches the listed entry of a call, or else gives the call a new one.
func (j *flowJournal) begin(c *journaledCall, now time.Duration) {
	c.listed = j.reach(c.key)
	if c.listed != nil {
		c.entry = c.listed.call
		return
	}
	c.entry = wire.QueueStepCall{Follows: j.last.step, FollowsWait: j.last.wait, Threaded: c.threaded}
	if j.cancelled || now-j.lastAt > sdk.DefaultFlowPromptTime {
		c.entry.Late = min(ceilMs(now-j.openedAt), bounds.QueueRetryDelayMsMax)
	}
}

// reach notes that this run has made a call, and returns its listed entry or nil.
func (j *flowJournal) reach(key callKey) *journalEntry {
	e := j.entries[key]
	if e == nil || e.reached {
		return e
	}
	e.reached = true
	j.unreached.add(e, -1)
	if e.due {
		j.due.add(e, -1)
	}
	if e.skipped {
		j.skipped--
	}
	if key.wait && !e.call.Threaded {
		j.passPools(e)
	}
	for len(j.remaining) > 0 && j.remaining[0].reached {
		j.remaining = j.remaining[1:]
	}
	return e
}

// passPools notes the threaded calls that had ended before a wait, and that this run has not made. A signal or
// a send can have listed the wait's step early, so the result that the wait follows counts too.
func (j *flowJournal) passPools(wait *journalEntry) {
	end := max(j.pooledThrough[wait.key.step], j.pooledThrough[wait.call.Follows])
	for ; j.pooledPassed < end; j.pooledPassed++ {
		if e := j.pooled[j.pooledPassed]; !e.reached {
			e.skipped = true
			j.skipped++
		}
	}
}

// noteResult makes later calls follow a result.
func (j *flowJournal) noteResult(key callKey, now time.Duration) {
	j.last, j.lastAt, j.cancelled = key, now, false
	j.results++
}

// markFollowersDue expects the calls that followed a result in earlier runs.
func (j *flowJournal) markFollowersDue(result callKey) {
	for _, e := range j.followers[result] {
		e.due = true
		if !e.reached {
			j.due.add(e, 1)
		}
	}
	delete(j.followers, result)
}

// forbids reports whether an unreached entry forbids a call to have an effect.
func (j *flowJournal) forbids(c *journaledCall) bool {
	return j.unreached.unthreaded > 0 || j.skipped > 0 || j.unreached.all > 0 && !c.threaded
}

// missing returns the step of the first unreached entry. There must be one.
func (j *flowJournal) missing() string { return j.remaining[0].key.step }

// lateness returns how long a timer may take to cause the calls that are due.
func (j *flowJournal) lateness() time.Duration {
	var late uint64
	for _, e := range j.remaining {
		if e.due && !e.reached {
			late = max(late, e.call.Late)
		}
	}
	return time.Duration(min(late, bounds.QueueRetryDelayMsMax)) * time.Millisecond
}
