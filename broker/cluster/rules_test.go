package cluster_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/cluster"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// Each test here fails without one rule of docs/protocol/cluster.md, as TestEachRuleIsNeeded shows.

func TestBufferedWriteWaitsForAMajority(t *testing.T) {
	inCluster(t, func(w *world) {
		w.put("key", "old")
		leader := w.awaitLeader()
		c := w.connect("client", leader)
		for _, n := range w.others(leader) {
			n.disk.hang(true)
		}
		if _, err := c.KV().Set(w.within(time.Second), keyspace, "key", []byte("new"), &fitz.SetOptions{Buffered: true}); err == nil {
			w.Fatal("a write that only the leader has was acknowledged")
		}
		w.others(leader)[0].disk.hang(false)
		pass(time.Second)
		w.expect("key", "new")
	})
}

func TestAcknowledgedWriteSurvivesAPowerCutEverywhere(t *testing.T) {
	inCluster(t, func(w *world) {
		leader := w.awaitLeader()
		followers := w.others(leader)
		w.put("key", "value")
		w.cutPowerEverywhere()
		for _, n := range followers {
			w.start(n)
		}
		w.expect("key", "value")
	})
}

func TestUncommittedWriteIsNeverApplied(t *testing.T) {
	inCluster(t, func(w *world) {
		w.put("key", "committed")
		old := w.awaitLeader()
		c := w.connect("client", old)
		w.isolate(old)
		if c.KV().Put(w.within(3*time.Second), keyspace, "key", []byte("stranded"), nil) == nil {
			w.Fatal("an isolated leader acknowledged a write")
		}
		w.awaitLeader(old)
		w.heal()
		w.awaitWhole()
		w.expect("key", "committed")
		w.awaitEqualData()
	})
}

func TestDataAndAppliedIndexAreOneWrite(t *testing.T) {
	inCluster(t, func(w *world) {
		writes := make(chan []store.Op, 100)
		follower := w.others(w.awaitLeader())[0]
		follower.disk.set(func(d *disk) { d.onWrite = func(batches []store.Batch) { writes <- slices.Concat(batches...) } })
		w.put("key", "value")
		for ops := range writes {
			if !slices.ContainsFunc(ops, func(op store.Op) bool { return store.Table(op.Key[0]) == store.KVRows }) {
				continue
			}
			if !slices.ContainsFunc(ops, func(op store.Op) bool { return bytes.Equal(op.Key, store.MemberKey()) }) {
				w.Error("a row was written without the applied index")
			}
			return
		}
	})
}

func TestWipedNodeHasNoVote(t *testing.T) {
	inCluster(t, func(w *world) {
		leader := w.awaitLeader()
		witness, behind := w.others(leader)[0], w.others(leader)[1]
		w.kill(behind)
		w.put("key", "value")
		w.kill(leader)
		w.wipe(witness)
		w.start(witness)
		w.start(behind)
		pass(10 * time.Second)
		if c := behind.Describe(); c.Leader != "" {
			w.Fatalf("%s leads without the acknowledged write", c.Leader)
		}
		w.start(leader)
		w.awaitWhole()
		w.expect("key", "value")
		w.awaitEqualData()
	})
}

func TestNewClusterServesOnceAllNodesVote(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.names = []string{"a", "b", "c"}
		a, b, c := w.machine("a", w.names), w.machine("b", w.names), w.machine("c", w.names)
		w.must(cluster.Init(a.disk))
		w.start(a)
		w.start(b)
		pass(5 * time.Second)
		if a, b := a.Describe().State, b.Describe().State; a != adminapi.ClusterStateTakingOver || b != adminapi.ClusterStateJoining {
			w.Fatalf("without the third node the states are %s and %s", a, b)
		}
		w.start(c)
		w.awaitWhole()
	})
}

func TestLifetimeLoadsWhatEarlierLeadersCommitted(t *testing.T) {
	inCluster(t, func(w *world) {
		old := w.awaitLeader()
		c := w.connect("client", old)
		for _, n := range w.others(old) {
			n.disk.set(func(d *disk) { d.syncTime = 40 * time.Millisecond })
		}
		w.net.change(func() { old.clock.stalled = true }) // no heartbeat tells the others of the commit
		_, err := c.Queue().Send(background, ledgerQueue, []byte("job"), nil)
		w.must(err)
		w.kill(old)
		jobs, err := w.connect("worker", w.awaitLeader()).Queue().Receive(w.within(time.Second), ledgerQueue, nil)
		if w.must(err); len(jobs) != 1 {
			w.Fatalf("the new leader has %d jobs", len(jobs))
		}
	})
}

// The old leader never learns that it is replaced, and the election is much faster than its lease.
func TestReplacedLeaderServesNoStaleRead(t *testing.T) {
	inCluster(t, func(w *world) {
		w.put("key", "old")
		old := w.awaitLeader()
		reader := w.connect("reader", old)
		w.outrun(old)
		w.awaitLeader(old)
		w.net.change(func() {
			for _, n := range w.others(old) {
				n.clock.hasty = false
			}
		})
		w.put("key", "new")
		if value, _, err := reader.KV().Get(w.within(time.Second), keyspace, "key"); err == nil {
			w.Fatalf("the old leader answered %q", value)
		}
	})
}

