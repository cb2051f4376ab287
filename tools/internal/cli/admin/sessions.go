package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

// SessionsCommand is "fitz sessions".
type SessionsCommand struct {
	ID     string         `arg:"" optional:"" name:"id" help:"A session's ID, to list what it holds."`
	Admin  cli.AdminFlags `embed:""`
	Family uint32         `placeholder:"N" help:"List only this tenant. By default all are listed."`
}

// Help is the long help text.
func (*SessionsCommand) Help() string {
	return `NAME is the client's service name or the owner IDs of its leases, and IDENTITY its principal or its JWT's subject.
An ID equals the holder_incarnation of the session's leases. The command uses the admin interface.
The exit code is 1 if a session holds more than the broker lists.`
}

// Run lists sessions, or the holdings of one.
func (c *SessionsCommand) Run(a *cli.App) error {
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		if c.ID != "" {
			return c.showHoldings(ctx, a, k)
		}
		query := url.Values{}
		if c.Family != 0 {
			query.Set("family", fmt.Sprint(c.Family))
		}
		t := output.NewTable(a, "ID", "TENANT", "NAME", "SDK", "IDENTITY", "ADDRESS", "STATE", "AGE", "HOLDS")
		return t.End(cli.AdminPages(ctx, k, settings.AdminPathSessions, "sessions", query, func(s adminapi.Session) error {
			name, sdk := cmp.Or(s.Service, strings.Join(s.Owners, ","), "-"), cmp.Or(strings.TrimSpace(s.SDK+" "+s.SDKVersion), "-")
			return t.Add(s, s.ID, s.Family, name, sdk, cmp.Or(s.Identity, "-"), cmp.Or(s.Address, "-"), s.State, display.Age(s.AgeSeconds), holdsText(s.Holds))
		}))
	})
}

func (c *SessionsCommand) showHoldings(ctx context.Context, a *cli.App, k *cli.AdminClient) error {
	answer, err := cli.AdminObject[adminapi.SessionHoldings](ctx, k, settings.AdminPathSessionHoldings, url.Values{"id": {c.ID}})
	if err != nil {
		return err
	}
	t := output.NewTable(a, "KIND", "ROUTE", "DETAIL")
	for _, h := range answer.Holdings {
		if err := t.Add(h, h.Kind, h.Route, cmp.Or(h.Detail, "-")); err != nil {
			return err
		}
	}
	if err := t.End(nil); err != nil || !answer.Truncated {
		return err
	}
	return fmt.Errorf("only the first %d are listed; the session has %s", len(answer.Holdings), holdsText(answer.Session.Holds))
}

// holdsText lists the counts that are not 0.
func holdsText(h adminapi.Holds) string {
	var parts []string
	add := func(n uint64, thing string) {
		if n > 0 {
			parts = append(parts, display.Counted(n, thing))
		}
	}
	add(h.Leases, "lease")
	add(h.LeaseWaits, "awaited lease")
	add(h.Messages, "message")
	add(h.Receives, "waiting receive")
	add(h.Transactions, "transaction")
	add(h.AppendSessions, "append session")
	add(h.Workers, "RPC worker")
	add(h.Calls, "running call")
	add(h.Subscriptions, "subscription")
	return cmp.Or(strings.Join(parts, ", "), "-")
}
