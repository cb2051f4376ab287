package localcluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

const (
	pollInterval = 50 * time.Millisecond
	patience     = 2 * time.Minute // only ends a wait that would never end
)

// admin uses no proxy and keeps no connection, since nodes come and go.
var admin = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 30 * time.Second}

func (n *Node) get(ctx context.Context, path string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.AdminURL()+path, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+AdminToken)
	response, err := admin.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("node %s: %s: %s: %s", n.Name, path, response.Status, body)
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(body, into)
}

// Ready returns an error with the node's reason unless its /readyz answers 200.
func (n *Node) Ready(ctx context.Context) error { return n.get(ctx, settings.AdminPathReadyz, nil) }

// Status returns the node's view of the cluster.
func (n *Node) Status(ctx context.Context) (status adminapi.Cluster, err error) {
	err = n.get(ctx, settings.AdminPathCluster, &status)
	return status, err
}

// Await calls check until it returns nil. It fails as soon as a node has crashed, and with check's last error after
// two minutes.
func (c *Cluster) Await(ctx context.Context, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for {
		for _, n := range c.Nodes {
			if err := n.crashed(); err != nil {
				return err
			}
		}
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

// AwaitWhole returns the leader once it serves, all other nodes follow it, and exactly these nodes vote.
func (c *Cluster) AwaitWhole(ctx context.Context) (leader *Node, err error) {
	err = c.Await(ctx, func() (err error) {
		leader, err = c.whole(ctx)
		return err
	})
	return leader, err
}

func (c *Cluster) whole(ctx context.Context) (*Node, error) {
	var leader *Node
	views := map[*Node]adminapi.Cluster{}
	for _, n := range c.Nodes {
		view, err := n.Status(ctx)
		if err != nil {
			return nil, err
		}
		views[n] = view
		if view.State == "leader" {
			leader = n
		}
	}
	if leader == nil {
		return nil, fmt.Errorf("no node leads: %+v", views[c.Nodes[0]])
	}
	for _, n := range c.Others(leader) {
		if view := views[n]; view.State != "follower" || view.Term != views[leader].Term {
			return nil, fmt.Errorf("node %s does not follow %s: %+v", n.Name, leader.Name, view)
		}
	}
	members := views[leader].Nodes
	for _, m := range members {
		if len(members) != len(c.Nodes) || !m.Reachable || m.Role != "leader" && m.Role != "voter" {
			return nil, fmt.Errorf("the members are not the %d listed nodes: %+v", len(c.Nodes), members)
		}
	}
	return leader, nil
}

// Checksum waits until all nodes have applied the same entries and returns the checksum of their data. It fails if
// they differ. Writes must have stopped.
func (c *Cluster) Checksum(ctx context.Context) (adminapi.ClusterChecksum, error) {
	sums := make([]adminapi.ClusterChecksum, len(c.Nodes))
	err := c.Await(ctx, func() error {
		for i, n := range c.Nodes {
			if err := n.get(ctx, settings.AdminPathClusterChecksum, &sums[i]); err != nil {
				return err
			}
			if sums[i].Applied != sums[0].Applied {
				return fmt.Errorf("the nodes have applied different numbers of entries: %+v", sums)
			}
		}
		return nil
	})
	for _, sum := range sums {
		if err == nil && (sum.Sha256 == "" || sum.Sha256 != sums[0].Sha256) {
			err = fmt.Errorf("the nodes' data differs: %+v", sums)
		}
	}
	return sums[0], err
}
