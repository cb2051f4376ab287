package kv

import (
	"context"
	"strconv"
	"time"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

type incrCmd struct {
	Route    string           `arg:"" help:"kv://realm/area/resource"`
	Key      keyBeforeAmount  `arg:"" help:"The key."`
	Amount   string           `arg:"" optional:"" default:"1" name:"n" help:"What to add, which may be negative (default 1)."`
	TTL      time.Duration    `name:"ttl" placeholder:"DURATION" help:"Remove the key after this time, if this command creates it. An existing key keeps its expiry."`
	Encoding payload.Encoding `embed:""`
}

// Help is the long help text.
func (*incrCmd) Help() string {
	return `The value is a signed 64-bit integer in decimal text, and an absent key counts as 0. The exit code is 1 if the key has any other value, or
if the sum would overflow. Nothing is changed then. --hex and --base64 apply only to the key.`
}

// Run adds to one value.
func (c *incrCmd) Run(a *cli.App) error {
	args := keyArgs{c.Route, arg.Bytes(c.Key)}
	key, err := args.key(c.Encoding)
	if err != nil {
		return err
	}
	amount, err := arg.ParseAmount(c.Amount)
	if err != nil {
		return cli.Usage("%w", err)
	}
	if err := arg.CheckKeyTTL(c.TTL); err != nil {
		return err
	}
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		value, err := client.KV().Increment(ctx, c.Route, key, amount, &fitz.KVIncrementOptions{TTL: c.TTL})
		if err != nil {
			return err
		}
		object := keyObject(c.Route, key)
		object["value"] = value
		return a.PrintEither(object, strconv.FormatInt(value, 10))
	})
}

// keyBeforeAmount is a key that a negative number may follow, which the parser would otherwise take for a flag.
type keyBeforeAmount arg.Bytes

// Decode is part of kong.MapperValue.
func (k *keyBeforeAmount) Decode(ctx *kong.DecodeContext) error {
	if err := (*arg.Bytes)(k).Decode(ctx); err != nil {
		return err
	}
	if next, _ := ctx.Scan.Peek().Value.(string); len(next) > 1 && next[0] == '-' && '0' <= next[1] && next[1] <= '9' {
		ctx.Scan.Pop()
		ctx.Scan.PushTyped(next, kong.PositionalArgumentToken)
	}
	return nil
}
