package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// keyArgs name one key.
type keyArgs struct {
	Route string   `arg:"" help:"kv://realm/area/resource"`
	Key   bytesArg `arg:"" help:"The key."`
}

// key checks the arguments and returns the key.
func (k *keyArgs) key(e encoding) (string, error) {
	if err := checkRoute(&route.KV, k.Route); err != nil {
		return "", err
	}
	return e.key("key", k.Key.value)
}

func (e encoding) key(what, text string) (string, error) {
	key, err := e.decode(what, text, bounds.KVKeyBytesMax)
	return string(key), err
}

// word writes bytes as one word that "kv apply" reads, and that is safe for a terminal.
func (e encoding) word(data string) string {
	text := e.encode([]byte(data))
	if quoted := strconv.Quote(text); text == "" || strings.Contains(text, " ") || quoted != `"`+text+`"` {
		return quoted
	}
	return text
}

// keyObject is a key for programs.
func keyObject(route, key string) map[string]any {
	return withBytes(map[string]any{"route": route}, "key", []byte(key))
}

// pairObject is a key with its value for programs.
func pairObject(route string, p fitz.KVPair) map[string]any {
	return withBytes(withAttachment(keyObject(route, p.Key), p.Attachment), "value", p.Value)
}

// withExpiry adds the expiry time of an entry to an object, if it has one.
func withExpiry(object map[string]any, entry fitz.KVEntry) map[string]any {
	if !entry.ExpiresAt.IsZero() {
		object["expires_at"] = entry.ExpiresAt.UTC().Format(milliTime)
	}
	return object
}

func (k *keyArgs) absent() error {
	return &fitz.Error{Code: fitz.CodeKVKeyNotFound, Text: fmt.Sprintf("%s has no key %q", k.Route, k.Key.value)}
}

type kvGetCmd struct {
	Args   keyArgs          `embed:""`
	Target attachmentTarget `embed:""`
	Output output           `embed:""`
}

// Help is the long help text.
func (*kvGetCmd) Help() string {
	return `The value is printed unchanged, followed by a newline unless --raw is given. Control characters are escaped only on a terminal.
The exit code is 1 if the key does not exist, or with --attachment-to has no attachment. --json adds the key's version, expires_at if it
has a TTL, and attachment_bytes if it has an attachment.`
}

// Run prints one value.
func (c *kvGetCmd) Run(a *app) error {
	key, err := c.Args.key(c.Output.Encoding)
	if err != nil {
		return err
	}
	p, err := c.Target.prepare(a, c.Output)
	if err != nil {
		return err
	}
	return a.read(func(ctx context.Context, client *fitz.Client) error {
		entry, found, err := client.KV().GetEntry(ctx, c.Args.Route, key)
		if err != nil || !found {
			return cmp.Or(err, c.Args.absent())
		}
		if err := c.Target.saveOf(ctx, a, client, "key", entry.Attachment); err != nil {
			return err
		}
		object := withAttachment(keyObject(c.Args.Route, key), entry.Attachment)
		object["version"] = entry.Version
		return p.show(withExpiry(object, entry), "value", "", entry.Value)
	})
}

// pairArgs name a key and its value.
type pairArgs struct {
	Args     keyArgs    `embed:""`
	Value    bytesArg   `arg:"" optional:"" help:"The value, or - for standard input. Required unless --attach is given."`
	Attach   attachFlag `embed:""`
	Encoding encoding   `embed:""`
}

// store checks the arguments, uploads the attachment if there is one, and calls write.
func (p *pairArgs) store(a *app, write func(context.Context, *fitz.KVClient, fitz.KVPair) error) error {
	key, err := p.Args.key(p.Encoding)
	if err != nil {
		return err
	}
	if !p.Value.given && p.Attach.File == nil { // an empty one would take the place of what waits in a pipe
		return usage("give a <value>, - for standard input, or --attach")
	}
	source, err := p.Attach.open(a, p.Value)
	if err != nil {
		return err
	}
	defer source.close()
	value, err := a.body("value", p.Value, p.Encoding, bodyMax)
	if err != nil {
		return err
	}
	return a.change(func(ctx context.Context, client *fitz.Client) error {
		attachment, err := source.store(ctx, client, p.Args.Route)
		if err != nil {
			return err
		}
		return write(ctx, client.KV(), fitz.KVPair{Key: key, Value: value, Attachment: attachment})
	})
}

type kvPutCmd struct {
	Pair      pairArgs      `embed:""`
	TTL       time.Duration `name:"ttl" placeholder:"DURATION" help:"Remove the key after this time. Without it, or with 0, the key is permanent."`
	IfVersion *uint64       `name:"if-version" placeholder:"N" help:"Fail unless the key has this version, or with 0 unless it is absent."`
}

// Help is the long help text.
func (*kvPutCmd) Help() string {
	return "The exit code is 0 when the value is on the broker's disk, and 1 if the key has another version. --json prints the new version."
}

// Run sets one value.
func (c *kvPutCmd) Run(a *app) error {
	if err := checkKeyTTL(c.TTL); err != nil {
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
		return a.done(object)
	})
}

// checkKeyTTL reports why a duration cannot be the TTL of a key.
func checkKeyTTL(ttl time.Duration) error {
	if longest := bounds.KVTTLMsMax * time.Millisecond; ttl < 0 || ttl > longest {
		return usage("--ttl must be 0 to %v, not %v", longest, ttl)
	}
	return nil
}

type kvInsertCmd struct {
	Pair pairArgs `embed:""`
}

// Help is the long help text.
func (*kvInsertCmd) Help() string {
	return "The exit code is 1 if the key exists. Its value is then unchanged."
}

