package replica

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Fitness says whether the cluster could rely on this node if another one stopped (CL-24).
type Fitness struct {
	DiskSlow   bool          // its disk has lately exceeded cluster_disk_write_ms
	DiskFull   bool          // it takes no entries (CL-13)
	CaughtUp   bool          // it keeps up with the leader, files included
	LacksFiles bool          // it lacks files that it has room for and that a reachable node may have
	Indexing   bool          // see Report.Indexing
	Obstacle   string        // why it cannot serve although it leads, if only an operator can help
	Writing    time.Duration // how long the write in flight has taken
}

// pace measures a node's lag in time, because entries differ in size by a factor of a million. The node
// notes the leader's applied index as its goal, and takes the next goal when it has reached that one.
type pace struct {
	goal     uint64
	setAt    clock.Instant // of the goal; 0 while there is none
	promptAt clock.Instant // since when it has reached every goal in time; 0 if it missed the last one
	caughtUp bool
}

const (
	// steady is how long a node must reach its goals in time before it has caught up. Its first goals can
	// come from a report that was sent before the link failed.
	steady = 2 * bounds.ClusterConfirmMs * time.Millisecond
	// A node that has caught up falls behind at this multiple of the lag at which it catches up, and a
	// disk stays slow for this multiple of cluster_disk_write_ms. So a steady load cannot make either flap.
	hysteresis = 3
)

// observe takes the leader's applied index and this node's. It has caught up once its lag stays within limit.
func (p *pace) observe(now clock.Instant, leader, own uint64, hasFiles bool, limit time.Duration) {
	if p.setAt == 0 {
		p.goal, p.setAt = leader, now
	}
	lag := now.Sub(p.setAt)
	if lag > limit {
		p.promptAt = 0
	}
	if lag > hysteresis*limit {
		p.caughtUp = false
	}
	if own < p.goal || !hasFiles {
		return
	}
	p.goal, p.setAt = leader, now
	if lag <= limit && p.promptAt == 0 {
		p.promptAt = now
	}
	if p.promptAt != 0 && now.Sub(p.promptAt) >= steady {
		p.caughtUp = true
	}
}

// observeFitness runs at every tick.
func (r *Replica) observeFitness() {
	h, now := &r.health, r.Clock.Now()
	if r.hung() || now.Sub(min(now, h.measuringSince)) > r.diskLimit() {
		h.slowUntil = now.Add(hysteresis * r.diskLimit())
	}
	applied := r.state.applied.index
	leader, _ := r.peer(r.leader)
	switch {
	case r.leads():
		h.pace.observe(now, applied, applied, !r.lacksFiles(), r.diskLimit())
	case leader.Blocked || !slices.Contains(leader.Replicating, r.id) || r.standsBack():
		h.pace = pace{} // it cannot know what it misses meanwhile
	default:
		h.pace.observe(now, leader.Applied, applied, !r.lacksFiles(), r.diskLimit())
	}
}

// lacksFiles does not count the files that a node has no room for (CL-14), so that a full cluster stays
// reachable for deletes.
func (r *Replica) lacksFiles() bool {
	return r.Files().Behind && r.health.free >= store.Reserve(r.Limits, r.health.total)
}

// Fitness describes this node.
func (r *Replica) Fitness() Fitness {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.Clock.Now()
	f := Fitness{
		DiskSlow: now < r.health.slowUntil, DiskFull: r.standsBack(), CaughtUp: r.health.pace.caughtUp, LacksFiles: r.lacksFiles(),
		Indexing: r.indexing(), Writing: now.Sub(min(now, clock.Instant(r.writingSince.Load()))),
	}
	if r.leads() {
		f.Obstacle = r.obstacle()
	}
	return f
}
