package program

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/cluster"
	"github.com/fitzwire/fitz/broker/cluster/certs"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/vault"
)

// startNode starts a cluster node. It reads the certificates first, so that a wrong one leaves the directory alone.
func startNode(ctx context.Context, c *config.Config, dir disk.Options, secrets *vault.Store, options []broker.Option) (server, error) {
	files := &reload.Set{}
	options = append(options, broker.WithFiles(files))
	links, err := nodeTLS(c, dir.Log, secrets, files)
	if err != nil {
		return nil, err
	}
	engine, err := disk.Open(dir)
	if err != nil {
		return nil, withRejoin(err, dir.Dir)
	}
	node, err := cluster.Start(ctx, cluster.Options{Config: c, Engine: engine, Fail: dir.Fail, TLS: links, Log: dir.Log, Broker: options})
	if err != nil {
		return nil, withRejoin(err, dir.Dir)
	}
	return node, nil
}

// openVault opens the secret store that the links between nodes share with the broker. It returns nil
// if no setting refers to one.
func openVault(
	ctx context.Context, c *config.Config, log *slog.Logger, open func(context.Context, vault.Options) (*vault.Store, error),
) (*vault.Store, error) {
	if c.Vault == nil {
		return nil, nil
	}
	return open(ctx, vault.Options{Config: *c.Vault, Limits: c.Limits, Clock: clock.System(), Log: log})
}

// nodeTLS opens the certificates for the links between nodes. The function is nil if there are none.
func nodeTLS(c *config.Config, log *slog.Logger, secrets *vault.Store, files *reload.Set) (func() *tls.Config, error) {
	if c.Cluster == nil || c.Cluster.TLS == nil {
		return nil, nil
	}
	options := certs.Options{Node: c.Cluster.Node, Files: *c.Cluster.TLS, Clock: clock.System(), Log: log, Set: files}
	if secrets != nil {
		options.Remote = secrets
	}
	source, err := certs.Open(options)
	if err != nil {
		return nil, err
	}
	return source.Config, nil
}

// withRejoin gives an error about corrupt data a node's remedy in place of a single broker's.
func withRejoin(err error, dir string) error {
	if !store.IsCorruption(err) {
		return err
	}
	cause := strings.Replace(err.Error(), "; "+store.Remedy, "", 1)
	return fmt.Errorf("%s; move %s aside and start the node again, which copies the data from the leader", cause, dir)
}

// rejection returns the channel that reports when the other nodes reject s. It is nil for a single broker.
func rejection(s server) <-chan error {
	if node, ok := s.(*cluster.Node); ok {
		return node.Rejected()
	}
	return nil
}

// initCluster is fitzd cluster init.
func initCluster(dir disk.Options, recovering bool, stdout io.Writer) error {
	found, warning := cluster.Init, ""
	if recovering {
		if _, err := os.Stat(dir.Dir); err != nil { // opening would create it
			return err
		}
		found = cluster.Recover
		warning = "Writes that the old cluster acknowledged may be missing. Never start its other nodes on their old directories.\n" +
			"Repeat the revocations that fitz token revocations no longer lists.\n" +
			"The cluster serves once a majority of its nodes has joined.\n"
	}
	engine, err := disk.Open(dir)
	if err != nil {
		return err
	}
	if err := errors.Join(found(engine), engine.Close()); err != nil {
		return fmt.Errorf("%s: %w", dir.Dir, err)
	}
	_, err = fmt.Fprintf(stdout, "%s founds a new cluster. Start one node on it, and the others on empty directories.\n%s", dir.Dir, warning)
	return err
}

// issueCerts is fitzd cluster certs.
func issueCerts(c *config.Config, stdout io.Writer) error {
	until, err := certs.Issue(c.CertDir, c.CertNodes, time.Now())
	if err != nil {
		return err
	}
	for _, node := range c.CertNodes {
		fmt.Fprintf(stdout, "%s has %s, %s and %s for node %s\n", filepath.Join(c.CertDir, node), certs.CAFile, certs.CertFile, certs.KeyFile, node)
	}
	_, err = fmt.Fprintf(stdout, "They expire on %s. Keep %s off the nodes: it is needed only to issue more.\n",
		until.Format(time.DateOnly), filepath.Join(c.CertDir, certs.CAKeyFile))
	return err
}
