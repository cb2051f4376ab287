package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// mesh is a node's connections to the others. Each node dials every other for what it sends itself:
// outbound.go has that side, and inbound.go the other. It implements replica.Network.
type mesh struct {
	*Node
	process    uint64 // link.Hello.Process
	handshakes handshakes
	refusals   refusals
	refusalLog logLimit
	memberLog  logLimit      // for configured nodes, so that strangers cannot use it up
	waitLog    logLimit      // for nodes that are not admitted
	dialling   chan struct{} // a semaphore for relays
	book       *addressBook

	mu    sync.Mutex
	peers map[string]*peer
}

// peer is another node: one that is listed, or one that has connected.
type peer struct {
	name   string
	listed string        // its address in this node's configuration; empty if it has none
	wake   chan struct{} // ends the pause between two attempts to connect

	// Guarded by the mesh's lock.
	hello     link.Hello     // its last accepted one
	report    replica.Report // its last one
	heard     time.Time      // when that report came
	in        *inbound       // nil while it is not connected to this node
	out       *outbound      // nil while this node is not connected to it
	rejection error          // why it has rejected this node's last attempt
}

func (p *peer) reachable() bool { return p.in != nil && p.out != nil && p.report.ID == p.hello.ID }

// relayDials is how many relays a follower sets up at once. After a failover all its clients come
// back together, and must not push each other out of the leader's cluster_handshakes_max.
const relayDials = bounds.ClusterHandshakesMax / (2 * bounds.ClusterNodesMax)

// newMesh puts an address book in front of the node's network.
func newMesh(n *Node) *mesh {
	book := &addressBook{Network: n.network, node: n}
	n.network = book
	return &mesh{Node: n, process: rand.Uint64(), peers: map[string]*peer{}, dialling: make(chan struct{}, relayDials), book: book}
}

// connectListed begins to connect to the configured nodes.
func (m *mesh) connectListed() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, node := range m.config.Nodes {
		if node.Name != m.config.Node {
			m.add(node.Name, node.Address)
		}
	}
}

// add makes a peer known. The lock is held.
func (m *mesh) add(name, listed string) *peer {
	p := &peer{name: name, listed: listed, wake: make(chan struct{}, 1)}
	m.peers[name] = p
	m.running.Go(func() { m.keepConnected(p) })
	return p
}

// byID returns the peer whose directory has an id, or nil. The lock is held.
func (m *mesh) byID(id uint64) *peer {
	for _, p := range m.peers {
		if p.hello.ID == id && id != 0 {
			return p
		}
	}
	return nil
}

// outboundTo returns the connections to the node with an id, or nil.
func (m *mesh) outboundTo(id uint64) *outbound {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.byID(id); p != nil {
		return p.out
	}
	return nil
}

// Send implements replica.Network.
func (m *mesh) Send(to uint64, message replica.Message) bool {
	out := m.outboundTo(to)
	if out == nil {
		return false
	}
	queue := out.control
	if message.Bulk() {
		queue = out.appends
	}
	if message.Probe() && len(queue) > 0 {
		return true
	}
	select {
	case queue <- message:
		return true
	default:
		return false
	}
}

// Peers implements replica.Network.
func (m *mesh) Peers() (reports []replica.Report) {
	for _, p := range m.look() {
		if p.reachable() {
			reports = append(reports, p.report)
		}
	}
	return reports
}

// look returns copies of the peers, by name.
func (m *mesh) look() (peers []peer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(m.peers)) {
		peers = append(peers, *m.peers[name])
	}
	return peers
}

var errUnreachable = errors.New("the node is unreachable")

// OpenSnapshot implements replica.Network.
func (m *mesh) OpenSnapshot(ctx context.Context, to uint64, progress func()) (io.Writer, func(), error) {
	out := m.outboundTo(to)
	if out == nil {
		return nil, nil, errUnreachable
	}
	c, err := m.dial(ctx, out.name, out.address, link.Snapshot, nil)
	if err != nil {
		return nil, nil, err
	}
	c.CloseWith(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { _ = c.WatchProgress(progress) }) // if the snapshot was not installed, Raft asks for another
	return c, watching.Wait, nil
}

// openRelay connects a client to the leader with an id. The relay closes with this node's link to it,
// or when lead ends.
func (m *mesh) openRelay(ctx, lead context.Context, leader uint64, client *link.Client) (*link.Relay, error) {
	out := m.outboundTo(leader)
	if out == nil {
		return nil, errUnreachable
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(lead, cancel)()
	select {
	case m.dialling <- struct{}{}:
		defer func() { <-m.dialling }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	c, err := m.dial(ctx, out.name, out.address, link.Relayed, client)
	if errors.As(err, new(*link.Rejection)) {
		m.warnRejected(out.name, client.Listener, err)
	}
	if err != nil {
		return nil, err
	}
	c.CloseWith(lead)
	c.CloseWith(out.ctx)
	return link.NewRelay(c, client), nil
}

// dial opens one connection. The reply may take as long as the other node holds a client.
func (m *mesh) dial(ctx context.Context, name, address string, kind link.Kind, client *link.Client) (*link.Conn, error) {
	connecting, cancel := context.WithTimeout(ctx, link.Silence)
	defer cancel()
	nc, err := m.network.Dial(connecting, address)
	if err != nil {
		return nil, err
	}
	ctx, cancel = context.WithTimeout(ctx, hold)
	defer cancel()
	self := m.replica.Report()
	return link.Open(ctx, nc, m.tlsConfig(), link.Hello{
		Kind: kind, From: self.Name, To: name, ID: self.ID, Cluster: self.Cluster, Process: m.process,
		Address: m.address(), Version: m.version, Client: client,
	})
}

func (m *mesh) tlsConfig() *tls.Config {
	if m.options.TLS == nil {
		return nil
	}
	return m.options.TLS()
}

// noteRejection records the result of an attempt to connect. A node that a majority rejects before it
// has ever taken part has the wrong configuration or directory, and gives up. One that has taken part
// stays, because then the others are more likely to be wrong.
func (m *mesh) noteRejection(p *peer, err error) {
	if !errors.As(err, new(*link.Rejection)) {
		err = nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	p.rejection = err
	count := 0
	for _, other := range m.peers {
		if other.rejection != nil && other.listed != "" {
			count++
		}
	}
	if err != nil && count > len(m.config.Nodes)/2 && !m.tookPart.Load() {
		m.exit(fmt.Errorf("node %q cannot join; node %q: %w", m.config.Node, p.name, err))
	}
}
