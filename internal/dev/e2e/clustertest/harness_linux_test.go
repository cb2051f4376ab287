package clustertest

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/poison"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

// programsVariable passes the built programs to the copy of the test that runs in its own namespaces.
const programsVariable = "CLUSTERTEST_PROGRAMS"

var programs = os.Getenv(programsVariable)

var full = flag.Bool("full", false, "also run the long procedures")

func onlyInFull(t *testing.T) {
	if !*full {
		t.Skip("a long procedure, which ./task test:full runs with -full")
	}
}

func TestMain(m *testing.M) {
	if url := os.Getenv(replicaVariable); url != "" {
		panic(runReplica(url))
	}
	if urls := os.Getenv(shopVariable); urls != "" {
		panic(runShop(urls))
	}
	if programs != "" {
		m.Run()
		return
	}
	var err error
	if programs, err = os.MkdirTemp("", "fitz-clustertest-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(programs)
	m.Run()
}

var build = sync.OnceValue(func() error {
	if os.Getenv(programsVariable) != "" {
		return nil
	}
	const module = "github.com/fitzwire/fitz/"
	cmd := exec.Command("go", "build", poison.LinkerFlag, "-o", programs,
		module+"broker/cmd/fitzd", module+"broker/cmd/fitzd-slow", module+"tools/cmd/fitz")
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, output)
	}
	return nil
})

// cluster is a local cluster whose errors fail the test.
type cluster struct {
	*localcluster.Cluster
	t *testing.T
}

// newCluster returns stopped nodes. Their logs are printed if the test fails.
func newCluster(t *testing.T, size int) *cluster {
	t.Helper()
	must(t, build())
	local, err := localcluster.New(filepath.Join(programs, "fitzd"), t.TempDir(), size)
	must(t, err)
	local.Args = []string{"--limit", "drain_grace_ms=200"}
	t.Cleanup(func() {
		local.Close()
		if t.Failed() {
			t.Log(local.Logs(60))
		}
	})
	return &cluster{local, t}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// found starts a new cluster and returns its leader.
func (c *cluster) found() *localcluster.Node {
	c.t.Helper()
	leader, err := c.Found(c.t.Context())
	must(c.t, err)
	return leader
}

// whole starts the stopped nodes, and returns the leader once all others follow it and every node is ready.
func (c *cluster) whole() *localcluster.Node {
	c.t.Helper()
	must(c.t, c.Start())
	for _, n := range c.Nodes {
		c.await(func() error { return n.Ready(c.t.Context()) })
	}
	leader, err := c.AwaitWhole(c.t.Context())
	must(c.t, err)
	return leader
}

func (c *cluster) await(check func() error) {
	c.t.Helper()
	must(c.t, c.Await(c.t.Context(), check))
}

func (c *cluster) newNode(name string) *localcluster.Node {
	c.t.Helper()
	n, err := c.NewNode(name)
	must(c.t, err)
	return n
}

// checksum returns the checksum of the data, which must be the same on all nodes.
func (c *cluster) checksum() string {
	c.t.Helper()
	sum, err := c.Checksum(c.t.Context())
	must(c.t, err)
	return sum.Sha256
}

// connect returns a client, which is closed with the test.
func (c *cluster) connect(url string, options ...fitz.Option) (client *fitz.Client) {
	c.t.Helper()
	c.await(func() (err error) {
		client, err = fitz.Connect(c.t.Context(), url, options...)
		return err
	})
	c.t.Cleanup(func() { _ = client.Close() })
	return client
}

// cli prepares a command of fitz.
func (c *cluster) cli(args ...string) *exec.Cmd {
	return localcluster.Command(c.t.Context(), filepath.Join(programs, "fitz"), args...)
}

// admin runs a command of fitz against a node's admin API until it succeeds, since an election can interrupt it.
func (c *cluster) admin(n *localcluster.Node, args ...string) (output string) {
	c.t.Helper()
	c.await(func() error {
		text, err := c.cli(append(args, "--admin", n.AdminURL())...).CombinedOutput()
		if output = string(text); err != nil {
			return fmt.Errorf("fitz %q: %w\n%s", args, err, text)
		}
		return nil
	})
	return output
}

const markRoute = "kv://test/cluster/marks"

// mark stores a key through a node.
func (c *cluster) mark(n *localcluster.Node, key string) {
	c.t.Helper()
	client := c.connect(n.URL())
	defer client.Close()
	c.await(func() error { return client.KV().Put(c.t.Context(), markRoute, key, []byte(key), nil) })
}

// hasMark reports whether a key of mark can be read through a node.
func (c *cluster) hasMark(n *localcluster.Node, key string) (found bool) {
	c.t.Helper()
	client := c.connect(n.URL())
	defer client.Close()
	c.await(func() (err error) {
		_, found, err = client.KV().Get(c.t.Context(), markRoute, key)
		return err
	})
	return found
}
