package main

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

type kvRoutesCmd struct {
	Selector string `arg:"" optional:"" default:"kv://**" help:"kv://realm/area/resource, where * matches one segment and ** any number."`
	Admin    admin  `embed:""`
}

// Help is the long help text.
func (*kvRoutesCmd) Help() string {
	return "The broker reads every matching keyspace to count it. The command uses the admin interface."
}

// Run lists keyspaces.
func (c *kvRoutesCmd) Run(a *app) error {
	if err := checkSelector(&route.KV, c.Selector); err != nil {
		return err
	}
	return c.Admin.run(a, func(ctx context.Context, k *asker) error {
		t := a.table("ROUTE", "KEYS", "SIZE")
		return t.end(listing(ctx, k, settings.AdminPathKVRoutes, queryOf("selector", c.Selector), func(r adminapi.KVRoute) error {
			return t.add(r, r.Route, r.Keys, display.Size(r.Bytes))
		}))
	})
}

type kvKeysCmd struct {
	Route    string   `arg:"" help:"kv://realm/area/resource"`
	Prefix   bytesArg `placeholder:"P" help:"Only keys with this prefix."`
	Encoding encoding `embed:""`
	Admin    admin    `embed:""`
}

// Help is the long help text.
func (*kvKeysCmd) Help() string { return `"fitz kv ls" prints the values. ` + needsToken }

// Run lists keys.
func (c *kvKeysCmd) Run(a *app) error {
	if err := checkRoute(&route.KV, c.Route); err != nil {
		return err
	}
	prefix, err := c.Encoding.key("--prefix", c.Prefix.value)
	if err != nil {
		return err
	}
	query := queryOf("route", c.Route)
	query.Set("prefix", prefix)
	query.Set("max_bytes", "1")
	return c.Admin.run(a, func(ctx context.Context, k *asker) error {
		t := a.table("KEY", "VERSION", "SIZE", "EXPIRES")
		return t.end(pages(ctx, k, settings.AdminPathKVKeys, "keys", query, func(item adminapi.KVKey) error {
			key, err := base64.StdEncoding.DecodeString(item.Key)
			if err != nil {
				return fmt.Errorf("a key of %s: %w", c.Route, err)
			}
			object := keyObject(c.Route, string(key))
			object["version"], object["bytes"] = json.Number(item.Version), item.Size
			if item.ExpiresAt != "" {
				object["expires_at"] = item.ExpiresAt
			}
			size := sizeWithAttachment(object, item.Size, item.HasAttachment, item.AttachmentSize)
			return t.add(object, c.Encoding.encode(key), item.Version, size, cmp.Or(item.ExpiresAt, "-"))
		}))
	})
}

// sizeWithAttachment returns the cell SIZE of a listed key or message, and adds the size of its attachment to its JSON object.
func sizeWithAttachment(object map[string]any, size uint64, attached bool, attachmentSize uint64) string {
	if !attached {
		return display.Size(size)
	}
	object["attachment_bytes"] = attachmentSize
	return display.Size(size) + " + " + display.Size(attachmentSize) + " attached"
}
