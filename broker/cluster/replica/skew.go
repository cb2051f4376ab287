package replica

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// A node whose wall clock is wrong takes part in elections, because its log may be the only one that
// can win. If it wins, it hands over before it serves, unless no other node can lead (CL-21).

// SetSkewed says whether this node's wall clock is too far from the majority's.
func (r *Replica) SetSkewed(skewed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.health.skewed = skewed
}

// Substitute returns the name of the voter to which this node should hand over because of its clock,
// or the empty string.
func (r *Replica) Substitute() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.substitute()
}

func (r *Replica) substitute() string {
	if !r.health.skewed || !r.settled() {
		return ""
	}
	var current []uint64 // a handover to a node that lags would stop writes until it has caught up
	commit := r.raft.BasicStatus().GetCommit()
	r.raft.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		if progress.Match >= commit {
			current = append(current, id)
		}
	})
	for _, p := range r.otherVoters() {
		if slices.Contains(current, p.ID) && !p.Unfit && !p.Skewed && !p.Files.Behind && !p.Files.Fetching && p.serves(r.members.Format) {
			return p.Name
		}
	}
	return ""
}

// yieldForClock hands over a term that has not begun to serve. One that serves is drained by its node.
func (r *Replica) yieldForClock() {
	if r.lead.served || r.lead.resigned {
		return
	}
	if name := r.substitute(); name != "" {
		r.resign(name)
	}
}
