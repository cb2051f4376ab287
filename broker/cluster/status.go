package cluster

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

func hexID(id uint64) string {
	if id == 0 {
		return ""
	}
	return fmt.Sprintf("%016x", id)
}

// nameOf returns the name of the node with an id, or the empty string if it has never connected.
func (n *Node) nameOf(id uint64) string {
	if id == n.replica.ID() {
		return n.config.Node
	}
	n.mesh.mu.Lock()
	defer n.mesh.mu.Unlock()
	if p := n.mesh.byID(id); p != nil {
		return p.name
	}
	return ""
}

// leaderOf returns 0 for a leader that is unreachable. Raft forgets one only on a node that may start
// an election.
func (n *Node) leaderOf(s replica.Status) uint64 {
	if s.Leader != s.ID && n.mesh.outboundTo(s.Leader) == nil {
		return 0
	}
	return s.Leader
}

// hasLeader reports whether there is a leader that serves.
func (n *Node) hasLeader(s replica.Status) bool {
	blocked := s.Blocked || slices.ContainsFunc(n.mesh.Peers(), func(p replica.Report) bool { return p.ID == s.Leader && p.Blocked })
	return n.leaderOf(s) != 0 && !blocked
}

func (n *Node) state(s replica.Status) string {
	votes := slices.ContainsFunc(s.Members, func(m replica.Member) bool { return m.ID == s.ID && m.Voter })
	switch {
	case n.draining.Err() != nil:
		return adminapi.ClusterStateDraining
	case !votes:
		return adminapi.ClusterStateJoining
	case s.Leader != s.ID && !n.hasLeader(s):
		return adminapi.ClusterStateLeaderless
	case s.Leader != s.ID:
		return adminapi.ClusterStateFollower
	case n.currentView().lifetime == nil:
		return adminapi.ClusterStateTakingOver
	}
	return adminapi.ClusterStateLeader
}

// Describe returns the cluster as this node sees it.
func (n *Node) Describe() adminapi.Cluster {
	s := n.replica.Status()
	leader := n.leaderOf(s)
	c := adminapi.Cluster{
		ID: hexID(s.Cluster), Node: s.Name, State: n.state(s), Leader: n.nameOf(leader),
		Term: s.Term, Commit: s.Commit, Applied: s.Applied, Format: s.DataFormat, Nodes: n.describeNodes(s, leader),
		Differences: n.differences(), RetentionPaused: n.retentionPaused(leader), Refusals: n.describeRefusals(s),
	}
	voters, reachable := countVoters(c.Nodes)
	c.Quorum = reachable > voters/2
	if reason := n.readiness(); reason != adminapi.StatusStateReady {
		c.NotReady = reason
	}
	return c
}

// describeNodes lists the members, and the configured nodes that are none.
func (n *Node) describeNodes(s replica.Status, leader uint64) []adminapi.ClusterNode {
	self := peer{
		name: s.Name, report: s.Report, hello: link.Hello{ID: s.ID, Address: n.address(), Version: n.version},
		in: &inbound{}, out: &outbound{},
	}
	known, newest := map[string]peer{}, s.Commit
	for _, p := range append(n.mesh.look(), self) {
		known[p.name] = p
		if p.reachable() {
			newest = max(newest, p.report.Applied)
		}
	}
	describe := func(name string, id uint64, role string) adminapi.ClusterNode {
		p := known[name]
		node := adminapi.ClusterNode{Name: name, ID: hexID(id), Address: cmp.Or(p.hello.Address, p.listed), Role: role}
		if id != 0 && id == leader {
			node.Role = adminapi.ClusterNodeRoleLeader
		}
		if id == p.report.ID {
			node.Reachable, node.Version = p.reachable(), p.hello.Version
			node.Applied, node.FreeBytes, node.Format = p.report.Applied, p.report.Free, p.report.Format
			node.MissingFiles = p.report.Files.Missing
		}
		if node.FreeBytes == store.Unlimited {
			node.FreeBytes = 0
		}
		node.Lag = newest - min(newest, node.Applied)
		return node
	}
	var nodes []adminapi.ClusterNode
	for _, m := range s.Members {
		role := adminapi.ClusterNodeRoleLearner
		if m.Voter {
			role = adminapi.ClusterNodeRoleVoter
		}
		nodes = append(nodes, describe(m.Name, m.ID, role))
	}
	for _, name := range s.Names {
		if !slices.ContainsFunc(s.Members, func(m replica.Member) bool { return m.Name == name }) {
			nodes = append(nodes, describe(name, known[name].report.ID, adminapi.ClusterNodeRoleAbsent))
		}
	}
	slices.SortStableFunc(nodes, func(a, b adminapi.ClusterNode) int { return cmp.Compare(a.Name, b.Name) })
	return nodes
}

func countVoters(nodes []adminapi.ClusterNode) (voters, reachable int) {
	for _, node := range nodes {
		if node.Role != adminapi.ClusterNodeRoleLeader && node.Role != adminapi.ClusterNodeRoleVoter {
			continue
		}
		voters++
		if node.Reachable {
			reachable++
		}
	}
	return voters, reachable
}

// Checksum reads all of this node's data.
func (n *Node) Checksum(ctx context.Context) (adminapi.ClusterChecksum, error) {
	applied, sum, err := n.replica.Checksum(ctx)
	return adminapi.ClusterChecksum{Applied: applied, Sha256: hex.EncodeToString(sum)}, err
}

// sample brings the metrics up to date that are looked at on request.
func (n *Node) sample() {
	m, c, s := n.metrics, n.Describe(), n.replica.Status()
	if config := n.mesh.tlsConfig(); config != nil {
		n.front.NoteCertificate(listenerName, config.Certificates[0].Leaf.NotAfter)
	}
	flag := map[bool]float64{true: 1}
	m.IsLeader.Set(flag[c.Leader == c.Node])
	m.HasLeader.Set(flag[n.hasLeader(s)])
	m.Term.Set(float64(c.Term))
	m.AppliedIndex.Set(float64(c.Applied))
	voters, reachable := countVoters(c.Nodes)
	m.Voters.Set(float64(voters))
	m.VotersReachable.Set(float64(reachable))
	m.LogBytes.Set(float64(s.LogBytes))
	m.MissingFiles.Set(float64(s.Files.Missing))
	n.sampleDifferences(c)
	n.sampleDisk(s)
	m.LagEntries.Reset()
	for _, node := range c.Nodes {
		if c.Leader == c.Node {
			m.LagEntries.WithLabelValues(node.Name).Set(float64(node.Lag))
		}
		if node.ID == hexID(s.ID) {
			m.FreeBytes.Set(float64(node.FreeBytes))
		}
	}
}
