package cluster

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// inbound is a peer's control connection to this node. Its other connections close with it.
type inbound struct {
	process uint64
	ctx     context.Context
	end     context.CancelFunc
	appends atomic.Bool  // it has its one connection for appends
	files   atomic.Int32 // its connections for files
}

// serveNode serves a connection to the cluster port.
func (m *mesh) serveNode(nc net.Conn) {
	m.handshakes.begin(nc)
	stop := context.AfterFunc(m.ctx, func() { _ = nc.Close() })
	c, hello, err := link.Accept(nc, m.tlsConfig())
	if err == nil && hello.Kind == link.Control {
		var in *inbound
		if reason := m.refusals.verdictOn(hello.Process); reason == "" {
			in, err = m.admit(hello)
		} else {
			err = reject("%s", reason)
		}
		stop()
		m.handshakes.end(nc)
		if err = c.Reply(err); in != nil {
			m.refusals.remove(hello.From, hostOf(nc.RemoteAddr()), false)
			err = cmp.Or(err, m.serveControl(c, hello, in))
		}
	} else {
		stop()
		m.handshakes.end(nc)
		if err == nil {
			m.serveOther(c, hello)
		}
	}
	if err != nil && !transport.PeerClosed(err) && m.ctx.Err() == nil { // a probe of the port just closes
		m.refuse(nc.RemoteAddr(), hello, err)
	}
}

func reject(format string, args ...any) error {
	return &link.Rejection{Reason: fmt.Sprintf(format, args...)}
}

// checkCluster rejects a node that has joined another cluster, or was removed from this one.
func (m *mesh) checkCluster(name string, id, cluster uint64) error {
	own := m.replica.Report()
	switch {
	case own.Cluster == 0 || cluster == 0:
	case cluster != own.Cluster:
		return reject("node %q belongs to cluster %016x, and node %q to cluster %016x; a node joins with an empty directory",
			name, cluster, own.Name, own.Cluster)
	case !slices.Contains(own.Names, name) && m.replica.Excludes(id):
		return reject("node %q is neither a member nor in the cluster.nodes of node %q; stop it if it was removed", name, own.Name)
	}
	return nil
}

// admit checks the hello of a control connection, and makes it the peer's current one.
func (m *mesh) admit(hello link.Hello) (*inbound, error) {
	switch {
	case hello.To != m.config.Node:
		return nil, reject("the address of node %q leads to node %q; check cluster.nodes", hello.To, m.config.Node)
	case hello.From == m.config.Node || hello.ID == m.replica.ID():
		return nil, reject("node %q has the name or a copy of the directory of node %q", hello.From, m.config.Node)
	}
	if err := m.checkCluster(hello.From, hello.ID, hello.Cluster); err != nil {
		return nil, err
	}
	// The name may still belong to a process that has died without closing its connections. One that
	// goes on reporting is alive.
	for proof := time.Now().Add(link.KeepAlive); ; {
		in, heard, err := m.claim(hello)
		switch {
		case in != nil || err != nil:
			return in, err
		case heard.After(proof):
			return nil, reject("another node with the name %q is running; give each node its own --node", hello.From)
		}
		select {
		case <-time.After(redialFirst):
		case <-m.ctx.Done():
			return nil, m.ctx.Err()
		}
	}
}

// claim returns nil, and when it last heard the other one, if another process has the hello's name.
func (m *mesh) claim(hello link.Hello) (in *inbound, heard time.Time, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[hello.From]
	switch {
	case p == nil && len(m.peers) >= bounds.ClusterPeersMax:
		return nil, heard, errPeersMax
	case p == nil:
		p = m.add(hello.From, "")
	case p.in != nil && p.in.process != hello.Process:
		return nil, p.heard, nil
	case p.in != nil:
		p.in.end()
	}
	in = &inbound{process: hello.Process}
	in.ctx, in.end = context.WithCancel(m.ctx)
	p.in, p.hello = in, hello
	select {
	case p.wake <- struct{}{}:
	default:
	}
	return in, heard, nil
}

// serveControl returns the rejection that has ended the connection, if one has.
func (m *mesh) serveControl(c *link.Conn, hello link.Hello, in *inbound) error {
	rejection := m.receive(c, hello, in)
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[hello.From]; p != nil && p.in == in {
		p.in = nil
	}
	return rejection
}

