package backlog

import "math"

// This file decides which jobs of its group a dead letter holds. It never holds a job that may
// be waiting for it, nor one that it may be waiting for.

// holdsOnDead reports whether the queue may have a dead letter that holds a group.
func (q *Queue) holdsOnDead() bool {
	if q.chains == nil || !q.Policy().HoldOnDead {
		return false
	}
	return q.chains.deadInGroups != nil
}

// HoldingDeadLetter returns the dead letter that holds a group's next job, or else its later jobs, or nil.
func (q *Queue) HoldingDeadLetter(group string) *Job {
	if !q.holdsOnDead() {
		return nil
	}
	if c := q.chains.groups[group]; c != nil && c.others.Len() > 0 {
		if dead := q.deadBefore(c.others.At(0)); dead != nil {
			return dead
		}
	}
	return q.chains.firstDead(group)
}

// lastHoldMs returns when the last dead letter that holds a group has joined it, or 0. A new job joins no
// earlier, or a clock that was set back would let it escape the hold.
func (q *Queue) lastHoldMs(group string) (joinMs int64) {
	if !q.holdsOnDead() {
		return 0
	}
	for depth := range int(q.chains.deepest) + 1 {
		end := deadLetter{name: group, depth: uint8(depth), joinMs: math.MaxInt64}
		q.chains.deadInGroups.Descend(end, func(last deadLetter) bool {
			if last.name == group { // of the class holding
				joinMs = max(joinMs, last.joinMs)
			}
			return false
		})
	}
	return joinMs
}

// deadBefore returns the dead letter that holds a job, or nil. It holds none that precedes it, so the
// first of several can be retried alone.
func (q *Queue) deadBefore(j *Job) (dead *Job) {
	if !q.holdsOnDead() {
		return nil
	}
	for depth := int(q.chains.deepest); dead == nil && depth >= int(j.Depth()); depth-- {
		dead = q.chains.deadOfDepthBefore(j, holding, uint8(depth))
		if dead == nil {
			dead = q.chains.deadOfDepthBefore(j, notYetDue, uint8(depth))
		}
	}
	return dead
}

// deadOfDepthBefore is deadBefore among the dead letters of one class and depth. A deeper one holds only the jobs
// that were sent after it was due, which excludes its ancestors and the jobs that wait for those.
func (t *chains) deadOfDepthBefore(j *Job, class deadClass, depth uint8) (dead *Job) {
	deeper := depth > j.Depth()
	start := deadLetter{name: j.Extras().Group, class: class, depth: depth, joinMs: math.MinInt64}
	end := start
	end.joinMs, end.placeID = j.place()
	if deeper && !j.Placed() {
		end.joinMs -= j.DelayMs
	}
	var ownFrom uint64 // the jobs of a corrected flow share a place, and hold each other there by id
	if j.Depth() > 0 && j.Placed() {
		end.id, ownFrom = j.ID, j.Extras().Stored().CorrectionID
	}
	t.deadInGroups.Ascend(start, func(x deadLetter) bool {
		if !x.before(end) {
			return false
		}
		corrected := x.placeID == end.placeID && x.id < ownFrom
		if !corrected && !j.passes(x.job) && (!deeper || x.id < end.placeID) {
			dead = t.newestAt(x)
		}
		return dead == nil
	})
	return dead
}

// unevenHolds reports whether a dead letter may hold a job of a group, but not all jobs behind that one.
func (t *chains) unevenHolds() bool { return t.deepest > 0 || t.passing }

// noteFlow precedes the first move of a job.
func (t *chains) noteFlow(j *Job) {
	t.deepest, t.passing = max(t.deepest, j.Depth()), t.passing || j.Extras().PassesFrom != 0
}
