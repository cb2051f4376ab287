package stream

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

type appendCmd struct {
	Route  string            `arg:"" help:"stream://realm/area/resource"`
	Bodies payload.BodyFlags `embed:""`
	Type   string            `placeholder:"T" help:"Type of the records, which readers can filter on."`
	Header []arg.Bytes       `sep:"none" placeholder:"NAME=VALUE" help:"A header of the records. Repeat the flag for several."`
	Expect *uint64           `placeholder:"N" help:"Fail unless N is the next offset of the stream, or if another writer appends between the lines."`
}

// Help is the long help text.
func (*appendCmd) Help() string {
	return `The exit code is 0 when the records are on the broker's disk. --json prints the first offset and the count of each commit.

` + payload.LinesHelp + ` Lines that arrive together share a commit. Each is stored once and in order, even if the broker is killed: after
a disconnect the command reads back what was stored. Without read permission, this holds only if it is the only writer.`
}

// Run appends records.
func (c *appendCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Stream, c.Route); err != nil {
		return err
	}
	if len(c.Type) > bounds.StreamDiscriminatorBytesMax {
		return cli.Usage("--type: at most %d bytes fit", bounds.StreamDiscriminatorBytesMax)
	}
	headers, err := arg.ParseHeaders(c.Header)
	if err != nil {
		return err
	}
	return c.Bodies.Store(a, c.Route, func(client *fitz.Client, attachment *fitz.Attachment) payload.LineStore {
		w := &appender{App: a, appendCmd: c, streams: client.Stream(), headers: headers, most: bounds.StreamBatchEventsMax}
		if attachment != nil {
			return w.attached(client, *attachment)
		}
		if !c.Bodies.Lines && c.Expect == nil {
			return w.anywhere
		}
		if c.Expect != nil {
			w.next, w.placed = *c.Expect, true
		}
		return w.once
	})
}

// appender appends bodies to one stream.
type appender struct {
	*cli.App
	*appendCmd
	streams *fitz.StreamClient
	headers map[string]string
	most    int    // records of a commit
	next    uint64 // offset at which the next commit is expected
	placed  bool   // next is known
}

func (w *appender) entries(bodies [][]byte) []fitz.StreamEntry {
	entries := make([]fitz.StreamEntry, min(len(bodies), w.most))
	for i := range entries {
		entries[i] = fitz.StreamEntry{Body: bodies[i], Type: w.Type, Headers: w.headers}
	}
	return entries
}

// stored reports a commit.
func (w *appender) stored(first uint64, count int) (int, error) {
	w.next = first + uint64(count)
	return count, w.PrintDone(map[string]any{"route": w.Route, "offset": first, "count": count})
}

// anywhere is a payload.LineStore that appends wherever the stream ends, and so must not be repeated.
func (w *appender) anywhere(ctx context.Context, bodies [][]byte, _ bool) (int, error) {
	entries := w.entries(bodies)
	first, err := w.streams.Append(ctx, w.Route, nil, entries...)
	if err != nil {
		return 0, err
	}
	return w.stored(first, len(entries))
}

// attached returns a payload.LineStore for one record with an attachment. Only a commit takes that together with --expect.
func (w *appender) attached(client *fitz.Client, attachment fitz.Attachment) payload.LineStore {
	return func(ctx context.Context, bodies [][]byte, _ bool) (int, error) {
		commit := new(fitz.Commit).Append(w.Route, w.entries(bodies)[0], &fitz.CommitAppendOptions{ExpectedOffset: w.Expect})
		offsets, err := client.Commit(ctx, commit.Attach(attachment))
		if err != nil {
			return 0, err
		}
		return w.stored(offsets[0], 1)
	}
}

// once is a payload.LineStore that appends at an offset, so that a repetition cannot store a record again.
func (w *appender) once(ctx context.Context, bodies [][]byte, unsure bool) (_ int, err error) {
	if !w.placed {
		if w.next, err = w.end(ctx); err != nil {
			return 0, err
		}
		w.placed = true
	}
	entries := w.entries(bodies)
	_, err = w.streams.Writer(w.Route, w.next, nil).Append(ctx, entries...)
	switch code := fitz.CodeOf(err); {
	case err == nil:
		return w.stored(w.next, len(entries))
	case code == fitz.CodeStreamConcurrencyConflict:
		return w.conflict(ctx, entries, unsure, err)
	case len(entries) > 1 && (code == fitz.CodeStreamRecordTooLarge || code == fitz.CodeConfigInvalid):
		w.most = len(entries) / 2 // the bounds of a commit are settings of the broker, which a writer cannot ask for
		return 0, nil
	}
	return 0, err
}

