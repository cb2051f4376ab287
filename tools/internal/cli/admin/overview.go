package admin

import (
	"context"
	"strings"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/overview"
)

// OverviewCommand is "fitz overview".
type OverviewCommand struct {
	Admin cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*OverviewCommand) Help() string {
	return `Rates are averages over the last 10 minutes, and latencies are those of the slowest 2 seconds in that time. --json has every sample.
"fitz status" shows the disk and the totals. The command uses the admin interface.`
}

// Run prints what the overview of the live page shows.
func (c *OverviewCommand) Run(a *cli.App) error {
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		health, err := cli.AdminObject[adminapi.Overview](ctx, k, settings.AdminPathOverview, nil)
		if err != nil {
			return err
		}
		history, err := cli.AdminObject[adminapi.History](ctx, k, settings.AdminPathHistory, nil)
		if err != nil {
			return err
		}
		both := struct {
			adminapi.Overview
			adminapi.History
		}{health, history}
		return a.PrintEither(both, strings.Join(overview.Health(health, history), "\n"))
	})
}
