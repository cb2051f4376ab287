package replica

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/cluster/agreement"
	"github.com/fitzwire/fitz/broker/store"
)

// Report is what a node regularly tells the others about itself.
type Report struct {
	Name    string   `json:"name"`
	ID      uint64   `json:"id"`
	Cluster uint64   `json:"cluster"` // 0 until the node has joined one
	Names   []string `json:"names"`   // of all nodes in its configuration, sorted
	Format  uint64   `json:"format"`  // that its program writes
	Applied uint64   `json:"applied"`
	Free    uint64   `json:"free"`
	Total   uint64   `json:"total"`
	Low     bool     `json:"low,omitempty"`   // less than half of its reserve is free
	Unfit   bool     `json:"unfit,omitempty"` // it does not want to lead
	Files   Files    `json:"files,omitzero"`

	Indexing bool `json:"indexing,omitempty"` // it is building the index of its queues, and could not serve until then

	OldestFormat uint64 `json:"oldest_format,omitempty"` // that its program can serve; 0 is Format

	Domains agreement.Domains `json:"domains,omitempty"` // the users' own that its program serves

	Skewed    bool             `json:"skewed,omitempty"`   // its wall clock is too far from the majority's
	Agreement agreement.Report `json:"agreement,omitzero"` // added when the report is sent

	// Only a leader sets these.
	Blocked     bool     `json:"blocked,omitempty"`     // it does not serve
	Replicating []uint64 `json:"replicating,omitempty"` // the members that take its entries
	Wanted      []string `json:"wanted,omitempty"`      // the names that may be members
}

// serves reports whether the node's program can serve data of a format.
func (p Report) serves(format uint64) bool {
	return cmp.Or(p.OldestFormat, p.Format) <= format && format <= p.Format
}

// serves is Report.serves for this node.
func (o *Options) serves(format uint64) bool {
	return Report{Format: o.Format, OldestFormat: o.OldestFormat}.serves(format)
}

// Files is a node's state of the attachment files that its applied rows name (CL-15, CL-16).
type Files struct {
	Missing  uint64 `json:"missing"`
	Behind   bool   `json:"behind"`   // it lacks one that a reachable node may have
	Fetching bool   `json:"fetching"` // and has not failed to fetch it
}

// health is what a node knows about its own disk and the other nodes (CL-13).
type health struct {
	free, total uint64
	peers       []Report // of the reachable nodes
	floor       uint64   // all members have applied the log up to here
	retiring    bool     // the node is shutting down
	skewed      bool     // see SetSkewed
	stoodBack   bool     // as last logged

	serves         func() bool   // of WatchServing; may be nil
	measuringSince clock.Instant // clock.Never while it does not ask for the free space
	slowUntil      clock.Instant
	pace           pace
}

// WatchServing sets the function that reports whether this node accepts clients itself. It must not wait
// or call the replica. Without it, a leader counts as serving unless an operator must act.
func (r *Replica) WatchServing(serves func() bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.health.serves = serves
}

// Report describes this node.
func (r *Replica) Report() Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.report()
}

func (r *Replica) report() Report {
	return Report{
		Name: r.Name, ID: r.id, Cluster: r.cluster, Names: r.Names, Format: r.Format, OldestFormat: r.OldestFormat,
		Applied: r.state.applied.index, Domains: r.Domains,
		Free: r.health.free, Total: r.health.total, Low: r.low(), Unfit: r.unfit(), Files: r.Files(),
		Blocked: r.blocked(), Replicating: r.replicating(), Skewed: r.health.skewed, Wanted: r.lead.wanted,
		Indexing: r.indexing(),
	}
}

func (r *Replica) indexing() bool { return r.Indexing != nil && r.Indexing() }

// blocked reports whether this node leads and does not serve.
func (r *Replica) blocked() bool {
	return r.leads() && (r.obstacle() != "" || r.health.serves != nil && !r.health.serves())
}

