package kv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// keyArgs name one key.
type keyArgs struct {
	Route string    `arg:"" help:"kv://realm/area/resource"`
	Key   arg.Bytes `arg:"" help:"The key."`
}

// key checks the arguments and returns the key.
func (k *keyArgs) key(e payload.Encoding) (string, error) {
	if err := arg.CheckRoute(&route.KV, k.Route); err != nil {
		return "", err
	}
	return e.Key("key", k.Key.Value)
}

// keyObject is a key for programs.
func keyObject(route, key string) map[string]any {
	return payload.WithBytes(map[string]any{"route": route}, "key", []byte(key))
}

// pairObject is a key with its value for programs.
func pairObject(route string, p fitz.KVPair) map[string]any {
	return payload.WithBytes(payload.WithAttachment(keyObject(route, p.Key), p.Attachment), "value", p.Value)
}

// withExpiry adds the expiry time of an entry to an object, if it has one.
func withExpiry(object map[string]any, entry fitz.KVEntry) map[string]any {
	if !entry.ExpiresAt.IsZero() {
		object["expires_at"] = entry.ExpiresAt.UTC().Format(output.MilliTime)
	}
	return object
}

func (k *keyArgs) absent() error {
	return &fitz.Error{Code: fitz.CodeKVKeyNotFound, Text: fmt.Sprintf("%s has no key %q", k.Route, k.Key.Value)}
}

type getCmd struct {
	Args   keyArgs                  `embed:""`
	Target payload.AttachmentTarget `embed:""`
	Output payload.OutputFlags      `embed:""`
}

// Help is the long help text.
func (*getCmd) Help() string {
	return `The value is printed unchanged, followed by a newline unless --raw is given. Control characters are escaped only on a terminal.
The exit code is 1 if the key does not exist, or with --attachment-to has no attachment. --json adds the key's version, expires_at if it
has a TTL, and attachment_bytes if it has an attachment.`
}

// Run prints one value.
func (c *getCmd) Run(a *cli.App) error {
	key, err := c.Args.key(c.Output.Encoding)
	if err != nil {
		return err
	}
	p, err := c.Target.Prepare(a, c.Output)
	if err != nil {
		return err
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		entry, found, err := client.KV().GetEntry(ctx, c.Args.Route, key)
		if err != nil || !found {
			return cmp.Or(err, c.Args.absent())
		}
		if err := c.Target.SaveOf(ctx, a, client, "key", entry.Attachment); err != nil {
			return err
		}
		object := payload.WithAttachment(keyObject(c.Args.Route, key), entry.Attachment)
		object["version"] = entry.Version
		return p.Show(withExpiry(object, entry), "value", "", entry.Value)
	})
}

// pairArgs name a key and its value.
type pairArgs struct {
	Args     keyArgs            `embed:""`
	Value    arg.Bytes          `arg:"" optional:"" help:"The value, or - for standard input. Required unless --attach is given."`
	Attach   payload.AttachFlag `embed:""`
	Encoding payload.Encoding   `embed:""`
}

// store checks the arguments, uploads the attachment if there is one, and calls write.
func (p *pairArgs) store(a *cli.App, write func(context.Context, *fitz.KVClient, fitz.KVPair) error) error {
	key, err := p.Args.key(p.Encoding)
	if err != nil {
		return err
	}
	if !p.Value.Given && p.Attach.File == nil { // an empty one would take the place of what waits in a pipe
		return cli.Usage("give a <value>, - for standard input, or --attach")
	}
	source, err := p.Attach.Open(a, p.Value)
	if err != nil {
		return err
	}
	defer source.Close()
	value, err := payload.Read(a, "value", p.Value, p.Encoding, payload.BodyMax)
	if err != nil {
		return err
	}
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		attachment, err := source.Store(ctx, client, p.Args.Route)
		if err != nil {
			return err
		}
		return write(ctx, client.KV(), fitz.KVPair{Key: key, Value: value, Attachment: attachment})
	})
}

