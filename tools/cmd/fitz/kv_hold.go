package main

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

type kvHoldCmd struct {
	Args      keyArgs        `embed:""`
	Value     bytesArg       `arg:"" optional:"" help:"The value, such as this holder's address, or - for standard input (default empty)."`
	Command   []string       `arg:"" optional:"" completes:"commands" help:"Command to run while the key is held, after --."`
	TTL       time.Duration  `name:"ttl" default:"${acquire_ttl}" placeholder:"DURATION" help:"How long the key outlives a holder that the broker does not hear from, from 1s to 1h (default ${acquire_ttl})."`
	Wait      time.Duration  `name:"wait" placeholder:"DURATION" help:"How long to wait while the key exists, or 0 to fail at once. Without it there is no limit."`
	KillAfter *time.Duration `name:"kill-after" placeholder:"DURATION" help:"Time between SIGTERM and SIGKILL when the key is being lost, or after a second interrupt (default ${kill_after}, less for a short ttl)."`
	Encoding  encoding       `embed:""`
}

// Help is the long help text.
func (*kvHoldCmd) Help() string {
	return `It waits until the key is absent, inserts it, keeps it alive while the command runs, and deletes it when the command has finished. Unlike a lease,
the key outlasts reconnects, restarts and failovers that are shorter than its remaining time. The exit code is 1 if the key still exists after --wait.

The command's environment has FITZ_ROUTE, FITZ_KEY and FITZ_FENCING_TOKEN. The token is the key's version, which rises with every holder, also
over restarts. With the line "kv check ROUTE KEY TOKEN", "fitz commit" writes only while the key is held.
` + commandConnectionHelp + `

` + holdingGroupHelp + `

If the key cannot be extended, the group gets SIGTERM at --kill-after before the local deadline, and SIGKILL at the deadline. If another client
writes or removes the key, SIGTERM follows at the next extension, within about a third of the ttl. In both cases the exit status is 75.

After fitz is killed, the key stays until its ttl has passed. A fitz that is stopped
behaves as "fitz lease acquire" does.` + suspension + `

Without a command the key is held until the program is interrupted.`
}

// Run holds the key.
func (c *kvHoldCmd) Run(a *app) error {
	command, err := c.cutCommand(a.args)
	a.yielded = len(command) > 0
	if err != nil {
		return err
	}
	taker := &keyTaker{terms: terms{route: c.Args.Route, key: &c.Args.Key.value, ttl: c.TTL}}
	if taker.key, err = c.Args.key(c.Encoding); err != nil {
		return err
	}
	if longest := bounds.KVHoldMsMax * time.Millisecond; c.TTL < time.Second || c.TTL > longest {
		return usage("--ttl must be 1s to %v, not %v", longest, c.TTL)
	}
	if c.Wait < 0 {
		return usage("--wait must not be negative, not %v", c.Wait)
	}
	if a.security.given["wait"] {
		taker.wait = &c.Wait
	}
	if err := taker.terms.setLead(c.KillAfter); err != nil {
		return err
	}
	if taker.value, err = a.body("value", c.Value, c.Encoding, bounds.KVValueBytesMax); err != nil {
		return err
	}
	return a.hold(taker.terms, taker, command)
}

// cutCommand returns the arguments after --. Without a value, the parser has taken the first of them for the value.
func (c *kvHoldCmd) cutCommand(args []string) ([]string, error) {
	dashes := slices.Index(args, "--")
	var command []string
	if dashes >= 0 {
		command = args[dashes+1:]
	}
	switch {
	case dashes >= 0 && len(command) == 0:
		return nil, usage("give a command after --")
	case len(c.Command) == len(command):
	case len(c.Command) == len(command)-1 && c.Value.given:
		c.Value = bytesArg{}
	default:
		return nil, usage("give the route, the key and at most one value before --, and the command after it")
	}
	return command, nil
}

// keyTaker holds a key.
type keyTaker struct {
	terms terms
	key   string
	value []byte
	wait  *time.Duration // nil: no limit
}

// options replaces the SDK's warnings, because the command reports a lost key itself.
func (k *keyTaker) options() []fitz.Option {
	return []fitz.Option{fitz.WithHooks(fitz.Hooks{Event: func(e fitz.Event) {
		if e.Name == sdk.EventKVKeyPermanent {
			slog.Warn(`key is permanent: nobody can hold it until "fitz kv del" deletes it`, "route", e.Route, "key", *k.terms.key)
		}
		logSessionTrouble(e)
	}})}
}

func (k *keyTaker) take(ctx context.Context, client *fitz.Client, waiting func()) (grant, error) {
	hold := func(wait *time.Duration) (*fitz.HeldKey, error) {
		return client.KV().Hold(ctx, k.terms.route, k.key, k.value, k.terms.ttl, &fitz.HoldOptions{Wait: wait})
	}
	held, err := hold(new(time.Duration))
	if mayWait := k.wait == nil || *k.wait > 0; mayWait && (errors.Is(err, fitz.ErrKVKeyExists) || passes(err)) {
		waiting()
		held, err = hold(k.wait)
	}
	if err != nil {
		return grant{}, err
	}
	return grant{held, held.Version(), []string{"FITZ_KEY=" + *k.terms.key}}, nil
}
