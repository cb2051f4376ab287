package program

import (
	"context"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/host"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/vault"
)

// openServer waits for the secret store, if there is one, and starts the broker or cluster node.
// During that wait the process counts as alive, both for probes and for the service manager.
func openServer(ctx context.Context, c *config.Config, dir disk.Options, manager string, options []broker.Option) (s server, err error) {
	var secrets *vault.Store
	if c.Vault != nil {
		standIn, err := host.OpenStandIn(ctx, c, dir.Log)
		if err != nil {
			return nil, err
		}
		defer standIn.Close()
		stop := extendStartTimeout(dir.Log, manager)
		secrets, err = openVault(ctx, c, dir.Log, vault.Open)
		stop()
		if err != nil {
			return nil, err
		}
		options = append(options, broker.WithStandIn(standIn), broker.WithVault(secrets))
	}
	if c.Cluster != nil {
		s, err = startNode(ctx, c, dir, secrets, options)
	} else {
		s, err = broker.Start(ctx, c, append(onDisk(dir), options...)...)
	}
	if err != nil {
		secrets.Close()
	}
	return s, err
}