func (w *world) dial(n *node) net.Conn {
	w.Helper()
	c, err := (&host{network: w.net, name: "raw"}).Dial(background, clientAddress(n.listed))
	w.must(err)
	w.Cleanup(func() { _ = c.Close() })
	return c
}

// expectReset reads until the connection ends, which must be by a reset and in a range of time.
func (w *world) expectReset(c net.Conn, least, most time.Duration) {
	w.Helper()
	began := time.Now()
	_, err := io.Copy(io.Discard, c)
	if took := time.Since(began); !errors.Is(err, syscall.ECONNRESET) || took < least || took > most {
		w.Fatalf("the connection ended after %v with %v", took, err)
	}
}

func TestFollowerResetsItsClientsWhenTheLeaderChanges(t *testing.T) {
	inCluster(t, func(w *world) {
		old := w.awaitLeader()
		c := w.dial(w.others(old)[0])
		pass(100 * time.Millisecond)
		w.outrun(old)
		w.expectReset(c, 0, time.Second) // before the link counts as silent
	})
}

func TestConnectionIsHeldWithoutALeaderAndThenReset(t *testing.T) {
	inCluster(t, func(w *world) {
		lonely := w.others(w.awaitLeader())[0]
		for _, n := range w.others(lonely) {
			w.kill(n)
		}
		w.expectReset(w.dial(lonely), 5*time.Second, 6*time.Second)
	})
}

func TestLostRelayIsNoProofThatTheClientHasClosed(t *testing.T) {
	inCluster(t, func(w *world) {
		leader := w.awaitLeader()
		follower, rival := w.others(leader)[0], w.connect("rival", leader)
		isFree := func() bool {
			pass(100 * time.Millisecond)
			info, err := rival.Lease().Query(background, contested)
			w.must(err)
			return !info.Held
		}
		acquire := func(name string) {
			_, err := w.connect(name, follower).Lease().Acquire(background, contested, time.Minute, nil)
			w.must(err)
		}
		acquire("first")
		w.net.change(func() {
			for c := range w.net.conns {
				if c.name == "first" {
					c.dead = true
					c.abort()
				}
			}
		})
		if !isFree() {
			w.Fatal("the lease of a client that has closed is still held")
		}
		acquire("second")
		w.block(follower.name, "second")
		w.net.change(func() { // the follower's links end in order, as when the OS closes a dead process's sockets
			follower.host.dead = true
			for c := range w.net.conns {
				if c.host == follower.host {
					c.send(segment{end: io.EOF})
				}
			}
		})
		if isFree() {
			w.Fatal("the lease is free, although its holder still trusts it")
		}
	})
}

func TestHeartbeatsDoNotWaitBehindAppends(t *testing.T) {
	inCluster(t, func(w *world) {
		w.put("key", "value")
		leader := w.awaitLeader()
		term := leader.Describe().Term
		w.net.change(func() { w.net.clogged = true })
		pass(1200 * time.Millisecond)
		if now := leader.Describe(); now.Term != term || now.State != adminapi.ClusterStateLeader {
			w.Fatalf("the leader of term %d is %s in term %d", term, now.State, now.Term)
		}
		w.expect("key", "value")
	})
}

func TestLeaderWhoseDiskHangsStepsDown(t *testing.T) {
	inCluster(t, func(w *world) {
		old := w.awaitLeader()
		c := w.connect("client", old)
		old.disk.hang(true)
		_ = c.KV().Put(w.within(time.Second), keyspace, "key", []byte("unknown"), nil)
		leader := w.awaitLeader(old)
		pass(5 * time.Second)
		w.put("key", "value")
		if w.awaitLeader() != leader {
			w.Fatal("the lead has moved again")
		}
		w.heal()
		w.awaitEqualData()
	})
}

func TestNodeThatIsLowOnSpaceNeitherLeadsNorTakesEntries(t *testing.T) {
	inCluster(t, func(w *world) {
		low := w.awaitLeader()
		low.disk.set(func(d *disk) { d.free = 1 << 20 })
		w.awaitLeader(low)
		before := low.Describe().Applied
		w.put("key", "value")
		pass(time.Second)
		if after := low.Describe().Applied; after != before {
			w.Fatalf("it has applied entries %d to %d", before+1, after)
		}
		w.heal()
		w.awaitEqualData()
	})
}

func TestSpaceIsThatOfAMajority(t *testing.T) {
	inCluster(t, func(w *world) {
		w.put("key", "value")
		leader := w.awaitLeader()
		c := w.connect("client", leader)
		for i, n := range w.others(leader) {
			n.disk.set(func(d *disk) { d.free = 100 << 20 })
			pass(time.Second)
			err := c.KV().Put(w.within(time.Second), keyspace, "more", []byte("data"), nil)
			if full := err != nil; full != (i == 1) { // the SDK retries a rejection until its time is up
				w.Fatalf("with %d full followers a write gets %v", i+1, err)
			}
		}
		w.must(c.KV().Delete(w.within(5*time.Second), keyspace, "key", nil))
		w.expect("key", "")
	})
}
