package kv

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

type routesCmd struct {
	Selector string         `arg:"" optional:"" default:"kv://**" help:"kv://realm/area/resource, where * matches one segment and ** any number."`
	Admin    cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*routesCmd) Help() string {
	return "The broker reads every matching keyspace to count it. The command uses the admin interface."
}

// Run lists keyspaces.
func (c *routesCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.KV, c.Selector); err != nil {
		return err
	}
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		t := output.NewTable(a, "ROUTE", "KEYS", "SIZE")
		return t.End(cli.AdminListing(ctx, k, settings.AdminPathKVRoutes, cli.QueryOf("selector", c.Selector), func(r adminapi.KVRoute) error {
			return t.Add(r, r.Route, r.Keys, display.Size(r.Bytes))
		}))
	})
}

type keysCmd struct {
	Route    string           `arg:"" help:"kv://realm/area/resource"`
	Prefix   arg.Bytes        `placeholder:"P" help:"Only keys with this prefix."`
	Encoding payload.Encoding `embed:""`
	Admin    cli.AdminFlags   `embed:""`
}

// Help is the long help text.
func (*keysCmd) Help() string { return `"fitz kv ls" prints the values. ` + cli.AdminTokenHelp }

// Run lists keys.
func (c *keysCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.KV, c.Route); err != nil {
		return err
	}
	prefix, err := c.Encoding.Key("--prefix", c.Prefix.Value)
	if err != nil {
		return err
	}
	query := cli.QueryOf("route", c.Route)
	query.Set("prefix", prefix)
	query.Set("max_bytes", "1")
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		t := output.NewTable(a, "KEY", "VERSION", "SIZE", "EXPIRES")
		return t.End(cli.AdminPages(ctx, k, settings.AdminPathKVKeys, "keys", query, func(item adminapi.KVKey) error {
			key, err := base64.StdEncoding.DecodeString(item.Key)
			if err != nil {
				return fmt.Errorf("a key of %s: %w", c.Route, err)
			}
			object := keyObject(c.Route, string(key))
			object["version"], object["bytes"] = json.Number(item.Version), item.Size
			if item.ExpiresAt != "" {
				object["expires_at"] = item.ExpiresAt
			}
			size := payload.SizeWithAttachment(object, item.Size, item.HasAttachment, item.AttachmentSize)
			return t.Add(object, c.Encoding.Encode(key), item.Version, size, cmp.Or(item.ExpiresAt, "-"))
		}))
	})
}
