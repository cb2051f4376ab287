package admin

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
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/overview"
)

// ClusterCommands are the commands of "fitz cluster".
type ClusterCommands struct {
	Status   clusterStatusCmd `cmd:"" help:"Show the leader, and each node's role and lag."`
	Handover handoverCmd      `cmd:"" help:"Move the lead to another node."`
	Checksum checksumCmd      `cmd:"" help:"Print a checksum of one node's data."`
}

// clusterPoll is the time between two looks at a cluster that is changing its leader.
const clusterPoll = 100 * time.Millisecond

// askCluster asks a node how it sees its cluster.
func askCluster(ctx context.Context, k *cli.AdminClient) (adminapi.Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	c, err := cli.AdminObject[adminapi.Cluster](ctx, k, settings.AdminPathCluster, nil)
	if err == nil && c.State == "" {
		err = fmt.Errorf("%s does not answer with the state of a cluster", k.URL)
	}
	return c, err
}

// serves reports whether clients of the answering node reach a leader.
func serves(c adminapi.Cluster) bool {
	return c.State == adminapi.ClusterStateLeader || c.State == adminapi.ClusterStateFollower
}

type clusterStatusCmd struct {
	Admin cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*clusterStatusCmd) Help() string {
	return `The node answers from its own knowledge, also without a leader.
Exit codes: 0 it leads or follows a leader, 1 it does neither or is a single broker, 69 it is unreachable or rejects the admin token.`
}

// Run shows the cluster.
func (c *clusterStatusCmd) Run(a *cli.App) error {
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		cluster, err := askCluster(ctx, k)
		if err == nil {
			err = a.PrintEither(cluster, strings.Join(overview.Cluster(cluster), "\n"))
		}
		if err == nil && !serves(cluster) {
			return cli.Exit(cli.ExitFailure)
		}
		return err
	})
}

type handoverCmd struct {
	Node    string         `arg:"" optional:"" help:"The next leader. By default the leader chooses a node that is up to date."`
	Timeout time.Duration  `default:"1m" placeholder:"DURATION" help:"How long to wait for the new leader (default 1m)."`
	Admin   cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*handoverCmd) Help() string {
	return `The leader drains its clients first, as in a restart, so they lose their leases and subscriptions.
Exit code 75 means that the handover began, but the node was not seen to lead in time. ` + cli.AdminTokenHelp
}

// Run starts a handover and waits for its end.
func (c *handoverCmd) Run(a *cli.App) error {
	if c.Timeout <= 0 {
		return cli.Usage("--timeout must be positive")
	}
	query := url.Values{}
	if c.Node != "" {
		query.Set("node", c.Node)
	}
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		asking, cancel := context.WithTimeout(ctx, statusTimeout)
		defer cancel()
		begun, err := cli.AdminObject[adminapi.ClusterHandover](asking, k, settings.AdminPathClusterHandover, query)
		if err != nil {
			return err
		}
		waiting, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		name := display.Text(begun.Node)
		switch leader := awaitLeader(waiting, k, begun.Node); leader {
		case begun.Node:
			return a.PrintEither(begun, "node "+name+" leads")
		case "":
			return &cli.Failure{Code: cli.ExitLost, Err: fmt.Errorf("the handover began, but node %s does not lead yet; see fitz cluster status", name)}
		default:
			return &cli.Failure{Code: cli.ExitLost, Err: fmt.Errorf("node %s won the election instead of %s", display.Text(leader), name)}
		}
	})
}

// awaitLeader returns the name of the expected node once it serves, or of another that serves in a later
// term. It returns the empty string if ctx ends first.
func awaitLeader(ctx context.Context, k *cli.AdminClient, expected string) (leader string) {
	errLeads, firstTerm := errors.New("a node leads"), uint64(0)
	_ = cli.Every(ctx, clusterPoll, func() error {
		c, err := askCluster(ctx, k)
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
	Admin cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*checksumCmd) Help() string {
	return `The node reads all of its data. Nodes at the same applied index must have the same checksum, so compare them while no client writes.`
}

// Run prints the checksum.
func (c *checksumCmd) Run(a *cli.App) error {
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		sum, err := cli.AdminObject[adminapi.ClusterChecksum](ctx, k, settings.AdminPathClusterChecksum, nil)
		if err != nil {
			return err
		}
		return a.PrintEither(sum, fmt.Sprintf("%s at index %d", display.Text(sum.Sha256), sum.Applied))
	})
}
