package replica

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

const (
	leaderLease = bounds.ClusterLeaderLeaseMs * time.Millisecond
	takeover    = bounds.ClusterTakeoverMs * time.Millisecond
	// warnRounds is the number of confirmation rounds after which a leader logs why it cannot serve.
	warnRounds = int(2*time.Second/tick) / confirmTicks
	// smallestCluster is the number of voters below which a cluster is still being founded.
	smallestCluster = 3
)

// leadership is the state of the term in which this node leads.
type leadership struct {
	wonAt    clock.Instant
	until    clock.Instant // the end of the leader lease
	served   bool          // the term has had its one broker lifetime
	resigned bool
	changing bool // a change of the membership or the format is not applied yet
	blocked  int  // rounds with an obstacle
	waited   int  // rounds since it resigned, or since its lease lapsed
	fetching int  // rounds in which it could not serve for lack of files
	// promoteAt has the commit index at which each learner's log first caught up.
	promoteAt map[uint64]uint64
	wanted    []string // the last result of agreedNames

	stoppedCleanly bool // its lifetime has called MarkCleanStop
}

func (r *Replica) leads() bool { return r.leader == r.id }

// settled reports whether this node leads and has applied all that earlier leaders committed.
func (r *Replica) settled() bool { return r.leads() && r.state.applied.term == r.term }

func (r *Replica) observeLeader(term, leader uint64) {
	if term == r.term && leader == r.leader {
		return
	}
	switch {
	case leader != 0:
		r.follow()
	case term != r.term:
		r.awaitResult()
	}
	r.term, r.leader, r.lead = term, leader, leadership{wonAt: r.Clock.Now(), promoteAt: map[uint64]uint64{}}
	r.endLifetime()
	r.endTerm()
	r.termCtx, r.endTerm = context.WithCancel(r.ctx)
	clear(r.catchingUp)
	r.OnLeader(term, leader)
	r.changed.Broadcast()
}

func (r *Replica) endLifetime() {
	if r.lifetime != nil {
		r.lifetime.end()
		r.changed.Broadcast()
	}
}

// govern is the leader's work of every cluster_confirm_ms.
func (r *Replica) govern() {
	if r.lead.resigned || r.lead.served && r.Clock.Now() >= r.lead.until {
		r.lead.waited++
	}
	switch {
	case r.lead.waited > r.electionTicks()/confirmTicks: // no successor has taken over, or the lease stays lapsed
		r.stepDown()
	case r.lead.resigned:
	case r.hung():
		r.Log.Error("the leader steps down: a write has exceeded cluster_disk_write_ms")
		r.resign("")
	case r.standsBack(), r.health.retiring && r.lifetime == nil:
		r.resign("")
	case r.settled():
		r.confirm()
		r.reconcile()
		r.logObstacle()
		r.yieldForFiles()
		r.yieldToSubstitute()
	}
	r.advance(nil)
}

// yieldForFiles hands over to a node that has its files, if this one has not fetched its own within
// the time for which it could not serve anyway (CL-16). A node that lacks files takes part in elections,
// because its log may be the only one that can win.
func (r *Replica) yieldForFiles() {
	if r.lead.served || r.lead.resigned || !r.Files().Fetching {
		return
	}
	r.lead.fetching++
	if r.lead.fetching > int(takeover/tick)/confirmTicks {
		r.resignTo(func(p Report) bool { return !p.Files.Behind && p.serves(r.members.Format) })
	}
	if r.lead.fetching == warnRounds {
		r.Log.Warn("the leader cannot serve yet", "reason", "it is fetching attachment files")
	}
}

// confirm starts a round in which a majority confirms the leader. Its context is the term and the
// time of its start.
func (r *Replica) confirm() {
	round := binary.BigEndian.AppendUint64(make([]byte, 0, 16), r.term)
	r.raft.ReadIndex(binary.BigEndian.AppendUint64(round, uint64(r.Clock.Now())))
}

// extendLease counts from the start of a confirmed round, which was before any later election (CL-06).
func (r *Replica) extendLease(round []byte) {
	if !r.leads() || binary.BigEndian.Uint64(round) != r.term {
		return
	}
	began := clock.Instant(binary.BigEndian.Uint64(round[8:]))
	r.lead.until = max(r.lead.until, began.Add(leaderLease))
	if !r.lead.resigned {
		r.lead.waited = 0
	}
	if t := r.lifetime; t != nil && t.number == r.term {
		t.until.Store(int64(r.lead.until))
	}
	r.changed.Broadcast()
}

