package cluster_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/cluster"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// restart restarts a node in order with a change, and waits until the cluster serves.
func (w *world) restart(n *node, change func()) {
	w.stop(n)
	change()
	w.start(n)
	pass(time.Second)
	w.awaitLeader()
}

func TestThreeNodesBecomeFiveAndBack(t *testing.T) {
	inCluster(t, func(w *world) {
		w.put("key", "value")
		three, five := w.names, []string{"a", "b", "c", "d", "e"}
		for _, n := range w.running() {
			w.restart(n, func() { n.names = five })
		}
		w.names = five
		d, e := w.machine("d", five), w.machine("e", five)
		w.startAll()
		w.awaitWhole()
		w.awaitEqualData()

		for _, name := range three {
			w.restart(w.nodes[name], func() { w.nodes[name].names = three })
		}
		w.names = three
		w.awaitWhole() // while the others still run, and one of them may lead
		w.await("removed nodes to be turned away", func() bool { return !d.Describe().Quorum && !e.Describe().Quorum })
		w.stop(d)
		w.stop(e)
		w.kill(w.awaitLeader())
		w.expect("key", "value")
	})
}

func TestNodeMovesToAnotherAddress(t *testing.T) {
	inCluster(t, func(w *world) {
		w.put("key", "value")
		moved := w.nodes["b"]
		w.restart(moved, func() { moved.listed = "x" })
		w.awaitWhole()
		w.kill(w.others(moved)[0])
		w.expect("key", "value")
	})
}

func TestHandoverChoosesTheNamedNode(t *testing.T) {
	inCluster(t, func(w *world) {
		old := w.awaitLeader()
		next := w.others(old)[1]
		for name, want := range map[string]string{old.name: "leads already", "z": "no voter"} {
			if _, err := old.HandOver(name); err == nil || !strings.Contains(err.Error(), want) {
				w.Errorf("a handover to %s gets %v", name, err)
			}
		}
		began := time.Now()
		_, err := old.HandOver(next.name)
		w.must(err)
		if leader := w.awaitLeader(old); leader != next || time.Since(began) > 700*time.Millisecond {
			w.Fatalf("%s serves after %v", leader.name, time.Since(began))
		}
	})
}

func TestWritesResumeWithinThreeSecondsOfEachFailover(t *testing.T) {
	inCluster(t, func(w *world) {
		c := w.connect("client", w.running()...)
		var took []time.Duration
		for range 9 {
			pass(2 * time.Second)
			old, began := w.awaitLeader(), time.Now()
			w.kill(old)
			pass(10 * time.Millisecond)
			w.must(c.KV().Put(background, keyspace, "key", []byte("value"), nil))
			took = append(took, time.Since(began))
			w.start(old)
			w.awaitWhole()
		}
		if slices.Sort(took); took[6] > 3*time.Second { // a split vote needs a second election
			w.Fatalf("writes resumed after %v", took)
		}
	})
}

func TestFollowerThatShutsDownSendsItsClientsAwayInOrder(t *testing.T) {
	inCluster(t, func(w *world) {
		leader := w.awaitLeader()
		follower := w.others(leader)[0]
		c := w.connect("client", follower, leader)
		lease, err := c.Lease().Acquire(background, contested, time.Minute, nil)
		w.must(err)
		go func() {
			<-lease.Done()
			_ = lease.Release(background)
		}()
		w.stop(follower)
		_, err = w.connect("rival", leader).Lease().Acquire(background, contested, time.Minute, &fitz.AcquireOptions{Wait: time.Second})
		w.must(err) // after a reset the lease would be kept for five seconds
	})
}

func TestLargeWritesAndMessagesPassThroughAFollower(t *testing.T) {
	inCluster(t, func(w *world) {
		leader := w.awaitLeader()
		relay, behind := w.others(leader)[0], w.others(leader)[1]
		w.kill(behind)
		c, value := w.connect("client", relay), bytes.Repeat([]byte("v"), 60_000)
		for round := range 3 { // each is one change above cluster_entry_bytes, and together they exceed an append
			w.must(c.KV().Update(background, keyspace, nil, func(tx *fitz.KVTransaction) (err error) {
				for i := 0; i < 30 && err == nil; i++ {
					err = tx.Put(background, fmt.Sprint(round, "-", i), value)
				}
				return err
			}))
		}
		w.start(behind)
		w.awaitEqualData()
		w.expect("2-29", string(value))
	})
}