type putCmd struct {
	Pair      pairArgs      `embed:""`
	TTL       time.Duration `name:"ttl" placeholder:"DURATION" help:"Remove the key after this time. Without it, or with 0, the key is permanent."`
	IfVersion *uint64       `name:"if-version" placeholder:"N" help:"Fail unless the key has this version, or with 0 unless it is absent."`
}

// Help is the long help text.
func (*putCmd) Help() string {
	return "The exit code is 0 when the value is on the broker's disk, and 1 if the key has another version. --json prints the new version."
}

// Run sets one value.
func (c *putCmd) Run(a *cli.App) error {
	if err := arg.CheckKeyTTL(c.TTL); err != nil {
		return err
	}
	route := c.Pair.Args.Route
	return c.Pair.store(a, func(ctx context.Context, kv *fitz.KVClient, p fitz.KVPair) error {
		version, err := kv.Set(ctx, route, p.Key, p.Value, &fitz.SetOptions{TTL: c.TTL, IfVersion: c.IfVersion, Attachment: p.Attachment})
		if err != nil {
			return err
		}
		object := keyObject(route, p.Key)
		object["version"] = version
		return a.PrintDone(object)
	})
}

type insertCmd struct {
	Pair pairArgs `embed:""`
}

// Help is the long help text.
func (*insertCmd) Help() string {
	return "The exit code is 1 if the key exists. Its value is then unchanged."
}

// Run sets the value of a new key.
func (c *insertCmd) Run(a *cli.App) error {
	route := c.Pair.Args.Route
	return c.Pair.store(a, func(ctx context.Context, kv *fitz.KVClient, p fitz.KVPair) error {
		if err := kv.Insert(ctx, route, p.Key, p.Value, &fitz.WriteOptions{Attachment: p.Attachment}); err != nil {
			return err
		}
		return a.PrintDone(keyObject(route, p.Key))
	})
}

type delCmd struct {
	Args      keyArgs          `embed:""`
	Encoding  payload.Encoding `embed:""`
	IfVersion *uint64          `name:"if-version" placeholder:"N" help:"Fail unless the key has this version."`
}

// Help is the long help text.
func (*delCmd) Help() string {
	return "The exit code is 1 if the key does not exist, or has another version."
}

// Run removes one key.
func (c *delCmd) Run(a *cli.App) error {
	key, err := c.Args.key(c.Encoding)
	if err != nil {
		return err
	}
	if c.IfVersion != nil && *c.IfVersion == 0 {
		return cli.Usage("--if-version: a key that exists has a version above 0")
	}
	return a.RunChange(a.Removing(func(ctx context.Context, client *fitz.Client) error {
		if err := c.remove(ctx, client.KV(), key); err != nil {
			return err
		}
		return a.PrintRemoved("deleted a key of "+c.Args.Route, keyObject(c.Args.Route, key))
	}))
}

func (c *delCmd) remove(ctx context.Context, kv *fitz.KVClient, key string) error {
	if c.IfVersion != nil {
		return kv.DeleteIf(ctx, c.Args.Route, key, *c.IfVersion, nil)
	}
	// A single delete would not tell whether the key existed.
	return kv.Update(ctx, c.Args.Route, nil, func(tx *fitz.KVTransaction) error {
		_, found, err := tx.Get(ctx, key)
		code := fitz.CodeOf(err)
		if unreadable := code == fitz.CodeAttachmentCorrupt || code == fitz.CodeAttachmentTooLarge; !found && !unreadable {
			return cmp.Or(err, c.Args.absent())
		}
		return tx.Delete(ctx, key)
	})
}

type lsCmd struct {
	Route    string           `arg:"" help:"kv://realm/area/resource"`
	Prefix   arg.Bytes        `placeholder:"P" help:"Only keys with this prefix."`
	Reverse  bool             `help:"In descending order."`
	Limit    uint             `placeholder:"N" help:"At most N keys (default 0: no limit)."`
	Encoding payload.Encoding `embed:""`
}