// conflict finds out why the stream does not end where it did: an earlier attempt has stored the entries, or there is another writer.
func (w *appender) conflict(ctx context.Context, entries []fitz.StreamEntry, unsure bool, conflict error) (int, error) {
	if w.Expect != nil && !unsure {
		return 0, conflict
	}
	end, err := w.end(ctx)
	if err != nil {
		return 0, err
	}
	if end < w.next {
		return 0, fmt.Errorf("the stream has lost records, as after a restore or with storage in memory: %w", conflict)
	}
	if unsure {
		if there, err := w.holds(ctx, entries, end); err != nil {
			return 0, err
		} else if there {
			return w.stored(w.next, len(entries))
		}
	}
	if w.Expect != nil {
		return 0, conflict
	}
	w.next = end
	return 0, nil
}

// end returns the next offset of the stream. Its commit has no records, so that its failure leaves nothing open.
func (w *appender) end(ctx context.Context) (uint64, error) {
	end, err := w.streams.Append(ctx, w.Route, nil)
	if e := (*fitz.Error)(nil); errors.As(err, &e) {
		certain := *e
		certain.Outcome = fitz.OutcomeRejected
		return 0, &certain
	}
	return end, err
}

// holds reports whether the entries are at the expected offset of a stream with that end.
func (w *appender) holds(ctx context.Context, entries []fitz.StreamEntry, end uint64) (bool, error) {
	behind := w.next + uint64(len(entries))
	if end < behind {
		return false, nil
	}
	same, offset := true, w.next
	reader := w.streams.Read(w.Route, &fitz.ReadOptions{From: w.next, FailOnRemoved: true})
	err := output.UpTo(uint(len(entries)), reader.All(ctx), func(r fitz.StreamRecord) error {
		if r.Offset == offset {
			same = same && bytes.Equal(r.Body, entries[offset-w.next].Body)
			offset++
		}
		return nil
	})
	switch {
	case errors.Is(err, fitz.ErrStreamUnauthorized) && end == behind:
		return true, nil
	case err == nil && offset != behind, errors.Is(err, fitz.ErrStreamRecordsRemoved):
		err = errors.New("records were removed before it was known whether they are these lines")
	}
	return same, err
}

// printRecord prints a record. dataID is the identity that its position belongs to, or 0 if that is not known.
func printRecord(p *payload.Printer, r fitz.StreamRecord, dataID uint64) error {
	object := map[string]any{"route": r.Route, "offset": r.Offset, "position": r.Position, "created_at": r.CreatedAt.Format(output.MilliTime)}
	if dataID != 0 {
		object["data_id"], object["cursor"] = dataID, r.Cursor()
	}
	if r.Type != "" {
		object["type"] = r.Type
	}
	if len(r.Headers) > 0 {
		object["headers"] = r.Headers
	}
	if len(r.Metadata) > 0 {
		payload.WithBytes(object, "metadata", r.Metadata)
	}
	return p.Show(payload.WithAttachment(object, r.Attachment), "body", "", r.Body)
}

func noRecord(route string) error {
	return &fitz.Error{Code: fitz.CodeStreamResourceNotFound, Text: route + " has no record"}
}

type lastCmd struct {
	Route  string                   `arg:"" help:"stream://realm/area/resource"`
	Target payload.AttachmentTarget `embed:""`
	Output payload.OutputFlags      `embed:""`
}

// Help is the long help text.
func (*lastCmd) Help() string { return "The exit code is 1 when the stream has no record." }

// Run prints one record.
func (c *lastCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Stream, c.Route); err != nil {
		return err
	}
	p, err := c.Target.Prepare(a, c.Output)
	if err != nil {
		return err
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		record, found, err := client.Stream().Last(ctx, c.Route)
		if err != nil || !found {
			return cmp.Or(err, noRecord(c.Route))
		}
		if err := c.Target.SaveOf(ctx, a, client, "record", record.Attachment); err != nil {
			return err
		}
		return printRecord(p, record, 0)
	})
}

type infoCmd struct {
	Route string `arg:"" help:"stream://realm/area/resource"`
}

// Help is the long help text.
func (*infoCmd) Help() string {
	return "The records from the first offset up to the next one are kept. The exit code is 1 when the stream never had a record."
}

