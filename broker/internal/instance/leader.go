package instance

import (
	"errors"
	"net/http"
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// Term is what a broker lifetime gets from the cluster whose leader it runs on.
type Term struct {
	// Engine replicates each write, and returns store.ErrEnded once the term is over.
	Engine store.Engine
	// MaySend waits until the node is sure to be the leader, and reports false if the term is over.
	// Nothing is sent to a client without it (CL-06).
	MaySend func() bool
	// Files are the node's large bodies and attachments, and Replicator copies them to the other nodes.
	Files      *filestore.Store
	Replicator store.Replicator
	// RetentionPaused reports whether no majority has this node's retention rules (CL-23). It may be nil.
	RetentionPaused func() bool
	// IndexBudget returns the least queue_index_total_bytes_max of the nodes, or 0 if none has one. It may be nil.
	IndexBudget func() int64
	// Format returns the data format of the cluster. It may be nil, which stands for the latest.
	Format func() uint64
}

// leads reports whether the instance is a cluster's lifetime, which may answer only while its node
// holds the leader lease (CL-06).
func (in *instance) leads() bool { return in.Term != nil }

// openSession makes a session of a connection. A leader's session sends only under the leader lease,
// and is sent away when the node that relays it shuts down.
func (in *instance) openSession(conn transport.Conn, accepted *transport.Accepted, door session.Door) *session.Session {
	if !in.leads() {
		return in.hub.Open(conn, accepted.Entry, door)
	}
	s := in.hub.Open(leasedConn{conn, in.Term.MaySend}, accepted.Entry, door)
	in.sendAwayWithRelay(s, accepted)
	return s
}

// sendAwayWithRelay sends a session away when the node that relays its connection shuts down.
func (in *instance) sendAwayWithRelay(s *session.Session, accepted *transport.Accepted) {
	if relayed, ok := accepted.Raw().(relay); ok {
		relayed.OnLeaving(func() {
			s.SendAway(relayed.DrainGrace())
			if s.Negotiated() {
				in.rpc.EndOpenStreams(s)
			}
		})
	}
}

// relay is a connection that comes through a follower; see link.Relay.
type relay interface {
	OnLeaving(func())
	DrainGrace() time.Duration
}

// errDeposed fails the writes of a lifetime whose term is over.
var errDeposed = errors.New("this node is not the leader")

// leasedConn sends nothing, not even an orderly end, unless its node is sure to be the leader.
type leasedConn struct {
	transport.Conn
	maySend func() bool
}

func (c leasedConn) Write(p []byte, timeout time.Duration) (int, error) {
	if !c.maySend() {
		return 0, errDeposed
	}
	return c.Conn.Write(p, timeout)
}

func (c leasedConn) Linger(timeout time.Duration, bytes int) bool {
	if !c.maySend() {
		c.Abort()
		return false
	}
	return c.Conn.Linger(timeout, bytes)
}

// adminHandler is admin.Handler. A leader's answers wait for the leader lease too.
func (in *instance) adminHandler(o admin.Options) http.Handler {
	if !in.leads() {
		return admin.Handler(o)
	}
	o.Cluster, o.Forwarded = in.Cluster, true
	handler := admin.Handler(o)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != settings.AdminPathPageSession { // it becomes a session
			w = leasedResponse{w, in.Term.MaySend}
		}
		handler.ServeHTTP(w, r)
	})
}

type leasedResponse struct {
	http.ResponseWriter
	maySend func() bool
}

func (l leasedResponse) Write(p []byte) (int, error) {
	if !l.maySend() {
		panic(http.ErrAbortHandler)
	}
	return l.ResponseWriter.Write(p)
}

func (l leasedResponse) Unwrap() http.ResponseWriter { return l.ResponseWriter }
