package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/overview"
)

// clusterPoll is the time between two looks at a cluster that is changing its leader.
const clusterPoll = 100 * time.Millisecond

// cluster asks a node how it sees its cluster.
func (k *asker) cluster(ctx context.Context) (adminapi.Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	c, err := object[adminapi.Cluster](ctx, k, settings.AdminPathCluster, nil)
	if err == nil && c.State == "" {
		err = fmt.Errorf("%s does not answer with the state of a cluster", k.url)
	}
	return c, err
}

// serves reports whether clients of the answering node reach a leader.
func serves(c adminapi.Cluster) bool {
	return c.State == adminapi.ClusterStateLeader || c.State == adminapi.ClusterStateFollower
}

type clusterStatusCmd struct {
	Admin admin `embed:""`
}

// Help is the long help text.
func (*clusterStatusCmd) Help() string {
	return `The node answers from its own knowledge, also without a leader.
Exit codes: 0 it leads or follows a leader, 1 it does neither or is a single broker, 69 it is unreachable or rejects the admin token.`
}

// Run shows the cluster.
func (c *clusterStatusCmd) Run(a *app) error {
	return c.Admin.run(a, func(ctx context.Context, k *asker) error {
		cluster, err := k.cluster(ctx)
		if err == nil {
			err = a.printEither(cluster, strings.Join(overview.Cluster(cluster), "\n"))
		}
		if err == nil && !serves(cluster) {
			return ended(exitFailure)
		}
		return err
	})
}

type handoverCmd struct {
	Node    string        `arg:"" optional:"" help:"The next leader. By default the leader chooses a node that is up to date."`
	Timeout time.Duration `default:"1m" placeholder:"DURATION" help:"How long to wait for the new leader (default 1m)."`
	Admin   admin         `embed:""`
}

// Help is the long help text.
func (*handoverCmd) Help() string {
	return `The leader drains its clients first, as in a restart, so they lose their leases and subscriptions.
Exit code 75 means that the handover began, but the node was not seen to lead in time. ` + needsToken
}

// Run starts a handover and waits for its end.
func (c *handoverCmd) Run(a *app) error {
	if c.Timeout <= 0 {
		return usage("--timeout must be positive")
	}
	query := url.Values{}
	if c.Node != "" {
		query.Set("node", c.Node)
	}
	return c.Admin.run(a, func(ctx context.Context, k *asker) error {
		asking, cancel := context.WithTimeout(ctx, statusTimeout)
		defer cancel()
		begun, err := object[adminapi.ClusterHandover](asking, k, settings.AdminPathClusterHandover, query)
		if err != nil {
			return err
		}
		waiting, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		name := display.Text(begun.Node)
		switch leader := k.awaitLeader(waiting, begun.Node); leader {
		case begun.Node:
			return a.printEither(begun, "node "+name+" leads")
		case "":
			return &failure{code: exitLost, err: fmt.Errorf("the handover began, but node %s does not lead yet; see fitz cluster status", name)}
		default:
			return &failure{code: exitLost, err: fmt.Errorf("node %s won the election instead of %s", display.Text(leader), name)}
		}
	})
}

// awaitLeader returns the name of the expected node once it serves, or of another that serves in a later
// term. It returns the empty string if ctx ends first.
func (k *asker) awaitLeader(ctx context.Context, expected string) (leader string) {
	errLeads, firstTerm := errors.New("a node leads"), uint64(0)
	_ = each(ctx, clusterPoll, func() error {
		c, err := k.cluster(ctx)
		if err != nil {
			return nil // a failed look is repeated
		}
		firstTerm = cmp.Or(firstTerm, c.Term)
		if serves(c) && (c.Leader == expected || c.Term > firstTerm) {
			leader = c.Leader
			return errLeads
		}
		return nil
	})
	return leader
}

type checksumCmd struct {
	Admin admin `embed:""`
}

// Help is the long help text.
func (*checksumCmd) Help() string {
	return `The node reads all of its data. Nodes at the same applied index must have the same checksum, so compare them while no client writes.`
}

// Run prints the checksum.
func (c *checksumCmd) Run(a *app) error {
	return c.Admin.run(a, func(ctx context.Context, k *asker) error {
		sum, err := object[adminapi.ClusterChecksum](ctx, k, settings.AdminPathClusterChecksum, nil)
		if err != nil {
			return err
		}
		return a.printEither(sum, fmt.Sprintf("%s at index %d", display.Text(sum.Sha256), sum.Applied))
	})
}