// Run sets the value of a new key.
func (c *kvInsertCmd) Run(a *app) error {
	route := c.Pair.Args.Route
	return c.Pair.store(a, func(ctx context.Context, kv *fitz.KVClient, p fitz.KVPair) error {
		if err := kv.Insert(ctx, route, p.Key, p.Value, &fitz.WriteOptions{Attachment: p.Attachment}); err != nil {
			return err
		}
		return a.done(keyObject(route, p.Key))
	})
}

type kvDelCmd struct {
	Args      keyArgs  `embed:""`
	Encoding  encoding `embed:""`
	IfVersion *uint64  `name:"if-version" placeholder:"N" help:"Fail unless the key has this version."`
}

// Help is the long help text.
func (*kvDelCmd) Help() string {
	return "The exit code is 1 if the key does not exist, or has another version."
}

// Run removes one key.
func (c *kvDelCmd) Run(a *app) error {
	key, err := c.Args.key(c.Encoding)
	if err != nil {
		return err
	}
	if c.IfVersion != nil && *c.IfVersion == 0 {
		return usage("--if-version: a key that exists has a version above 0")
	}
	return a.change(a.removing(func(ctx context.Context, client *fitz.Client) error {
		if err := c.remove(ctx, client.KV(), key); err != nil {
			return err
		}
		return a.removed("deleted a key of "+c.Args.Route, keyObject(c.Args.Route, key))
	}))
}

func (c *kvDelCmd) remove(ctx context.Context, kv *fitz.KVClient, key string) error {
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

type kvLsCmd struct {
	Route    string   `arg:"" help:"kv://realm/area/resource"`
	Prefix   bytesArg `placeholder:"P" help:"Only keys with this prefix."`
	Reverse  bool     `help:"In descending order."`
	Limit    uint     `placeholder:"N" help:"At most N keys (default 0: no limit)."`
	Encoding encoding `embed:""`
}

// Help is the long help text.
func (*kvLsCmd) Help() string {
	return `Each line is a key, a space and its value, in byte order and from one snapshot. A key or value that is empty or contains a space,
quote, backslash or unprintable character is printed in double quotes, with Go escapes.`
}

// Run lists pairs.
func (c *kvLsCmd) Run(a *app) error {
	if err := checkRoute(&route.KV, c.Route); err != nil {
		return err
	}
	prefix, err := c.Encoding.key("--prefix", c.Prefix.value)
	if err != nil {
		return err
	}
	options := &fitz.ScanOptions{Prefix: prefix, Reverse: c.Reverse, PageSize: int(min(c.Limit, bounds.KVScanPageMax))}
	return a.read(func(ctx context.Context, client *fitz.Client) error {
		return upTo(c.Limit, client.KV().Scan(ctx, c.Route, options), func(p fitz.KVPair) error {
			if a.json {
				return a.printJSON(a.stdout, pairObject(c.Route, p))
			}
			return a.print(c.Encoding.word(p.Key) + " " + c.Encoding.word(string(p.Value)))
		})
	})
}

type kvWatchCmd struct {
	Pattern  string   `arg:"" help:"kv://realm/area/resource, where * matches one segment and ** any number."`
	Prefix   bytesArg `placeholder:"P" help:"Only keys with this prefix. It needs a route without wildcards."`
	Routes   bool     `help:"Print no keys, as for a pattern with wildcards."`
	Count    uint     `placeholder:"N" help:"Exit after N changes. Without it, or with 0, run until interrupted."`
	Encoding encoding `embed:""`
}

// Help is the long help text.
func (*kvWatchCmd) Help() string {
	return `For a single route, each changed key prints "ROUTE put KEY VALUE" or "ROUTE del KEY". This shows state, not history: a value that
is overwritten quickly may not appear. The keys are read once and kept in memory, so use --prefix or --routes for a large keyspace.

For a pattern with wildcards, each commit prints "ROUTE changed", and gaps are reported as for notices.
A line on standard error confirms the subscription. The watch survives broker restarts.`
}

// Run prints changes.
func (c *kvWatchCmd) Run(a *app) error {
	if err := checkSelector(&route.KV, c.Pattern); err != nil {
		return err
	}
	prefix, err := c.Encoding.key("--prefix", c.Prefix.value)
	if err != nil {
		return err
	}
	keys := !c.Routes && checkRoute(&route.KV, c.Pattern) == nil
	if prefix != "" && !keys {
		return usage("--prefix needs a route without wildcards, and excludes --routes")
	}
	return a.follow(c.Count, func(ctx context.Context, client *fitz.Client) error {
		if keys {
			return c.watchKeys(ctx, a, client, prefix)
		}
		return a.subscribe(ctx, client.KV().Watch, c.Pattern, c.Count, func(n fitz.Notice) error {
			return a.printEither(map[string]any{"route": n.Route}, display.Text(n.Route)+" changed")
		})
	})
}

func (c *kvWatchCmd) watchKeys(ctx context.Context, a *app, client *fitz.Client, prefix string) error {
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
			a.note("subscribed to %s", c.Pattern)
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

func (c *kvWatchCmd) show(a *app, change fitz.KVChange) error {
	object, key := keyObject(c.Pattern, change.Key), c.Encoding.word(change.Key)
	if change.Deleted {
		object["deleted"] = true
		return a.printEither(object, display.Text(c.Pattern)+" del "+key)
	}
	line := display.Text(c.Pattern) + " put " + key + " " + c.Encoding.word(string(change.Value))
	return a.printEither(withBytes(object, "value", change.Value), line)
}
