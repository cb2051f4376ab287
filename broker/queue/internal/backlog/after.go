package backlog

// This file keeps a job that is sent with `after` from holding up the jobs that it waits for.
//
// Jobs cannot wait for each other if every wait points forward in the order that all chains share. A
// child is ahead of its parent by its depth. A job that `after` names is ahead by its JoinMs, unless it
// has a delay, which Reschedule can extend at any time. A job that waits for a delayed one therefore
// stands aside: it is in no chain until it is resumed, as if it were delayed itself. So does a job that
// has taken a place ahead of one that it waits for.

// After is the name of the step that the option after makes.
const After = "after"

// WaitAfter makes a new job wait for a step with earlier jobs of its commit, whose lowest id is firstID.
// It follows Arrange, and precedes Add. None of these jobs has a unique key.
func (j *Job) WaitAfter(step string, earlier []*Job, allowFailure bool, firstID uint64) {
	x, joinMs := *j.Extras(), j.JoinMs()
	x.Awaits, x.Aside = step, j.DelayMs > 0
	for _, other := range earlier {
		x.Aside = x.Aside || other.DelayMs > 0 || other.Extras().Aside
		if !j.Placed() {
			joinMs = max(joinMs, other.JoinMs())
		} else if other.Chained() || other.Awaits() != "" {
			x.Aside = x.Aside || comparePlaces(j, other) < 0
		}
		if allowFailure || other.Extras().PassesFrom != 0 {
			x.PassesFrom = firstID
		}
	}
	if !x.Aside && joinMs > j.JoinMs() { // the clock was set back
		x.ShiftMs, x.StoresShift = joinMs-j.DueMs, true
	}
	j.Details = withExtras(j.Details, x)
}

// passes reports whether the job may have waited for a dead letter of its commit and allows its failure,
// or if the parent of both allows it.
func (j *Job) passes(dead *Job) bool {
	if dead.Extras().MayFail {
		own, _ := j.Extras().Parent.Step()
		if other, _ := dead.Extras().Parent.Step(); own.ID == other.ID {
			return true
		}
	}
	from := j.Extras().PassesFrom
	return from != 0 && from <= dead.ID && dead.ID < j.ID
}
