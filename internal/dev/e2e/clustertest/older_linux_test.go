package clustertest

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/internal/dev/releases"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

// CL-31
func TestClusterOf040IsUpgradedByEitherStep(t *testing.T) {
	onlyInFull(t)
	t.Parallel()
	since, err := releases.Since(root, "0.4.0")
	must(t, err)
	older, err := releases.Broker(root, since[0])
	must(t, err)
	oldestSupported, err := releases.Broker(root, since[1])
	must(t, err)
	for name, upgrade := range map[string]func(c *cluster, current string){
		"through 0.5.0": func(c *cluster, current string) {
			c.restartEach(oldestSupported)
			c.awaitFormat(14)
			c.restartEach(current)
		},
		"together": func(c *cluster, current string) {
			for _, n := range c.Nodes {
				must(c.t, n.Stop(c.t.Context()))
			}
			c.Program = current
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3)
			current := c.Program
			c.Program = older
			leader := c.found()
			c.revoke(leader, "before")
			c.expectExitBesideOlderNodes(c.Others(leader)[0], current)
			c.awaitFormat(13)
			c.revoke(c.whole(), "after")
			upgrade(c, current)
			leader = c.whole()
			c.awaitFormat(store.Formats().Latest())
			if list := c.admin(leader, "token", "revocations", "--family", "1"); !strings.Contains(list, "before") || !strings.Contains(list, "after") {
				t.Errorf("the revocations are %s", list)
			}
			c.checksum()
		})
	}
}

// expectExitBesideOlderNodes tries a program on one node, and then starts the cluster's own there again.
func (c *cluster) expectExitBesideOlderNodes(n *localcluster.Node, program string) {
	must(c.t, n.Stop(c.t.Context()))
	n.Program = program
	must(c.t, n.Start())
	code, err := n.Wait(c.t.Context())
	must(c.t, err)
	const steps = "upgrade the cluster to 0.5.0 first and wait until fitz cluster status shows format 14, or stop all nodes"
	if log := n.Log(); code != 2 || !strings.Contains(log[len(log)-1], steps) {
		c.t.Fatalf("the node exits with %d after %q", code, log[len(log)-1])
	}
	n.Program = ""
	c.whole()
}

// restartEach replaces the program of one node after the other.
func (c *cluster) restartEach(program string) {
	c.Program = program
	for _, n := range c.Nodes {
		must(c.t, n.Stop(c.t.Context()))
		c.whole()
	}
}

// revoke stores a row through the admin API, since today's SDK connects to no broker before 0.5.0.
func (c *cluster) revoke(n *localcluster.Node, subject string) {
	c.admin(n, "token", "revoke", "--family", "1", "--subject", subject)
}