// resign ends the lifetime and hands the lead to the named node, or else to the best one. Without
// any, the others elect one.
func (r *Replica) resign(name string) {
	r.endLifetime()
	r.lead.resigned, r.lead.waited = true, 0
	next, err := r.successor(name)
	if err != nil {
		next, err = r.successor("")
	}
	if err != nil {
		r.stepDown()
		return
	}
	r.raft.TransferLeader(next.ID)
}

// stepDown makes the leader a follower. Raft has no call for that, but it steps down when it hears of
// a higher term, and raising the term is always safe.
func (r *Replica) stepDown() {
	_ = r.raft.Step(&pb.Message{Type: pb.MsgHeartbeatResp.Enum(), From: new(r.id), To: new(r.id), Term: new(r.term + 1)}) // a leader is a member
}

// ErrNotLeader is the error of a request that only the leader can serve.
var ErrNotLeader = errors.New("this node does not lead")

// Successor returns the name of the node that can take over: the named one, or the best if name is
// empty.
func (r *Replica) Successor(name string) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.leads() {
		return "", ErrNotLeader
	}
	next, err := r.successor(name)
	return next.Name, err
}

// successor prefers a node that can serve the cluster's format, then one that has its files, then one
// whose clock is right, then one that lacks no domain, then one that has built its index, and then the one that
// lags least.
func (r *Replica) successor(name string) (Report, error) {
	candidates := slices.DeleteFunc(r.otherVoters(), func(p Report) bool { return p.Unfit || name != "" && p.Name != name })
	switch {
	case name == r.Name:
		return Report{}, fmt.Errorf("%q leads already", name)
	case name != "" && r.members.voter(name) == 0:
		return Report{}, fmt.Errorf("the cluster has no voter %q", name)
	case len(candidates) == 0 && name != "":
		return Report{}, fmt.Errorf("%q is unreachable, shutting down or has a disk problem", name)
	case len(candidates) == 0:
		return Report{}, errors.New("no other node can lead")
	case name != "" && candidates[0].Files.Fetching:
		return Report{}, fmt.Errorf("%q is still fetching attachment files", name)
	case name != "" && candidates[0].Skewed:
		return Report{}, fmt.Errorf("the clock of %q differs from the majority's by more than cluster_clock_skew_ms", name)
	}
	for _, unsuited := range []func(Report) bool{
		func(p Report) bool { return !p.serves(r.members.Format) },
		func(p Report) bool { return p.Files.Behind },
		func(p Report) bool { return p.Skewed },
		func(p Report) bool { return exceeded(p.Domains, candidates) },
		func(p Report) bool { return p.Indexing },
	} {
		if suited := slices.DeleteFunc(slices.Clone(candidates), unsuited); len(suited) > 0 {
			candidates = suited
		}
	}
	best := candidates[0]
	for _, p := range candidates[1:] {
		if p.Applied > best.Applied {
			best = p
		}
	}
	return best, nil
}

// Retire keeps this node from being elected, because it shuts down. A lifetime that runs goes on
// until it is released.
func (r *Replica) Retire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.health.retiring = true
}

// Lead waits until this node may start a broker lifetime: it leads a complete cluster (CL-04), has
// applied the first entry of its term (CL-05), and fetches no files (CL-16). It returns nil after Stop.
func (r *Replica) Lead() *Term {
	r.mu.Lock()
	defer r.mu.Unlock()
	for !r.stopped() && !r.mayServe() {
		r.changed.Wait()
	}
	if r.stopped() {
		return nil
	}
	r.lead.served = true
	r.lifetime = newTerm(r)
	r.confirm()
	r.advance(nil)
	return r.lifetime
}

func (r *Replica) mayServe() bool {
	return r.settled() && !r.lead.served && !r.lead.resigned && !r.health.retiring && r.obstacle() == "" && !r.Files().Fetching &&
		r.substitute() == ""
}

// obstacle returns what a leader waits for that only an operator can bring about, if anything.
func (r *Replica) obstacle() string {
	switch {
	case len(r.members.Voters) < r.members.founders(smallestCluster):
		return "not all nodes of the new cluster have joined"
	case !r.serves(r.members.Format):
		return "not all members run a fitzd with this one's data format"
	}
	return ""
}

// logObstacle logs once in a term that the leader has been unable to serve for a while.
func (r *Replica) logObstacle() {
	if reason := r.obstacle(); reason != "" {
		r.lead.blocked++
		if r.lead.blocked == warnRounds {
			r.Log.Warn("the leader cannot serve yet", "reason", reason)
		}
	}
}
