package rpc

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

type lsCmd struct {
	Pattern string         `arg:"" optional:"" default:"rpc://**" help:"List the patterns that are contained in this one."`
	Admin   cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*lsCmd) Help() string {
	return "CREDIT is how many calls the workers accept at once, and OLDEST the longest wait. The command uses the admin interface."
}

// Run lists served patterns.
func (c *lsCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.RPC, c.Pattern); err != nil {
		return err
	}
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		t := output.NewTable(a, "PATTERN", "WORKERS", "CREDIT", "RUNNING", "WAITING", "OLDEST")
		return t.End(cli.AdminPages(ctx, k, settings.AdminPathRPCRoutes, "routes", cli.QueryOf("pattern", c.Pattern), func(r adminapi.RPCRoute) error {
			return t.Add(r, r.Pattern, r.Workers, r.Credit, r.Running, r.Waiting, display.Age(r.OldestSeconds))
		}))
	})
}
