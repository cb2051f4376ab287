package main

import (
	"context"
	"strings"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli/overview"
)

type overviewCmd struct {
	Admin admin `embed:""`
}

// Help is the long help text.
func (*overviewCmd) Help() string {
	return `Rates are averages over the last 10 minutes, and latencies are those of the slowest 2 seconds in that time. --json has every sample.
"fitz status" shows the disk and the totals. The command uses the admin interface.`
}

// Run prints what the overview of the live page shows.
func (c *overviewCmd) Run(a *app) error {
	return c.Admin.run(a, func(ctx context.Context, k *asker) error {
		health, err := object[adminapi.Overview](ctx, k, settings.AdminPathOverview, nil)
		if err != nil {
			return err
		}
		history, err := object[adminapi.History](ctx, k, settings.AdminPathHistory, nil)
		if err != nil {
			return err
		}
		both := struct {
			adminapi.Overview
			adminapi.History
		}{health, history}
		return a.printEither(both, strings.Join(overview.Health(health, history), "\n"))
	})
}
