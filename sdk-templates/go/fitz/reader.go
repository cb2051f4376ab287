package fitz

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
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
	Position                uint64  // from which a read of the same selector goes on behind this record
	Body, Metadata          []byte
	CreatedAt               time.Time // wall clock of the broker at the commit
}

// axis is the offsets by which a selector is read. It is the number of segments in front of the first wildcard.
type axis int

const (
	global axis = iota
	inRealm
	inArea
	inResource
)

func streamRecord(route string, e wire.StreamGlobalEntry, on axis) StreamRecord {
	record := StreamRecord{
		Route: route, Offset: e.ResourceOffset, AreaOffset: e.AreaOffset, RealmOffset: e.RealmOffset,
		Position: [...]uint64{e.GlobalOffset, e.RealmOffset, e.AreaOffset, e.ResourceOffset}[on] + 1,
		Body:     e.Body, Metadata: e.Metadata, CreatedAt: time.UnixMilli(int64(e.CreatedAt)).UTC(),
	}
	if offset := e.GlobalOffset; e.HasGlobalOffset {
		record.GlobalOffset = &offset
	}
	return record
}

// widen returns a record in the layout of the global scope, which has every field.
func widen(e wire.StreamEntry) wire.StreamGlobalEntry {
	return wire.StreamGlobalEntry{
		ResourceOffset: e.ResourceOffset, AreaOffset: e.AreaOffset, RealmOffset: e.RealmOffset,
		Body: e.Body, Metadata: e.Metadata, CreatedAt: e.CreatedAt,
	}
}

// ReadOptions says which records to read. Nil and zero fields mean all. Every condition on the type must hold.
type ReadOptions struct {
	From        uint64   // a position of the same selector; for one log, the offset of the first record
	Types       []string // the type is one of these
	ExceptTypes []string // the type is not one of these
	TypePrefix  string   // the type begins with this
	PageSize    int      // at most so many items are asked for at a time; 0: stream_read_items_max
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
	client   *Client
	follow   bool
	axis     axis
	request  wire.StreamReadRequest // without a place
	err      error                  // of selector and options
	position atomic.Uint64
}

// Read returns a reader that ends behind the last record of the logs that match a selector such as
// stream://acme/orders/*. Nothing is sent before its loop; a selector or an option that cannot be is yielded there as
// config.invalid.
func (s *StreamClient) Read(selector string, o *ReadOptions) *StreamReader {
	o = cmp.Or(o, &ReadOptions{})
	parsed, err := route.Stream.ParseSelector(selector)
	filter, other := o.filter()
	if o.PageSize < 0 || o.PageSize > bounds.StreamReadItemsMax {
		other = errors.New("page size: out of range")
	}
	r := &StreamReader{client: s.client, axis: axis(parsed.Prefix()), request: wire.StreamReadRequest{
		Selector: selector, Limit: uint64(cmp.Or(o.PageSize, bounds.StreamReadItemsMax)),
		Filter: filter, HasFilter: filter != nil,
	}}
	if err = cmp.Or(err, other); err != nil {
		r.err = in(sdk.OpStreamRead, selector, invalid(err))
	}
	r.position.Store(o.From)
	return r
}

// Follow is Read with a reader that waits for further records. It misses and repeats none, also over reconnects and
// restarts of the broker, and ends only with an error.
func (s *StreamClient) Follow(selector string, o *ReadOptions) *StreamReader {
	r := s.Read(selector, o)
	r.follow = true
	return r
}

// Position returns where the reader goes on: behind the last record that it has yielded, and behind what it has passed
// over since. It stays valid for ever as ReadOptions.From of the same selector. It may be called from any goroutine.
func (r *StreamReader) Position() uint64 { return r.position.Load() }

// All yields the records from the position on. An error is yielded once, last.
func (r *StreamReader) All(ctx context.Context) iter.Seq2[StreamRecord, error] {
	return sequence(func(yield func(StreamRecord) bool) error { return r.run(ctx, yield) })
}

