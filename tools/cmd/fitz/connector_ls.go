package main

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/connectors"
)

type connectorLsCmd struct {
	Admin admin `embed:""`
}

// Help is the long help text.
func (*connectorLsCmd) Help() string {
	return "A connector is stale if no runner has reported for 15 seconds. The command uses the admin interface."
}

// Run lists connectors.
func (c *connectorLsCmd) Run(a *app) error {
	return c.Admin.run(a, func(ctx context.Context, k *asker) error {
		t := a.table(connectors.Columns...)
		return t.end(pages(ctx, k, settings.AdminPathConnectors, "connectors", queryOf("after", ""), func(x adminapi.Connector) error {
			var cells []any
			for _, cell := range connectors.Row(x) {
				cells = append(cells, cell)
			}
			return t.add(x, cells...)
		}))
	})
}
