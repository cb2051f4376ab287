// Package cluster is one node of a cluster of three or five brokers (docs/protocol/cluster.md).
//
// All nodes hold the same data (package replica) and files (package filesync). The leader runs one
// broker lifetime for its term, and the others relay their clients to it (package link). Only the
// broker programs import this package, so a single broker pays nothing for it.
package cluster

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/cluster/agreement"
	"github.com/fitzwire/fitz/broker/cluster/filesync"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/version"
)

// Options describe a node.
type Options struct {
	Config *config.Config // with Config.Cluster
	Engine store.Engine   // the open directory; the node closes it, also when Start fails
	// Fail ends the process and must not return. After a store.Corruption the node needs an empty
	// directory.
	Fail func(error)
	// TLS returns the current configuration between nodes. Nil means no TLS.
	TLS    func() *tls.Config
	Log    *slog.Logger
	Broker []broker.Option // for the front and every lifetime

	// These replace the machine's clock and network, and the program's data format, in tests.
	Clock   clock.Clock
	Network Network
	Format  int
	// LeadsPrevious is store.Format.LeadsPrevious of that format.
	LeadsPrevious bool
	// Domains are reported in addition to the build's own, in tests.
	Domains agreement.Domains
}

// Node is a running node.
type Node struct {
	options Options
	config  *config.Cluster
	log     *slog.Logger
	version string
	network Network
	metrics *metrics.Cluster

	diskMetrics *metrics.Storage

	front    *broker.Front
	standby  *broker.Standby
	replica  *replica.Replica
	files    *filestore.Store
	sync     *filesync.Sync
	mesh     *mesh
	listener net.Listener // for other nodes

	agreement *agreement.Table

	ctx, draining  context.Context // draining ends first
	stop, sendAway context.CancelFunc
	replaced       atomic.Bool // it drains because another process replaces it
	closing        sync.Once
	running        sync.WaitGroup
	clients        sync.WaitGroup // accept loops, and connections that are held or relayed
	slots          chan struct{}  // of those connections

	tookPart atomic.Bool // it has followed a leader, or served
	rejected chan error
	relayLog logLimit // apart from the mesh's, which strangers can use up

	mu       sync.Mutex
	view     view
	leadTerm uint64 // of view.lead
	endLead  context.CancelFunc
}

// listenerName is the name of the port for other nodes in logs and metrics.
const listenerName = "cluster"

// Init makes an open directory, empty or not, the founder of a cluster.
func Init(e store.Engine) error { return replica.Init(e) }

// Recover makes a member's open directory the founder of a new cluster, after its cluster has lost
// its majority for good.
func Recover(e store.Engine) error { return replica.Recover(e, time.Now()) }

// Installing reports whether a stopped node's tables have only a part of a snapshot.
func Installing(data store.Source) (bool, error) { return replica.Installing(data) }

// Unapplied returns the changes to a table that a stopped node has only in its log.
func Unapplied(from store.Source, table store.Table) (store.Batch, error) {
	return replica.Unapplied(from, table)
}

// Start returns once the node listens; there may be no leader yet. ctx bounds only the start.
func Start(ctx context.Context, o Options) (*Node, error) {
	n := &Node{
		options: o, config: o.Config.Cluster, log: o.Log, network: o.Network, rejected: make(chan error, 1),
		version: version.Of("fitzd", wire.SpecVersion, wire.SpecFingerprint).Version, endLead: func() {},
	}
	if n.log == nil {
		n.log = slog.New(slog.DiscardHandler)
	}
	if n.network == nil {
		n.network = newTCP(n.config.Listen)
	}
	n.ctx, n.stop = context.WithCancel(context.Background())
	n.draining, n.sendAway = context.WithCancel(n.ctx)
	n.view = view{lead: n.ctx, changed: make(chan struct{})}
	n.mesh = newMesh(n)
	if err := n.open(ctx); err != nil {
		n.close()
		return nil, err
	}
	n.sync.Start(n.replica)
	n.replica.Start()
	n.mesh.connectListed()
	n.running.Go(n.lead)
	n.running.Go(n.compare)
	n.running.Go(n.redigest)
	n.running.Go(n.logReadiness)
	n.running.Go(n.sampleEngine)
	n.running.Go(func() {
		n.accept(listenerName, n.listener, func(nc net.Conn) { n.running.Go(func() { n.mesh.serveNode(nc) }) })
	})
	for _, s := range n.front.Sockets() {
		if s.Config.HTTPAPI {
			s.Listener = n.acceptThroughDrain(s)
		}
		n.clients.Go(func() { n.acceptClients(s) })
	}
	n.log.Info("node started", "node", n.config.Node, "id", hexID(n.replica.ID()), "address", n.listener.Addr().String(), "tls", o.TLS != nil)
	return n, nil
}