// serveOther serves a connection that needs its node's control connection.
func (m *mesh) serveOther(c *link.Conn, hello link.Hello) {
	var in *inbound
	m.mu.Lock()
	if p := m.peers[hello.From]; p != nil && p.in != nil && p.in.process == hello.Process && p.hello.ID == hello.ID {
		in = p.in
	}
	m.mu.Unlock()
	if in == nil || hello.Kind == link.Appends && in.appends.Swap(true) {
		_ = c.Reply(errors.New("the node has no control connection"))
		return
	}
	c.CloseWith(in.ctx)
	if hello.Kind == link.Relayed {
		m.acceptRelay(c, hello.From, hello.Client)
		return
	}
	if hello.Kind == link.Files {
		m.serveFiles(c, hello, in)
		return
	}
	if c.Reply(nil) != nil {
		return
	}
	if hello.Kind == link.Appends {
		_ = m.receive(c, hello, in) // the node's next control connection is rejected and logged
		return
	}
	ctx, done := context.WithCancel(in.ctx)
	defer done()
	defer c.Close()
	m.running.Go(func() { c.Pulse(ctx) })
	if err := m.replica.ReceiveSnapshot(hello.ID, c.In); err != nil && m.ctx.Err() == nil {
		m.log.Warn("snapshot not received", "node", hello.From, "error", err)
	}
}

// receive reads a control or appends connection until it fails, and then closes all of that peer's.
// It returns an error only if it has rejected a report, which also rejects the later hellos of that process.
func (m *mesh) receive(c *link.Conn, hello link.Hello, in *inbound) error {
	defer in.end()
	c.CloseWith(in.ctx)
	m.running.Go(func() { c.Pulse(in.ctx) })
	for {
		report, message, err := readItem(c.In, hello)
		switch {
		case message != nil:
			m.replica.Receive(hello.ID, *message)
		case report != nil:
			err = m.noteReport(in, *report, hello.Version)
		}
		if errors.As(err, new(*link.Rejection)) {
			m.refusals.schedule(verdict{process: hello.Process, reason: err.Error()})
			return err
		}
		if err != nil {
			m.logMalformed(hello, in, err)
			return nil
		}
	}
}

// logMalformed logs the error that has ended a peer's connection, unless the connection was merely lost.
func (m *mesh) logMalformed(hello link.Hello, in *inbound, err error) {
	if lost := errors.As(err, new(net.Error)) || transport.PeerClosed(err); lost || in.ctx.Err() != nil {
		return
	}
	if m.refusalLog.mayLog(hello.From + err.Error()) {
		m.log.Warn("node connection closed", "node", hello.From, "error", err)
	}
}

// readItem reads a report, a message or a keep-alive.
func readItem(from *bufio.Reader, hello link.Hello) (*replica.Report, *replica.Message, error) {
	kind, err := from.ReadByte()
	switch {
	case err != nil || kind == itemKeepAlive:
		return nil, nil, err
	case kind == itemReport:
		report, err := readReport(from, hello)
		return report, nil, err
	case kind != itemMessage:
		return nil, nil, fmt.Errorf("unknown item %d", kind)
	}
	message, err := replica.ReadMessage(from)
	if err != nil {
		return nil, nil, err
	}
	if message.Bulk() != (hello.Kind == link.Appends) {
		return nil, nil, errors.New("a message is on the wrong connection")
	}
	return nil, &message, nil
}

func readReport(from io.Reader, hello link.Hello) (*replica.Report, error) {
	var r replica.Report
	if err := link.ReadJSON(from, &r); err != nil {
		return nil, err
	}
	if r.Name != hello.From || r.ID != hello.ID || len(r.Names) > bounds.ClusterNodesMax ||
		max(len(r.Replicating), len(r.Wanted)) > bounds.ClusterPeersMax || !slices.Contains(r.Names, r.Name) {
		return nil, reject("the report of node %q contradicts its hello, or exceeds cluster_nodes_max", hello.From)
	}
	return &r, nil
}

func (m *mesh) noteReport(in *inbound, r replica.Report, version string) error {
	if err := m.checkCluster(r.Name, r.ID, r.Cluster); err != nil {
		return errors.New(err.Error()) // no verdict: each hello is checked for this, and a list can change
	}
	if err := m.checkFormat(r, version); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[r.Name]; p != nil && p.in == in {
		p.report, p.heard = r, time.Now()
		m.agreement.Hear(r.Name, r.Agreement)
	}
	return nil
}

// handshakes limits the connections that are not admitted yet.
type handshakes struct {
	mu   sync.Mutex
	open []net.Conn // the oldest first
}

func (h *handshakes) begin(nc net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.open) == bounds.ClusterHandshakesMax {
		reset(h.open[0])
		h.open = h.open[1:]
	}
	h.open = append(h.open, nc)
}

func (h *handshakes) end(nc net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open = slices.DeleteFunc(h.open, func(other net.Conn) bool { return other == nc })
}
