package stream

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
)

// consumerCmds are the commands below "stream consumer".
type consumerCmds struct {
	Create consumerCreateCmd `cmd:"" help:"Create a consumer, which makes a job in a queue for each record."`
	Ls     consumerLsCmd     `cmd:"" help:"List consumers with their state and lag."`
	Info   consumerInfoCmd   `cmd:"" help:"Print the definition, position and lag of a consumer."`
	Update consumerUpdateCmd `cmd:"" help:"Change the selector, filter, order or window of a consumer."`
	Seek   consumerSeekCmd   `cmd:"" help:"Move a consumer, to repeat or skip records."`
	Rm     consumerRmCmd     `cmd:"" help:"Remove a consumer with its position."`
}

// consumerQueue is the argument that names a consumer.
type consumerQueue struct {
	Queue string `arg:"" help:"queue://realm/area/resource"`
}

func (q consumerQueue) check() error { return arg.CheckRoute(&route.Queue, q.Queue) }

// consumerFlags are the options of a consumer's definition.
type consumerFlags struct {
	Order       string   `placeholder:"stream|none" help:"With stream, the default, the jobs of each stream run one at a time and in order. With none, any number run at once."`
	Types       []string `name:"type" sep:"none" placeholder:"T" help:"Only records of this type make a job; may be given several times."`
	ExceptTypes []string `name:"except-type" sep:"none" placeholder:"T" help:"Records of this type make no job; may be given several times."`
	TypePrefix  string   `name:"type-prefix" placeholder:"PREFIX" help:"Only records whose type starts with this make a job."`
	Window      *uint32  `placeholder:"N" help:"Stop reading while the queue has this many unfinished jobs (default 10000)."`
}

func (f *consumerFlags) check() error {
	switch {
	case f.Order != "" && f.Order != "stream" && f.Order != "none":
		return cli.Usage("--order must be stream or none, not %q", f.Order)
	case f.Window != nil && (*f.Window == 0 || *f.Window > bounds.StreamConsumerWindowMax):
		return cli.Usage("--window must be 1 to %d", bounds.StreamConsumerWindowMax)
	}
	return nil
}

func (f *consumerFlags) hasFilter() bool {
	return len(f.Types)+len(f.ExceptTypes)+len(f.TypePrefix) > 0
}

// window returns the window, or another number if the flag is not given.
func (f *consumerFlags) window(otherwise uint32) uint32 { return *cmp.Or(f.Window, &otherwise) }

// parseStart reads the flag --start, which may be empty.
func parseStart(text string) (start fitz.StreamConsumerStart, since time.Time, err error) {
	if text == "" || text == "first" || text == "end" {
		return fitz.StreamConsumerStart(text), since, nil
	}
	since, ok := parseSince(text)
	if !ok {
		err = cli.Usage("--start: %q is not first, end, a time such as 2026-01-02T15:04:05Z or a duration such as 10m", text)
	}
	return "", since, err
}

type consumerCreateCmd struct {
	Name  consumerQueue `embed:""`
	From  string        `required:"" placeholder:"SELECTOR" help:"The streams: stream://realm/area/resource, where * matches one segment and ** the rest."`
	Start string        `placeholder:"first|end|TIME" help:"Begin at the oldest record (the default), after the latest, or at a time such as 2026-01-02T15:04:05Z or 10m before the present."`
	Flags consumerFlags `embed:""`
}

// Help is the long help text.
func (*consumerCreateCmd) Help() string {
	return `The queue names the consumer. Each record becomes exactly one job, with the record's body and headers, and the headers
fitz-stream, fitz-offset, fitz-time and fitz-type. Run the jobs with "fitz queue work" or an SDK.

Creating the consumer again succeeds and changes nothing, not even its start or window, unless its selector, filter or
order differ. A list with all of the consumer's types and more adds the new ones. One with fewer removes none: use "update".
It needs read permission on the streams and write permission on the queue.`
}

// Run stores a consumer.
func (c *consumerCreateCmd) Run(a *cli.App) error {
	start, since, err := parseStart(c.Start)
	if err := cmp.Or(c.Name.check(), arg.CheckSelector(&route.Stream, c.From), c.Flags.check(), err); err != nil {
		return err
	}
	options := &fitz.StreamCreateConsumerOptions{
		Order: fitz.StreamConsumerOrder(c.Flags.Order), Types: c.Flags.Types, ExceptTypes: c.Flags.ExceptTypes,
		TypePrefix: c.Flags.TypePrefix, Window: c.Flags.window(0), Start: start, Since: since,
	}
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		if err := client.Stream().CreateConsumer(ctx, c.Name.Queue, c.From, options); err != nil {
			return err
		}
		c.warnOfKeptTypes(ctx, a, client.Stream())
		return a.PrintDone(map[string]any{"queue": c.Name.Queue})
	})
}

