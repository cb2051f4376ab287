package main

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
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

type appendCmd struct {
	Route  string     `arg:"" help:"stream://realm/area/resource"`
	Bodies bodies     `embed:""`
	Type   string     `placeholder:"T" help:"Type of the records, which readers can filter on."`
	Header []bytesArg `sep:"none" placeholder:"NAME=VALUE" help:"A header of the records. Repeat the flag for several."`
	Expect *uint64    `placeholder:"N" help:"Fail unless N is the next offset of the stream, or if another writer appends between the lines."`
}

// Help is the long help text.
func (*appendCmd) Help() string {
	return `The exit code is 0 when the records are on the broker's disk. --json prints the first offset and the count of each commit.

` + linesHelp + ` Lines that arrive together share a commit. Each is stored once and in order, even if the broker is killed: after
a disconnect the command reads back what was stored. Without read permission, this holds only if it is the only writer.`
}

// Run appends records.
func (c *appendCmd) Run(a *app) error {
	if err := checkRoute(&route.Stream, c.Route); err != nil {
		return err
	}
	if len(c.Type) > bounds.StreamDiscriminatorBytesMax {
		return usage("--type: at most %d bytes fit", bounds.StreamDiscriminatorBytesMax)
	}
	headers, err := parseHeaders(c.Header)
	if err != nil {
		return err
	}
	return c.Bodies.store(a, c.Route, func(client *fitz.Client, attachment *fitz.Attachment) lineStore {
		w := &appender{app: a, appendCmd: c, streams: client.Stream(), headers: headers, most: bounds.StreamBatchEventsMax}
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
	*app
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
	return count, w.done(map[string]any{"route": w.Route, "offset": first, "count": count})
}

// anywhere is a lineStore that appends wherever the stream ends, and so must not be repeated.
func (w *appender) anywhere(ctx context.Context, bodies [][]byte, _ bool) (int, error) {
	entries := w.entries(bodies)
	first, err := w.streams.Append(ctx, w.Route, nil, entries...)
	if err != nil {
		return 0, err
	}
	return w.stored(first, len(entries))
}

// attached returns a lineStore for one record with an attachment. Only a commit takes that together with --expect.
func (w *appender) attached(client *fitz.Client, attachment fitz.Attachment) lineStore {
	return func(ctx context.Context, bodies [][]byte, _ bool) (int, error) {
		commit := new(fitz.Commit).Append(w.Route, w.entries(bodies)[0], &fitz.CommitAppendOptions{ExpectedOffset: w.Expect})
		offsets, err := client.Commit(ctx, commit.Attach(attachment))
		if err != nil {
			return 0, err
		}
		return w.stored(offsets[0], 1)
	}
}

// once is a lineStore that appends at an offset, so that a repetition cannot store a record again.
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
	err := upTo(uint(len(entries)), reader.All(ctx), func(r fitz.StreamRecord) error {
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

// milliTime is RFC 3339 as the broker writes it.
const milliTime = "2006-01-02T15:04:05.000Z07:00"

// record prints a record. dataID is the identity that its position belongs to, or 0 if that is not known.
func (p *printer) record(r fitz.StreamRecord, dataID uint64) error {
	object := map[string]any{"route": r.Route, "offset": r.Offset, "position": r.Position, "created_at": r.CreatedAt.Format(milliTime)}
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
		withBytes(object, "metadata", r.Metadata)
	}
	return p.show(withAttachment(object, r.Attachment), "body", "", r.Body)
}

func noRecord(route string) error {
	return &fitz.Error{Code: fitz.CodeStreamResourceNotFound, Text: route + " has no record"}
}

type lastCmd struct {
	Route  string           `arg:"" help:"stream://realm/area/resource"`
	Target attachmentTarget `embed:""`
	Output output           `embed:""`
}

// Help is the long help text.
func (*lastCmd) Help() string { return "The exit code is 1 when the stream has no record." }

// Run prints one record.
func (c *lastCmd) Run(a *app) error {
	if err := checkRoute(&route.Stream, c.Route); err != nil {
		return err
	}
	p, err := c.Target.prepare(a, c.Output)
	if err != nil {
		return err
	}
	return a.read(func(ctx context.Context, client *fitz.Client) error {
		record, found, err := client.Stream().Last(ctx, c.Route)
		if err != nil || !found {
			return cmp.Or(err, noRecord(c.Route))
		}
		if err := c.Target.saveOf(ctx, a, client, "record", record.Attachment); err != nil {
			return err
		}
		return p.record(record, 0)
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
func (c *infoCmd) Run(a *app) error {
	if err := checkRoute(&route.Stream, c.Route); err != nil {
		return err
	}
	return a.read(func(ctx context.Context, client *fitz.Client) error {
		info, err := client.Stream().Info(ctx, c.Route)
		if err != nil || info.Next == 0 {
			return cmp.Or(err, noRecord(c.Route))
		}
		object := map[string]any{"route": c.Route, "first": info.First, "next": info.Next, "area_next": info.AreaNext, "realm_next": info.RealmNext}
		line := fmt.Sprintf("%s  %s, first offset %d, next %d", display.Text(c.Route), counted(info.Next-info.First, "record"), info.First, info.Next)
		if info.MaxAge > 0 {
			object["max_age_seconds"] = info.MaxAge.Seconds()
			line += ", kept for " + display.Age(info.MaxAge.Seconds())
		}
		return a.printEither(object, line)
	})
}

type streamLsCmd struct {
	Selector  string `arg:"" optional:"" default:"stream://**" help:"stream://realm/area/resource, where * matches one segment and ** the rest."`
	Retention bool   `help:"List the limits that were set with \"fitz stream retention\" instead, also those of streams without records."`
	Admin     admin  `embed:""`
}

// Help is the long help text.
func (*streamLsCmd) Help() string {
	return "OLDEST is the age of the first record that is kept. The command uses the admin interface."
}

// Run lists streams.
func (c *streamLsCmd) Run(a *app) error {
	if err := checkSelector(&route.Stream, c.Selector); err != nil {
		return err
	}
	return c.Admin.run(a, func(ctx context.Context, k *asker) error {
		if c.Retention {
			return c.listRetention(ctx, a, k)
		}
		t := a.table("ROUTE", "FIRST", "NEXT", "SIZE", "OLDEST")
		return t.end(listing(ctx, k, settings.AdminPathStreams, queryOf("selector", c.Selector), func(s adminapi.Stream) error {
			return t.add(s, s.Route, s.First, s.Next, display.Size(s.Bytes), display.Age(s.OldestSeconds))
		}))
	})
}

type streamDropCmd struct {
	Selector string       `arg:"" help:"stream://realm/area/resource, where * matches one segment and ** the rest."`
	Before   string       `required:"" placeholder:"N|TIME" help:"Remove records before this position (as for read --from with the same selector), or older than a time such as 2026-01-02T15:04:05Z."`
	Confirm  confirmation `embed:""`
	Admin    admin        `embed:""`
}

// Help is the long help text.
func (*streamDropCmd) Help() string { return "The other records keep their offsets. " + needsToken }

// Run removes records.
func (c *streamDropCmd) Run(a *app) error {
	if err := checkSelector(&route.Stream, c.Selector); err != nil {
		return err
	}
	if _, err := strconv.ParseUint(c.Before, 10, 64); err != nil {
		if _, err := time.Parse(time.RFC3339, c.Before); err != nil {
			return usage("--before: %q is neither an offset nor a time such as 2026-01-02T15:04:05Z", c.Before)
		}
	}
	query := queryOf("selector", c.Selector)
	query.Set("before", c.Before)
	query.Set("dry_run", strconv.FormatBool(!c.Confirm.Yes))
	return c.Admin.run(a, func(ctx context.Context, k *asker) error {
		changed, err := k.change(ctx, settings.AdminPathStreamDrop, query)
		if err != nil {
			return err
		}
		return a.showRemoval(c.Confirm.Yes, changed.Count, "record", c.Selector)
	})
}

type streamDeleteCmd struct {
	Route   string       `arg:"" help:"stream://realm/area/resource"`
	Confirm confirmation `embed:""`
}

// Help is the long help text.
func (*streamDeleteCmd) Help() string {
	return "It needs a grant that ends in #*. An unknown stream counts as deleted. A stream that is created again continues at its old offset."
}

// Run deletes one stream.
func (c *streamDeleteCmd) Run(a *app) error {
	if err := checkRoute(&route.Stream, c.Route); err != nil {
		return err
	}
	if !c.Confirm.Yes {
		return a.read(a.removing(func(ctx context.Context, client *fitz.Client) error {
			info, err := client.Stream().Info(ctx, c.Route)
			if err != nil {
				return err
			}
			return a.showRemoval(false, info.Next-info.First, "record", c.Route)
		}))
	}
	return a.change(a.removing(func(ctx context.Context, client *fitz.Client) error {
		if err := client.Stream().Delete(ctx, c.Route, nil); err != nil {
			return err
		}
		object := a.withFamily(map[string]any{"route": c.Route, "removed": true})
		return a.printEither(object, "deleted "+display.Text(c.Route)+" "+a.inFamily())
	}))
}
