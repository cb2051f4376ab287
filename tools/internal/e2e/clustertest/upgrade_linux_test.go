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

// firstClusterRelease is the first release with clusters.
const firstClusterRelease = "0.2.0"

// buildRelease builds a release's fitzd from the Git history, and keeps it for later runs.
func buildRelease(t *testing.T, release releases.Release) string {
	program, err := releases.Broker(root, release)
	must(t, err)
	return program
}

// withEarlierReleases runs a test for each release with clusters before the last, because operators may skip versions.
func withEarlierReleases(t *testing.T, test func(*testing.T, releases.Release)) {
	list, err := releases.Since(root, firstClusterRelease)
	must(t, err)
	for _, release := range list[:len(list)-1] {
		t.Run(release.Version, func(t *testing.T) { test(t, release) })
	}
}

func lastRelease(t *testing.T) releases.Release {
	last, err := releases.Last(root)
	must(t, err)
	return last
}

//fitz:tier upgrade
func TestLastReleaseIsUpgradedNodeByNodeUnderWrites(t *testing.T) {
	t.Parallel()
	upgradeNodeByNode(t, lastRelease(t))
}

func TestEarlierReleasesAreUpgradedNodeByNodeUnderWrites(t *testing.T) {
	t.Parallel()
	withEarlierReleases(t, upgradeNodeByNode)
}

func TestLastReleaseAndThisOneSurviveEachOthersFailures(t *testing.T) {
	onlyInFull(t)
	t.Parallel()
	failInTurn(t, lastRelease(t))
}

func TestEarlierReleasesAndThisOneSurviveEachOthersFailures(t *testing.T) {
	onlyInFull(t)
	t.Parallel()
	withEarlierReleases(t, failInTurn)
}

// upgradeNodeByNode replaces a release with this tree's program on three nodes, under writes.
func upgradeNodeByNode(t *testing.T, release releases.Release) {
	c := newCluster(t, 3)
	current := c.Program
	c.Program = buildRelease(t, release)
	must(t, c.Secure(t.Context()))
	leader := c.found()
	work := startWorkload(c)

	c.Program = current
	for i, n := range append(c.Others(leader), leader) {
		must(t, n.Stop(t.Context()))
		work.awaitWrite()
		c.whole()
		if i == 0 {
			relayBothWays(work, release, n)
		}
		work.awaitWrites(20)
	}
	for _, n := range c.Nodes {
		c.await(func() error {
			text, err := os.ReadFile(filepath.Join(n.Dir, "VERSION"))
			if want := fmt.Sprintf("fitz data %d\n", store.Formats().Latest()); err == nil && !strings.HasPrefix(string(text), want) {
				return fmt.Errorf("node %s has %q", n.Name, text)
			}
			return err
		})
	}
	work.awaitWrites(20)
	work.verify()
}

// failInTurn lets a release and this tree's program each lead, send the other one a snapshot, and die.
func failInTurn(t *testing.T, release releases.Release) {
	c := newCluster(t, 3)
	current := c.Program
	c.Program = buildRelease(t, release)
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
func relayBothWays(w *workload, release releases.Release, upgraded *localcluster.Node) {
	relay := func(follower, leader, old *localcluster.Node) {
		warns := func(line string) bool {
			return strings.Contains(line, "listeners cannot be compared") && strings.HasSuffix(line, "node="+old.Name)
		}
		w.await(func() error { // an election can undo a handover
			if w.cluster.whole() != leader {
				output, err := w.cli("cluster", "handover", leader.Name, "--admin", follower.AdminURL()).CombinedOutput()
				return fmt.Errorf("node %s does not lead; handover: %v: %s", leader.Name, err, output)
			}
			w.mark(follower, "relayed")
			if release.Version == "0.2.0" && !slices.ContainsFunc(upgraded.Log(), warns) { // later releases compare listeners
				return fmt.Errorf("node %s has not warned of node %s", upgraded.Name, old.Name)
			}
			return nil
		})
		w.awaitWrites(20)
	}
	old := w.Others(upgraded)
	if w.cluster.whole() == old[1] {
		slices.Reverse(old)
	}
	relay(upgraded, old[0], old[0])
	relay(old[1], upgraded, old[1])
}
