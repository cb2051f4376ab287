// Package localcluster runs the nodes of a cluster as processes of this machine, for tests.
//
// Each node has a loopback address of its own and fixed ports, so it keeps its addresses over a restart and a firewall
// can tell the nodes apart. That needs Linux, where all of 127.0.0.0/8 is loopback. One goroutine controls a cluster.
package localcluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// The ports of every node. They are below those of outgoing connections and of the conformance runner.
const (
	PortTCP = 19001 + iota
	PortHTTP
	PortAdmin
	PortLink // between nodes
	PortTokenTCP
	PortTokenHTTP
	PortHiddenLink // of a node that has a proxy at PortLink
)

// AdminToken is the admin token of every node.
const AdminToken = "the-admin-token-of-a-local-cluster-0123456789"

// Cluster is a set of nodes. Changes to its fields apply to a node when it next starts.
type Cluster struct {
	Program string   // fitzd
	Dir     string   // holds the data directories, logs and certificates
	Args    []string // further arguments of every node
	Nodes   []*Node  // the value of --cluster-nodes

	network string // the first three bytes of every address
	all     []*Node
}

// New returns a cluster of stopped nodes named a, b, c and so on. The caller must call Close.
func New(program, dir string, size int) (*Cluster, error) {
	c := &Cluster{Program: program, Dir: dir, network: fmt.Sprintf("127.%d.%d", 1+rand.IntN(254), rand.IntN(256))}
	if err := c.checkPorts(); err != nil {
		return nil, err
	}
	for i := range min(size, bounds.ClusterNodesMax) {
		n, err := c.NewNode(string(rune('a' + i)))
		if err != nil {
			return nil, err
		}
		c.Nodes = append(c.Nodes, n)
	}
	return c, nil
}

// checkPorts listens on a host that no node has, because a child process that is being started can keep a closed
// listener's address in use for a moment.
func (c *Cluster) checkPorts() error {
	for port := PortTCP; port <= PortHiddenLink; port++ {
		free, err := net.Listen("tcp", fmt.Sprintf("%s.254:%d", c.network, port))
		if err != nil {
			return fmt.Errorf("a local cluster needs free ports in 127.0.0.0/8, which only Linux routes: %w", err)
		}
		_ = free.Close() // nothing was accepted
	}
	return nil
}

// NewNode returns a stopped node with a new address and an empty directory. It is not added to Nodes.
func (c *Cluster) NewNode(name string) (*Node, error) {
	number := len(c.all) + 1
	n := &Node{
		Name: name, Host: fmt.Sprintf("%s.%d", c.network, number),
		Dir: filepath.Join(c.Dir, fmt.Sprint(name, number)), cluster: c,
	}
	n.logFile = n.Dir + ".log"
	c.all = append(c.all, n)
	return n, os.MkdirAll(n.Dir, 0o700)
}

// Command prepares a program to run with the admin token, and without this process's other FITZ_ variables.
func Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "FITZ_") })
	cmd.Env = append(cmd.Env, settings.SettingAdminToken.Env+"="+AdminToken)
	endWithParent(cmd)
	return cmd
}

// Run runs a command of fitzd to its end and returns its output, which an error includes too.
func (c *Cluster) Run(ctx context.Context, args ...string) (string, error) {
	output, err := Command(ctx, c.Program, args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("fitzd %s: %w\n%s", strings.Join(args, " "), err, output)
	}
	return string(output), err
}

// Secure creates a certificate authority and makes the nodes use mutual TLS.
func (c *Cluster) Secure(ctx context.Context) error {
	dir := filepath.Join(c.Dir, "certs")
	args := []string{"cluster", "certs", dir}
	for _, n := range c.Nodes {
		args = append(args, n.Name)
		n.TLS = []string{
			"--cluster-tls-ca", filepath.Join(dir, "ca.pem"),
			"--cluster-tls-cert", filepath.Join(dir, n.Name, "node.pem"),
			"--cluster-tls-key", filepath.Join(dir, n.Name, "node.key"),
		}
	}
	_, err := c.Run(ctx, args...)
	return err
}

// Found initialises the first node's directory, starts all nodes and returns the leader once the cluster is whole.
func (c *Cluster) Found(ctx context.Context) (*Node, error) {
	if _, err := c.Run(ctx, "cluster", "init", c.Nodes[0].Dir); err != nil {
		return nil, err
	}
	if err := c.Start(); err != nil {
		return nil, err
	}
	return c.AwaitWhole(ctx)
}

// Start starts the nodes that are stopped.
func (c *Cluster) Start() error {
	var errs []error
	for _, n := range c.Nodes {
		if n.process == nil {
			errs = append(errs, n.Start())
		}
	}
	return errors.Join(errs...)
}

// Others returns the nodes except one.
func (c *Cluster) Others(except *Node) []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return n == except })
}

// URL returns the TCP addresses of all nodes as a client's address list, beginning with node number first.
func (c *Cluster) URL(first int) string {
	urls := make([]string, len(c.Nodes))
	for i := range urls {
		urls[i] = c.Nodes[(first+i)%len(urls)].URL()
	}
	return strings.Join(urls, ",")
}

// Logs returns the last lines of every node's log.
func (c *Cluster) Logs(lines int) string {
	var text strings.Builder
	for _, n := range c.all {
		log := n.Log()
		fmt.Fprintf(&text, "--- node %s at %s\n%s\n", n.Name, n.Host, strings.Join(log[max(len(log)-lines, 0):], "\n"))
	}
	return text.String()
}

// Close kills all nodes.
func (c *Cluster) Close() {
	for _, n := range c.all {
		n.Kill()
	}
}
