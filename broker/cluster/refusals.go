package cluster

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// A node is kept out of the cluster in one of two ways, and both nodes log and show the reason:
//
//   - Its connections are rejected, for its hello, its certificate or its report. It exits if a majority does so.
//   - It stays connected and waits, because the voters do not agree on a list with its name. That is a normal step
//     of changing the nodes.

// refusal is a rejected connection from or to another node.
type refusal struct {
	node     string // empty if the connection failed before the hello
	host     string // of a connection without a name
	outbound bool
	listed   bool // the node is in this node's configuration
	reason   string
	at       time.Time
}

// refusalMemory is how long a refusal is shown after its last repetition. That of a configured node stays while the
// node is missing, because a rejected node exits.
const refusalMemory = 10 * time.Minute

// refusals has the latest refusal of each node and direction. It is safe for concurrent use.
type refusals struct {
	mu      sync.Mutex
	latest  []refusal // the oldest first, at most cluster_peers_max
	pending []verdict // the oldest first, at most cluster_peers_max
}

// verdict is the answer to a process's next hellos. A connection that was accepted has no way to carry a reason, so
// it is closed, and the other node learns why when it dials again.
type verdict struct {
	process uint64
	reason  string
}

func (r *refusals) add(next refusal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest = slices.DeleteFunc(r.latest, func(old refusal) bool {
		return old.node == next.node && old.host == next.host && old.outbound == next.outbound
	})
	if len(r.latest) == bounds.ClusterPeersMax { // strangers cannot push a configured node out
		at := max(slices.IndexFunc(r.latest, func(old refusal) bool { return !old.listed }), 0)
		r.latest = slices.Delete(r.latest, at, at+1)
	}
	r.latest = append(r.latest, next)
}

// remove forgets the refusals that a successful connection has disproved.
func (r *refusals) remove(node, host string, outbound bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest = slices.DeleteFunc(r.latest, func(old refusal) bool {
		return old.outbound == outbound && (old.node == node || old.node == "" && old.host == host)
	})
}

// expire forgets the refusals that are older than refusalMemory, except those of configured nodes that are missing.
func (r *refusals) expire(now time.Time, present []replica.Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest = slices.DeleteFunc(r.latest, func(old refusal) bool {
		missing := old.listed && !slices.ContainsFunc(present, func(p replica.Report) bool { return p.Name == old.node })
		return !missing && now.Sub(old.at) > refusalMemory
	})
}

func (r *refusals) all() []refusal {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.latest)
}

// schedule stores a verdict in place of the process's earlier one.
func (r *refusals) schedule(v verdict) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending = slices.DeleteFunc(r.pending, func(old verdict) bool { return old.process == v.process })
	if len(r.pending) == bounds.ClusterPeersMax {
		r.pending = slices.Delete(r.pending, 0, 1)
	}
	r.pending = append(r.pending, v)
}

// verdictOn returns why a process's hellos are rejected, or "".
func (r *refusals) verdictOn(process uint64) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if at := slices.IndexFunc(r.pending, func(v verdict) bool { return v.process == process }); at >= 0 {
		return r.pending[at].reason
	}
	return ""
}

var errPeersMax = errors.New("cluster_peers_max is reached")

// keepsOut reports whether the error of a connection keeps a node out of the cluster. One from a reply has lost its type.
func keepsOut(err error) bool {
	return errors.As(err, new(*link.Rejection)) || err != nil && err.Error() == errPeersMax.Error()
}

// failedTLS reports whether only one side of a connection uses TLS, or either has rejected the other's certificate.
func failedTLS(err error) bool {
	var op *net.OpError
	return errors.Is(err, link.ErrSpeaksTLS) || errors.As(err, new(tls.RecordHeaderError)) ||
		errors.As(err, new(*tls.CertificateVerificationError)) || errors.As(err, &op) && op.Op == "remote error"
}

func hostOf(remote net.Addr) string {
	host, _, _ := net.SplitHostPort(remote.String()) // empty for an address without a port
	return host
}

// refuse records and logs a connection that this node has rejected. hello is valid only if why keeps a node out.
func (m *mesh) refuse(remote net.Addr, hello link.Hello, why error) {
	m.metrics.LinkRefusalsTotal.Inc()
	r, limit := refusal{reason: why.Error(), at: time.Now()}, &m.refusalLog
	switch {
	case keepsOut(why):
		r.node, r.listed = hello.From, slices.Contains(m.names(), hello.From)
		m.refusals.add(r)
	case failedTLS(why):
		r.host = hostOf(remote)
		m.refusals.add(r)
	}
	if r.listed {
		limit = &m.memberLog
	}
	if limit.mayLog(r.node + r.reason) {
		m.log.Warn("node connection rejected", "node", r.node, "remote", remote, "error", why)
	}
}

func unlistedReason(name string) string {
	return fmt.Sprintf("the voters do not agree on a cluster.nodes with node %q; give them all the same list, and start those that are down", name)
}

// unlisted returns the running nodes, this one included, that the leader does not add because of their names.
func (n *Node) unlisted(s replica.Status) (names []string) {
	reports := append(n.mesh.Peers(), s.Report)
	leader := slices.IndexFunc(reports, func(r replica.Report) bool { return r.Wanted != nil })
	if leader < 0 {
		return nil
	}
	for _, r := range reports {
		member := slices.ContainsFunc(s.Members, func(m replica.Member) bool { return m.ID == r.ID })
		knows := len(s.Members) > 0 || r.ID == s.ID // a node outside cannot tell who else is a member
		if knows && !member && !slices.Contains(reports[leader].Wanted, r.Name) {
			names = append(names, r.Name)
		}
	}
	return names
}

// logUnlisted logs the nodes that have begun to wait since those that were known, and returns all that wait.
func (n *Node) logUnlisted(known []string) []string {
	names := n.unlisted(n.replica.Status())
	for _, name := range names {
		if !slices.Contains(known, name) && n.mesh.waitLog.mayLog(name) {
			n.log.Warn("a node is not admitted", "node", name, "reason", unlistedReason(name))
		}
	}
	return names
}

// describeRefusals lists the nodes that are kept out, for the admin API.
func (n *Node) describeRefusals(s replica.Status) (all []adminapi.ClusterRefusal) {
	for _, name := range n.unlisted(s) {
		all = append(all, adminapi.ClusterRefusal{Node: name, Message: fmt.Sprintf("node %s is not admitted: %s", name, unlistedReason(name))})
	}
	for _, r := range n.mesh.refusals.all() {
		what := "node " + r.node + " was rejected"
		if r.outbound {
			what = "the connection to node " + r.node + " was rejected"
		} else if r.node == "" {
			what = "a node at " + r.host + " was rejected"
		}
		all = append(all, adminapi.ClusterRefusal{Node: r.node, Message: what + ": " + r.reason})
	}
	slices.SortFunc(all, func(a, b adminapi.ClusterRefusal) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Message, b.Message))
	})
	return all
}