// open binds all sockets before it changes the directory.
func (n *Node) open(ctx context.Context) (err error) {
	o := n.options
	options := []broker.Option{broker.WithLog(n.log), broker.WithStorageFailure(o.Fail)}
	if o.Clock != nil {
		options = append(options, broker.WithClock(o.Clock))
	} else {
		o.Clock = leaseClock()
	}
	options = append(options, o.Broker...)
	if n.front, err = broker.OpenFront(ctx, o.Config, options...); err != nil {
		return err
	}
	if n.listener, err = n.network.Listen(ctx, n.config.Listen); err != nil {
		return fmt.Errorf("cannot listen for other nodes on %s: %w", n.config.Listen, err)
	}
	skewLimit := time.Duration(o.Config.Limits.ClusterClockSkewMs) * time.Millisecond
	n.agreement = agreement.NewTable(n.config.Node, n.front.Clock(), skewLimit, n.digest())
	n.agreement.SetIndexBudget(o.Config.Limits.QueueIndexTotalBytesMax)
	options = append(slices.Clip(options), broker.WithClock(n.agreement.Clock()))
	n.metrics, n.standby = metrics.NewCluster(n.front.Registerer()), broker.NewStandby(o.Config, options...)
	n.metrics.SnapshotsTotal.WithLabelValues("sent")
	n.metrics.SnapshotsTotal.WithLabelValues("received")
	n.diskMetrics = n.newDiskMetrics()
	n.slots = make(chan struct{}, n.front.Relays())
	oldest := o.Format
	if o.Format == 0 {
		o.Format, oldest = store.Formats().Latest(), store.Formats().OldestLed()
	} else if o.LeadsPrevious {
		oldest--
	}
	n.files = filestore.New(&o.Config.Limits, n.front.Clock())
	if err := n.files.Open(o.Engine.Directory()); err != nil {
		return fmt.Errorf("%s: %w", o.Config.DataDir, err)
	}
	n.sync = filesync.New(n.ctx, filesync.Options{Files: n.files, Engine: o.Engine, Limits: &o.Config.Limits, Cluster: n.mesh, Log: n.log})
	n.replica, err = replica.Open(replica.Options{
		Name: n.config.Node, Names: n.names(), Bootstrap: n.config.Bootstrap,
		Format: uint64(o.Format), OldestFormat: uint64(oldest),
		Domains: agreement.BuiltDomains() | o.Domains,
		Limits:  &o.Config.Limits,
		Engine:  timedEngine{o.Engine, o.Clock, n.diskMetrics},
		Network: n.mesh, Mirror: n.sync.Mirror(n.standby), Files: n.sync.State, Indexing: n.standby.Loading,
		Clock: o.Clock, Log: n.log, Metrics: n.metrics, Fail: o.Fail, OnLeader: n.onLeader,
	})
	if err != nil {
		return fmt.Errorf("%s: %w", o.Config.DataDir, err)
	}
	n.replica.WatchServing(func() bool { return n.currentView().lifetime != nil })
	return n.front.Serve(broker.Node{
		State: n.readiness, Sample: n.sample, DialLeader: n.dialLeader,
		Cluster: admin.Cluster{Describe: n.Describe, Checksum: n.Checksum, Handover: n.handOver},
	})
}

func (n *Node) names() (names []string) {
	for _, node := range n.config.Nodes {
		names = append(names, node.Name)
	}
	slices.Sort(names)
	return names
}

// address returns this node's address in its own list.
func (n *Node) address() string {
	i := slices.IndexFunc(n.config.Nodes, func(node config.ClusterNode) bool { return node.Name == n.config.Node })
	return n.config.Nodes[i].Address
}

// Addresses returns the bound address of every listener by its name.
func (n *Node) Addresses() map[string]string { return n.front.Addresses() }

// Rejected gets an error if the other nodes reject this one, because of its cluster, its name or its
// certificate, or if their programs are too old for it. The caller should close the node.
func (n *Node) Rejected() <-chan error { return n.rejected }

// exit passes an error to Rejected, unless one is waiting there.
func (n *Node) exit(why error) {
	select {
	case n.rejected <- why:
	default:
	}
}

// Close ends the node without a grace. Its clients are reset.
func (n *Node) Close() {
	n.closing.Do(func() {
		n.close()
		n.log.Info("stopped")
	})
}

// close ends whatever Start has made.
func (n *Node) close() {
	if n.replica != nil {
		n.replica.Stop()
	}
	n.stop()
	n.options.Engine.StopWaiting()
	if n.listener != nil {
		_ = n.listener.Close() // accepting ends either way
	}
	if n.front != nil {
		n.front.Close()
	}
	n.clients.Wait()
	n.running.Wait()
	if n.replica != nil {
		n.replica.Close()
	}
	if n.sync != nil {
		n.sync.Close()
		n.files.Close()
	}
	if err := n.options.Engine.Close(); err != nil {
		n.options.Fail(err)
	}
}