// Run describes one stream.
func (c *infoCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Stream, c.Route); err != nil {
		return err
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		info, err := client.Stream().Info(ctx, c.Route)
		if err != nil || info.Next == 0 {
			return cmp.Or(err, noRecord(c.Route))
		}
		object := map[string]any{"route": c.Route, "first": info.First, "next": info.Next, "area_next": info.AreaNext, "realm_next": info.RealmNext}
		line := fmt.Sprintf("%s  %s, first offset %d, next %d", display.Text(c.Route), display.Counted(info.Next-info.First, "record"), info.First, info.Next)
		if info.MaxAge > 0 {
			object["max_age_seconds"] = info.MaxAge.Seconds()
			line += ", kept for " + display.Age(info.MaxAge.Seconds())
		}
		return a.PrintEither(object, line)
	})
}

type lsCmd struct {
	Selector  string         `arg:"" optional:"" default:"stream://**" help:"stream://realm/area/resource, where * matches one segment and ** the rest."`
	Retention bool           `help:"List the limits that were set with \"fitz stream retention\" instead, also those of streams without records."`
	Admin     cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*lsCmd) Help() string {
	return "OLDEST is the age of the first record that is kept. The command uses the admin interface."
}

// Run lists streams.
func (c *lsCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.Stream, c.Selector); err != nil {
		return err
	}
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		if c.Retention {
			return c.listRetention(ctx, a, k)
		}
		t := output.NewTable(a, "ROUTE", "FIRST", "NEXT", "SIZE", "OLDEST")
		return t.End(cli.AdminListing(ctx, k, settings.AdminPathStreams, cli.QueryOf("selector", c.Selector), func(s adminapi.Stream) error {
			return t.Add(s, s.Route, s.First, s.Next, display.Size(s.Bytes), display.Age(s.OldestSeconds))
		}))
	})
}

type dropCmd struct {
	Selector string           `arg:"" help:"stream://realm/area/resource, where * matches one segment and ** the rest."`
	Before   string           `required:"" placeholder:"N|TIME" help:"Remove records before this position (as for read --from with the same selector), or older than a time such as 2026-01-02T15:04:05Z."`
	Confirm  cli.Confirmation `embed:""`
	Admin    cli.AdminFlags   `embed:""`
}

// Help is the long help text.
func (*dropCmd) Help() string { return "The other records keep their offsets. " + cli.AdminTokenHelp }

// Run removes records.
func (c *dropCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.Stream, c.Selector); err != nil {
		return err
	}
	if _, err := strconv.ParseUint(c.Before, 10, 64); err != nil {
		if _, err := time.Parse(time.RFC3339, c.Before); err != nil {
			return cli.Usage("--before: %q is neither an offset nor a time such as 2026-01-02T15:04:05Z", c.Before)
		}
	}
	query := cli.QueryOf("selector", c.Selector)
	query.Set("before", c.Before)
	query.Set("dry_run", strconv.FormatBool(!c.Confirm.Yes))
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		changed, err := k.Change(ctx, settings.AdminPathStreamDrop, query)
		if err != nil {
			return err
		}
		return a.PrintRemoval(c.Confirm.Yes, changed.Count, "record", c.Selector)
	})
}

type deleteCmd struct {
	Route   string           `arg:"" help:"stream://realm/area/resource"`
	Confirm cli.Confirmation `embed:""`
}

// Help is the long help text.
func (*deleteCmd) Help() string {
	return "It needs a grant that ends in #*. An unknown stream counts as deleted. A stream that is created again continues at its old offset."
}

// Run deletes one stream.
func (c *deleteCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Stream, c.Route); err != nil {
		return err
	}
	if !c.Confirm.Yes {
		return a.RunRead(a.Removing(func(ctx context.Context, client *fitz.Client) error {
			info, err := client.Stream().Info(ctx, c.Route)
			if err != nil {
				return err
			}
			return a.PrintRemoval(false, info.Next-info.First, "record", c.Route)
		}))
	}
	return a.RunChange(a.Removing(func(ctx context.Context, client *fitz.Client) error {
		if err := client.Stream().Delete(ctx, c.Route, nil); err != nil {
			return err
		}
		object := a.WithFamily(map[string]any{"route": c.Route, "removed": true})
		return a.PrintEither(object, "deleted "+display.Text(c.Route)+" "+a.InFamily())
	}))
}
