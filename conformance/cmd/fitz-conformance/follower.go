package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/conformance/kit"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

// followerAttempts limits the runs that elections can interrupt.
const followerAttempts = 3

// runThroughFollower starts a cluster of three nodes with mutual TLS, and runs the suite against a follower's addresses.
func (r *runCommand) runThroughFollower(ctx context.Context, root string, stdout, stderr io.Writer) error {
	if r.Broker != "" || r.BrokerVirtual != "" || r.TokenBroker != "" {
		return &usageError{errors.New("--follower starts its own brokers, so it takes no --broker, --broker-virtual or --token-broker")}
	}
	tree, err := open(root)
	if err != nil {
		return err
	}
	folder, err := os.MkdirTemp("", "fitz-cluster-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(folder) }()
	cluster, err := r.newCluster(ctx, tree, folder)
	if err != nil {
		return err
	}
	defer cluster.Close()
	if _, err := cluster.Found(ctx); err != nil {
		return fmt.Errorf("%w\n%s", err, cluster.Logs(20))
	}
	// A stalled machine can cause an election, which resets every client. That is no verdict on the cases.
	for attempt := 1; ; attempt++ {
		leader, term, err := leaderAndTerm(ctx, cluster)
		if err != nil {
			return err
		}
		time.Sleep(bounds.RPCWorkerWaitMs * time.Millisecond) // so long a new leader delays 6004 (P-25)
		follower := cluster.Others(leader)[0]
		r.Broker = follower.URL() + ",ws://" + follower.Address(localcluster.PortHTTP)
		r.TokenBroker = "tcp://" + follower.Address(localcluster.PortTokenTCP) + ",ws://" + follower.Address(localcluster.PortTokenHTTP)
		outcome := r.run(ctx, root, stdout, stderr)
		if !errors.Is(outcome, errFailed) {
			return outcome
		}
		if _, after, err := leaderAndTerm(ctx, cluster); err != nil || after == term || attempt == followerAttempts {
			fmt.Fprint(stderr, cluster.Logs(20))
			return errors.Join(outcome, err)
		}
		fmt.Fprintln(stderr, "fitz-conformance: an election interrupted the run; running it again")
	}
}

func leaderAndTerm(ctx context.Context, cluster *localcluster.Cluster) (*localcluster.Node, uint64, error) {
	leader, err := cluster.AwaitWhole(ctx)
	if err != nil {
		return nil, 0, err
	}
	status, err := leader.Status(ctx)
	return leader, status.Term, err
}

// newCluster configures three nodes of fitzd like the suite's single broker.
func (r *runCommand) newCluster(ctx context.Context, tree *kit.Tree, folder string) (*localcluster.Cluster, error) {
	programs := folder
	if r.Programs != "" {
		var err error
		if programs, err = filepath.Abs(r.Programs); err != nil {
			return nil, err
		}
	}
	fitzd, err := tree.Broker(ctx, programs, kit.BrokerPackage)
	if err != nil {
		return nil, err
	}
	config := tree.Config()
	config.Broker.Secret = r.TokenSecret
	e, err := engine.New(config)
	if err != nil {
		return nil, err
	}
	cluster, err := localcluster.New(fitzd, folder, 3)
	if err != nil {
		return nil, err
	}
	// Scenarios expect the heartbeat of a single broker.
	cluster.Args = []string{"--limit", fmt.Sprint("heartbeat_ms=", bounds.HeartbeatMs)}
	for _, n := range cluster.Nodes {
		file := n.Dir + ".yaml"
		listeners := fmt.Sprintf("listeners:\n  - {transport: tcp, address: %q, auth: token}\n  - {transport: websocket, address: %q, auth: token}\n",
			n.Address(localcluster.PortTokenTCP), n.Address(localcluster.PortTokenHTTP))
		if err := os.WriteFile(file, []byte("auth: anonymous\n"+listeners+e.TokenSettings()), 0o600); err != nil {
			return nil, err
		}
		n.Args = []string{"--config", file}
	}
	return cluster, cluster.Secure(ctx)
}

// keepAttachable narrows a run to the cases that need only the broker's addresses, and reports how many it leaves out.
func keepAttachable(c *engine.Config, log io.Writer) error {
	cells := cellsOf(c)
	all := len(cells)
	cells = slices.DeleteFunc(cells, func(cell engine.Cell) bool { return !engine.RunsAttached(cell.Scenario) })
	if len(cells) == 0 {
		return &usageError{errors.New("each of the chosen cases needs the broker's clock, settings or process")}
	}
	for _, cell := range cells {
		c.Select.Cases = append(c.Select.Cases, cell.Name())
	}
	c.Vectors = nil // they involve no broker
	fmt.Fprintf(log, "left out: %d of %d cases, which need the broker's clock, settings or process\n", all-len(cells), all)
	return nil
}
