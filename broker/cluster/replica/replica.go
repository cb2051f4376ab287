package replica

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/cluster/agreement"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

// Network carries a replica's messages. It may lose and reorder them.
type Network interface {
	// Send queues a message for Replica.Write, and reports false if it drops it. It must not wait or
	// call the replica.
	Send(to uint64, m Message) bool
	// OpenSnapshot connects to Replica.ReceiveSnapshot of a node. wait returns when that node has
	// closed the connection. The connection closes when ctx ends. progress is called, from any
	// goroutine, when that node reports that it has read more.
	OpenSnapshot(ctx context.Context, to uint64, progress func()) (w io.Writer, wait func(), err error)
	// Peers returns the latest reports of the reachable nodes. It must not call the replica.
	Peers() []Report
}

// Mirror follows the data while no broker lifetime runs on this node. One goroutine calls it.
type Mirror interface {
	// Load starts over from a moment of the data, which the mirror closes.
	Load(from store.Source)
	// Apply gets the changes after that moment.
	Apply(batches []store.Batch)
	// Close returns when the mirror reads nothing.
	Close()
}

// Options describe a replica.
type Options struct {
	Name   string
	Names  []string // of all nodes in this node's configuration, sorted
	Engine store.Engine
	Format uint64 // the data format that this program writes
	// OldestFormat is the oldest one in which it can serve too. 0 is Format.
	OldestFormat uint64
	// Bootstrap lets the first of Names found the cluster, once all of them report an empty directory.
	Bootstrap bool
	// Domains are the users' own domains that its program serves.
	Domains agreement.Domains
	Limits  *bounds.Limits
	Network Network
	Mirror  Mirror
	// Files describes the files of the data that Mirror has been given. It must not wait or call the replica.
	Files func() Files
	// Indexing reports whether Mirror is still loading. It must not wait or call the replica, and may be nil.
	Indexing func() bool
	Clock    clock.Clock
	Log      *slog.Logger
	Metrics  *metrics.Cluster
	// Fail gets the errors of the engine, including corruption, and must not return.
	Fail func(error)
	// OnLeader is called when the term or the leader's id changes; 0 means no leader. It must not wait
	// or call the replica.
	OnLeader func(term, leader uint64)
}

// Replica is one member of a cluster. It is safe for concurrent use.
type Replica struct {
	Options
	engine  store.Engine // Options.Engine
	id      uint64
	ctx     context.Context // ends with Close
	stop    context.CancelFunc
	running sync.WaitGroup

	// Semaphores. They are channels because their holders wait for the disk or the network.
	writing, staging, sending, summing chan struct{}

	writingSince atomic.Int64 // clock.Instant; clock.Never between writes

	syncedApplied atomic.Uint64 // an index up to which the applied entries are durable in the data

	mu      sync.Mutex
	changed sync.Cond // of the leadership, the applied term or the unwritten bytes
	work    sync.Cond // for the writer
	raft    *raft.RawNode
	cluster uint64 // 0 until an empty node hears from its first leader

	// What has been written. Only the writer changes these.
	state   state
	members members
	log     entries

	jobs      []job
	unwritten int64 // bytes of jobs, including those being written
	payloads  payloads
	restoring uint64 // index of the last snapshot that Raft has accepted
	// mirrorStale means that the writer must reload the mirror.
	mirrorStale bool
	founding    bool   // the writer must found the cluster (CL-30)
	addresses   []byte // the record of KeepAddresses, until the writer takes it

	term, leader uint64
	lead         leadership
	election     election
	termCtx      context.Context // ends with the term or its leader
	endTerm      context.CancelFunc
	// catchingUp has the members that are getting a snapshot, with the index at which they have caught up.
	catchingUp map[uint64]uint64
	lifetime   *Term // nil unless a broker lifetime uses the engine
	health     health

	afterCleanStop uint64 // the term that directly follows a clean stop, or 0
}

// Raft's timing, in ticks.
const (
	tick         = 50 * time.Millisecond
	confirmTicks = int(bounds.ClusterConfirmMs * time.Millisecond / tick)
	// Each confirmation is a heartbeat too, so Raft's own matter only before a term's first commit.
	heartbeatTicks = 2 * confirmTicks
)

