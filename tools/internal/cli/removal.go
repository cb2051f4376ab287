package cli

import (
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// Confirmation is the flag --yes of a command that removes data which the user has not named item
// by item.
type Confirmation struct {
	Yes bool `help:"Confirm the removal. Without this flag the command only prints what it would remove."`
}

// PrintRemoval prints how many things were removed from a route or selector, or would be with
// --yes, and in which tenant.
func (a *App) PrintRemoval(removed bool, count uint64, thing, from string) error {
	if a.JSON {
		return a.PrintJSON(a.Stdout, a.WithFamily(map[string]any{"removed": removed, "count": count}))
	}
	what := display.Counted(count, thing) + " of " + display.Text(from) + " " + a.InFamily()
	if removed {
		return a.Print("removed " + what)
	}
	return a.Print("would remove " + what + "; add --yes to confirm")
}

// Removing wraps a task that destroys data through its session. The wrapper looks up the session's
// tenant first, so that the command's report can name it.
func (a *App) Removing(t Task) Task {
	a.Removes = true
	return func(ctx context.Context, client *fitz.Client) error {
		if a.Family == 0 && (a.identity() == "" || !a.adminFailed && (a.HasAdminToken() || a.Admin.URL != "")) {
			a.Family, _ = a.lookUpSession(ctx, client) // without the number, InFamily names the identity
		}
		return t(ctx, client)
	}
}

// InFamily names the command's tenant for a message, as in "in tenant 2".
func (a *App) InFamily() string {
	if a.Family == 0 {
		return "in the tenant of " + a.identity()
	}
	return fmt.Sprint("in tenant ", a.Family)
}

// PrintRemoved is like PrintDone for a removal, and adds the tenant. Without --json it names the
// tenant on standard error, because scripts expect no other output.
func (a *App) PrintRemoved(what string, object map[string]any) error {
	if !a.JSON {
		a.Note("%s %s", what, a.InFamily())
	}
	return a.PrintDone(a.WithFamily(object))
}

// WithFamily adds the command's tenant to a JSON object, if its number is known.
func (a *App) WithFamily(object map[string]any) map[string]any {
	if a.Family != 0 {
		object["family"] = a.Family
	}
	return object
}
