package replica

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"net/http/httputil"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/backup"
)

// A snapshot is a Raft message with the position and the membership, followed by the rows in the
// format of a backup, in HTTP's chunked encoding. The receiver stages the rows on its disk, so its own
// log and data stay valid until the snapshot is complete.

// moment is the data at one applied entry.
type moment struct {
	store.Source
	state   state
	members members
}

var errNoMoment = errors.New("this node has no complete data: it is joining, or installing a snapshot or a format")

func (r *Replica) openMoment() (moment, error) {
	m := moment{Source: strict{r.engine.Snapshot(), r}}
	var err error
	m.state, _, err = readState(m)
	r.must(err)
	m.members, err = readMembers(m)
	r.must(err)
	_, installing, _ := m.Get(installingKey) // a strict source returns no error
	_, migrating, _ := m.Get(store.MigrateFrom(0).Key)
	if installing || migrating || m.members.Format == 0 {
		r.must(m.Close())
		return m, errNoMoment
	}
	return m, nil
}

// rows yields the replicated rows in key order.
func (m moment) rows() iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		key := store.IdentityKey()
		if value, found, _ := m.Get(key); !found || yield(key, value) {
			_ = m.Scan(tablesLow, tablesHigh, false, yield) // a strict source returns no error
		}
	}
}

// Checksum returns the SHA-256 of the data and the index of its last entry. One runs at a time.
func (r *Replica) Checksum(ctx context.Context) (applied uint64, sum []byte, err error) {
	if err := acquire(ctx, r.summing); err != nil {
		return 0, nil, err
	}
	defer func() { <-r.summing }()
	m, err := r.openMoment()
	if err != nil {
		return 0, nil, err
	}
	defer func() { r.must(m.Close()) }()
	hash := sha256.New()
	err = backup.Write(cancellable{ctx, hash}, int(m.members.Format), m.rows())
	return m.state.applied.index, hash.Sum(nil), err
}

// cancellable is a writer that fails once its context has ended.
type cancellable struct {
	ctx context.Context
	io.Writer
}

func (c cancellable) Write(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.Writer.Write(p)
}

// snapshotPauseTicks is the time between two attempts to send a snapshot to one node.
const snapshotPauseTicks = int(500 * time.Millisecond / tick)

// startSnapshot sends the snapshot that Raft asks for. The lock is held.
func (r *Replica) startSnapshot(request *pb.Message) {
	if r.stopped() {
		return
	}
	ctx, to, cluster := r.termCtx, request.GetTo(), r.cluster
	peer, reachable := r.peer(to)
	r.catchingUp[to] = math.MaxUint64
	r.running.Go(func() {
		result := raft.SnapshotFailure
		if reachable && !peer.Low {
			if err := r.sendSnapshot(ctx, cluster, request); err == nil {
				result = raft.SnapshotFinish
			} else if ctx.Err() == nil {
				r.Log.Warn("snapshot not sent", "node", peer.Name, "error", err)
			}
		}
		if result == raft.SnapshotFailure {
			r.sleep(snapshotPauseTicks)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if ctx.Err() != nil {
			return
		}
		r.catchingUp[to] = r.state.applied.index
		if result == raft.SnapshotFailure {
			delete(r.catchingUp, to)
		}
		r.raft.ReportSnapshot(to, result)
		r.advance(nil)
	})
}

// sendSnapshot returns when the receiver has installed the snapshot, or has given up.
func (r *Replica) sendSnapshot(ctx context.Context, cluster uint64, request *pb.Message) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	patience := StallFactor * time.Duration(r.Limits.ClusterDiskWriteMs) * time.Millisecond
	var writing atomic.Bool // the receiver's reports outlast the writes, and its installation has no time limit
	stall := r.Clock.AfterFunc(patience, func() {
		if writing.Load() {
			cancel(fmt.Errorf("the node has shown no progress for %v (%d times cluster_disk_write_ms)", patience, StallFactor))
		}
	})
	defer stall.Stop()
	progress := func() { stall.Reset(patience) }
	w, wait, err := r.Network.OpenSnapshot(ctx, request.GetTo(), progress)
	if err != nil {
		return err
	}
	if err := acquire(ctx, r.sending); err != nil {
		return err
	}
	release := sync.OnceFunc(func() { <-r.sending })
	defer release()
	m, err := r.openMoment()
	if err != nil {
		return err
	}
	progress()
	writing.Store(true)
	err = writeSnapshot(snapshotWriter{w, r.sending, progress}, cluster, request, m)
	writing.Store(false)
	r.must(m.Close())
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	release()
	wait()
	r.Metrics.SnapshotsTotal.WithLabelValues("sent").Inc()
	r.Log.Info("snapshot sent", "node", m.members.Names[request.GetTo()], "index", m.state.applied.index)
	return nil
}

