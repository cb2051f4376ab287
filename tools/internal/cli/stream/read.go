package stream

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

type readCmd struct {
	Selector      string              `arg:"" help:"stream://realm/area/resource, where * matches one segment and ** the rest."`
	Cursor        string              `xor:"start,identity" placeholder:"CURSOR" help:"Begin after the record for which --json printed this cursor, with the same selector. An empty one begins at the first record."`
	From          startArg            `xor:"start" placeholder:"N|end" help:"Begin at this position: an offset for one stream, or else a position that --json printed for the same selector. With end, begin after the last record."`
	Since         *string             `xor:"start" placeholder:"TIME" help:"Begin at a time such as 2026-01-02T15:04:05Z, or a duration such as 10m before the present."`
	DataID        uint64              `name:"data-id" xor:"identity" placeholder:"N" help:"The data_id that --json printed with the position. Fail if the broker's data was restored or replaced since."`
	FailOnRemoved bool                `name:"fail-on-removed" xor:"removed" help:"Without a position too, fail if the first records were removed."`
	SkipRemoved   bool                `name:"skip-removed" xor:"removed" help:"Skip records that were removed before they were read, instead of failing."`
	Limit         uint                `placeholder:"N" help:"At most N records (default 0: no limit)."`
	Types         []string            `name:"type" sep:"none" placeholder:"T" help:"Only records of this type; may be given several times."`
	Follow        bool                `help:"Wait for further records. None is missed or repeated, even across broker restarts."`
	Output        payload.OutputFlags `embed:""`
}

// Help is the long help text.
func (*readCmd) Help() string {
	return `Each body is printed unchanged, followed by a newline. Control characters are escaped only on a terminal. --json adds the route, offset,
time, type, headers, metadata, and the cursor from which to resume after the record. The cursor contains the position and data_id, which
are printed too.

Without a position, the command begins with the records that exist. Otherwise it prints every record after its position, or
exits with 1: when retention or a delete has removed one, when the position is beyond the end, and when the broker's data is
restored or replaced. A number in --from cannot show a restore once the stream has grown past it, so store the cursor.
Standard error counts the removed records that are skipped.`
}

// startArg is a position, or the word "end".
type startArg struct {
	position uint64
	end      bool
}

// Decode is part of kong.MapperValue.
func (s *startArg) Decode(ctx *kong.DecodeContext) error {
	s.end = strings.EqualFold(ctx.Scan.Peek().String(), "end")
	if s.end {
		ctx.Scan.Pop()
		return nil
	}
	return input.NumberFlag(ctx, reflect.ValueOf(&s.position).Elem())
}

// options checks the arguments and returns what to read.
func (c *readCmd) options() (*fitz.ReadOptions, error) {
	if err := arg.CheckSelector(&route.Stream, c.Selector); err != nil {
		return nil, err
	}
	o := &fitz.ReadOptions{
		Cursor: c.Cursor, From: c.From.position, DataID: c.DataID, Types: c.Types,
		FailOnRemoved: c.FailOnRemoved, SkipRemoved: c.SkipRemoved,
	}
	if c.Since == nil {
		return o, nil
	}
	var ok bool
	if o.Since, ok = parseSince(*c.Since); !ok {
		return nil, cli.Usage("--since: %q is neither a time such as 2026-01-02T15:04:05Z nor a duration such as 10m", *c.Since)
	}
	return o, nil
}

// parseSince reads a time, or a duration before the present.
func parseSince(text string) (since time.Time, ok bool) {
	if since, err := time.Parse(time.RFC3339, text); err == nil {
		return since, true
	}
	ago, err := input.Duration(text)
	return time.Now().Add(-ago), err == nil && ago >= 0
}

// Run prints records.
func (c *readCmd) Run(a *cli.App) error {
	options, err := c.options()
	if err != nil {
		return err
	}
	a.ClientOptions = []fitz.Option{fitz.WithLogger(slog.New(removalNotes{a.SDKLog(), a, c.Selector}))}
	show := func(ctx context.Context, client *fitz.Client) error { return c.show(ctx, a, client.Stream(), options) }
	if c.Follow {
		return a.RunFollow(c.Limit, show)
	}
	return a.RunRead(show)
}

func (c *readCmd) show(ctx context.Context, a *cli.App, streams *fitz.StreamClient, o *fitz.ReadOptions) error {
	if c.From.end { // located here, so that a script can wait for the line before it appends
		at, err := streams.Locate(ctx, c.Selector, nil)
		if err != nil {
			return err
		}
		o.From = at.Position
		if o.DataID == 0 {
			o.DataID = at.DataID
		}
		a.Note("reading %s from position %d", c.Selector, at.Position)
	}
	open := streams.Read
	if c.Follow {
		open = streams.Follow
	}
	reader, p := open(c.Selector, o), payload.NewPrinter(a, c.Output)
	err := output.UpTo(c.Limit, reader.All(ctx), func(r fitz.StreamRecord) error { return printRecord(p, r, reader.DataID()) })
	if errors.Is(err, fitz.ErrStreamLogReplaced) {
		return fmt.Errorf("position %d is not valid in the broker's current data, so choose a new start with --from: %w",
			reader.Position(), err)
	}
	if errors.Is(err, fitz.ErrStreamRecordsRemoved) {
		return fmt.Errorf("%w (--skip-removed continues with the records that exist)", err)
	}
	return err
}

// removalNotes is a log handler that tells the user about removed records. Unlike an event hook, it is called before the
// reader ends. It passes other warnings on, such as that of a rejected JWT.
type removalNotes struct {
	slog.Handler
	app      *cli.App
	selector string
}

// Handle is part of slog.Handler.
func (n removalNotes) Handle(ctx context.Context, r slog.Record) error {
	if r.Message != fitz.EventStreamRecordsRemoved {
		return n.Handler.Handle(ctx, r)
	}
	for attr := range r.Attrs {
		if attr.Key == "count" {
			n.app.Note("skipped %s of %s that retention or a delete had removed",
				display.Counted(attr.Value.Uint64(), "record"), n.selector)
		}
	}
	return nil
}
