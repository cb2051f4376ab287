package backlog

import (
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// corrections tracks the work that remains when a newer job takes the unique key of an older one. The older job must be
// removed if it waits again, and marked if it is a dead letter, and the rest of its flow must be cancelled. That work
// can outlast a critical section, so this type finds the jobs that still need it. Nothing in it is stored: a start
// rebuilds it from the jobs' rows. Its zero value is ready for use.
type corrections struct {
	// replaced has the jobs that have had a successor since they took their unique key.
	replaced Jobs
	// superseding has the dead letters with the mark supersedes_older. A job with their unique key has completed, and
	// the older dead letters with that key have yet to be marked as superseded.
	superseding Jobs
	// endingFlows has the dead roots with the mark ends_descendants. Their unfinished descendants have yet to be
	// cancelled, or their dead descendants have yet to release their groups.
	endingFlows Jobs
	// dyingRoots has the details that flows with a unique key get once their failure is durable.
	dyingRoots map[*Job]*rows.Details
}

// addOwner notes that a job has taken its unique key. The owners are all jobs that have the key, the newest last.
func (c *corrections) addOwner(j *Job, owners []*Job) {
	for _, older := range owners[:len(owners)-1] {
		c.replaced.Set(older.ID, older)
	}
	if j.Replaced() {
		c.replaced.Set(j.ID, j)
	}
}

// removeOwner notes that a job has released its unique key.
func (c *corrections) removeOwner(j *Job) { c.replaced.Delete(j.ID) }

// ReplacedWaiting returns at most limit jobs that wait although they have a successor. Only a start or a
// takeover leaves such jobs, because a reservation that was not kept ends there without a write.
func (c *corrections) ReplacedWaiting(limit int) (jobs []*Job) {
	c.replaced.Scan(func(_ uint64, j *Job) bool {
		if j.state.Waits() && j.HasSuccessor() {
			jobs = append(jobs, j)
		}
		return len(jobs) < limit
	})
	return jobs
}

// addDead notes the work that a dead letter's marks ask for. The job is about to get the details d.
func (c *corrections) addDead(j *Job, d *rows.Details) {
	if d.Extras().Stored().SupersedesOlder {
		c.superseding.Set(j.ID, j)
	}
	if d.Extras().Stored().EndsDescendants {
		c.endingFlows.Set(j.ID, j)
	}
}

// removeDead forgets the work for a dead letter that is requeued or removed, or whose marks are about to change.
func (c *corrections) removeDead(j *Job) {
	c.superseding.Delete(j.ID)
	c.endingFlows.Delete(j.ID)
}

// Superseding reports whether any dead letters have yet to be marked as superseded.
func (c *corrections) Superseding() bool { return c.superseding.Len() > 0 }

// takeSuperseding returns a dead letter with the mark supersedes_older, and forgets it. Superseding must be true.
func (c *corrections) takeSuperseding() *Job {
	_, j, _ := c.superseding.PopMin()
	return j
}

// EndsFlows reports whether the descendants of any corrected root have yet to be cancelled or to release their groups.
func (c *corrections) EndsFlows() bool { return c.endingFlows.Len() > 0 }

// TakeEndingFlow returns a root with the mark ends_descendants, and forgets it. EndsFlows must be true. The caller
// either removes the mark, or passes the root to ContinueEndingFlow.
func (c *corrections) TakeEndingFlow() *Job {
	_, root, _ := c.endingFlows.PopMin()
	return root
}

// ContinueEndingFlow lets TakeEndingFlow return a root again, unless the root has lost the mark ends_descendants.
func (c *corrections) ContinueEndingFlow(root *Job) {
	if root.EndsDescendants() {
		c.endingFlows.Set(root.ID, root)
	}
}

// NoteDying remembers the details with which a job of a flow is about to settle as a dead letter, so that a replacement
// can mark it before that is durable.
func (c *corrections) NoteDying(j *Job, d *rows.Details) {
	if j.Extras().Unique == "" {
		return
	}
	if c.dyingRoots == nil {
		c.dyingRoots = map[*Job]*rows.Details{}
	}
	c.dyingRoots[j] = d
}

// markDying changes the details that NoteDying has remembered for a job, and returns them. It returns nil if there are
// none.
func (c *corrections) markDying(j *Job, change func(*wire.QueueStoredJob)) *rows.Details {
	d := c.dyingRoots[j]
	if d != nil {
		d = d.Marked(change)
		c.dyingRoots[j] = d
	}
	return d
}

// endDying undoes NoteDying for a job that has settled, and returns its details d with the marks that it has gained.
func (c *corrections) endDying(j *Job, to State, d *rows.Details) *rows.Details {
	if noted := c.dyingRoots[j]; noted != nil && to == Dead {
		d = noted
	}
	delete(c.dyingRoots, j)
	return d
}