// StallFactor times cluster_disk_write_ms without progress ends a transfer, which pins deleted data.
const StallFactor = 10

// snapshotWriter reports each write, and releases its transfer's slot of cluster_snapshots_max meanwhile.
// So the limit applies to reading the leader's data, and a slow receiver delays no other node.
type snapshotWriter struct {
	io.Writer
	slots chan struct{}
	wrote func()
}

func (w snapshotWriter) Write(b []byte) (int, error) {
	<-w.slots
	n, err := w.Writer.Write(b)
	w.slots <- struct{}{}
	w.wrote()
	return n, err
}

func writeSnapshot(w io.Writer, cluster uint64, request *pb.Message, m moment) error {
	if m.members.Names[request.GetTo()] == "" {
		return errors.New("the node's membership is not applied yet")
	}
	header := Message{cluster: cluster, raft: &pb.Message{
		Type: request.Type, From: request.From, To: request.To, Term: request.Term,
		Snapshot: &pb.Snapshot{Metadata: snapshotMetadata(m.state.applied, m.members), Data: m.members.encode()},
	}}
	out := bufio.NewWriter(w)
	chunks := httputil.NewChunkedWriter(out)
	err := header.write(out)
	if err == nil {
		err = backup.Write(chunks, int(m.members.Format), m.rows())
	}
	if err == nil {
		err = errors.Join(chunks.Close(), out.Flush())
	}
	return err
}

// ReceiveSnapshot reads a snapshot from the node with an id, and returns when it is installed, or
// when Raft has found that it needs none.
func (r *Replica) ReceiveSnapshot(from uint64, stream io.Reader) error {
	select {
	case r.staging <- struct{}{}:
		defer func() { <-r.staging }()
	default:
		return errors.New("another snapshot is being received")
	}
	m, err := r.readSnapshotHeader(from, stream)
	if err != nil {
		return err
	}
	if err = r.stage(httputil.NewChunkedReader(stream)); err == nil {
		if r.restore(from, m) {
			return nil
		}
	}
	r.must(r.apply([]store.Batch{dropStaged()}, false))
	return err
}

func (r *Replica) readSnapshotHeader(from uint64, stream io.Reader) (Message, error) {
	m, err := ReadMessage(stream)
	if err != nil {
		return m, err
	}
	snapshot := m.raft.GetSnapshot()
	if m.raft.GetType() != pb.MsgSnap || snapshot.GetMetadata().GetIndex() == 0 {
		return m, errors.New("the message is no snapshot")
	}
	members, err := decodeMembers(snapshot.GetData())
	if err != nil {
		return m, err
	}
	if members.Format > r.Format {
		return m, formatError(members.Format, r.Format)
	}
	snapshot.Metadata.ConfState = members.confState()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.admits(from, m) {
		return m, errors.New("the snapshot is for another node or cluster, or this node is low on space")
	}
	return m, nil
}

