package fitz

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/cursor"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// StreamRecord is a record that was read.
type StreamRecord struct {
	Route                   string
	Offset                  uint64  // in its log
	AreaOffset, RealmOffset uint64  // among the logs of its area, and of its realm
	GlobalOffset            *uint64 // among all logs; nil unless the realm of the selector is a wildcard
	Position                uint64  // where a read of the same selector continues after this record
	Body, Metadata          []byte
	CreatedAt               time.Time   // wall clock of the broker at the commit
	Attachment              *Attachment // nil unless the record has one

	// Type and Headers are those of the record's entry. They are empty if it had none.
	Type    string
	Headers map[string]string

	selector string        // of the reader that yielded it
	place    cursor.Cursor // of that reader after it
}

// Cursor returns the string to store once the record is processed. As ReadOptions.Cursor of the same selector, it
// continues after this record. The cursor of a record from Last is its Position alone, which cannot detect a restore.
func (r StreamRecord) Cursor() string { return r.place.Text(r.selector) }

// axis is the offsets by which a selector is read. It is the number of segments in front of the first wildcard.
type axis int

const (
	global axis = iota
	inRealm
	inArea
	inResource
)

// wholeRecord returns a record as programs see it, after fetching a large body.
func (c *engine) wholeRecord(ctx context.Context, e wire.StreamFetchedRecord, on axis, files payloads) (StreamRecord, error) {
	body, err := c.storedBody(ctx, e.ConcreteRoute, e.Body, files)
	if err != nil {
		return StreamRecord{}, err
	}
	record := StreamRecord{
		Route: e.ConcreteRoute, Offset: e.ResourceOffset, AreaOffset: e.AreaOffset, RealmOffset: e.RealmOffset,
		Position: on.after(&e), Body: body, Metadata: e.Metadata, CreatedAt: decodeInstant(e.CreatedAt).UTC(),
		Attachment: files.attachment, Type: e.Discriminator, Headers: mapHeaders(e.Headers),
	}
	record.place.Position = record.Position
	if e.HasGlobalOffset {
		offset := e.GlobalOffset
		record.GlobalOffset = &offset
	}
	return record, nil
}

// after returns the position after a record.
func (on axis) after(e *wire.StreamFetchedRecord) uint64 {
	return [...]uint64{e.GlobalOffset, e.RealmOffset, e.AreaOffset, e.ResourceOffset}[on] + 1
}

// check reports options that contradict each other.
func (o *ReadOptions) check() error {
	starts := 0
	for _, given := range []bool{o.Cursor != "", o.From > 0, o.FromEnd, !o.Since.IsZero()} {
		if given {
			starts++
		}
	}
	switch {
	case starts > 1:
		return errors.New("only one of Cursor, From, FromEnd and Since can say where to start")
	case o.Cursor != "" && o.DataID != 0:
		return errors.New("a Cursor contains the data's ID, so it cannot be combined with DataID")
	case o.FailOnRemoved && o.SkipRemoved:
		return errors.New("FailOnRemoved and SkipRemoved exclude each other")
	}
	return nil
}

// filter returns the conditions as the broker takes them, or nothing when there are none.
func (o *ReadOptions) filter() ([]byte, error) {
	var all wire.StreamConditions
	if len(o.Types) > 0 {
		anyOf := wire.StreamCondition{Kind: wire.StreamConditionKindAnyOf}
		for _, text := range o.Types {
			anyOf.AnyOf.Choices = append(anyOf.AnyOf.Choices, wire.StreamChoice{Text: text})
		}
		all.Clauses = append(all.Clauses, anyOf)
	}
	for _, text := range o.ExceptTypes {
		all.Clauses = append(all.Clauses, wire.StreamCondition{
			Kind: wire.StreamConditionKindDifferent, Different: wire.StreamConditionDifferent{Text: text},
		})
	}
	if o.TypePrefix != "" {
		all.Clauses = append(all.Clauses, wire.StreamCondition{
			Kind: wire.StreamConditionKindStartsWith, StartsWith: wire.StreamConditionStartsWith{Text: o.TypePrefix},
		})
	}
	if len(all.Clauses) == 0 {
		return nil, nil
	}
	return all.AppendValue(nil)
}

// StreamReader reads the logs of a selector in one order. It runs one loop at a time.
type StreamReader struct {
	engine   *engine
	follow   bool
	axis     axis
	request  wire.StreamFetchRequest   // without a place
	err      error                     // of selector and options
	start    *wire.StreamLocateRequest // nil once the position is known
	place    readerPlace
	removals removals
}

// Read returns a reader that ends after the last record of the logs that match a selector such as
// stream://acme/orders/*. Nothing is sent before its loop; an invalid selector or option is yielded there as
// config.invalid.
func (s *StreamClient) Read(selector string, o *ReadOptions) *StreamReader {
	options, bad := o.complete()
	o = &options
	parsed, err := route.Stream.ParseSelector(selector)
	filter, other := o.filter()
	r := &StreamReader{engine: s.engine, axis: axis(parsed.Prefix()), request: wire.StreamFetchRequest{
		Selector: selector, Limit: uint32(cmp.Or(o.PageSize, bounds.StreamReadItemsMax)),
		Filter: filter, HasFilter: filter != nil,
	}, removals: removals{engine: s.engine, selector: selector}}
	if err = cmp.Or(err, bad, o.check(), other, r.place.begin(selector, o)); err != nil {
		r.err = in(sdk.OpStreamRead, selector, invalid(err))
	}
	if o.FromEnd || !o.Since.IsZero() {
		r.start = &wire.StreamLocateRequest{Selector: selector, Since: uint64(max(o.Since.UnixMilli(), 0)), HasSince: !o.FromEnd}
	}
	return r
}

