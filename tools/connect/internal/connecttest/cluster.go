//go:build unix

package connecttest

import (
	"syscall"
	"testing"

	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

// newClusterRig is NewRig with a cluster of three nodes.
func newClusterRig(t testing.TB, endpoint string) *Rig {
	t.Helper()
	needLinux(t)
	nodes, err := localcluster.New(brokerProgram(t), t.TempDir(), 3)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nodes.Close)
	c := &cluster{t: t, nodes: nodes}
	c.leader, err = nodes.Found(t.Context())
	c.must(err)
	return newRig(t, endpoint, c, nodes.URL(0))
}

// cluster is a Server whose kill destroys the leader together with its disk.
type cluster struct {
	t      testing.TB
	nodes  *localcluster.Cluster
	leader *localcluster.Node
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%v\n%s", err, c.nodes.Logs(20))
	}
}

func (c *cluster) Kill()   { c.must(c.leader.Wipe()) }
func (c *cluster) Freeze() { c.must(c.leader.Signal(syscall.SIGSTOP)) }
func (c *cluster) Thaw()   { c.must(c.leader.Signal(syscall.SIGCONT)) }

func (c *cluster) Start() {
	c.must(c.nodes.Start())
	var err error
	c.leader, err = c.nodes.AwaitWhole(c.t.Context())
	c.must(err)
}