// warnOfKeptTypes says so if the consumer has more types than the command. It stays silent without read permission.
func (c *consumerCreateCmd) warnOfKeptTypes(ctx context.Context, a *cli.App, streams *fitz.StreamClient) {
	if len(c.Flags.Types) == 0 {
		return
	}
	info, err := streams.ConsumerInfo(ctx, c.Name.Queue, nil)
	kept := slices.DeleteFunc(info.Types, func(name string) bool { return slices.Contains(c.Flags.Types, name) })
	if err == nil && len(kept) > 0 {
		a.Note(`warning: the consumer keeps the types %q; "fitz stream consumer update" removes them`, kept)
	}
}

type consumerUpdateCmd struct {
	Name     consumerQueue `embed:""`
	From     string        `placeholder:"SELECTOR" help:"The streams. The selector must begin with the same literal segments as before."`
	Flags    consumerFlags `embed:""`
	NoFilter bool          `name:"no-filter" help:"Remove the filter, so that every record makes a job."`
}

// Help is the long help text.
func (*consumerUpdateCmd) Help() string {
	return `What is not given stays, as do the position and the existing jobs. Any of --type, --except-type and --type-prefix
replaces the whole filter. A program that still creates the consumer with the old selector, filter or order is rejected
when it starts. The command needs read permission on the streams, and read and write permission on the queue.`
}

// Run changes the given parts of a definition.
func (c *consumerUpdateCmd) Run(a *cli.App) error {
	err := cmp.Or(c.Name.check(), c.Flags.check())
	switch filter := c.Flags.hasFilter(); {
	case err != nil:
	case filter && c.NoFilter:
		err = cli.Usage("--no-filter cannot be combined with a filter")
	case c.From != "":
		err = arg.CheckSelector(&route.Stream, c.From)
	case !filter && !c.NoFilter && c.Flags.Order == "" && c.Flags.Window == nil:
		err = cli.Usage("give something to change, such as --window")
	}
	if err != nil {
		return err
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		old, err := client.Stream().ConsumerInfo(ctx, c.Name.Queue, nil)
		if err != nil {
			return err
		}
		if err := client.Stream().UpdateConsumer(ctx, c.Name.Queue, cmp.Or(c.From, old.Selector), c.merge(old)); err != nil {
			return cli.ByOutcome(err)
		}
		return a.PrintDone(map[string]any{"queue": c.Name.Queue})
	})
}

// merge returns the options of a consumer with the flags applied.
func (c *consumerUpdateCmd) merge(old fitz.StreamConsumerInfo) *fitz.StreamUpdateConsumerOptions {
	o := &fitz.StreamUpdateConsumerOptions{
		Order: cmp.Or(fitz.StreamConsumerOrder(c.Flags.Order), old.Order), Window: c.Flags.window(old.Window),
		Types: old.Types, ExceptTypes: old.ExceptTypes, TypePrefix: old.TypePrefix,
	}
	if c.NoFilter || c.Flags.hasFilter() {
		o.Types, o.ExceptTypes, o.TypePrefix = c.Flags.Types, c.Flags.ExceptTypes, c.Flags.TypePrefix
	}
	return o
}

type consumerSeekCmd struct {
	Name     consumerQueue `embed:""`
	Start    string        `placeholder:"first|end|TIME" help:"Continue at the oldest record, after the latest, or at a time such as 2026-01-02T15:04:05Z or 10m before the present."`
	Position *uint64       `placeholder:"N" help:"Continue at this position, as info prints it."`
}

// Help is the long help text.
func (*consumerSeekCmd) Help() string {
	return `The command prints the new position. Existing jobs stay, and records that are read again make new jobs. To pass a
corrupt record, give the next position. Only --start end skips the records of passed streams (see info). It needs read
permission on the streams and write permission on the queue.`
}

// Run moves a consumer.
func (c *consumerSeekCmd) Run(a *cli.App) error {
	start, since, err := parseStart(c.Start)
	if (c.Start == "") == (c.Position == nil) {
		err = cli.Usage("give either --start or --position")
	}
	if err := cmp.Or(c.Name.check(), err); err != nil {
		return err
	}
	options := &fitz.StreamSeekConsumerOptions{Start: start, Since: since, Position: c.Position}
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		position, err := client.Stream().SeekConsumer(ctx, c.Name.Queue, options)
		if err != nil {
			return err
		}
		return a.PrintEither(map[string]any{"queue": c.Name.Queue, "position": position}, fmt.Sprint(position))
	})
}

type consumerRmCmd struct {
	Name consumerQueue `embed:""`
}

// Help is the long help text.
func (*consumerRmCmd) Help() string {
	return `The queue and its jobs stay. An unknown consumer counts as removed. A program that calls stream.consume creates the
consumer again when it starts, and then begins anew. The command needs write permission on the queue.`
}

// Run removes a consumer.
func (c *consumerRmCmd) Run(a *cli.App) error {
	if err := c.Name.check(); err != nil {
		return err
	}
	return a.RunChange(a.Removing(func(ctx context.Context, client *fitz.Client) error {
		deleted, err := client.Stream().DeleteConsumer(ctx, c.Name.Queue, nil)
		if err != nil {
			return err
		}
		what := "removed the consumer that feeds "
		if !deleted {
			what = "no consumer feeds "
		}
		return a.PrintRemoved(what+c.Name.Queue, map[string]any{"queue": c.Name.Queue, "deleted": deleted})
	}))
}
