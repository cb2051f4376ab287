package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
)

func TestNewFormatIsSwitchedOnWhenAllNodesKnowIt(t *testing.T) {
	inCluster(t, func(w *world) {
		old := uint64(store.Formats().Latest())
		for i, n := range w.running() {
			if format := w.awaitLeader().Describe().Format; format != old {
				w.Fatalf("with %d upgraded nodes the format is %d", i, format)
			}
			w.restart(n, func() { n.format = int(old) + 1 })
			w.put("key", n.name)
		}
		w.awaitEqualData()
		n := w.nodes["a"]
		if format := n.Describe().Format; format != old+1 {
			w.Fatalf("the format is %d", format)
		}
		w.stop(n)
		n.format = int(old)
		w.expectError(w.tryStart(n), "run the same fitzd")
	})
}

func TestProgramThatLeadsThePreviousFormatServesThroughTheSwitch(t *testing.T) {
	inCluster(t, func(w *world) {
		old := store.Formats().Latest()
		upgrade := func(n *node) { w.restart(n, func() { n.format, n.leadsPrevious = old+1, true }) }
		leader := w.others(w.awaitLeader())[0]
		upgrade(leader)
		w.awaitWhole()
		w.handOver(leader)
		term := leader.Describe().Term
		for _, n := range w.others(leader) {
			w.put("key", n.name)
			w.expectFormat(old)
			upgrade(n)
		}
		w.awaitEqualData()
		w.expectFormat(old + 1)
		if w.leader() != leader || leader.Describe().Term != term {
			w.Errorf("the switch has ended the term %d of node %s", term, leader.name)
		}
	})
}

const (
	formatOf040  = 13
	upgradeSteps = "upgrade the cluster to 0.5.0 first and wait until fitz cluster status shows format 14, " +
		"or stop all nodes and upgrade them together"
)

// inOlderCluster runs a test on three nodes with the format of release 0.4.0, which have stored a key.
func inOlderCluster(t *testing.T, test func(*world)) {
	simulate(t, 1, func(w *world) {
		w.format = formatOf040
		w.found("a", "b", "c")
		w.put("key", "value")
		w.awaitEqualData()
		test(w)
	})
}

func (w *world) expectFormat(want int) {
	w.Helper()
	for _, n := range w.running() {
		if format := n.Describe().Format; format != uint64(want) {
			w.Fatalf("node %s has format %d, want %d", n.name, format, want)
		}
	}
}

// expectExit waits until a node asks to exit and names the steps of an upgrade, and then ends it.
func (w *world) expectExit(n *node) {
	w.Helper()
	w.await("the exit of node "+n.name, func() bool { return len(n.Rejected()) > 0 })
	w.expectError(<-n.Rejected(), upgradeSteps)
	w.kill(n)
}

// CL-31
func TestNodeBesideOlderProgramsExitsAndHarmsNothing(t *testing.T) {
	for name, end := range map[string]func(*world, *node){"member": (*world).stop, "empty directory": (*world).wipe} {
		t.Run(name, func(t *testing.T) {
			inOlderCluster(t, func(w *world) {
				leader := w.awaitLeader()
				n, term := w.others(leader)[0], leader.Describe().Term
				end(w, n)
				n.format = 0
				w.start(n)
				w.expectExit(n)
				w.put("key", "later")
				if w.leader() != leader || leader.Describe().Term != term {
					w.Errorf("the term %d of node %s has ended", term, leader.name)
				}
				n.format = formatOf040
				w.start(n)
				w.awaitWhole()
				w.awaitEqualData()
				w.expectFormat(formatOf040)
				w.expect("key", "later")
			})
		})
	}
}

// CL-31
func TestOlderClusterIsUpgradedWithAllNodesTogether(t *testing.T) {
	inOlderCluster(t, func(w *world) {
		for _, n := range w.running() {
			w.stop(n)
			n.format = 0
		}
		a, b := w.nodes["a"], w.nodes["b"]
		w.start(a)
		w.start(b)
		pass(10 * time.Second)
		for _, n := range []*node{a, b} {
			reason := n.Describe().NotReady
			if !strings.HasPrefix(reason, "old_format: ") || !strings.Contains(reason, upgradeSteps) || n.log.count(upgradeSteps) != 1 {
				w.Errorf("node %s is not ready because of %q, and has logged that %d times", n.name, reason, n.log.count(upgradeSteps))
			}
		}
		if leader := w.leader(); leader != nil {
			w.Fatalf("node %s serves the older format", leader.name)
		}
		w.expectFormat(formatOf040)
		w.startAll()
		w.awaitWhole()
		w.awaitEqualData()
		w.expectFormat(store.Formats().Latest())
		w.expect("key", "value")
	})
}

// CL-31
func TestOlderClusterIsUpgradedTogetherAfterTheLossOfADisk(t *testing.T) {
	inOlderCluster(t, func(w *world) {
		for _, n := range w.running() {
			w.kill(n)
			n.format = 0
		}
		w.wipe(w.nodes["c"])
		w.startAll()
		w.awaitWhole()
		w.awaitEqualData()
		w.expectFormat(store.Formats().Latest())
		w.expect("key", "value")
	})
}

// CL-31
func TestNodeThatWasLeftOutOfAnUpgradeStopsIt(t *testing.T) {
	inOlderCluster(t, func(w *world) {
		for _, n := range w.running() {
			w.stop(n)
		}
		a, b, c := w.nodes["a"], w.nodes["b"], w.nodes["c"]
		a.format, b.format = 0, 0
		w.startAll()
		w.expectExit(a)
		w.expectExit(b)
		w.kill(c)
		c.format = 0
		w.startAll()
		w.awaitWhole()
		w.expect("key", "value")
	})
}