// Open reads a directory's state. The replica does nothing until Start.
func Open(o Options) (*Replica, error) {
	r := &Replica{
		Options: o, engine: o.Engine, payloads: payloads{byDescriptor: map[descriptor][]byte{}}, mirrorStale: true,
		writing: make(chan struct{}, 1), staging: make(chan struct{}, 1), summing: make(chan struct{}, 1),
		sending: make(chan struct{}, bounds.ClusterSnapshotsMax), catchingUp: map[uint64]uint64{},
	}
	r.changed.L, r.work.L = &r.mu, &r.mu
	r.writingSince.Store(int64(clock.Never))
	if err := r.load(); err != nil {
		return nil, err
	}
	r.id, r.cluster, r.term = r.state.id, r.state.cluster, r.state.term
	r.election.campaignAt = jittered(r.electionTicks() / 2) // a leader, if there is one, connects meanwhile
	if err := r.openRaft(); err != nil {
		return nil, err
	}
	r.ctx, r.stop = context.WithCancel(context.Background())
	r.termCtx, r.endTerm = context.WithCancel(r.ctx)
	r.measure()
	return r, nil
}

// openRaft starts Raft from what has been written.
func (r *Replica) openRaft() (err error) {
	r.raft, err = raft.NewRawNode(&raft.Config{
		ID: r.id, Storage: storage{r}, Applied: r.state.applied.index, Logger: raftLogger{r},
		ElectionTick: r.electionTicks(), HeartbeatTick: heartbeatTicks, CheckQuorum: true, PreVote: true,
		MaxSizePerMsg: appendBytes, MaxCommittedSizePerReady: applyBytes, MaxInflightMsgs: appendsInFlight,
		DisableProposalForwarding: true, StepDownOnRemoval: true,
		// Otherwise a slow fsync would stop the heartbeats.
		AsyncStorageWrites: true,
		// Raft's own lease counts ticks, which stop in a frozen process.
		ReadOnlyOption: raft.ReadOnlySafe,
	})
	return err
}

// Start begins to take part in the cluster.
func (r *Replica) Start() {
	r.engine.OnCorruption(func(c *store.Corruption) { r.Fail(c) })
	r.running.Go(r.runWriter)
	r.running.Go(r.runClock)
	r.running.Go(func() {
		for r.sleep(confirmTicks) {
			r.measure()
		}
	})
}

// Stop ends the lifetime, if there is one, and makes every call that waits return.
func (r *Replica) Stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stop()
	r.endLifetime()
	r.changed.Broadcast()
	r.work.Signal()
}

// Close stops the replica and waits for its goroutines. The engine stays open.
func (r *Replica) Close() {
	r.Stop()
	r.running.Wait()
	r.Mirror.Close()
}

// ID returns the node's id, which belongs to its directory.
func (r *Replica) ID() uint64 { return r.id }

func (r *Replica) stopped() bool { return r.ctx.Err() != nil }

func (r *Replica) must(err error) {
	if err != nil {
		r.Fail(err)
		panic(err)
	}
}

// sleep reports whether the ticks have passed before Stop.
func (r *Replica) sleep(ticks int) bool {
	return clock.Sleep(r.ctx, r.Clock, time.Duration(ticks)*tick, nil)
}

