package replica

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// The configured list of names is the desired membership. The leader moves the real one towards it,
// one change at a time: every name gets one voter, and a directory that is new joins as a learner and
// replaces its predecessor when it has caught up (CL-04).

// caughtUpLag is how many entries a learner may lack when it becomes a voter.
const caughtUpLag = 16

// reconcile proposes the next change of the membership or the format, if one is due.
func (r *Replica) reconcile() {
	if r.lead.changing || len(r.members.Outgoing) > 0 {
		return
	}
	names := r.agreedNames()
	r.lead.wanted = names
	if !slices.Contains(names, r.Name) {
		r.resignTo(func(p Report) bool { return slices.Contains(names, p.Name) })
		return
	}
	for _, next := range []func([]string) *pb.ConfChangeV2{r.removal, r.addition, r.promotion} {
		if change := next(names); change != nil {
			r.lead.changing = r.raft.ProposeConfChange(change) == nil
			return
		}
	}
	r.reconcileFormat()
}

func (r *Replica) resignTo(suits func(Report) bool) {
	for _, p := range r.otherVoters() {
		if !p.Unfit && suits(p) {
			r.resign(p.Name)
			return
		}
	}
}

// agreedNames returns the list that all voters named in it are configured with, if they are a
// majority. Without such a list the names stay as they are.
func (r *Replica) agreedNames() []string {
	voters := append(r.otherVoters(), r.report())
	for _, proposer := range voters {
		named, agreeing := 0, 0
		for _, name := range proposer.Names {
			if r.members.voter(name) != 0 {
				named++
			}
		}
		for _, p := range voters {
			if slices.Equal(p.Names, proposer.Names) && slices.Contains(p.Names, p.Name) {
				agreeing++
			}
		}
		if agreeing == named && agreeing >= r.members.majority() {
			return proposer.Names
		}
	}
	return slices.Compact(slices.Sorted(maps.Values(r.members.Names)))
}

func single(kind pb.ConfChangeType, id uint64) *pb.ConfChangeSingle {
	return &pb.ConfChangeSingle{Type: kind.Enum(), NodeId: new(id)}
}

// removal removes a member whose name is not wanted, or a learner whose name another directory has.
// A voter stays until its replacement votes, so that the cluster is never smaller than its list.
func (r *Replica) removal(names []string) *pb.ConfChangeV2 {
	for _, id := range slices.Concat(r.members.Learners, r.members.Voters) {
		name := r.members.Names[id]
		learner := slices.Contains(r.members.Learners, id)
		superseded := learner && slices.ContainsFunc(r.health.peers, func(p Report) bool { return p.Name == name && p.ID != id })
		if superseded || !slices.Contains(names, name) && (learner || len(r.members.Voters) > len(names)) {
			return &pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{single(pb.ConfChangeRemoveNode, id)}}
		}
	}
	return nil
}

// addition makes a learner of a reachable node that is wanted and no member.
func (r *Replica) addition(names []string) *pb.ConfChangeV2 {
	for _, p := range r.health.peers {
		_, member := r.members.Names[p.ID]
		if member || !slices.Contains(names, p.Name) || p.Cluster != 0 && p.Cluster != r.cluster || p.Format < r.members.Format {
			continue
		}
		context, _ := json.Marshal(map[uint64]string{p.ID: p.Name}) // a map of strings always marshals
		return &pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{single(pb.ConfChangeAddLearnerNode, p.ID)}, Context: context}
	}
	return nil
}

// promotion makes voters of the learners that have caught up, and removes their predecessors. A
// founder waits for all of them, so that it never depends on a second node alone, except after Recover.
func (r *Replica) promotion(names []string) *pb.ConfChangeV2 {
	if len(r.members.Learners) == 0 {
		return nil
	}
	status, promoted := r.raft.Status(), 0
	var changes []*pb.ConfChangeSingle
	for _, id := range r.members.Learners {
		progress := status.Progress[id]
		peer, reachable := r.peer(id)
		if !reachable || progress.State != tracker.StateReplicate || progress.Match+caughtUpLag < status.GetCommit() {
			continue
		}
		// A report is always a little old, so it is compared with a fixed index (CL-16).
		r.lead.promoteAt[id] = cmp.Or(r.lead.promoteAt[id], status.GetCommit())
		if peer.Applied < r.lead.promoteAt[id] || peer.Files.Behind {
			continue
		}
		promoted++
		changes = append(changes, single(pb.ConfChangeAddNode, id))
		if predecessor := r.members.voter(r.members.Names[id]); predecessor != 0 {
			changes = append(changes, single(pb.ConfChangeRemoveNode, predecessor))
		}
	}
	if promoted == 0 || len(r.members.Voters) == 1 && 1+promoted < r.members.founders(len(names)) {
		return nil
	}
	return &pb.ConfChangeV2{Changes: changes}
}

// reconcileFormat switches on this program's format once all members write it. If this program
// cannot serve until then, a node with the older one leads.
func (r *Replica) reconcileFormat() {
	if r.Format == r.members.Format {
		return
	}
	for id := range r.members.Names {
		if p, _ := r.peer(id); id != r.id && p.Format != r.Format {
			if !r.serves(r.members.Format) {
				r.resignTo(func(p Report) bool { return p.serves(r.members.Format) })
			}
			return
		}
	}
	r.lead.changing = r.raft.Propose(binary.BigEndian.AppendUint64(nil, r.Format)) == nil
}

func (r *Replica) logMembers() {
	if len(r.members.Outgoing) > 0 {
		return
	}
	named := func(ids []uint64) []string {
		names := make([]string, len(ids))
		for i, id := range ids {
			names[i] = r.members.Names[id]
		}
		slices.Sort(names)
		return names
	}
	r.Log.Info("cluster membership", "voters", named(r.members.Voters), "learners", named(r.members.Learners), "format", r.members.Format)
}

// Excludes reports whether this node knows the membership, and the node with an id is not in it.
func (r *Replica) Excludes(id uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.members.Voters) > 0 && r.members.Names[id] == ""
}

// DataFormat returns the cluster's data format, or 0 if this node has not joined.
func (r *Replica) DataFormat() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.members.Format
}

// Member is a node that Raft knows.
type Member struct {
	ID    uint64
	Name  string
	Voter bool
}

// Status is the cluster as one replica knows it.
type Status struct {
	Report
	Term, Leader, Commit uint64
	DataFormat           uint64
	LogBytes             int64
	Members              []Member // voters first
}

// Status describes the replica.
func (r *Replica) Status() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := Status{
		Report: r.report(), Term: r.term, Leader: r.leader, Commit: r.raft.BasicStatus().GetCommit(),
		DataFormat: r.members.Format, LogBytes: r.log.bytes,
	}
	for i, id := range slices.Concat(r.members.Voters, r.members.Learners) {
		s.Members = append(s.Members, Member{ID: id, Name: r.members.Names[id], Voter: i < len(r.members.Voters)})
	}
	return s
}