// run is S-61 and S-62.
func (r *StreamReader) run(ctx context.Context, yield func(StreamRecord) bool) (err error) {
	if r.err != nil {
		return r.err
	}
	request := r.request
	fetch := func() (streamPage, error) { return r.fetch(ctx, &request) }
	var hints *NoticeSubscription
	if r.follow {
		if hints, err = r.client.subscribe(ctx, &sdk.StreamFeed, request.Selector, nil, true); err != nil {
			return err
		}
		defer hints.Close()
	}
	for err == nil {
		var page streamPage
		if request.FromOffset = r.Position(); r.follow {
			page, err = persist(ctx, r.client, fetch)
		} else {
			page, err = fetch()
		}
		if err != nil {
			return err
		}
		for _, record := range page.records {
			if r.position.Store(record.Position); !yield(record) {
				return nil
			}
		}
		if page.hasLast {
			r.position.Store(page.last + 1)
		}
		request.Fingerprint, request.HasFingerprint = page.fingerprint, page.continues
		request.Watermark, request.HasWatermark = page.watermark, page.continues
		if !page.hasMore {
			if !r.follow {
				return nil
			}
			_, err = hints.Next(ctx)
		}
	}
	return err
}

// streamPage is a page of any scope.
type streamPage struct {
	records                []StreamRecord
	last                   uint64 // offset on the axis that was examined last
	hasLast, hasMore       bool
	fingerprint, watermark uint64 // with which a global read goes on
	continues              bool
}

// fetch asks for one page, and checks that it leads on.
func (r *StreamReader) fetch(ctx context.Context, request *wire.StreamReadRequest) (page streamPage, err error) {
	if r.axis == global {
		page, err = r.globalPage(ctx, request)
	} else {
		page, err = r.scopePage(ctx, request)
	}
	at, ordered := request.FromOffset, true
	for _, record := range page.records {
		ordered, at = ordered && record.Position > at, record.Position
	}
	if page.hasLast {
		ordered, at = ordered && page.last+1 >= at, page.last+1
	}
	if err == nil && (!ordered || page.hasMore && at == request.FromOffset) {
		err = in(sdk.OpStreamRead, request.Selector, violation("the page cursor does not advance", nil))
	}
	return page, err
}

func (r *StreamReader) globalPage(ctx context.Context, request *wire.StreamReadRequest) (streamPage, error) {
	var reply wire.StreamReadGlobalReply
	err := r.client.ask(ctx, &sdk.StreamReadOperation, request.Selector, request, &reply)
	p := &reply.Page
	page := streamPage{
		last: p.LastGlobal, hasLast: p.HasLastGlobal, hasMore: p.HasMore,
		fingerprint: p.Fingerprint, watermark: p.Watermark, continues: p.HasMore && p.HasFingerprint && p.HasWatermark,
	}
	for _, item := range p.Items {
		if item.Content.Kind == wire.StreamGlobalItemContentKindStored {
			page.records = append(page.records, streamRecord(item.ConcreteRoute, item.Content.Stored.Entry, global))
		}
	}
	return page, err
}

func (r *StreamReader) scopePage(ctx context.Context, request *wire.StreamReadRequest) (streamPage, error) {
	var reply wire.StreamReadReply
	err := r.client.ask(ctx, &sdk.StreamReadOperation, request.Selector, request, &reply)
	p := &reply.Page
	page := streamPage{hasMore: p.HasMore}
	switch r.axis {
	case inRealm:
		page.last, page.hasLast = p.LastRealm, p.HasLastRealm
	case inArea:
		page.last, page.hasLast = p.LastArea, p.HasLastArea
	default: // the offset is always there, and of an empty log it is 0 (S-22)
		page.last, page.hasLast = p.LastResource, len(p.Items) > 0 || p.HasMore
	}
	for _, item := range p.Items {
		if item.Content.Kind == wire.StreamItemContentKindStored {
			entry := widen(item.Content.Stored.Entry)
			page.records = append(page.records, streamRecord(item.ConcreteRoute, entry, r.axis))
		}
	}
	return page, err
}
