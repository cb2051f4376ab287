// Package commit is "fitz commit", which reads changes to keys, streams and queues, one a line, and
// stores all of them or none.
package commit

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// Command is "fitz commit".
type Command struct {
	File           string           `arg:"" optional:"" default:"-" type:"file" completes:"files" help:"File with the parts, or - for standard input."`
	Fence          *string          `placeholder:"LEASE_ROUTE" help:"Commit only while this lease is held with the given fencing token."`
	FencingToken   *uint64          `name:"fencing-token" placeholder:"N" help:"The fencing token of the lease (default FITZ_FENCING_TOKEN)."`
	BrokerLifetime *string          `name:"broker-lifetime" placeholder:"HEX" help:"The broker lifetime in which it was granted (default FITZ_BROKER_LIFETIME)."`
	Encoding       payload.Encoding `embed:""`
}

// Help is the long help text.
func (*Command) Help() string {
	return `Each line is one of these, or is empty, or begins with #:

	kv put ROUTE KEY VALUE [--ttl DURATION]
	kv insert ROUTE KEY VALUE [--ttl DURATION]    fails if the key exists
	kv incr ROUTE KEY [N] [--ttl DURATION]        adds N, by default 1; the TTL is for a new key
	kv del ROUTE KEY                              also succeeds when it is absent
	kv check ROUTE KEY VERSION                    fails unless the key has this version, or with 0 is absent
	queue send ROUTE BODY [OPTIONS]
	stream append ROUTE BODY

The options are those of "fitz queue send": --group, --unique, --replace, --priority, --delay, --at, --expires, --max-attempts,
--keep-finished, --default-keep-finished, --header, --parent and --allow-failure.

A send also takes --after with earlier sends, as in --after 0,1. Its job is not delivered until theirs have completed, or
with --allow-failure until they have ended. Parts of every kind count, from 0; empty lines and comments do not.

Words are quoted as for "fitz kv apply". A commit holds ` + strconv.Itoa(bounds.CommitPartsMax) + ` parts, and names each key once. Apart from
bodies above 32 KiB, its parts may total 4 MiB. After a failure
nothing is changed, unless the exit code is 75. --json prints each part's result: a version, a new value, a message ID or an offset.

"fitz lease acquire" sets the variables for --fence. The exit code is 1 if the lease is not held with that fencing token.
Under "fitz kv hold", fence with a line "kv check" that has the route, key and fencing token from its variables.`
}

// Run applies the parts.
func (c *Command) Run(a *cli.App) error {
	var commit fitz.Commit
	if err := c.fence(a, &commit); err != nil {
		return err
	}
	source, err := payload.Open(a, c.File)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }() // it was only read
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		parts, err := c.readParts(ctx, a, source, &commit)
		if err != nil {
			return err
		}
		owners := findOwners(ctx, client.Queue(), parts)
		if err := owners.rejectOwnKey(a, parts); err != nil {
			return err
		}
		results, err := client.Commit(ctx, &commit)
		if e := (*fitz.Error)(nil); errors.As(err, &e) {
			if part, ok := e.Part(); ok {
				return fmt.Errorf("line %d: %w", parts[part].line, err)
			}
		}
		if err != nil {
			return err
		}
		owners.noteDuplicates(a, parts, results)
		return a.PrintDone(map[string]any{"count": len(results), "results": shownResults(parts, results)})
	})
}

// fence adds the fence that the flags and the environment describe, if there is one.
func (c *Command) fence(a *cli.App, commit *fitz.Commit) error {
	if c.Fence == nil {
		if c.FencingToken != nil || c.BrokerLifetime != nil {
			return cli.Usage("--fencing-token and --broker-lifetime need --fence")
		}
		return nil
	}
	if err := arg.CheckRoute(&route.Lease, *c.Fence); err != nil {
		return cli.Usage("--fence: %w", err)
	}
	token, err := c.fencingToken(a)
	if err != nil {
		return err
	}
	lifetime := a.Getenv("FITZ_BROKER_LIFETIME")
	if c.BrokerLifetime != nil {
		lifetime = *c.BrokerLifetime
	}
	const lifetimeBytes = 16
	if id, err := hex.DecodeString(lifetime); err != nil || len(id) != lifetimeBytes {
		return cli.Usage("--fence needs %d hexadecimal digits in --broker-lifetime or FITZ_BROKER_LIFETIME, not %.64q", 2*lifetimeBytes, lifetime)
	}
	commit.FenceToken(*c.Fence, token, lifetime)
	return nil
}

func (c *Command) fencingToken(a *cli.App) (uint64, error) {
	if c.FencingToken != nil {
		return *c.FencingToken, nil
	}
	// Inside two leases, or a lease and a held key, the variables are those of the inner one.
	held := a.Getenv("FITZ_ROUTE")
	if held != *c.Fence && (arg.CheckRoute(&route.Lease, held) == nil || arg.CheckRoute(&route.KV, held) == nil) {
		return 0, cli.Usage("FITZ_FENCING_TOKEN belongs to %s: give --fencing-token for %s", held, *c.Fence)
	}
	text := a.Getenv("FITZ_FENCING_TOKEN")
	token, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, cli.Usage("--fence needs a number in --fencing-token or FITZ_FENCING_TOKEN, not %.64q", text)
	}
	return token, nil
}

// part is one line of the input. That of an empty line adds nothing.
type part struct {
	line         int
	addTo        func(*fitz.Commit)
	unique       jobflags.UniqueKey // of a send
	replaces     bool
	signed       bool // its result may be negative
	singleQuoted bool // see payload.SplitWords
}

