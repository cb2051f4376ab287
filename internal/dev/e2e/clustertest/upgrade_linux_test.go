package clustertest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/internal/dev/releases"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

const root = "../../../.."

// awaitFormat waits until the directories of all nodes have a format.
func (c *cluster) awaitFormat(format int) {
	c.t.Helper()
	for _, n := range c.Nodes {
		c.await(func() error {
			text, err := os.ReadFile(filepath.Join(n.Dir, "VERSION"))
			if err == nil && !strings.HasPrefix(string(text), fmt.Sprintf("fitz data %d\n", format)) {
				return fmt.Errorf("node %s has %q", n.Name, text)
			}
			return err
		})
	}
}

// buildLastRelease builds the last release's fitzd from the Git history, and keeps it for later runs.
func buildLastRelease(t *testing.T) string {
	last, err := releases.Last(root)
	must(t, err)
	program, err := releases.Broker(root, last)
	must(t, err)
	return program
}

//fitz:tier upgrade
func TestLastReleaseIsUpgradedNodeByNodeUnderWrites(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	current := c.Program
	c.Program = buildLastRelease(t)
	must(t, c.Secure(t.Context()))
	leader := c.found()
	work := startWorkload(c)

	c.Program = current
	for i, n := range append(c.Others(leader), leader) {
		must(t, n.Stop(t.Context()))
		work.awaitWrite()
		c.whole()
		if i == 0 {
			relayBothWays(work, n)
		}
		work.awaitWrites(20)
	}
	c.awaitFormat(store.Formats().Latest())
	work.awaitWrites(20)
	work.verify()
}

// The last release and this tree's program each lead, send the other one a snapshot, and die.
func TestLastReleaseAndThisOneSurviveEachOthersFailures(t *testing.T) {
	onlyInFull(t)
	t.Parallel()
	c := newCluster(t, 3)
	current := c.Program
	c.Program = buildLastRelease(t)
	c.found()
	work := startWorkload(c)
	upgraded, old := c.Nodes[0], c.Nodes[1]
	upgraded.Kill()
	upgraded.Program = current
	work.whole()
	for _, pair := range [][2]*localcluster.Node{{old, upgraded}, {upgraded, old}} {
		leader, follower := pair[0], pair[1]
		c.handOver(leader)
		must(t, follower.Wipe())
		work.awaitWrites(20)
		work.whole()
		c.handOver(leader)
		work.awaitWrite()
		longestPause := work.watchPauses()
		leader.Kill()
		work.awaitWrite()
		if pause := longestPause(); pause > resumeWithin {
			t.Errorf("writes paused for %v after the death of %s", pause, leader.Name)
		}
		work.whole()
	}
	work.verify()
}

// relayBothWays writes through the only upgraded node to an old leader, and the other way round.
func relayBothWays(w *workload, upgraded *localcluster.Node) {
	relay := func(follower, leader *localcluster.Node) {
		w.await(func() error { // an election can undo a handover
			if w.cluster.whole() != leader {
				output, err := w.cli("cluster", "handover", leader.Name, "--admin", follower.AdminURL()).CombinedOutput()
				return fmt.Errorf("node %s does not lead; handover: %v: %s", leader.Name, err, output)
			}
			w.mark(follower, "relayed")
			return nil
		})
		w.awaitWrites(20)
	}
	old := w.Others(upgraded)
	if w.cluster.whole() == old[1] {
		slices.Reverse(old)
	}
	relay(upgraded, old[0])
	relay(old[1], upgraded)
}
