package instance

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// role is what differs between a single broker (standalone) and a cluster's leader (leader).
type role interface {
	// openSession makes a session of a connection.
	openSession(*instance, transport.Conn, *transport.Accepted, session.Door) *session.Session
	// adminHandler returns the admin interface.
	adminHandler(admin.Options) http.Handler
	// describeCluster returns the nodes, and how they differ.
	describeCluster() adminapi.Cluster
}

// standalone is the role of a single broker, which depends on no other node.
type standalone struct{}

func (standalone) openSession(
	in *instance, conn transport.Conn, accepted *transport.Accepted, door session.Door,
) *session.Session {
	return in.hub.Open(conn, accepted.Entry, door)
}

func (standalone) adminHandler(o admin.Options) http.Handler { return admin.Handler(o) }

func (standalone) describeCluster() adminapi.Cluster { return adminapi.Cluster{} }

// leader is the role of a lifetime, which may answer only while its node holds the leader lease (CL-06).
type leader struct {
	maySend func() bool
	cluster admin.Cluster
}

func (l leader) describeCluster() adminapi.Cluster { return l.cluster.Describe() }

// openSession makes a session whose output waits for the leader lease. It is sent away when the node
// that relays it shuts down.
func (l leader) openSession(
	in *instance, conn transport.Conn, accepted *transport.Accepted, door session.Door,
) *session.Session {
	s := in.hub.Open(leasedConn{conn, l.maySend}, accepted.Entry, door)
	if relayed, ok := accepted.Raw().(relay); ok {
		relayed.OnLeaving(func() {
			s.SendAway(cmp.Or(relayed.DrainGrace(), domain.Ms(in.Config.Limits.DrainGraceMs)))
			if s.Negotiated() {
				in.rpc.EndOpenStreams(s)
			}
		})
	}
	return s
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

// adminHandler is admin.Handler, with answers that wait for the leader lease too.
func (l leader) adminHandler(o admin.Options) http.Handler {
	o.Cluster, o.Forwarded = l.cluster, true
	handler := admin.Handler(o)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != settings.AdminPathPageSession { // it becomes a session
			w = leasedResponse{w, l.maySend}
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
