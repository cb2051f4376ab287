package clustertest

import (
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

const exitConfig = 2

// expectRejection starts a node and checks that it exits with one line of error, which contains the cause.
func (c *cluster) expectRejection(n *localcluster.Node, start func() error, cause string) {
	c.t.Helper()
	earlier := len(n.Log())
	must(c.t, start())
	defer n.Kill()
	code, err := n.Wait(c.t.Context())
	must(c.t, err)
	complaints := slices.DeleteFunc(n.Log()[earlier:], func(line string) bool { return strings.HasPrefix(line, "time=") })
	if code != exitConfig || len(complaints) != 1 || !strings.Contains(complaints[0], cause) {
		c.t.Errorf("got exit code %d and %q, want %d and one line with %q", code, complaints, exitConfig, cause)
	}
}

// members returns the cluster's id and the name, id and address of each member, once the cluster is whole.
func (c *cluster) members() []string {
	c.t.Helper()
	status, err := c.whole().Status(c.t.Context())
	must(c.t, err)
	all := []string{status.ID}
	for _, m := range status.Nodes {
		all = append(all, m.Name, m.ID, m.Address)
	}
	return all
}

func TestInvalidSetupsAreRejectedAndChangeNothing(t *testing.T) {
	onlyInFull(t)
	t.Parallel()
	c, other := newCluster(t, 3), newCluster(t, 3)
	must(t, c.Secure(t.Context()))
	must(t, other.Secure(t.Context()))
	other.mark(other.found(), "other")
	other.checksum()
	otherMembers := other.members()
	other.Close()
	leader := c.found()
	c.mark(leader, "own")
	members, follower := c.members(), c.Others(leader)[0]

	// A duplicate name: the node whose name it takes is alive.
	twin := c.newNode(follower.Name)
	twin.TLS = follower.TLS
	c.expectRejection(twin, twin.Start, "another node with the name")

	// The other cases take the place of a stopped follower.
	must(t, follower.Stop(t.Context()))
	namesake := other.Nodes[slices.Index(c.Nodes, follower)]
	stranger := *follower
	stranger.Dir = namesake.Dir
	c.expectRejection(&stranger, stranger.Start, "belongs to cluster")

	stranger = *follower
	stranger.TLS = namesake.TLS // of another authority
	c.expectRejection(&stranger, stranger.Start, "certificate")
	stranger.TLS = leader.TLS // of another node
	c.expectRejection(&stranger, stranger.Start, "not for node "+follower.Name)

	c.expectRejection(follower, follower.StartSingle, "belongs to a cluster")

	output, err := c.Run(t.Context(), "cluster", "init", follower.Dir)
	if err == nil || strings.Count(output, "\n") != 1 || !strings.Contains(output, "initialised once") {
		t.Errorf("a second init printed %q and ended with %v", output, err)
	}

	if got := c.members(); !slices.Equal(got, members) {
		t.Errorf("the members changed from %q to %q", members, got)
	}
	if !c.hasMark(follower, "own") || c.hasMark(follower, "other") {
		t.Error("the data changed")
	}
	c.checksum()
	c.Close()
	if got := other.members(); !slices.Equal(got, otherMembers) {
		t.Errorf("the other cluster's members changed from %q to %q", otherMembers, got)
	}
	if !other.hasMark(namesake, "other") || other.hasMark(namesake, "own") {
		t.Error("the other cluster's data changed")
	}
	other.checksum()
}

func TestNodeRejectsASingleBrokersDirectoryWithoutInit(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	n := c.Nodes[0]
	must(t, n.StartSingle())
	c.mark(n, "single")
	must(t, n.Stop(t.Context()))
	c.expectRejection(n, n.Start, "cluster init")
	must(t, n.StartSingle())
	if !c.hasMark(n, "single") {
		t.Error("the data changed")
	}
}