//fitz:tier bulky
func TestSnapshotSurvivesAPowerCutAtEachWrite(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.limits = func(c *config.Config) { c.Limits.ClusterLogEntriesMax = 1 }
		w.found("a", "b", "c")
		behind := w.others(w.awaitLeader())[0]
		w.put("gone", "soon")
		pass(time.Second)
		w.kill(behind)
		c := w.connect("client", w.awaitLeader())
		w.must(c.KV().Delete(background, keyspace, "gone", nil))
		for i := range 40 {
			w.must(c.KV().Put(background, keyspace, fmt.Sprint(i), make([]byte, 60_000), nil))
		}
		before := len(behind.disk.writes)
		w.start(behind)
		w.awaitEqualData()
		w.kill(behind)
		writes := behind.disk.writes
		if len(writes)-before < 7 {
			w.Fatalf("the snapshot took only %d writes", len(writes)-before)
		}
		// The cluster must forget what this node has acknowledged, or the copy would be an older one.
		for kept := before + 1; kept < len(writes); kept++ {
			old := w.awaitLeader()
			w.kill(old)
			w.start(old)
			w.awaitLeader()
			behind.disk = newDisk(writes[:kept:kept])
			w.start(behind)
			w.awaitEqualData()
			w.kill(behind)
		}
	})
}

func TestRecoverKeepsEntriesThatWereNotAppliedYet(t *testing.T) {
	inCluster(t, func(w *world) {
		leader := w.awaitLeader()
		survivor, oldID := w.others(leader)[0], leader.Describe().ID
		w.kill(w.others(leader)[1])
		w.net.change(func() { leader.clock.stalled = true }) // no heartbeat tells the survivor of the commit
		w.put("key", "value")
		w.cutPowerEverywhere()
		identity, _, _ := survivor.disk.Get(store.IdentityKey())
		w.must(cluster.Recover(survivor.disk))
		if now, _, _ := survivor.disk.Get(store.IdentityKey()); bytes.Equal(now, identity) {
			w.Error("the data has kept its identity")
		}
		for _, n := range w.nodes {
			if n != survivor {
				w.wipe(n)
			}
		}
		w.startAll()
		w.awaitWhole()
		w.expect("key", "value")
		w.awaitEqualData()
		if survivor.Describe().ID == oldID {
			w.Error("the cluster has kept its id")
		}
	})
}

func TestRecoveredClusterServesWithTwoOfThreeNodes(t *testing.T) {
	inCluster(t, func(w *world) {
		w.put("key", "value")
		w.awaitEqualData()
		w.cutPowerEverywhere()
		a, b, c := w.nodes["a"], w.nodes["b"], w.nodes["c"]
		w.must(cluster.Recover(a.disk))
		w.wipe(b)
		w.wipe(c)
		w.start(a)
		pass(5 * time.Second)
		if w.leader() != nil {
			w.Fatal("the survivor serves alone, with one copy of each write")
		}
		w.kill(a) // the rule must outlast a restart
		w.start(a)
		w.start(b)
		w.expect("key", "value")
		w.put("key", "two")

		w.kill(a)
		w.kill(b)
		w.start(b)
		w.start(a)
		w.await("both nodes to be ready", func() bool { return a.Describe().NotReady == "" && b.Describe().NotReady == "" })
		w.start(c)
		w.awaitWhole()
		w.kill(a)
		w.expect("key", "two")
	})
}

func (w *world) expectError(err error, want string) {
	w.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
		w.Errorf("got %v, want one line with %q", err, want)
	}
}

// expectRejection starts a node that the others must reject, without any effect on them.
func (w *world) expectRejection(n *node, want string) {
	w.Helper()
	leader := w.awaitLeader()
	before := leader.Describe()
	w.start(n)
	select {
	case err := <-n.Rejected():
		w.expectError(err, want)
	case <-time.After(10 * time.Second):
		w.Error("the node was not rejected")
	}
	w.kill(n)
	if !leader.shows(n.name, want) {
		w.Errorf("the leader shows %+v", leader.Describe().Refusals)
	}
	if after := leader.Describe(); after.Term != before.Term || after.Commit != before.Commit {
		w.Errorf("the cluster has changed from %+v to %+v", before, after)
	}
}