func dropStaged() (b store.Batch) {
	b.DeleteRange(stagedPrefix, prefixEnd(stagedPrefix))
	return b
}

// stage writes the rows of a snapshot under stagedPrefix, holding cluster_entry_bytes at a time.
func (r *Replica) stage(rows io.Reader) error {
	var batch store.Batch
	bytes := 0
	err := backup.Read(rows, func(key, value []byte) error {
		if !replicated(key) {
			return fmt.Errorf("the snapshot has the key %.40q, which is in no table", key)
		}
		batch.Set(slices.Concat(stagedPrefix, key), value)
		if bytes += len(key) + len(value) + store.Overhead; bytes < bounds.ClusterEntryBytes {
			return nil
		}
		if free, total := r.engine.Space(); free < store.Reserve(r.Limits, total)/2 {
			return errors.New("the snapshot does not fit beside this node's data; free some space, or empty the data directory")
		}
		r.must(r.apply([]store.Batch{batch}, false))
		batch, bytes = nil, 0
		return r.ctx.Err()
	})
	if err == nil {
		r.must(r.apply([]store.Batch{batch}, false))
	}
	return err
}

// restore offers Raft a staged snapshot. If Raft takes it, the staged rows belong to the writer, and
// restore waits for it.
func (r *Replica) restore(from uint64, m Message) (taken bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.restoring
	if r.admits(from, m) {
		_ = r.raft.Step(m.raft) // it rejects only responses and local messages
		r.advance(nil)
	}
	for r.state.applied.index < r.restoring && !r.stopped() {
		r.changed.Wait()
	}
	return r.restoring != before
}

// install replaces log and data with the staged snapshot. The first write is the point of no return:
// after a crash, the next start moves the remaining rows.
func (w *round) install(snapshot *pb.Snapshot) {
	r, at := w.r, position{snapshot.GetMetadata().GetIndex(), snapshot.GetMetadata().GetTerm()}
	members, err := decodeMembers(snapshot.GetData())
	r.must(err)
	r.Mirror.Close()
	w.own.DeleteRange(tablesLow, tablesHigh)
	w.own.Delete(store.IdentityKey())
	w.own.DeleteRange(logPrefix, prefixEnd(logPrefix))
	w.own.Set(installingKey, nil)
	w.setMembers(members)
	w.state.applied, w.state.cut, w.last = at, at, at.index
	r.must(r.apply([]store.Batch{append(w.own, w.state.op())}, true))
	w.own = nil
	r.must(moveStaged(r.engine, r.apply))
	if members.Format == r.Format {
		r.must(upgrade(r.engine))
	}
	r.Mirror.Load(strict{r.engine.Snapshot(), r})
	r.Metrics.SnapshotsTotal.WithLabelValues("received").Inc()
	r.Log.Info("snapshot installed", "index", at.index)
}

// moveStaged moves the staged rows to their tables, and ends the installation.
func moveStaged(from store.Source, apply func([]store.Batch, bool) error) error {
	for next := stagedPrefix; next != nil; {
		var batches []store.Batch // one for each row, because the engine accounts a batch to one family
		low, bytes := next, 0
		next = nil
		err := from.Scan(low, prefixEnd(stagedPrefix), false, func(key, value []byte) bool {
			if bytes >= bounds.ClusterEntryBytes {
				next = slices.Clone(key)
				return false
			}
			bytes += len(key) + len(value) + store.Overhead
			batches = append(batches, store.Batch{{Verb: store.Set, Key: slices.Clone(key[len(stagedPrefix):]), Value: slices.Clone(value)}})
			return true
		})
		if err != nil {
			return err
		}
		var moved store.Batch
		if next != nil {
			moved.DeleteRange(low, next)
		} else {
			moved = append(dropStaged(), store.Op{Verb: store.Delete, Key: installingKey})
		}
		if err := apply(append(batches, moved), next == nil); err != nil {
			return err
		}
	}
	return nil
}
