package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// FamilyCommands are the commands of "fitz family".
type FamilyCommands struct {
	Freeze freezeCmd       `cmd:"" help:"Turn a tenant's clients away, and stop its data from changing."`
	Thaw   thawCmd         `cmd:"" help:"Let a frozen tenant serve again."`
	Export familyExportCmd `cmd:"" help:"Write all data of a tenant."`
	Import familyImportCmd `cmd:"" help:"Fill an empty tenant from an export or a backup."`
	Drop   familyDropCmd   `cmd:"" help:"Remove all data of a frozen tenant."`
}

// showFamily prints the result of a change, with a line for people.
func showFamily(a *cli.App, t adminapi.Tenant, what string) error {
	if a.JSON {
		return a.PrintJSON(a.Stdout, t)
	}
	return a.Print(fmt.Sprintf("tenant %d %s", t.Family, what))
}

type freezeCmd struct {
	Admin cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*freezeCmd) Help() string {
	return `The tenant's clients get drain_grace_ms to finish, as at a shutdown, and then retry until it is thawed. Its schedules, stream
consumers, retention and expiry stop. The command returns when no client can still trust a lease, which for one that has fallen silent takes
up to session_idle_ms. The tenant stays frozen after a restart or failover, and all others keep working.

` + cli.AdminTokenHelp
}

// freezeNoteAfter is how long a freeze waits before it says why.
const freezeNoteAfter = 2 * time.Second

// Run freezes a family.
func (c *freezeCmd) Run(a *cli.App) error {
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		noted := make(chan struct{})
		note := time.AfterFunc(freezeNoteAfter, func() {
			defer close(noted)
			a.Note("waiting for the tenant's clients to leave, and for their leases to end")
		})
		t, err := cli.AdminObject[adminapi.Tenant](ctx, k, settings.AdminPathFamilyFreeze, nil)
		if !note.Stop() {
			<-noted
		}
		if err != nil {
			return err
		}
		return showFamily(a, t, "is frozen")
	})
}

type thawCmd struct {
	Admin cli.AdminFlags `embed:""`
	Empty bool           `help:"Thaw a tenant that has no data and no completed import."`
}

// Help is the long help text.
func (*thawCmd) Help() string {
	return `The tenant is loaded as at a start of the broker, and its clients reconnect.

Use --empty only for a tenant that was empty when it was frozen here, or that is meant to start anew after a drop. Never use it in
place of an import that has failed: the tenant would admit revoked JWTs, and issue its ids and fencing tokens again.

` + cli.AdminTokenHelp
}

// Run thaws a family.
func (c *thawCmd) Run(a *cli.App) error {
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		query := cli.QueryOf("empty", fmt.Sprint(c.Empty))
		t, err := cli.AdminObject[adminapi.Tenant](ctx, k, settings.AdminPathFamilyThaw, query)
		if err != nil {
			return err
		}
		return showFamily(a, t, "is serving")
	})
}

type familyExportCmd struct {
	Copy BackupCommand `embed:""`
}

// Help is the long help text.
func (*familyExportCmd) Help() string {
	return `The export is a consistent snapshot with all that a backup has of the tenant, and is written like one: see "fitz backup --help".
To move the tenant, freeze it first. Otherwise it keeps working, and its later writes are not in the export.

` + cli.AdminTokenHelp
}

// Run exports a family.
func (c *familyExportCmd) Run(a *cli.App) error {
	return c.Copy.save(a, settings.AdminPathFamilyExport, nil)
}

type familyDropCmd struct {
	Admin   cli.AdminFlags   `embed:""`
	Confirm cli.Confirmation `embed:""`
}

// Help is the long help text.
func (*familyDropCmd) Help() string {
	return `It removes the tenant's keys, queues, streams, consumers, schedules and attachments, all or nothing. Revocations stay. The tenant
stays frozen, so that a client which was left behind cannot start on empty data.

` + cli.AdminTokenHelp
}

// Run drops a family.
func (c *familyDropCmd) Run(a *cli.App) error {
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		if !c.Confirm.Yes {
			return c.preview(ctx, a, k)
		}
		t, err := cli.AdminObject[adminapi.Tenant](ctx, k, settings.AdminPathFamilyDrop, nil)
		if err != nil {
			return err
		}
		return showFamily(a, t, "is empty, and stays frozen")
	})
}

// preview prints what a drop would remove.
func (c *familyDropCmd) preview(ctx context.Context, a *cli.App, k *cli.AdminClient) error {
	family, err := k.Family(ctx, settings.AdminPathFamilyDrop)
	if err != nil {
		return err
	}
	status, err := cli.AdminObject[adminapi.Status](ctx, k, settings.AdminPathStatus, nil)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(status.Tenants, func(t adminapi.Tenant) bool { return t.Family == family })
	if at < 0 {
		return cli.Usage("the broker has no tenant %d", family)
	}
	t, first := status.Tenants[at], ""
	if !t.Frozen {
		first = "freeze it and "
	}
	return showFamily(a, t, fmt.Sprintf("at %s would lose about %s; %sadd --yes to confirm", k.URL, display.Size(t.StorageBytes), first))
}
