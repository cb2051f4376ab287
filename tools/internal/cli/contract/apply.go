package contract

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/deploy"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// planFlags are the flags that plan and apply share.
type planFlags struct {
	OverwriteSchedules bool `help:"Define the schedules without reading them, which needs no schedule://**#read, and resets job options that were set by hand."`
}

type planCmd struct {
	Check bool `help:"Exit with 3 if there is a difference."`
	planFlags
}

// Help is the long help text.
func (*planCmd) Help() string {
	return `The command prints what "fitz contract apply" would do with all its flags, and changes nothing. It needs #read on
kv://NAME/contract/applied, on kv://REALM/contract/applied-by for each resource's realm, on the queues and on
schedule://**, and #* on streams with a retention. With --overwrite-schedules, --check finds only new and lost schedules.`
}

// Run prints the changes.
func (cmd *planCmd) Run(a *cli.App, group *Commands) error {
	c, err := group.load(a)
	if err != nil {
		return err
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		changes, err := deploy.Plan(ctx, client, c, deploy.PlanOptions(cmd.planFlags))
		if err != nil {
			return err
		}
		for _, change := range changes {
			printChange(a, change, false)
		}
		err = a.PrintEither(map[string]any{"changes": len(changes)}, display.Counted(uint64(len(changes)), "change"))
		differs := func(c deploy.Change) bool { return c.Action != deploy.Overwrite }
		if cmd.Check && slices.ContainsFunc(changes, differs) {
			return &cli.Failure{Code: exitDrift, Err: fmt.Errorf("the broker differs from %s", group.File)}
		}
		return err
	})
}

type applyCmd struct {
	Routes []string `arg:"" optional:"" name:"route" help:"Limit --prune to these routes."`

	Prune    bool          `help:"Remove the schedules and consumers, and reset the policies and retention, that the file no longer has."`
	Yes      bool          `help:"Confirm changes that shorten keep_dead, keep_finished or a retention, which can delete data, or that stop or redirect endings or release groups held by dead letters."`
	TakeOver string        `placeholder:"CONTRACT" help:"Take the resources that the file declares from this other contract, as after a rename."`
	Wait     time.Duration `default:"1m" placeholder:"DURATION" help:"How long to wait for another apply of the same contract (default 1m)."`
	planFlags
}

// Help is the long help text.
func (*applyCmd) Help() string {
	return `The command sets policies, retention, consumers and schedules, in that order, and lists them in
kv://NAME/contract/applied. A setting that a declared policy omits is reset. A paused queue stays paused, and a schedule
keeps its job options. Repeating the command changes nothing, and completes an interrupted run.

--prune never removes jobs, records or keys. Two files with the same contract name count as versions of one contract, so
each would prune the other's resources. Check the plan first, or name the routes to remove.

It needs #* on that keyspace, on kv://REALM/contract/applied-by for each resource's realm, on the queues and on streams
with a retention, #read on the streams of consumers and on schedule://**, and #write on the schedules and on
lease://NAME/contract/apply.`
}

