package cluster_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/cluster"
	"github.com/fitzwire/fitz/broker/cluster/agreement"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/jobworkers"
)

var (
	background = context.Background()
	showLogs   = flag.Bool("logs", false, "print the logs of simulated nodes")
)

// world is whole nodes and real clients in one synctest bubble.
type world struct {
	*testing.T
	net     *network
	random  *rand.Rand
	names   []string
	nodes   map[string]*node
	limits  func(*config.Config) // may be nil
	clients []*fitz.Client
	probes  sync.WaitGroup // the clients of expectWrite
	wiped   *node          // the last one
	format  int            // of new machines; 0 is the latest

	listeners []config.Listener // further ones of the nodes that start, on the ports 1, 2 and so on
	bootstrap bool              // of the nodes that start
}

// node is a machine. Its Node is nil while no process runs.
type node struct {
	*cluster.Node
	name   string
	names  []string // its list
	listed string   // the name whose addresses it has, usually its own
	format int
	disk   *disk
	host   *host
	clock  *skewedClock
	log    *logLines    // its warnings
	wrong  atomic.Int64 // the time.Duration by which its wall clock is ahead, also after a restart

	worker *jobworkers.Worker // that uses only this node; nil without startWorkers

	domains       agreement.Domains // of users, from its next start
	leadsPrevious bool              // of its format
}

// simulate runs a test in a world without nodes.
func simulate(t *testing.T, seed uint64, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, net: newNetwork(seed), random: rand.New(rand.NewPCG(seed, 2)), nodes: map[string]*node{}}
		defer w.end()
		test(w)
	})
}

// inCluster runs a test on three nodes that serve.
func inCluster(t *testing.T, test func(*world)) {
	simulate(t, 1, func(w *world) {
		w.found("a", "b", "c")
		test(w)
	})
}

