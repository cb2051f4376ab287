package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// nodeTimeout is how long a node may take to answer.
const nodeTimeout = 10 * time.Second

// modeLabel is on the volume claims that the chart has made, with one of the two modes.
const (
	modeLabel   = "fitz/mode"
	modeSingle  = "single"
	modeCluster = "cluster"
)

// existing is what earlier releases of the same name have left.
type existing struct {
	claims [bounds.ClusterNodesMax]bool // by ordinal
	mode   string                       // empty if neither a claim nor a node tells
	// These are 0 if no node that has data answers.
	format  uint64
	members int
	voters  map[string]bool // those that a node with a majority reaches, by name; nil if no such node answers
}

func (r *release) claim(ordinal int) string { return "data-" + r.pod(ordinal) }

// survey looks at the volume claims, and asks the nodes that run.
func (r *release) survey(ctx context.Context) (found existing, err error) {
	for ordinal := range found.claims {
		claim, err := r.api.get(ctx, "persistentvolumeclaims", r.claim(ordinal))
		if err != nil {
			return found, err
		}
		found.claims[ordinal] = claim != nil
		if claim != nil && found.mode == "" {
			found.mode = claim.Metadata.Labels[modeLabel]
		}
	}
	if !found.hasClaims() {
		return found, nil
	}
	tokens, err := r.api.get(ctx, "secrets", r.tokensSecret())
	if err != nil {
		return found, err
	}
	answer, err := r.askNodes(ctx, tokens)
	if err != nil {
		fmt.Fprintf(r.out, "The data format is not checked, because no node reports it: %s. "+
			"A node with an older program exits, and leaves its data unchanged.\n", strings.ReplaceAll(err.Error(), "\n", "; "))
		return found, nil
	}
	found.mode, found.format, found.members = answer.mode, answer.format, answer.members
	found.voters = answer.voters
	return found, nil
}

func (e existing) hasClaims() bool { return e.claims != existing{}.claims }

// nodeAnswer is what a running node knows.
type nodeAnswer struct {
	mode            string
	format, applied uint64
	members         int
	voters          map[string]bool
	leads           bool
}

// askNodes returns the answer of the node that has applied the most, with the voters of a node that has a majority.
func (r *release) askNodes(ctx context.Context, tokens *object) (best nodeAnswer, err error) {
	if tokens == nil || len(r.AdminURLs) == 0 {
		return best, fmt.Errorf("that needs the Secret %s and --node-admin-urls", r.tokensSecret())
	}
	nodes := httpClient(nodeTimeout, nil)
	defer nodes.CloseIdleConnections()
	answers, failures := make([]nodeAnswer, len(r.AdminURLs)), make([]error, len(r.AdminURLs))
	var asking sync.WaitGroup
	for i, url := range r.AdminURLs {
		asking.Go(func() {
			// The token that can only read is tried first. A Secret of the user's may lack it.
			for _, key := range []string{keyViewerToken, keyAdminToken} {
				token := strings.TrimSpace(string(tokens.Data[key]))
				answers[i], failures[i] = askNode(ctx, &client{http: nodes, base: url, token: token})
				if !hasStatus(failures[i], http.StatusUnauthorized) {
					return
				}
			}
		})
	}
	asking.Wait()
	var voters map[string]bool
	for i, answer := range answers {
		if failures[i] == nil && answer.applied >= best.applied {
			best = answer
		}
		if answer.voters != nil && (voters == nil || answer.leads) { // a link between followers carries no writes
			voters = answer.voters
		}
	}
	best.voters = voters
	if best.mode == "" {
		return best, errors.Join(failures...)
	}
	return best, nil
}

func askNode(ctx context.Context, node *client) (nodeAnswer, error) {
	var cluster adminapi.Cluster
	switch err := node.do(ctx, http.MethodGet, settings.AdminPathCluster, nil, &cluster); {
	case hasStatus(err, http.StatusNotFound):
		var status adminapi.Status
		err := node.do(ctx, http.MethodGet, settings.AdminPathStatus, nil, &status)
		return nodeAnswer{mode: modeSingle, format: status.Format, members: 1}, err
	case err != nil:
		return nodeAnswer{}, err
	case cluster.Format == 0:
		return nodeAnswer{}, fmt.Errorf("node %s has no data yet", cluster.Node)
	}
	members := map[string]bool{} // a node that replaces its volume is listed twice
	voters := map[string]bool{}
	for _, n := range cluster.Nodes {
		if n.Reachable && (n.Role == adminapi.ClusterNodeRoleLeader || n.Role == adminapi.ClusterNodeRoleVoter) {
			voters[n.Name] = true
		}
		if n.Role != adminapi.ClusterNodeRoleAbsent {
			members[n.Name] = true
		}
	}
	if !cluster.Quorum {
		voters = nil
	}
	return nodeAnswer{
		mode: modeCluster, format: cluster.Format, applied: cluster.Applied, members: len(members),
		voters: voters, leads: cluster.Leader == cluster.Node,
	}, nil
}
