package admin

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

// ConnectorCommands are the commands of "fitz connector".
type ConnectorCommands struct {
	Ls connectorLsCmd `cmd:"" help:"List connectors with their guarantee, lag and counts."`
}

type connectorLsCmd struct {
	Admin cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*connectorLsCmd) Help() string {
	return "A connector is stale if no runner has reported for 15 seconds. The command uses the admin interface."
}

// Run lists connectors.
func (c *connectorLsCmd) Run(a *cli.App) error {
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		t := output.NewTable(a, connectors.Columns...)
		return t.End(cli.AdminPages(ctx, k, settings.AdminPathConnectors, "connectors", cli.QueryOf("after", ""), func(x adminapi.Connector) error {
			var cells []any
			for _, cell := range connectors.Row(x) {
				cells = append(cells, cell)
			}
			return t.Add(x, cells...)
		}))
	})
}
