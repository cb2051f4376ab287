package backlog

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file says why one job waits. It runs on request and changes nothing.

// Waits are the causes for which a job waits.
type Waits []wire.QueueJobWait

// Add appends a cause. The job that it waits for may be nil, and the Unix time of its end 0.
func (w *Waits) Add(cause string, heldBy *Job, notBeforeMs int64) {
	wait := wire.QueueJobWait{Cause: cause, NotBefore: uint64(notBeforeMs), HasNotBefore: notBeforeMs != 0}
	if heldBy != nil {
		wait.HeldBy, wait.HasHeldBy = heldBy.ID, true
	}
	*w = append(*w, wait)
}

// Waits returns every cause for which a waiting job waits, other than its workers. The job may come from Shown.
func (j *Job) Waits() (w Waits) {
	switch {
	case j.state != Delayed:
	case j.WaitsForRoom():
		w.Add("room", nil, 0)
	case j.Diverged():
		w.Add("diverged", nil, j.LastDueMs())
	case j.Failing():
		w.Add("backoff", nil, j.LastDueMs())
	default:
		w.Add("delay", nil, j.LastDueMs())
	}
	if j.Awaits() != "" {
		w.Add("step", nil, 0)
	}
	if j.Chained() && !j.Extras().Aside && (j.state != Delayed || !j.joinsLater(j.Details)) {
		j.addChainWaits(&w)
	}
	if j.Extras().Group != "" {
		j.addGroupWaits(&w)
	}
	j.addQueueWaits(&w)
	if len(w) == 0 && j.state == Blocked { // a changed policy is being applied
		w.Add("group", nil, 0)
	}
	return w
}

// addChainWaits adds the other jobs that a job in its chains waits for.
func (j *Job) addChainWaits(w *Waits) {
	q, x := j.Queue, j.Extras()
	group, unique := q.chains.groups[x.Group], q.chains.unique[x.Unique]
	if group != nil {
		if dead := q.deadBefore(j); dead != nil {
			w.Add("dead_letter", dead, 0)
		}
		if !group.admits(j, q.groupWidth()) {
			w.Add("group", group.head(), 0)
		} else if q.paces() && j.state == Blocked {
			if next := q.nextPaced(group, nil); next != nil && aheadInChain(next, j) {
				w.Add("group", next, 0)
			}
		}
	}
	if !unique.admits(j, 1) {
		w.Add("unique_key", unique.head(), 0)
	}
}

// addGroupWaits adds the pause and the rate of a job's group.
func (j *Job) addGroupWaits(w *Waits) {
	q, name := j.Queue, j.Extras().Group
	if p, paused := q.Pause(name); paused && j.outlastedBy(p.UntilMs) {
		w.Add("group_paused", nil, p.UntilMs)
	}
	if !j.hasGroupRate() {
		return
	}
	tokens := &q.gate.newGroup
	if l := q.limiter(name); l != nil {
		tokens = &l.tokens
	}
	if tokens.HasRate() {
		j.addUntil(w, "group_rate", tokens.TokenAt(q.backlog.Env.Clock.Now()))
	}
}

// addQueueWaits adds what stops the whole queue. Its gate names only the first of these causes.
func (j *Job) addQueueWaits(w *Waits) {
	q, g := j.Queue, j.Queue.gate
	if g == nil {
		return
	}
	if j.Exclusive() {
		j.addUntil(w, "failover", g.HeldUntil())
	}
	if p, paused := q.Pause(""); paused && j.outlastedBy(p.UntilMs) {
		w.Add("paused", nil, p.UntilMs)
	}
	if limit := uint64(g.policy.Concurrency); limit > 0 && q.Count(Reserved)+q.Count(Stub) >= limit {
		w.Add("concurrency", nil, 0)
	}
	if g.HasRate() {
		j.addUntil(w, "rate", g.TokenAt(q.backlog.Env.Clock.Now()))
	}
}

// addUntil adds a cause that ends at an instant, if the job would wait for that.
func (j *Job) addUntil(w *Waits, cause string, end clock.Instant) {
	c := j.Queue.backlog.Env.Clock
	if left := end.Sub(c.Now()); left > 0 {
		if endMs := c.Wall().Add(left).UnixMilli(); j.outlastedBy(endMs) {
			w.Add(cause, nil, endMs)
		}
	}
}

// outlastedBy reports whether a cause that ends at a Unix time, or for 0 never, still applies after the job's delay.
func (j *Job) outlastedBy(endMs int64) bool {
	return endMs == 0 || j.state != Delayed || endMs > j.LastDueMs()
}

// Failing reports whether the job waits for its next attempt after a failure.
func (j *Job) Failing() bool {
	return j.state == Delayed && !j.WaitsForRoom() && !j.waitsForChosenTime() && (j.Attempts > 0 || j.LastErrorBytes() > 0)
}
