package admin

import (
	"context"
	"errors"
	"net/http"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// Cluster is what the interface needs of a cluster node. Its functions are nil on a single broker.
type Cluster struct {
	// Describe returns the cluster as this node sees it.
	Describe func() adminapi.Cluster
	// Checksum reads all of this node's data.
	Checksum func(context.Context) (adminapi.ClusterChecksum, error)
	// Handover starts to hand the lead to node, or to any suitable one if node is empty, and returns the chosen name.
	// It returns ErrNoLeader on a node that does not lead.
	Handover func(node string) (string, error)
}

// ErrNoLeader means that a request needs the cluster's leader and there is none.
var ErrNoLeader = errors.New("the cluster has no leader")

// noLeader is the answer of NoLeader.
var noLeader = &rejection{http.StatusServiceUnavailable, "cluster.no_leader", ErrNoLeader}

// NoLeader answers a request that needs the cluster's leader while there is none.
func NoLeader(w http.ResponseWriter) { refuseError(w, noLeader) }

// ErrListenerMismatch means that the leader has rejected a follower's client. It omits the difference,
// because the client may not be authenticated.
var ErrListenerMismatch = errors.New("this node's listener does not match the leader's; use another node, or see this node's log")

// ListenerMismatch answers a request that the leader has rejected for its listener.
func ListenerMismatch(w http.ResponseWriter) {
	refuse(w, http.StatusServiceUnavailable, "cluster.listener_mismatch", "", ErrListenerMismatch.Error())
}

func (o Options) clusterPages() map[string]http.Handler {
	onNode := func(served bool, page http.Handler) http.Handler {
		if served {
			return page
		}
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			refuse(w, http.StatusNotFound, "cluster.none", "", "this broker is not a node of a cluster")
		})
	}
	describe := func(*http.Request) (any, error) { return o.Cluster.Describe(), nil }
	checksum := func(r *http.Request) (any, error) { return o.Cluster.Checksum(r.Context()) }
	return map[string]http.Handler{
		settings.AdminPathCluster:         onNode(o.Cluster.Describe != nil, endpoint(describe)),
		settings.AdminPathClusterChecksum: onNode(o.Cluster.Checksum != nil, slowEndpoint(checksum)),
		settings.AdminPathClusterHandover: onNode(o.Cluster.Handover != nil, endpoint(o.handover)),
	}
}

func (o Options) handover(r *http.Request) (any, error) {
	q := strictQuery(r)
	if q.wrong != nil {
		return nil, q.wrong
	}
	node, err := o.Cluster.Handover(q.Get("node"))
	switch {
	case errors.Is(err, ErrNoLeader):
		return nil, noLeader
	case err != nil:
		return nil, &rejection{http.StatusConflict, "handover.rejected", err}
	}
	o.Log.Info("admin change", "path", r.URL.Path, "query", q.Encode(), "remote", r.RemoteAddr)
	return adminapi.ClusterHandover{Node: node}, nil
}
