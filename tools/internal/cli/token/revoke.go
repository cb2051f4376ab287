package token

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/url"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

// revocationTarget is the flags that name a revocation.
type revocationTarget struct {
	Subject string         `placeholder:"NAME" help:"The subject (the sub claim), for all of its JWTs."`
	ID      string         `name:"id" placeholder:"ID" help:"The id of one JWT (the jti claim, or the broker's token_id_claim), as fitz token inspect shows it."`
	Admin   cli.AdminFlags `embed:""`
}

func (c *revocationTarget) query() (url.Values, error) {
	if (c.Subject == "") == (c.ID == "") {
		return nil, cli.Usage("give either --subject or --id")
	}
	if value := c.Subject + c.ID; strings.HasPrefix(value, "eyJ") && strings.Count(value, ".") == 2 {
		return nil, cli.Usage(`this is a whole JWT; give its sub or jti claim, which "fitz token inspect" shows`)
	}
	claim := adminapi.RevocationClaimSub
	if c.ID != "" {
		claim = adminapi.RevocationClaimJti
	}
	return url.Values{"claim": {claim}, "value": {c.Subject + c.ID}}, nil
}

func (c *revocationTarget) text(a *cli.App) string {
	if c.ID != "" {
		return fmt.Sprintf("token id %s %s", display.Text(c.ID), a.InFamily())
	}
	return fmt.Sprintf("subject %s %s", display.Text(c.Subject), a.InFamily())
}

type revokeCmd struct {
	Target revocationTarget `embed:""`
	For    *time.Duration   `name:"for" placeholder:"DURATION" help:"End the revocation after this time, in whole seconds. By default it stays until fitz token unrevoke."`
}

// Help is the long help text.
func (*revokeCmd) Help() string {
	return `The broker closes the sessions with such a JWT at once and rejects new ones, also after a restart or failover.
Repeating the command can extend a revocation, but never shortens it. With --id, the exit code is 1 if clients of the
tenant have connected with JWTs and none had an id. ` + cli.AdminTokenHelp
}

// whatRemains is true of every revocation, because the broker does not record who has stored
// something.
const whatRemains = `what it has stored remains: kept reservations until they expire (fitz queue ls), schedules, which still fire ` +
	`(fitz schedule ls), and the positions of stream consumers. Its leases end once it must have noticed the close`

// Run revokes a subject or a token id.
func (c *revokeCmd) Run(a *cli.App) error {
	query, err := c.Target.query()
	if err != nil {
		return err
	}
	if d := c.For; d != nil {
		if *d < time.Second || *d%time.Second != 0 || *d/time.Second > math.MaxUint32 {
			return cli.Usage("--for is %v, not 1 to %d whole seconds", *d, uint32(math.MaxUint32))
		}
		query.Set("seconds", fmt.Sprint(int64(*d/time.Second)))
	}
	return c.Target.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		revoked, err := cli.AdminObject[adminapi.Revoked](ctx, k, settings.AdminPathRevocationAdd, query)
		if err != nil {
			return err
		}
		if !revoked.Durable {
			a.Note("the broker's storage is memory, so a restart undoes this revocation")
		}
		futile := checkTokenIDs(a, revoked.TokenIds)
		if a.JSON {
			return cmp.Or(a.PrintJSON(a.Stdout, revoked), futile)
		}
		if futile != nil {
			return futile
		}
		return a.Print(fmt.Sprintf("revoked %s until %s; closed %s\n%s", c.Target.text(a),
			display.Text(cmp.Or(revoked.Revocation.EndsAt, "it is undone")), display.Counted(revoked.Sessions, "session"),
			whatRemains))
	})
}

// checkTokenIDs returns an error if no JWT of the family could have matched an id, and warns if some
// could not. seen is empty for a subject.
func checkTokenIDs(a *cli.App, seen adminapi.TokenIds) error {
	const remedy = "revoke the subject, or set the broker's token_id_claim to the claim that holds the id (uti for Microsoft Entra)"
	switch {
	case seen.Claim == "":
	case seen.Present == 0 && seen.Absent > 0:
		return fmt.Errorf("the revocation is stored, but may match nothing: no JWT seen %s had the claim %s; %s",
			a.InFamily(), display.Text(seen.Claim), remedy)
	case seen.Present == 0:
		a.Note("the broker has seen no JWT %s since it started; if this one lacks the claim %s, it is not revoked: %s",
			a.InFamily(), display.Text(seen.Claim), remedy)
	case seen.Absent > 0:
		a.Note("%d of %d JWTs seen %s lacked the claim %s; if this one does, it is not revoked: %s",
			seen.Absent, seen.Absent+seen.Present, a.InFamily(), display.Text(seen.Claim), remedy)
	}
	return nil
}

type unrevokeCmd struct {
	Target revocationTarget `embed:""`
}

// Help is the long help text.
func (*unrevokeCmd) Help() string {
	return `The exit code is 1 if there is no such revocation. ` + cli.AdminTokenHelp
}

// Run undoes a revocation.
func (c *unrevokeCmd) Run(a *cli.App) error {
	query, err := c.Target.query()
	if err != nil {
		return err
	}
	return c.Target.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		changed, err := k.Change(ctx, settings.AdminPathRevocationRemove, query)
		if err != nil {
			return err
		}
		if a.JSON {
			return a.PrintJSON(a.Stdout, a.WithFamily(map[string]any{"count": changed.Count}))
		}
		return a.Print("removed the revocation of " + c.Target.text(a))
	})
}

type revocationsCmd struct {
	Admin cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*revocationsCmd) Help() string { return cli.AdminTokenHelp }

// Run lists the revocations that are in force.
func (c *revocationsCmd) Run(a *cli.App) error {
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		t := output.NewTable(a, "CLAIM", "VALUE", "REVOKED", "ENDS")
		return t.End(cli.AdminListing(ctx, k, settings.AdminPathRevocations, nil, func(r adminapi.Revocation) error {
			return t.Add(r, r.Claim, r.Value, r.RevokedAt, cmp.Or(r.EndsAt, "never"))
		}))
	})
}