// acquire takes a semaphore, unless ctx ends first.
func acquire(ctx context.Context, semaphore chan struct{}) error {
	select {
	case semaphore <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *Replica) runClock() {
	for count := 0; r.sleep(1); count++ {
		peers := r.Network.Peers()
		r.mu.Lock()
		r.observePeers(peers)
		r.beginFounding(peers)
		r.tick()
		if r.leads() && count%confirmTicks == 0 {
			r.govern()
		}
		if r.cuttable() {
			r.work.Signal()
		}
		r.mu.Unlock()
	}
}

func (r *Replica) tick() {
	if r.leads() {
		r.raft.Tick()
	} else {
		r.tickElection()
	}
	r.advance(nil)
}

// Receive hands Raft a message from the node with an id. An append waits while
// cluster_unwritten_bytes_max is reached.
func (r *Replica) Receive(from uint64, m Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for m.Bulk() && r.unwritten > bounds.ClusterUnwrittenBytesMax && !r.stopped() {
		r.changed.Wait()
	}
	if m.raft.GetType() == pb.MsgSnap || !r.admits(from, m) {
		return
	}
	r.noteCleanStop(m.raft)
	_ = r.raft.Step(m.raft) // it rejects only the response of a node that was removed
	r.advance(&m)
	if from == r.leader && m.raft.GetTerm() == r.term && (m.Bulk() || m.raft.GetType() == pb.MsgHeartbeat) {
		r.election.elapsed = 0
	}
}

// admits reports whether Raft may see a message. An empty node joins the first cluster that
// addresses it by its id.
func (r *Replica) admits(from uint64, m Message) bool {
	if r.stopped() || m.raft.GetFrom() != from || m.raft.GetTo() != r.id || r.cluster != 0 && m.cluster != r.cluster {
		return false
	}
	r.cluster = m.cluster
	switch m.raft.GetType() {
	case pb.MsgApp, pb.MsgSnap:
		return !r.standsBack()
	case pb.MsgTimeoutNow:
		return !r.unfit()
	case pb.MsgVote: // the answer would only lengthen the queue of a disk that hangs
		return !r.hung()
	case pb.MsgPreVote:
		return !r.hung() && !r.election.undecided()
	}
	return true
}

// advance hands on what Raft has produced. cause is the message that Raft was just given, if any;
// it has the payloads of all new entries. The lock is held, and advance never waits.
func (r *Replica) advance(cause *Message) {
	for r.raft.HasReady() {
		ready := r.raft.Ready()
		if ready.SoftState != nil || ready.HardState != nil && ready.HardState.GetTerm() != r.term {
			status := r.raft.BasicStatus()
			r.observeLeader(status.GetTerm(), status.Lead)
		}
		for _, confirmed := range ready.ReadStates {
			r.extendLease(confirmed.RequestCtx)
		}
		for _, m := range ready.Messages { // first, because it caches the payloads that the others need
			if raft.IsLocalMsgTarget(m.GetTo()) {
				r.enqueue(m, cause)
			}
		}
		// A follower that has not learned the end of a joint consensus needs the previous voters to elect.
		quiet := acknowledges(cause) && len(r.members.Outgoing) == 0
		for _, m := range ready.Messages {
			if !raft.IsLocalMsgTarget(m.GetTo()) && !(quiet && announcesCommit(m)) {
				r.send(m)
			}
		}
	}
}

// Raft answers an acknowledgement with empty appends that announce the new commit index. The next
// append or heartbeat carries it too, so dropping them halves the messages of a write.
func announcesCommit(m *pb.Message) bool { return m.GetType() == pb.MsgApp && len(m.GetEntries()) == 0 }

func acknowledges(m *Message) bool {
	return m != nil && m.raft.GetType() == pb.MsgAppResp && !m.raft.GetReject()
}

func (r *Replica) send(m *pb.Message) {
	if m.GetType() == pb.MsgSnap {
		r.startSnapshot(m)
		return
	}
	if len(m.GetEntries()) > 0 && r.probes(m.GetTo()) {
		m.Entries = nil
	}
	r.announceCleanStop(m)
	out := Message{cluster: r.cluster, raft: m, payloads: r.cachedPayloads(m.GetEntries()), termEnded: r.termCtx.Done()}
	if !r.Network.Send(m.GetTo(), out) && out.Bulk() {
		r.raft.ReportUnreachable(m.GetTo())
	}
}

func (r *Replica) cachedPayloads(list []*pb.Entry) [][]byte {
	found := make([][]byte, len(list))
	for i, e := range list {
		if d, ok := descriptorOf(e); ok {
			found[i] = r.payloads.byDescriptor[d]
		}
	}
	return found
}

// raftLogger passes on only what Raft finds fatal. The replica logs elections and changes itself.
type raftLogger struct{ r *Replica }

func (raftLogger) Debug(...any)            {}
func (raftLogger) Debugf(string, ...any)   {}
func (raftLogger) Info(...any)             {}
func (raftLogger) Infof(string, ...any)    {}
func (raftLogger) Warning(...any)          {}
func (raftLogger) Warningf(string, ...any) {}
func (raftLogger) Error(...any)            {}
func (raftLogger) Errorf(string, ...any)   {}

func (l raftLogger) Fatal(v ...any)                 { l.Panic(v...) }
func (l raftLogger) Fatalf(format string, v ...any) { l.Panicf(format, v...) }
func (l raftLogger) Panicf(format string, v ...any) { l.Panic(fmt.Sprintf(format, v...)) }

// Panic is what a directory that was set back to an older copy causes.
func (l raftLogger) Panic(v ...any) {
	l.r.must(&store.Corruption{What: "this node's log contradicts the cluster's: " + fmt.Sprint(v...)})
}