// readParts adds the parts of the input to a commit, and returns them.
func (c *Command) readParts(ctx context.Context, a *cli.App, source io.Reader, commit *fitz.Commit) (added []part, err error) {
	var quotes payload.QuoteWarning
	err = payload.ReadLines(ctx, source, payload.DocumentLines, c.parse, func(parts []part) error {
		for _, p := range parts {
			if p.addTo == nil {
				continue
			}
			if len(added) == bounds.CommitPartsMax {
				return cli.Usage("line %d: a commit holds at most %d parts", p.line, bounds.CommitPartsMax)
			}
			quotes.Add(p.line, p.singleQuoted)
			p.addTo(commit)
			p.addTo = nil // the commit has its own copy of the data
			added = append(added, p)
		}
		return nil
	})
	if err == nil {
		quotes.Print(a)
	}
	return added, err
}

// shownResults returns the results of a commit, each with the sign that its part gives it.
func shownResults(parts []part, results []uint64) []any {
	shown := make([]any, len(results))
	for i, result := range results {
		shown[i] = result
		if parts[i].signed {
			shown[i] = int64(result)
		}
	}
	return shown
}

// partOperands are the words after the name of each kind of part.
var partOperands = map[string][]string{
	"kv put": {"route", "key", "value"}, "kv insert": {"route", "key", "value"}, "kv del": {"route", "key"},
	"kv check": {"route", "key", "version"}, "queue send": {"route", "body"}, "stream append": {"route", "body"},
	"kv incr": {"route", "key", "amount"},
}

func (c *Command) parse(number int, text string) (p part, err error) {
	words, singleQuoted, err := payload.SplitWords(text)
	if err != nil || len(words) == 0 {
		return p, cmp.Or(unquotedBody(text), err)
	}
	name := strings.ToLower(strings.Join(words[:min(len(words), 2)], " "))
	wanted, known := partOperands[name]
	if !known {
		return p, fmt.Errorf("%.40q is not one of kv put, kv insert, kv incr, kv del, kv check, queue send and stream append", name)
	}
	var ttl time.Duration
	var job commitJob
	switch name {
	case "queue send":
		words, job, err = cutJobOptions(words, 2+len(wanted))
	case "kv put", "kv insert":
		words, ttl, err = payload.CutTTL(words, 2+len(wanted))
	case "kv incr":
		required := 2 + len(wanted) - 1 // the amount is optional
		words, ttl, err = payload.CutTTL(words, required)
		if len(words) == required {
			words = append(words, "1")
		}
	}
	if err != nil {
		return p, err
	}
	if len(words) != 2+len(wanted) {
		return p, cmp.Or(unquotedBody(text),
			fmt.Errorf("%s takes %s; a word with spaces needs double quotes", name, strings.Join(wanted, ", ")))
	}
	var key string
	var data []byte
	var version uint64
	var amount int64
	for i, what := range wanted {
		switch word := words[2+i]; what {
		case "key":
			key, err = c.Encoding.Key(what, word)
		case "value", "body":
			data, err = c.Encoding.Decode(what, word, payload.BodyMax)
		case "amount":
			amount, err = arg.ParseAmount(word)
		case "version":
			if version, err = strconv.ParseUint(word, 10, 64); err != nil {
				err = fmt.Errorf("version: %.40q is not a number", word)
			}
		}
		if err != nil {
			return p, err
		}
	}
	p = part{line: number, signed: name == "kv incr", singleQuoted: singleQuoted}
	p.unique, p.replaces = jobflags.UniqueKey{Queue: words[2], Name: job.entry.Unique}, job.entry.Replace
	p.addTo = func(commit *fitz.Commit) {
		switch route := words[2]; name {
		case "kv put":
			commit.Put(route, key, data, &fitz.CommitPutOptions{TTL: ttl})
		case "kv insert":
			commit.Insert(route, key, data, &fitz.CommitInsertOptions{TTL: ttl})
		case "kv incr":
			commit.Increment(route, key, amount, &fitz.CommitIncrementOptions{TTL: ttl})
		case "kv del":
			commit.Delete(route, key, nil)
		case "kv check":
			commit.Check(route, key, version)
		case "queue send":
			job.entry.Body = data
			commit.SendWith(route, job.entry, &job.flow)
		case "stream append":
			commit.Append(route, fitz.StreamEntry{Body: data}, nil)
		}
	}
	return p, nil
}

// bodyOfLine matches a line that ends in a body or value, and perhaps in flags. Its groups are the name of a part
// with a body, that of a part with a value, and the data.
var bodyOfLine = regexp.MustCompile(`(?i)^\s*(?:(queue\s+send|stream\s+append)|(kv\s+(?:put|insert))\s+[^\s"]+)\s+[^\s"]+` +
	`\s+([^\s"-].*?)(?:\s+--[a-z].*)?\s*$`)

// unquotedBody returns the error of a line whose body or value has spaces but no quotes, with the word to write instead.
// It returns nil for any other line.
func unquotedBody(text string) error {
	const shownBytes = 200
	match := bodyOfLine.FindStringSubmatch(text)
	if match == nil || !strings.ContainsAny(match[3], payload.Blanks) {
		return nil
	}
	what, data := "body", match[3]
	if match[2] != "" {
		what = "value"
	}
	if len(data) > 1 && data[0] == '\'' && data[len(data)-1] == '\'' { // as for a shell
		data = data[1 : len(data)-1]
	}
	if len(data) > shownBytes {
		data = string(payload.StartOf([]byte(data), shownBytes)) + "..."
	}
	return fmt.Errorf("%s takes one word as its %s, so one with spaces needs double quotes: write %q", match[1]+match[2], what, data)
}