// Help is the long help text.
func (*lsCmd) Help() string {
	return `Each line is a key, a space and its value, in byte order and from one snapshot. A key or value that is empty or contains a space,
quote, backslash or unprintable character is printed in double quotes, with Go escapes.`
}

// Run lists pairs.
func (c *lsCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.KV, c.Route); err != nil {
		return err
	}
	prefix, err := c.Encoding.Key("--prefix", c.Prefix.Value)
	if err != nil {
		return err
	}
	options := &fitz.ScanOptions{Prefix: prefix, Reverse: c.Reverse, PageSize: int(min(c.Limit, bounds.KVScanPageMax))}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		return output.UpTo(c.Limit, client.KV().Scan(ctx, c.Route, options), func(p fitz.KVPair) error {
			if a.JSON {
				return a.PrintJSON(a.Stdout, pairObject(c.Route, p))
			}
			return a.Print(c.Encoding.Word(p.Key) + " " + c.Encoding.Word(string(p.Value)))
		})
	})
}

type watchCmd struct {
	Pattern  string           `arg:"" help:"kv://realm/area/resource, where * matches one segment and ** any number."`
	Prefix   arg.Bytes        `placeholder:"P" help:"Only keys with this prefix. It needs a route without wildcards."`
	Routes   bool             `help:"Print no keys, as for a pattern with wildcards."`
	Count    uint             `placeholder:"N" help:"Exit after N changes. Without it, or with 0, run until interrupted."`
	Encoding payload.Encoding `embed:""`
}

// Help is the long help text.
func (*watchCmd) Help() string {
	return `For a single route, each changed key prints "ROUTE put KEY VALUE" or "ROUTE del KEY". This shows state, not history: a value that
is overwritten quickly may not appear. The keys are read once and kept in memory, so use --prefix or --routes for a large keyspace.

For a pattern with wildcards, each commit prints "ROUTE changed", and gaps are reported as for notices.
A line on standard error confirms the subscription. The watch survives broker restarts.`
}

// Run prints changes.
func (c *watchCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.KV, c.Pattern); err != nil {
		return err
	}
	prefix, err := c.Encoding.Key("--prefix", c.Prefix.Value)
	if err != nil {
		return err
	}
	keys := !c.Routes && arg.CheckRoute(&route.KV, c.Pattern) == nil
	if prefix != "" && !keys {
		return cli.Usage("--prefix needs a route without wildcards, and excludes --routes")
	}
	return a.RunFollow(c.Count, func(ctx context.Context, client *fitz.Client) error {
		if keys {
			return c.watchKeys(ctx, a, client, prefix)
		}
		return a.Subscribe(ctx, client.KV().Watch, c.Pattern, c.Count, func(n fitz.Notice) error {
			return a.PrintEither(map[string]any{"route": n.Route}, display.Text(n.Route)+" changed")
		})
	})
}

func (c *watchCmd) watchKeys(ctx context.Context, a *cli.App, client *fitz.Client, prefix string) error {
	begun, shown := false, uint(0)
	for changes, err := range client.KV().WatchPrefix(ctx, c.Pattern, prefix) {
		if errors.Is(err, fitz.ErrObsViewTooLarge) {
			return fmt.Errorf("%w (see --prefix and --routes)", err)
		}
		if err != nil {
			return err
		}
		if !begun { // these keys were there before
			begun = true
			a.Note("subscribed to %s", c.Pattern)
			continue
		}
		for _, change := range changes {
			shown++
			if err := c.show(a, change); err != nil || shown == c.Count {
				return err
			}
		}
	}
	return nil
}

func (c *watchCmd) show(a *cli.App, change fitz.KVChange) error {
	object, key := keyObject(c.Pattern, change.Key), c.Encoding.Word(change.Key)
	if change.Deleted {
		object["deleted"] = true
		return a.PrintEither(object, display.Text(c.Pattern)+" del "+key)
	}
	line := display.Text(c.Pattern) + " put " + key + " " + c.Encoding.Word(string(change.Value))
	return a.PrintEither(payload.WithBytes(object, "value", change.Value), line)
}
