package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// The reasons of /readyz that are no state of the cluster. Each begins with a word that scripts can match.
const (
	diskSlow     = "disk_slow: the disk has taken longer than cluster_disk_write_ms"
	diskFull     = "disk_full: this node takes no entries while less than half of storage_reserve_bytes is free"
	lacksEntries = "catching_up: this node lags behind the leader"
	lacksFiles   = "catching_up: this node lacks attachment files"
	lacksIndex   = "catching_up: this node is building the index of its queues"
)

// readiness returns adminapi.StatusStateReady, or why this node is not ready (CL-24).
func (n *Node) readiness() string {
	s, fitness := n.replica.Status(), n.replica.Fitness()
	switch state := n.state(s); {
	case state == adminapi.ClusterStateDraining:
		return state
	case tooOld(s.DataFormat, s.Report):
		return whyOldFormat(s.DataFormat)
	case fitness.DiskFull:
		return diskFull
	case fitness.DiskSlow:
		return diskSlow
	case state == adminapi.ClusterStateJoining:
		return state + ": " + n.whyJoining(s)
	case state == adminapi.ClusterStateLeaderless:
		return state + ": this node reaches no leader that serves"
	case state == adminapi.ClusterStateTakingOver:
		return state + ": " + cmp.Or(fitness.Obstacle, "this node leads, but does not serve")
	case fitness.CaughtUp && fitness.Indexing:
		return lacksIndex
	case fitness.CaughtUp:
		return adminapi.StatusStateReady
	case fitness.LacksFiles:
		return lacksFiles
	}
	return lacksEntries
}

// whyJoining advises init without a condition only if it has heard from every node. An empty node that
// is merely cut off must not found a second cluster.
func (n *Node) whyJoining(s replica.Status) string {
	const found = "stop one node, run fitzd cluster init on its data directory, and start it again"
	peers := n.mesh.Peers()
	unheard := func(name string) bool {
		return name != s.Name && !slices.ContainsFunc(peers, func(p replica.Report) bool { return p.Name == name })
	}
	switch {
	case slices.Contains(n.unlisted(s), s.Name):
		return "this node has no vote yet: " + unlistedReason(s.Name)
	case s.Cluster != 0 || slices.ContainsFunc(peers, func(p replica.Report) bool { return p.Cluster != 0 }):
		return "this node has no vote yet"
	case n.config.Bootstrap:
		return "no reachable node belongs to a cluster, and " + replica.BootstrapWait(s.Report, peers)
	case slices.ContainsFunc(s.Names, unheard):
		return "no reachable node belongs to a cluster; start the other nodes. Only if the cluster was never founded: " + found
	}
	return "no node has founded the cluster; " + found
}

// A reason is logged once it has lasted for unreadyPatience, which a start or a failover does not reach.
const (
	readinessEvery  = 500 * time.Millisecond
	unreadyPatience = 3 * time.Second
)

// logReadiness runs until the node stops.
func (n *Node) logReadiness() {
	reason, since, logged := "", time.Now(), adminapi.StatusStateReady
	n.every(readinessEvery, func() {
		if now := n.readiness(); now != reason {
			reason, since = now, time.Now()
		}
		switch {
		case reason == logged, reason == adminapi.ClusterStateDraining:
		case reason == adminapi.StatusStateReady:
			n.log.Info("this node is ready")
			logged = reason
		case time.Since(since) >= unreadyPatience:
			n.log.Warn("this node is not ready", "reason", reason)
			logged = reason
		}
	})
}
