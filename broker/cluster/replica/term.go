package replica

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Term is a term in which this node leads. It is the engine of one broker lifetime: reads are local,
// and writes go through the log.
type Term struct {
	store.Engine
	r       *Replica
	number  uint64
	opensAt clock.Instant
	until   atomic.Int64 // clock.Instant: the end of the leader lease
	ctx     context.Context
	end     context.CancelFunc

	writes   uint64     // of the one goroutine that calls Apply
	waitsFor descriptor // guarded by the replica's lock
	applied  chan struct{}
}

func newTerm(r *Replica) *Term {
	t := &Term{Engine: r.engine, r: r, number: r.term, opensAt: r.lead.wonAt.Add(takeover), applied: make(chan struct{}, 1)}
	t.ctx, t.end = context.WithCancel(context.Background())
	t.until.Store(int64(r.lead.until))
	return t
}

// Number returns Raft's number of the term.
func (t *Term) Number() uint64 { return t.number }

// Format returns the data format of the cluster, which may rise during the term.
func (t *Term) Format() uint64 {
	t.r.mu.Lock()
	defer t.r.mu.Unlock()
	return t.r.members.Format
}

// OpensIn returns the time until every earlier leader's lease has lapsed. No client may be served
// before then (CL-07).
func (t *Term) OpensIn() time.Duration { return max(t.opensAt.Sub(t.r.Clock.Now()), 0) }

// Context ends when the node stops leading.
func (t *Term) Context() context.Context { return t.ctx }

func (t *Term) hasEnded() bool { return t.ctx.Err() != nil }

// MaySend waits while the leader lease has lapsed, and reports false if the term has ended. Whatever
// was read before a true result may be sent to a client (CL-06).
func (t *Term) MaySend() bool {
	r := t.r
	if int64(r.Clock.Now()) < t.until.Load() {
		return !t.hasEnded()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for !t.hasEnded() && int64(r.Clock.Now()) >= t.until.Load() {
		r.changed.Wait()
	}
	return !t.hasEnded()
}

// Release is called when the broker lifetime has closed. If the node still leads, it hands over to
// the named node, or to the best one.
func (t *Term) Release(successor string) {
	r := t.r
	r.mu.Lock()
	defer r.mu.Unlock()
	t.end()
	r.lifetime, r.mirrorStale = nil, true
	if r.leads() && r.term == t.number && !r.lead.resigned && !r.stopped() {
		r.resign(successor)
		r.advance(nil)
	}
	r.changed.Broadcast()
	r.work.Signal()
}

// Apply returns when a majority has synced the batches and this node has applied them, even if the
// caller asks for no sync (CL-01). After store.ErrEnded any prefix of them may still be committed.
func (t *Term) Apply(batches []store.Batch, _ bool) error {
	if len(batches) == 0 {
		return nil
	}
	began := t.r.Clock.Now()
	for len(batches) > 0 {
		var payload []byte
		if payload, batches = encodePayload(batches); len(payload) > bounds.ClusterBatchBytesMax {
			return fmt.Errorf("a change of %d bytes exceeds cluster_batch_bytes_max", len(payload))
		}
		t.writes++
		t.propose(describe(t.number, t.writes, payload), payload, len(batches) == 0)
	}
	select {
	case <-t.applied:
		t.r.Metrics.CommitSeconds.Observe(t.r.Clock.Now().Sub(began).Seconds())
		return nil
	case <-t.ctx.Done():
		return store.ErrEnded
	}
}

func (t *Term) propose(d descriptor, payload []byte, last bool) {
	r := t.r
	r.mu.Lock()
	defer r.mu.Unlock()
	if t.hasEnded() {
		return
	}
	if last {
		t.waitsFor = d
	}
	if r.raft.Propose(d[:]) != nil {
		r.endLifetime()
		return
	}
	r.advance(&Message{raft: &pb.Message{Type: pb.MsgProp.Enum()}, payloads: [][]byte{payload}})
}

// noteApplied wakes Apply when its last entry is applied. The replica's lock is held.
func (t *Term) noteApplied(newest descriptor) {
	if newest == t.waitsFor && newest != (descriptor{}) {
		t.waitsFor = descriptor{}
		t.applied <- struct{}{}
	}
}

// Space returns the space that a majority has (CL-13).
func (t *Term) Space() (free, total uint64) { return t.r.majoritySpace(t.Engine.Space()) }

// Get reads this node's data.
func (t *Term) Get(key []byte) ([]byte, bool, error) { return strict{t.Engine, t.r}.Get(key) }

// Scan reads this node's data.
func (t *Term) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	return strict{t.Engine, t.r}.Scan(low, high, reverse, yield)
}

// Snapshot returns the present moment of this node's data.
func (t *Term) Snapshot() store.Source { return strict{t.Engine.Snapshot(), t.r} }

// OnCorruption does nothing, because corruption ends the node.
func (*Term) OnCorruption(func(*store.Corruption)) {}

// StopWaiting does nothing, because the engine outlasts the lifetime.
func (*Term) StopWaiting() {}

// Close leaves the engine open for the node.
func (*Term) Close() error { return nil }

// strict is a source whose errors end the node, so that one with an intact copy takes over.
type strict struct {
	store.Source
	r *Replica
}

func (s strict) Get(key []byte) ([]byte, bool, error) {
	value, found, err := s.Source.Get(key)
	s.r.must(err)
	return value, found, nil
}

func (s strict) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	s.r.must(s.Source.Scan(low, high, reverse, yield))
	return nil
}
