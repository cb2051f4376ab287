package kv

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
	"github.com/fitzwire/fitz/tools/internal/cli/supervise"
)

type holdCmd struct {
	Args      keyArgs          `embed:""`
	Value     arg.Bytes        `arg:"" optional:"" help:"The value, such as this holder's address, or - for standard input (default empty)."`
	Command   []string         `arg:"" optional:"" completes:"commands" help:"Command to run while the key is held, after --."`
	TTL       time.Duration    `name:"ttl" default:"${acquire_ttl}" placeholder:"DURATION" help:"How long the key outlives a holder that the broker does not hear from, from 1s to 1h (default ${acquire_ttl})."`
	Wait      time.Duration    `name:"wait" placeholder:"DURATION" help:"How long to wait while the key exists, or 0 to fail at once. Without it there is no limit."`
	KillAfter *time.Duration   `name:"kill-after" placeholder:"DURATION" help:"Time between SIGTERM and SIGKILL when the key is being lost, or after a second interrupt (default ${kill_after}, less for a short ttl)."`
	Encoding  payload.Encoding `embed:""`
}

// Help is the long help text.
func (*holdCmd) Help() string {
	return `It waits until the key is absent, inserts it, keeps it alive while the command runs, and deletes it when the command has finished. Unlike a lease,
the key outlasts reconnects, restarts and failovers that are shorter than its remaining time. The exit code is 1 if the key still exists after --wait.

The command's environment has FITZ_ROUTE, FITZ_KEY and FITZ_FENCING_TOKEN. The token is the key's version, which rises with every holder, also
over restarts. With the line "kv check ROUTE KEY TOKEN", "fitz commit" writes only while the key is held.
` + supervise.ConnectionHelp + `

` + supervise.HoldGroupHelp + `

If the key cannot be extended, the group gets SIGTERM at --kill-after before the local deadline, and SIGKILL at the deadline. If another client
writes or removes the key, SIGTERM follows at the next extension, within about a third of the ttl. In both cases the exit status is 75.

After fitz is killed, the key stays until its ttl has passed. A fitz that is stopped
behaves as "fitz lease acquire" does.` + supervise.SuspensionHelp + `

Without a command the key is held until the program is interrupted.`
}

// Run holds the key.
func (c *holdCmd) Run(a *cli.App) error {
	command, err := c.cutCommand(a.Args)
	a.StdoutTaken = len(command) > 0
	if err != nil {
		return err
	}
	taker := &keyTaker{terms: supervise.Terms{Route: c.Args.Route, Key: &c.Args.Key.Value, TTL: c.TTL}}
	if taker.key, err = c.Args.key(c.Encoding); err != nil {
		return err
	}
	if longest := bounds.KVHoldMsMax * time.Millisecond; c.TTL < time.Second || c.TTL > longest {
		return cli.Usage("--ttl must be 1s to %v, not %v", longest, c.TTL)
	}
	if c.Wait < 0 {
		return cli.Usage("--wait must not be negative, not %v", c.Wait)
	}
	if a.Given["wait"] {
		taker.wait = &c.Wait
	}
	if err := taker.terms.SetLead(c.KillAfter); err != nil {
		return err
	}
	if taker.value, err = payload.Read(a, "value", c.Value, c.Encoding, bounds.KVValueBytesMax); err != nil {
		return err
	}
	return supervise.Hold(a, taker.terms, taker, command)
}

// cutCommand returns the arguments after --. Without a value, the parser has taken the first of them for the value.
func (c *holdCmd) cutCommand(args []string) ([]string, error) {
	dashes := slices.Index(args, "--")
	var command []string
	if dashes >= 0 {
		command = args[dashes+1:]
	}
	switch {
	case dashes >= 0 && len(command) == 0:
		return nil, cli.Usage("give a command after --")
	case len(c.Command) == len(command):
	case len(c.Command) == len(command)-1 && c.Value.Given:
		c.Value = arg.Bytes{}
	default:
		return nil, cli.Usage("give the route, the key and at most one value before --, and the command after it")
	}
	return command, nil
}

// keyTaker holds a key.
type keyTaker struct {
	terms supervise.Terms
	key   string
	value []byte
	wait  *time.Duration // nil: no limit
}

// Options replaces the SDK's warnings, because the command reports a lost key itself.
func (k *keyTaker) Options() []fitz.Option {
	return []fitz.Option{fitz.WithHooks(fitz.Hooks{Event: func(e fitz.Event) {
		if e.Name == sdk.EventKVKeyPermanent {
			slog.Warn(`key is permanent: nobody can hold it until "fitz kv del" deletes it`, "route", e.Route, "key", *k.terms.Key)
		}
		cli.LogSessionTrouble(e)
	}})}
}

func (k *keyTaker) Take(ctx context.Context, client *fitz.Client, waiting func()) (supervise.Grant, error) {
	hold := func(wait *time.Duration) (*fitz.HeldKey, error) {
		return client.KV().Hold(ctx, k.terms.Route, k.key, k.value, k.terms.TTL, &fitz.HoldOptions{Wait: wait})
	}
	held, err := hold(new(time.Duration))
	if mayWait := k.wait == nil || *k.wait > 0; mayWait && (errors.Is(err, fitz.ErrKVKeyExists) || payload.IsTransient(err)) {
		waiting()
		held, err = hold(k.wait)
	}
	if err != nil {
		return supervise.Grant{}, err
	}
	return supervise.Grant{Handle: held, Token: held.Version(), Env: []string{"FITZ_KEY=" + *k.terms.Key}}, nil
}
