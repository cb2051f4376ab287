package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

type kvIncrCmd struct {
	Route    string          `arg:"" help:"kv://realm/area/resource"`
	Key      keyBeforeAmount `arg:"" help:"The key."`
	Amount   string          `arg:"" optional:"" default:"1" name:"n" help:"What to add, which may be negative (default 1)."`
	TTL      time.Duration   `name:"ttl" placeholder:"DURATION" help:"Remove the key after this time, if this command creates it. An existing key keeps its expiry."`
	Encoding encoding        `embed:""`
}

// Help is the long help text.
func (*kvIncrCmd) Help() string {
	return `The value is a signed 64-bit integer in decimal text, and an absent key counts as 0. The exit code is 1 if the key has any other value, or
if the sum would overflow. Nothing is changed then. --hex and --base64 apply only to the key.`
}

// Run adds to one value.
func (c *kvIncrCmd) Run(a *app) error {
	args := keyArgs{c.Route, bytesArg(c.Key)}
	key, err := args.key(c.Encoding)
	if err != nil {
		return err
	}
	amount, err := parseAmount(c.Amount)
	if err != nil {
		return usage("%w", err)
	}
	if err := checkKeyTTL(c.TTL); err != nil {
		return err
	}
	return a.change(func(ctx context.Context, client *fitz.Client) error {
		value, err := client.KV().Increment(ctx, c.Route, key, amount, &fitz.KVIncrementOptions{TTL: c.TTL})
		if err != nil {
			return err
		}
		object := keyObject(c.Route, key)
		object["value"] = value
		return a.printEither(object, strconv.FormatInt(value, 10))
	})
}

func parseAmount(text string) (int64, error) {
	amount, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("the amount %.40q is not a signed 64-bit integer", text)
	}
	return amount, nil
}

// keyBeforeAmount is a key that a negative number may follow, which the parser would otherwise take for a flag.
type keyBeforeAmount bytesArg

// Decode is part of kong.MapperValue.
func (k *keyBeforeAmount) Decode(ctx *kong.DecodeContext) error {
	if err := (*bytesArg)(k).Decode(ctx); err != nil {
		return err
	}
	if next, _ := ctx.Scan.Peek().Value.(string); len(next) > 1 && next[0] == '-' && '0' <= next[1] && next[1] <= '9' {
		ctx.Scan.Pop()
		ctx.Scan.PushTyped(next, kong.PositionalArgumentToken)
	}
	return nil
}
