package main

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

type rpcLsCmd struct {
	Pattern string `arg:"" optional:"" default:"rpc://**" help:"List the patterns that are contained in this one."`
	Admin   admin  `embed:""`
}

// Help is the long help text.
func (*rpcLsCmd) Help() string {
	return "CREDIT is how many calls the workers accept at once, and OLDEST the longest wait. The command uses the admin interface."
}

// Run lists served patterns.
func (c *rpcLsCmd) Run(a *app) error {
	if err := checkSelector(&route.RPC, c.Pattern); err != nil {
		return err
	}
	return c.Admin.run(a, func(ctx context.Context, k *asker) error {
		t := a.table("PATTERN", "WORKERS", "CREDIT", "RUNNING", "WAITING", "OLDEST")
		return t.end(pages(ctx, k, settings.AdminPathRPCRoutes, "routes", queryOf("pattern", c.Pattern), func(r adminapi.RPCRoute) error {
			return t.add(r, r.Pattern, r.Workers, r.Credit, r.Running, r.Waiting, display.Age(r.OldestSeconds))
		}))
	})
}