// replicating returns the members that take this leader's entries, or nil if it does not lead.
func (r *Replica) replicating() (ids []uint64) {
	if !r.leads() {
		return nil
	}
	r.raft.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		_, reachable := r.peer(id)
		if id == r.id || reachable && progress.State != tracker.StateSnapshot && r.catchingUp[id] == 0 {
			ids = append(ids, id)
		}
	})
	return ids
}

// measure asks the file system for its free space, which may hang with the disk.
func (r *Replica) measure() {
	r.mu.Lock()
	r.health.measuringSince = r.Clock.Now()
	r.mu.Unlock()
	free, total := r.engine.Space()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.health.free, r.health.total, r.health.measuringSince = free, total, clock.Never
}

func (r *Replica) observePeers(peers []Report) {
	h := &r.health
	h.peers, h.floor = peers, r.state.applied.index
	for id := range r.members.Names {
		if id != r.id {
			peer, _ := r.peer(id)
			h.floor = min(h.floor, peer.Applied)
		}
	}
	for id, target := range r.catchingUp {
		if peer, reachable := r.peer(id); !reachable || peer.Low || peer.Applied >= target {
			delete(r.catchingUp, id)
		}
	}
	r.observeFitness()
	if back := r.standsBack(); back != h.stoodBack {
		h.stoodBack = back
		if back {
			r.Log.Error("this node takes no entries: less than half of storage_reserve_bytes is free", "free_bytes", h.free)
		} else {
			r.Log.Info("this node takes entries again", "free_bytes", h.free)
		}
	}
}

// peer returns the report of another node, if it is reachable.
func (r *Replica) peer(id uint64) (report Report, reachable bool) {
	for _, p := range r.health.peers {
		if p.ID == id {
			return p, true
		}
	}
	return Report{}, false
}

// otherVoters returns the reports of the reachable voters besides this node.
func (r *Replica) otherVoters() (reports []Report) {
	for _, id := range r.members.Voters {
		if p, reachable := r.peer(id); reachable {
			reports = append(reports, p)
		}
	}
	return reports
}

func (r *Replica) low() bool { return r.health.free < store.Reserve(r.Limits, r.health.total)/2 }

// standsBack reports whether this node is low on space and a majority can go on without it. If none
// can, it must take part, or no delete could ever free space.
func (r *Replica) standsBack() bool {
	if !r.low() {
		return false
	}
	leader, _ := r.peer(r.leader)
	if r.leads() {
		leader.Replicating = r.replicating()
	}
	able := slices.DeleteFunc(r.otherVoters(), func(p Report) bool {
		return p.Low || p.Unfit || leader.Replicating != nil && !slices.Contains(leader.Replicating, p.ID)
	})
	return len(able) >= r.members.majority()
}

// hung reports whether the write in progress has taken longer than cluster_disk_write_ms.
func (r *Replica) hung() bool {
	since := clock.Instant(r.writingSince.Load())
	return since != clock.Never && r.Clock.Now().Sub(since) > r.diskLimit()
}

func (r *Replica) diskLimit() time.Duration {
	return time.Duration(r.Limits.ClusterDiskWriteMs) * time.Millisecond
}

// unfit reports whether this node must not lead.
func (r *Replica) unfit() bool { return r.health.retiring || r.hung() || r.standsBack() }

// majoritySpace returns the space of the fullest node that a majority needs, given this node's own.
func (r *Replica) majoritySpace(free, total uint64) (uint64, uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	nodes := append(r.otherVoters(), Report{Free: free, Total: total})
	room := func(p Report) int64 { return int64(p.Free/2) - int64(store.Reserve(r.Limits, p.Total)/2) } // halved, so that Unlimited fits
	slices.SortFunc(nodes, func(a, b Report) int { return cmp.Compare(room(b), room(a)) })
	needed := nodes[min(r.members.majority(), len(nodes))-1]
	return needed.Free, needed.Total
}