func (w *world) end() {
	w.heal()
	var closing sync.WaitGroup
	for _, c := range w.clients {
		closing.Go(func() { _ = c.Close() })
	}
	closing.Wait()
	w.probes.Wait()
	for _, n := range w.nodes {
		w.kill(n)
	}
	pass(time.Minute) // timers of closed connections
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// machine adds a machine with an empty disk.
func (w *world) machine(name string, names []string) *node {
	n := &node{name: name, listed: name, names: names, disk: newDisk(nil), format: w.format}
	w.nodes[name] = n
	return n
}

func (w *world) found(names ...string) {
	w.names = names
	for _, name := range names {
		w.machine(name, names)
	}
	w.must(cluster.Init(w.nodes[names[0]].disk))
	for _, name := range names {
		w.start(w.nodes[name])
	}
	w.awaitWhole()
}

func nodeAddress(name string) string   { return fmt.Sprintf("127.0.0.1:%d", 5000+int(name[0])) }
func clientAddress(name string) string { return name + ":4191" }

func (w *world) start(n *node) {
	w.Helper()
	w.must(w.tryStart(n))
}

func (w *world) tryStart(n *node) error {
	var list []string
	for _, name := range n.names {
		address := nodeAddress(name)
		if name == n.name {
			address = nodeAddress(n.listed)
		}
		list = append(list, name+"="+address)
	}
	args := []string{"--cluster-nodes", strings.Join(list, ","), "--node", n.name, "--data-dir", "unused"}
	if w.bootstrap {
		args = append(args, "--cluster-bootstrap")
	}
	c, _, err := config.Load(args, func(string) string { return "" }, io.Discard)
	if err != nil {
		return err
	}
	if c.Listeners = nil; w.limits != nil {
		w.limits(c)
	}
	n.host = &host{network: w.net, name: n.listed}
	n.clock, n.disk.host = newClock(n.host, w.random), n.host
	n.clock.wrong = &n.wrong
	socket, _ := n.host.Listen(background, clientAddress(n.listed))
	options := []broker.Option{broker.WithListener(config.Listener{Name: "tcp", Transport: config.TransportTCP, Auth: config.AuthAnonymous}, socket)}
	for i, l := range w.listeners {
		socket, _ := n.host.Listen(background, fmt.Sprint(n.listed, ":", i+1))
		options = append(options, broker.WithListener(l, socket))
	}
	n.log = new(logLines)
	log := slog.New(slog.NewTextHandler(n.log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	if *showLogs {
		log = slog.New(slog.NewTextHandler(io.MultiWriter(os.Stdout, n.log), nil)).With("at", n.listed)
	}
	n.Node, err = cluster.Start(background, cluster.Options{
		Config: c, Engine: n.disk, Clock: n.clock, Network: n.host, Log: log, Format: n.format, LeadsPrevious: n.leadsPrevious,
		Domains: n.domains, Broker: options,
		Fail: func(err error) {
			w.Errorf("node %s failed: %v", n.name, err)
			runtime.Goexit()
		},
	})
	return err
}

// crash ends a process at once. The disk keeps a share of what was not synced.
func (w *world) crash(n *node, osSurvives bool, share float64) {
	if n.Node == nil {
		return
	}
	n.host.die(osSurvives)
	survivor := n.disk.survivor(share)
	n.Close()
	n.Node, n.disk = nil, survivor
}

func (w *world) kill(n *node) { w.crash(n, true, 1) }

// cutPowerEverywhere takes all disks at one moment.
func (w *world) cutPowerEverywhere() {
	survivors := map[*node]*disk{}
	for _, n := range w.running() {
		n.host.die(false)
		survivors[n] = n.disk.survivor(0)
	}
	for n, survivor := range survivors {
		n.Close()
		n.Node, n.disk = nil, survivor
	}
}

func (w *world) stop(n *node) {
	n.Shutdown(background)
	w.kill(n)
}

func (w *world) wipe(n *node) {
	w.kill(n)
	n.disk, w.wiped = newDisk(nil), n
}

func (w *world) freeze(n *node) { w.net.change(func() { n.host.frozen = true }) }

// throttle limits each link between a node and another to so many bytes a second.
func (w *world) throttle(n *node, rate int) { w.net.change(func() { w.net.rates[n.name] = rate }) }

func (n *node) syncTakes(d time.Duration) { n.disk.set(func(disk *disk) { disk.syncTime = d }) }

// block stops the packets from one host to others.
func (w *world) block(from string, to ...string) {
	w.net.change(func() {
		for _, name := range to {
			w.net.blocked[[2]string{from, name}] = true
		}
	})
}

// isolate cuts a node off from the other nodes, but not from clients.
func (w *world) isolate(n *node) {
	for _, name := range w.names {
		w.block(n.name, name)
		w.block(name, n.name)
	}
}

// outrun isolates a node whose timers stall, so it never steps down, while the others elect in haste.
func (w *world) outrun(n *node) {
	w.isolate(n)
	w.net.change(func() {
		for _, other := range w.running() {
			other.clock.stalled, other.clock.hasty = other == n, other != n
		}
	})
}

// heal ends every fault but a crash.
func (w *world) heal() {
	w.net.change(func() {
		clear(w.net.blocked)
		clear(w.net.rates)
		w.net.delay, w.net.clogged, w.net.filesClogged = shortDelay, false, false
		for _, n := range w.nodes {
			if n.host != nil {
				n.host.frozen, n.clock.stalled, n.clock.hasty = false, false, false
			}
		}
	})
	for _, n := range w.nodes {
		n.wrong.Store(0)
		n.disk.hang(false)
		n.disk.set(func(d *disk) { d.free, d.syncTime = diskBytes/2, fastSync })
	}
}

func (w *world) running() (nodes []*node) {
	for _, name := range w.names {
		if n := w.nodes[name]; n.Node != nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func (w *world) startAll() {
	for _, name := range w.names {
		if n := w.nodes[name]; n.Node == nil {
			w.start(n)
		}
	}
}

// await lets up to a minute of the bubble's time pass.
func (w *world) await(what string, happened func() bool) {
	w.Helper()
	for deadline := time.Now().Add(time.Minute); !happened(); pass(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			for _, n := range w.running() {
				w.Logf("%+v", n.Describe())
			}
			w.Fatalf("waited in vain for %s", what)
		}
	}
}

// leader returns the serving node of the highest term, or nil.
func (w *world) leader() (leader *node) {
	term := uint64(0)
	for _, n := range w.running() {
		if c := n.Describe(); c.State == adminapi.ClusterStateLeader && c.Term > term {
			leader, term = n, c.Term
		}
	}
	return leader
}

// awaitLeader waits for a leader other than the given ones.
func (w *world) awaitLeader(not ...*node) (leader *node) {
	w.Helper()
	w.await("a leader", func() bool {
		leader = w.leader()
		return leader != nil && !slices.Contains(not, leader)
	})
	return leader
}

func (w *world) others(than *node) []*node {
	return slices.DeleteFunc(w.running(), func(n *node) bool { return n == than })
}

// whole reports whether every node runs and knows exactly the others as voters, and one serves.
func (w *world) whole() bool {
	for _, n := range w.running() {
		c := n.Describe()
		missing := func(m adminapi.ClusterNode) bool {
			return !m.Reachable || m.Role != adminapi.ClusterNodeRoleVoter && m.Role != adminapi.ClusterNodeRoleLeader
		}
		if len(c.Nodes) != len(w.names) || c.Leader == "" || c.Applied != c.Commit || slices.ContainsFunc(c.Nodes, missing) {
			return false
		}
	}
	return len(w.running()) == len(w.names) && w.leader() != nil
}

func (w *world) awaitWhole() {
	w.Helper()
	w.await("a whole cluster", w.whole)
}

// awaitEqualData waits until all nodes have applied the same entries, and compares their data.
func (w *world) awaitEqualData() {
	w.Helper()
	w.await("equal positions", func() bool {
		sums := map[uint64]string{}
		for _, n := range w.running() {
			sum, err := n.Checksum(background)
			if other, seen := sums[sum.Applied]; err == nil && seen && other != sum.Sha256 {
				w.Fatalf("the data of node %s differs at entry %d", n.name, sum.Applied)
			}
			sums[sum.Applied] = sum.Sha256
		}
		return len(sums) == 1 && sums[0] == ""
	})
}

func (c trueClock) AfterFunc(d time.Duration, f func()) fitz.Timer { return time.AfterFunc(d, f) }

// connect returns a client that uses the given nodes. Its host is called name.
func (w *world) connect(name string, nodes ...*node) *fitz.Client {
	w.Helper()
	c, err := w.connectWithin(background, name, nodes...)
	w.must(err)
	w.clients = append(w.clients, c)
	return c
}

func (w *world) connectWithin(ctx context.Context, name string, nodes ...*node) (*fitz.Client, error) {
	return connectBy(ctx, name, w.dialer(name), nodes...)
}

// dialer connects from a host with that name.
func (w *world) dialer(name string) jobworkers.Dial {
	h := &host{network: w.net, name: name}
	return func(ctx context.Context, _, address string) (net.Conn, error) { return h.Dial(ctx, address) }
}

func connectBy(ctx context.Context, name string, dial jobworkers.Dial, nodes ...*node) (*fitz.Client, error) {
	var urls []string
	for _, n := range nodes {
		urls = append(urls, "fitz://"+clientAddress(n.listed))
	}
	return fitz.Connect(ctx, strings.Join(urls, ","),
		fitz.WithClock(trueClock{time.Now()}), fitz.WithOwnerID(name), fitz.WithLogger(slog.New(slog.DiscardHandler)),
		fitz.WithDialer(dial))
}

const keyspace = "kv://test/sim/data"

// within returns a context for one call.
func (w *world) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(background, d)
	w.Cleanup(cancel)
	return ctx
}

// put writes through any node, with a new client.
func (w *world) put(key, value string) {
	w.Helper()
	c := w.connect("writer", w.awaitLeader())
	w.must(c.KV().Put(background, keyspace, key, []byte(value), nil))
	w.must(c.Close())
}

func (w *world) expect(key, want string) {
	w.Helper()
	c := w.connect("reader", w.awaitLeader())
	value, _, err := c.KV().Get(background, keyspace, key)
	if w.must(err); string(value) != want {
		w.Fatalf("the key %q has %.40q, want %.40q", key, value, want)
	}
	w.must(c.Close())
}