func TestNodeOfAnotherClusterIsRejected(t *testing.T) {
	inCluster(t, func(w *world) {
		n := w.others(w.awaitLeader())[0]
		w.wipe(n)
		w.must(cluster.Init(n.disk))
		w.expectRejection(n, "belongs to cluster")
	})
}

func TestDuplicateNameIsRejected(t *testing.T) {
	inCluster(t, func(w *world) {
		twin := &node{name: w.others(w.awaitLeader())[0].name, listed: "x", names: w.names, disk: newDisk(nil)}
		w.expectRejection(twin, "another node with the name")
		if len(twin.disk.writes) > 0 {
			w.Error("the rejected node has written to its directory")
		}
	})
}

func TestWrongDirectoriesAreRejected(t *testing.T) {
	inCluster(t, func(w *world) {
		n := w.nodes["b"]
		w.kill(n)
		w.expectError(cluster.Init(n.disk), "initialised once")
		w.expectError(w.tryStart(&node{name: "c", listed: "x", names: w.names, disk: n.disk}), `belongs to node "b"`)

		n.disk = newDisk([][]store.Batch{{{{Verb: store.Set, Key: store.KVRows.Key(1, "a/b/c", nil)}}}})
		w.expectError(w.tryStart(n), "fitzd cluster init")
		w.expectError(cluster.Recover(n.disk), "nothing to recover")
		w.must(cluster.Init(n.disk))
		w.expectError(cluster.Init(n.disk), "initialised already")
	})
}

func TestHandoverDoesNotWaitLongForAClientThatStays(t *testing.T) {
	inCluster(t, func(w *world) {
		old := w.awaitLeader()
		w.dial(old) // like a public client, it gets no GOAWAY
		pass(100 * time.Millisecond)
		began := time.Now()
		_, err := old.HandOver("")
		w.must(err)
		if w.awaitLeader(old); time.Since(began) > 3*time.Second {
			w.Fatalf("no node served for %v", time.Since(began))
		}
	})
}

func TestNewNameVotesBeforeTheOldOneIsRemoved(t *testing.T) {
	inCluster(t, func(w *world) {
		names := []string{"a", "b", "d"}
		for _, name := range names[:2] {
			w.restart(w.nodes[name], func() { w.nodes[name].names = names })
		}
		pass(3 * time.Second)
		w.restart(w.awaitLeader(), func() {}) // two voters could not begin to serve
		w.names = names
		w.start(w.machine("d", names))
		w.awaitWhole()
	})
}

func TestLogIsKeptWhileASnapshotIsInstalled(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.limits = func(c *config.Config) { c.Limits.ClusterLogEntriesMax = 8 }
		w.found("a", "b", "c")
		c, wiped := w.connect("client", w.awaitLeader()), w.others(w.awaitLeader())[0]
		w.wipe(wiped)
		wiped.disk.syncTime = 100 * time.Millisecond // dozens of entries are written during one snapshot
		w.start(wiped)
		w.await("the node to vote under load", func() bool {
			w.must(c.KV().Put(background, keyspace, "key", nil, nil))
			return wiped.Describe().State == adminapi.ClusterStateFollower
		})
	})
}

func TestNodeThatIsLowOnSpaceTakesEntriesIfTheLeaderLacksTheOther(t *testing.T) {
	inCluster(t, func(w *world) {
		w.put("key", "value")
		leader := w.awaitLeader()
		low, cutOff, c := w.others(leader)[0], w.others(leader)[1], w.connect("client", leader)
		low.disk.set(func(d *disk) { d.free = 100 << 20 })
		w.block(leader.name, cutOff.name)
		w.must(c.KV().Delete(w.within(5*time.Second), keyspace, "key", nil))
	})
}

func TestFollowerOfALeaderThatCannotServeIsNotReady(t *testing.T) {
	inCluster(t, func(w *world) {
		a, b := w.nodes["a"], w.nodes["b"]
		for _, n := range []*node{a, b} {
			w.restart(n, func() { n.format = store.Formats().Latest() + 1 })
		}
		w.stop(w.nodes["c"])
		pass(5 * time.Second)
		states := []string{a.Describe().State, b.Describe().State}
		if slices.Sort(states); !slices.Equal(states, []string{adminapi.ClusterStateLeaderless, adminapi.ClusterStateTakingOver}) {
			w.Fatalf("the states are %q", states)
		}
	})
}