// Run makes the changes, and prints each when it is durable.
func (cmd *applyCmd) Run(a *cli.App, group *Commands) error {
	if cmd.Wait < 0 {
		return cli.Usage("--wait must not be negative")
	}
	if len(cmd.Routes) > 0 && !cmd.Prune {
		return cli.Usage("%.200q needs --prune if it is a route to remove, or --file if it is the contract", cmd.Routes[0])
	}
	for _, route := range cmd.Routes {
		if !strings.Contains(route, "://") || strings.Contains(route, "*") {
			return cli.Usage("--prune takes exact routes, as plan prints them, not %.200q", route)
		}
	}
	c, err := group.load(a)
	if err != nil {
		return err
	}
	unread := make(chan os.Signal, 1) // a closed pipe must not stop the deployment halfway
	signal.Notify(unread, syscall.SIGPIPE)
	defer signal.Stop(unread)
	var applied uint64
	pruned := map[string]bool{}
	options := deploy.Options{
		PlanOptions: deploy.PlanOptions(cmd.planFlags),
		Prune:       cmd.Prune, Only: cmd.Routes, Confirmed: cmd.Yes, TakeOver: cmd.TakeOver, Wait: cmd.Wait,
		Waiting: func() { a.Note("waiting for another apply of %s, or for a failover to end", c.Name) },
		Applied: func(change deploy.Change) {
			applied++
			if change.Action == deploy.Remove || change.Action == deploy.Forget {
				pruned[change.Route] = true
			}
			printChange(a, change, true)
		},
	}
	apply := func(ctx context.Context, client *fitz.Client) error {
		kept, err := deploy.Apply(ctx, client, c, options)
		if rejection, ok := errors.AsType[*deploy.Rejection](err); ok {
			kept = rejection.Changes
		}
		for _, change := range kept {
			printChange(a, change, false)
		}
		if errors.Is(err, deploy.ErrBusy) {
			return &cli.Failure{Code: cli.ExitUnavailable, Err: err}
		} else if err != nil {
			if applied > 0 {
				return fmt.Errorf("%w (after %s; repeating the command makes the others)", err, display.Counted(applied, "change"))
			}
			return err
		}
		for _, route := range cmd.Routes {
			if !pruned[route] { // no error, so that the command can be repeated
				a.Note("nothing to prune on %s: the file still declares it, or %s does not list it", route, c.Name)
			}
		}
		if err := cmd.noteLeftovers(ctx, a, client, c); err != nil {
			return err
		}
		summary := display.Counted(applied, "change") + " applied"
		if a.Removes {
			summary += " " + a.InFamily()
		}
		if len(kept) > 0 {
			summary += fmt.Sprintf(", %d left for --prune", len(kept))
		}
		return a.PrintEither(a.WithFamily(map[string]any{"changes": applied, "left": len(kept)}), summary)
	}
	if cmd.Prune || cmd.Yes {
		apply = a.Removing(apply)
	}
	return a.RunChange(apply)
}

// noteLeftovers names the resources that the contract of --take-over keeps. After a rename no file
// declares them, so a schedule would run unnoticed.
func (cmd *applyCmd) noteLeftovers(ctx context.Context, a *cli.App, client *fitz.Client, c *contract.Contract) error {
	if cmd.TakeOver == "" || cmd.TakeOver == c.Name {
		return nil
	}
	left, err := deploy.OwnedBy(ctx, client, c, cmd.TakeOver)
	for _, r := range left {
		a.Note("%s still has %s", cmd.TakeOver, r)
	}
	if len(left) > 0 {
		a.Note("if that contract is gone, apply an empty one of its name with --prune")
	}
	return err
}

// printChange prints a change with one line for each setting. One that is still to be made names the
// flags that it needs. An output error is left to the summary, so that it stops no deployment halfway.
func printChange(a *cli.App, c deploy.Change, applied bool) {
	lines := []string{fmt.Sprintf("%s %s", c.Action, c.Resource)}
	if !applied && c.Action == deploy.Remove {
		lines[0] += " (needs --prune)"
	}
	switch {
	case c.Owner == "":
	case c.Action == deploy.Forget:
		lines[0] += " (taken over by " + c.Owner + ")"
	case applied:
		lines[0] += " (taken over from " + c.Owner + ")"
	default:
		lines[0] += " (needs --take-over " + c.Owner + ")"
	}
	for _, d := range c.Differences {
		line := fmt.Sprintf("  %s: %s -> %s", d.Setting, d.From, d.To)
		if (c.Action == deploy.Create || c.Action == deploy.Overwrite) && d.From == deploy.Unset {
			line = fmt.Sprintf("  %s: %s", d.Setting, d.To)
		} else if c.Action == deploy.Remove && c.Kind == deploy.Consumer {
			line = fmt.Sprintf("  %s: %s", d.Setting, d.From)
		}
		if !applied && (d.Shortens || d.Risk != "") {
			line += " (needs --yes)"
		}
		if !applied && d.Warning != "" && c.Conflict == "" {
			line += " (" + d.Warning + ")"
		}
		lines = append(lines, line)
	}
	if c.Conflict != "" {
		lines = append(lines, "  cannot be applied: "+c.Conflict)
	}
	for i, line := range lines {
		lines[i] = display.Text(line)
	}
	_ = a.PrintEither(struct {
		deploy.Change
		Applied bool `json:"applied"`
	}{c, applied}, strings.Join(lines, "\n"))
}