// Follow is Read with a reader that waits for further records. It misses and repeats none, also over reconnects and
// restarts of the broker, and ends only with an error, such as those that ReadOptions describes.
func (s *StreamClient) Follow(selector string, o *ReadOptions) *StreamReader {
	r := s.Read(selector, o)
	r.follow, r.request.Wait = true, bounds.StreamFetchWaitMsMax
	return r
}

// Cursor returns the string to store for ReadOptions.Cursor of the same selector. It holds the reader's Position and
// DataID. It may be called from any goroutine.
func (r *StreamReader) Cursor() string { return r.place.text(r.request.Selector) }

// Position returns where the reader continues: after the last record that it has yielded, and after any that it has
// skipped since. It stays valid as ReadOptions.From of the same selector for as long as DataID is the same. It may be
// called from any goroutine.
func (r *StreamReader) Position() uint64 { return r.place.current().Position }

// DataID returns the identity of the broker's data, which a restore changes, or 0 before the first reply. It may be
// called from any goroutine.
func (r *StreamReader) DataID() uint64 { return r.place.current().DataID }

// All yields the records from the position on. An error is yielded once, last.
func (r *StreamReader) All(ctx context.Context) iter.Seq2[StreamRecord, error] {
	return sequence(func(yield func(StreamRecord) bool) error { return r.run(ctx, yield) })
}

var fetchOperation = sdk.StreamFetchOperation.Named(sdk.OpStreamRead)

// run yields page after page: up to the end of the scope, or for a follower without end (S-61, S-62).
func (r *StreamReader) run(ctx context.Context, yield func(StreamRecord) bool) error {
	if r.err != nil {
		return r.err
	}
	if _, _, err := r.engine.usable(); err != nil {
		return in(sdk.OpStreamRead, r.request.Selector, err)
	}
	if r.follow {
		ctx = inBackground(ctx)
	}
	if r.start != nil {
		if err := r.attempt(ctx, func() error { return r.locate(ctx) }); err != nil {
			return err
		}
	}
	defer r.removals.flush()
	request := r.request
	for {
		var page wire.StreamFetchReply
		if err := r.attempt(ctx, func() error { return r.fetch(ctx, request, &page) }); err != nil {
			return err
		}
		r.removals.add(page.Removed)
		switch yielded, more, err := r.yieldPage(ctx, &page, yield); {
		case yielded > 0 && CodeOf(err) == sdk.CodeAttachmentNotFound: // retention has overtaken a slow loop
			continue
		case err != nil || !more:
			return err
		}
		r.place.passTo(page.Next)
		if r.follow {
			continue
		}
		if !hasMore(&request, &page) {
			return nil
		}
		if r.axis == global && !request.HasUntil {
			request.Until, request.HasUntil = page.End, true
		}
	}
}

// yieldPage yields the records of a page, and fetches each large body when the loop reaches it.
func (r *StreamReader) yieldPage(
	ctx context.Context, page *wire.StreamFetchReply, yield func(StreamRecord) bool,
) (yielded int, more bool, err error) {
	for i, fetched := range page.Records {
		var record StreamRecord
		err := r.attempt(ctx, func() (err error) {
			record, err = r.engine.wholeRecord(ctx, fetched, r.axis, payloadsOf(page.Files, i))
			return err
		})
		if err != nil {
			return i, false, err
		}
		record.selector, record.place = r.request.Selector, r.place.passRecord(record.Position, r.axis)
		if !yield(record) {
			return i + 1, false, nil
		}
	}
	return len(page.Records), true, nil
}

// attempt calls ask, for a follower again after every transient error. A follower ends with its client as a
// subscription does.
func (r *StreamReader) attempt(ctx context.Context, ask func() error) error {
	if !r.follow {
		return ask()
	}
	_, err := persist(ctx, r.engine, func() (struct{}, error) { return struct{}{}, ask() })
	if CodeOf(err) == sdk.CodeConnClosed {
		return r.engine.lostToClose(r.request.Selector)
	}
	return err
}

// locate asks where the reader starts.
func (r *StreamReader) locate(ctx context.Context) error {
	var at wire.StreamLocateReply
	if err := r.engine.ask(ctx, &sdk.StreamLocateOperation, r.start.Selector, r.start, &at); err != nil {
		return err
	}
	r.start = nil
	r.place.located(&at)
	return nil
}

// fetch asks for the page at the reader's position.
func (r *StreamReader) fetch(ctx context.Context, request wire.StreamFetchRequest, page *wire.StreamFetchReply) error {
	r.place.fill(&request)
	received := r.engine.counted(0)
	ctx, done := r.engine.beginMoving(ctx, fetchOperation, request.Selector, received)
	err := r.engine.exchange(ctx, fetchOperation, request.Selector, &request, page, sdk.Time(request.Wait, 1))
	if received != nil && err == nil {
		received.count = len(page.Records)
	}
	done(err)
	if err != nil {
		return err
	}
	if !r.advances(&request, page) {
		return in(sdk.OpStreamRead, request.Selector, violation("the page cursor does not advance", nil))
	}
	r.place.fetched(page)
	return nil
}

// advances reports whether a page is in order, and leads on if more remains.
func (r *StreamReader) advances(request *wire.StreamFetchRequest, page *wire.StreamFetchReply) bool {
	at := request.Position
	for i := range page.Records {
		next := r.axis.after(&page.Records[i])
		if next <= at {
			return false
		}
		at = next
	}
	return page.Next >= at && (page.Next > request.Position || !hasMore(request, page))
}

func hasMore(request *wire.StreamFetchRequest, page *wire.StreamFetchReply) bool {
	return page.Next < page.End && (!request.HasUntil || page.Next < request.Until)
}
