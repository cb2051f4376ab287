package fitz

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"iter"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// HolderIncarnation tells holders apart: it is equal for all leases of one live session and different for every other
// one. It can be compared for equality and means nothing else.
type HolderIncarnation string

// LeaseEntry is one held lease in a listing, a change or an inventory. It only describes the lease, and cannot renew or
// release it.
type LeaseEntry struct {
	Route             string
	OwnerID           string // logical owner as its application named it
	HolderIncarnation HolderIncarnation
	AcquiredAt        time.Time     // when the lease was acquired, by the broker's clock
	Remaining         time.Duration // of the ttl when the broker sent it, or when the inventory was taken
	Renewals          uint32
	sdk.LeaseFields
}

// leaseEntry reads an item of a page or of a change.
func leaseEntry(item *wire.LeaseItem) (LeaseEntry, error) {
	acquired, err := time.Parse(time.RFC3339, item.AcquiredAt)
	if err != nil {
		return LeaseEntry{}, violation("acquired_at", err)
	}
	return LeaseEntry{
		Route:             item.Route,
		OwnerID:           item.OwnerID,
		HolderIncarnation: HolderIncarnation(hex.EncodeToString(binary.BigEndian.AppendUint64(nil, item.HolderIncarnation))),
		AcquiredAt:        acquired.UTC(),
		Remaining:         time.Duration(min(item.ExpiresIn, bounds.LeaseTTLSecsMax)) * time.Second,
		Renewals:          item.Renewals,
		LeaseFields:       sdk.LeaseFieldsOf(item),
	}, nil
}

// Cursor is where a listing continues. It belongs to the session, the selector and the snapshot of its listing, and
// soon expires.
type Cursor struct{ at wire.LeaseCursor }

// IsZero reports whether the cursor leads nowhere: there is no further page.
func (c Cursor) IsZero() bool { return c == Cursor{} }

// Page is one page of a listing.
type Page[T any] struct {
	Items  []T    // may be empty although another page follows
	Cursor Cursor // of the next page; ListOptions.Cursor resumes there. Zero: this was the last one

	revision uint64 // of the snapshot
}

// Pager is a listing that has not begun: every loop over Pages or All is a listing of its own, out of one snapshot. A
// listing that fails ends with the error; it is never restarted automatically.
type Pager[T any] struct {
	start Cursor
	fetch func(ctx context.Context, after Cursor) (Page[T], error)
}

// All yields the items of all pages. An error is yielded once, last.
func (p *Pager[T]) All(ctx context.Context) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for page, err := range p.Pages(ctx) {
			for _, item := range page.Items {
				if !yield(item, nil) {
					return
				}
			}
			if err != nil {
				var none T
				yield(none, err)
			}
		}
	}
}

// Pages yields the pages. An error is yielded once, last.
func (p *Pager[T]) Pages(ctx context.Context) iter.Seq2[Page[T], error] {
	return func(yield func(Page[T], error) bool) {
		for after := p.start; ; {
			page, err := p.fetch(ctx, after)
			if err == nil {
				err = after.follows(page.Cursor)
			}
			if err != nil {
				yield(Page[T]{}, err)
				return
			}
			if !yield(page, nil) || page.Cursor.IsZero() {
				return
			}
			after = page.Cursor
		}
	}
}

// follows reports what is wrong with the cursor of the page behind c: it names the same snapshot, and its offset grows
// (L-69).
func (c Cursor) follows(next Cursor) error {
	switch {
	case next.IsZero():
		return nil
	case !c.IsZero() && next.at.SnapshotID != c.at.SnapshotID:
		return violation("a page from another snapshot", nil)
	case next.at.Offset <= c.at.Offset:
		return violation("the cursor does not advance", nil)
	}
	return nil
}

// List lists the leases that match a selector. Nothing is sent before the first loop; an invalid selector or option is
// yielded there as config.invalid.
func (l *LeaseClient) List(selector string, o *ListOptions) *Pager[LeaseEntry] {
	return l.engine.list(anySession{l.engine}, selector, *cmp.Or(o, &ListOptions{}))
}

// list lists in one session, or in whatever sessions a client has.
func (c *engine) list(via sdk.Caller, selector string, options ListOptions) *Pager[LeaseEntry] {
	o, err := options.complete()
	return &Pager[LeaseEntry]{start: o.Cursor, fetch: func(ctx context.Context, after Cursor) (Page[LeaseEntry], error) {
		if err != nil {
			return Page[LeaseEntry]{}, in(sdk.OpLeaseList, selector, invalid(err))
		}
		return c.leasePage(ctx, via, selector, after, o.PageSize)
	}}
}

// leasePage asks for a page.
func (c *engine) leasePage(
	ctx context.Context, via sdk.Caller, selector string, after Cursor, size int,
) (page Page[LeaseEntry], err error) {
	ctx, done := c.begin(ctx, &sdk.LeaseListOperation, selector)
	defer func() { done(err) }()
	reply, err := sdk.LeaseList(ctx, via, &wire.LeaseListRequest{
		Selector: selector, Limit: uint32(size), HasCursor: !after.IsZero(), Cursor: after.at,
	})
	if err != nil {
		return page, err
	}
	page.Items = make([]LeaseEntry, 0, len(reply.Items))
	for i := range reply.Items {
		entry, err := leaseEntry(&reply.Items[i])
		if err != nil {
			return page, in(sdk.OpLeaseList, selector, err)
		}
		page.Items = append(page.Items, entry)
	}
	if reply.HasNext {
		page.Cursor = Cursor{reply.Next}
	}
	page.revision = reply.Live.Revision
	return page, nil
}
