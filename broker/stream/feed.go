package stream

import (
	"errors"
	"math"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Feed reads the synced records of a selector for another part of the broker. Its methods take the
// stream lock, so the caller may hold only the locks that precede it.
//
// Each read arms the feed, and the next commit that matches the selector wakes it, once. The
// offsets between the two belong to other routes, and are passed without being read.
type Feed struct {
	family *family
	axis   axis
	name   string // of the scope or resource
	filter filter
	wake   func()

	// Under the stream lock.
	filed              subscription.Registration[*Feed] // has the selector
	armed, closed      bool
	quietFrom, quietTo uint64 // no offset between them matches the selector
	end                uint64 // of the scope at the last read
}

// feeds are the armed feeds of a family.
type feeds struct {
	index  *subscription.Index[*Feed] // nil until one is armed
	lastID uint64
	woken  []*Feed // reused by wakeFeeds
}

// NewFeed returns a feed, which keeps its arguments. wake is called under the stream lock, and must
// take no family's lock.
func (d *Domain) NewFeed(family uint32, sel pattern.Selector, only wire.StreamConditions, wake func()) *Feed {
	x := &Feed{family: d.Mailbox(family).Family, filter: filter{only}, wake: wake}
	x.filed.Selector, x.filed.Value = sel, x
	x.axis, x.name = scopeOf(sel)
	return x
}

// SameScope reports whether two selectors count the same offsets.
func SameScope(a, b pattern.Selector) bool {
	_, nameA := scopeOf(a)
	_, nameB := scopeOf(b)
	return nameA == nameB
}

// Accepts reports whether a discriminator passes a filter (S-25).
func Accepts(only wire.StreamConditions, discriminator string) bool {
	return (&filter{only}).holds(discriminator)
}

// SkipsRoutes reports whether the scope can grow without waking the feed.
func (x *Feed) SkipsRoutes() bool { return x.filed.Selector.Masks()[0].Literals() > int(x.axis) }

// HasManyStreams reports whether the selector can match more than one stream.
func (x *Feed) HasManyStreams() bool { return x.axis != inResource }

// Close ends the wake-ups.
func (x *Feed) Close() {
	x.family.Do(func() {
		x.disarm()
		x.closed = true
	})
}

func (x *Feed) arm(end uint64) {
	t := &x.family.feeds
	x.quietFrom, x.quietTo, x.end = end, math.MaxUint64, end
	if x.armed || x.closed {
		return
	}
	if t.index == nil {
		t.index = subscription.New[*Feed]()
	}
	t.lastID++
	x.filed.ID, x.armed = t.lastID, true
	t.index.Add(&x.filed)
}

func (x *Feed) disarm() {
	if x.armed {
		x.family.feeds.index.Remove(&x.filed)
		x.armed, x.quietTo = false, x.quietFrom
	}
}

// wakeFeeds wakes the feeds of a commit that has become readable.
func (f *family) wakeFeeds(r *resource, first offsets) {
	t := &f.feeds
	if t.index == nil || t.index.Len() == 0 {
		return
	}
	var matches subscription.Matches[*Feed]
	domain.Match(t.index, &matches, r.route, 0, t.lastID)
	for match := matches.Next(); match != nil; match = matches.Next() {
		t.woken = append(t.woken, match.Value)
	}
	for _, x := range t.woken {
		x.disarm()
		x.quietTo = first[x.axis]
		x.wake()
	}
	clear(t.woken)
	t.woken = t.woken[:0]
}

// passQuiet moves a position over the offsets that are known to belong to other routes.
func (x *Feed) passQuiet(position, end uint64) uint64 {
	if position < x.quietFrom {
		return position
	}
	return max(position, min(x.quietTo, end))
}

// Unread returns the first offset from a position on that may match, and how many synced offsets
// follow from there. It reads nothing from the store.
func (x *Feed) Unread(position uint64) (next, unread uint64) {
	x.family.Do(func() {
		end := max(x.end, x.family.readableEnd(x.axis, x.name))
		next = x.passQuiet(position, end)
		unread = end - min(next, end)
	})
	return next, unread
}

// Record is a record that a feed has found. Its bytes are valid until the callback returns.
type Record struct {
	Route                         pattern.Route
	Offset                        uint64 // in its stream
	Position                      uint64 // its offset in the feed's scope
	CreatedMs                     uint64
	Discriminator, Metadata, Body []byte
	Headers                       []wire.StreamHeader
	Files                         store.Files
	// Before is the progress of a read that ends just before this record.
	Before Progress
}

// Progress is how far a read has come.
type Progress struct {
	Next    uint64 // the first offset that it has not examined
	Removed uint64 // offsets that it has passed because their records are gone (S-75)
}

// errLookupLate is the transient error of textLookupLate.
var errLookupLate = errors.New(textLookupLate)

// withPast calls use under the lock, as lookUp does for a request. The caller holds no lock.
func (x *Feed) withPast(a axis, name string, use func(past)) (err error) {
	f := x.family
	var known past
	var read bool
	f.Do(func() {
		if known, read = f.beginLookup(a, name); !read {
			use(known)
		}
	})
	if !read {
		return nil
	}
	if err := f.readPast(&known); err != nil {
		return err
	}
	f.Do(func() {
		if f.finishLookup(&known) {
			use(known)
		} else {
			err = errLookupLate
		}
	})
	return err
}

// End returns the offset after the last accepted record of the scope. The caller holds no lock.
func (x *Feed) End() (end uint64, err error) {
	err = x.withPast(x.axis, x.name, func(known past) {
		p := page{axis: x.axis}
		x.end = p.locate(x.family, known)
		end = p.end
	})
	return end, err
}

// Read offers take the matching records of one page from a position on, until it returns false.
// more reports whether synced offsets are left; otherwise the feed is woken when there are any. An
// error is corruption at the returned position. The caller holds no lock.
func (x *Feed) Read(position uint64, take func(*Record) bool) (_ Progress, more bool, err error) {
	p := &page{
		mask: x.filed.Selector.Masks()[0], axis: x.axis, limit: math.MaxUint64, filter: x.filter, fetch: &fetch{},
	}
	err = x.withPast(x.axis, x.name, func(known past) {
		readable := p.locate(x.family, known)
		p.end, p.frontier = readable, readable
		p.from = x.passQuiet(position, readable)
		x.arm(readable)
	})
	return x.offer(p, position, err, take)
}

// ReadStream is Read for the offsets from <= offset < to of one stream, and counts in those. It arms
// nothing.
func (x *Feed) ReadStream(r pattern.Route, from, to uint64, take func(*Record) bool) (_ Progress, more bool, err error) {
	p := &page{axis: inResource, from: from, limit: math.MaxUint64, filter: x.filter, fetch: &fetch{}}
	err = x.withPast(inResource, r.Path(), func(known past) {
		end := min(p.locate(x.family, known), to)
		p.end, p.frontier = end, end
	})
	return x.offer(p, from, err, take)
}

// offer reads a page for take, unless its lookup has failed.
func (x *Feed) offer(p *page, position uint64, err error, take func(*Record) bool) (Progress, bool, error) {
	switch {
	case errors.Is(err, errLookupLate):
		return Progress{Next: position}, true, nil
	case err != nil:
		return Progress{Next: position}, true, err
	}
	var found Record
	p.take = func(at offsets, rec record) bool {
		found = Record{
			Route: p.route, Offset: at[inResource], Position: at[x.axis], CreatedMs: rec.createdMs(), Files: rec.files(),
			Headers: rec.appendHeaders(found.Headers[:0]), Before: Progress{at[p.axis], p.removed},
		}
		found.Discriminator, found.Metadata, found.Body = rec.parts()
		return take(&found)
	}
	p.next = p.from
	defer p.release()
	p.gather()
	x.family.domain.metrics.ExaminedTotal.Add(float64(p.examined))
	return Progress{p.next, p.removed}, p.next < p.end, p.corrupt
}
