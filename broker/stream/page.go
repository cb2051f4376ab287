package stream

import (
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// page is one READ. It is gathered in the form of the global scope, which has every field.
type page struct {
	family          *family
	mask            pattern.Mask
	axis            axis
	scope           *scope // nil on the axis of a resource
	filter          filter
	from, frontier  uint64
	first           uint64 // of the resource
	limit, maxBytes uint64

	route   pattern.Route // of the records at hand
	horizon uint64        // in front of which they are expired
	endsAt  clock.Instant

	items           []wire.StreamGlobalPageItem
	last            offsets // of the last examined record
	next            uint64  // on the axis
	bytes, returned uint64
	examined        int64
}

// Bytes in a reply: of a page without items, and of an item beside its route, body and metadata. Outside the global scope they are fewer.
var (
	pageFrame = len(domain.Encode(&wire.StreamReadGlobalReply{Page: wire.StreamGlobalPage{
		HasLastArea: true, HasLastRealm: true, HasLastGlobal: true, HasFingerprint: true, HasWatermark: true}}))
	recordFrame = len(domain.Encode(&wire.StreamGlobalPageItem{Content: wire.StreamGlobalItemContent{
		Stored: wire.StreamGlobalItemContentStored{Entry: entry(offsets{}, newRecord(nil, []byte{0}, nil))}}})) - 1
	rangeFrame = len(domain.Encode(&wire.StreamGlobalPageItem{Content: wire.StreamGlobalItemContent{Kind: wire.StreamGlobalItemContentKindSkippedRange}}))
)

// read is S-21 to S-24. It runs without the lock.
func (p *page) read() domain.Message {
	f := p.family
	p.endsAt = f.Clock.Now().Add(domain.Ms(f.Limits.StreamReadSliceMs))
	if p.limit > 0 && p.from < p.frontier {
		ended := false
		if p.axis == inResource {
			ended = !p.readRecords(p.route, max(p.from, p.first), p.frontier)
		} else {
			ended = !p.readCommits()
		}
		if !ended {
			p.next = p.frontier // what lies between is gone
		}
	}
	m := f.domain.metrics
	m.ExaminedTotal.Add(float64(p.examined))
	m.RecordsOutTotal.Add(float64(p.returned))
	m.BytesOutTotal.Add(float64(p.bytes))
	return p.reply()
}

// readCommits follows the references of a wider axis. False: the page is full.
func (p *page) readCommits() bool {
	f, floor := p.family, p.scope.floor.Load()
	name, front := p.axis.name(p.mask.String()), p.from <= floor
	for key, value := range f.Store.Scan(store.StreamCommits.At(f.Number, name, max(p.from, floor)), store.StreamCommits.At(f.Number, name, p.frontier), false) {
		var c reference
		decoded := c.decode(value)
		r, valid := domain.RouteOf(&route.Stream, c.path)
		if !decoded || !valid {
			f.Store.Fail(store.Damage(key))
		}
		if front { // the engine steps over removed references one by one, which no later reader has to wait for
			p.scope.floor.Store(c.last[p.axis])
			front = false
		}
		if end := c.last[inResource] + 1; p.mask.Matches(r) {
			if !p.readRecords(r, end-min(c.count, c.last[p.axis]+1-p.from), end) {
				return false
			}
		} else if !p.examine() {
			return false
		}
		p.pass(c.last)
	}
	if front {
		p.scope.floor.Store(p.frontier)
	}
	return true
}

// readRecords reads the records of a resource with low <= offset < high. False: the page is full.
func (p *page) readRecords(r pattern.Route, low, high uint64) bool {
	f := p.family
	if p.route = r; len(f.domain.rules) > 0 {
		p.horizon = f.domain.rules.of(r).horizon(f.Clock.Wall())
	}
	lowKey := store.StreamRecords.At(f.Number, r.Path(), low)
	if low+1 == high {
		value, found := f.Store.Get(lowKey)
		return !found || p.add(lowKey, value)
	}
	for key, value := range f.Store.Scan(lowKey, store.StreamRecords.At(f.Number, r.Path(), high), false) {
		if !p.add(key, value) {
			return false
		}
	}
	return true
}

// clockStride is how many offsets are examined between two looks at the clock.
const clockStride = 64

// examine counts one more record, or one commit of another route, unless the page is full.
func (p *page) examine() bool {
	f := p.family
	if uint64(len(p.items)) == p.limit || p.examined == f.Limits.StreamReadExaminedMax || p.examined%clockStride == clockStride-1 && f.Clock.Now() >= p.endsAt {
		return false
	}
	p.examined++
	return true
}

func (p *page) pass(at offsets) { p.last, p.next = at, at[p.axis]+1 }

// fits takes the room of an item. The first always fits (S-12, S-21).
func (p *page) fits(size int) bool {
	bytes := p.bytes + uint64(size+len(p.route.Text()))
	if len(p.items) > 0 && bytes > min(p.maxBytes, uint64(bounds.ReplyValueMax-pageFrame)) {
		return false
	}
	p.bytes = bytes
	return true
}

// add examines a record. False: the page is full without it.
func (p *page) add(key []byte, rec record) bool {
	if !p.examine() {
		return false
	}
	at := rec.offsets(key)
	switch discriminator, metadata, body := rec.parts(); {
	case rec.createdMs() < p.horizon: // S-29
	case !p.filter.holds(codec.Alias(discriminator)):
		if !p.skip(at[p.axis]) {
			return false
		}
	case !p.fits(recordFrame + len(metadata) + len(body)):
		return false
	default:
		p.returned++
		p.items = append(p.items, wire.StreamGlobalPageItem{ConcreteRoute: p.route.Text(), Content: wire.StreamGlobalItemContent{
			Stored: wire.StreamGlobalItemContentStored{Entry: entry(at, slices.Clone(rec))}}})
	}
	p.pass(at)
	return true
}

// skip reports an offset as filtered, in the item before it if that ends with its neighbour (S-25).
func (p *page) skip(offset uint64) bool {
	if n := len(p.items); n > 0 && p.items[n-1].ConcreteRoute == p.route.Text() {
		if c := &p.items[n-1].Content; c.Kind != wire.StreamGlobalItemContentKindStored && c.SkippedRange.Last+1 == offset {
			c.Kind, c.SkippedRange.Last = wire.StreamGlobalItemContentKindSkippedRange, offset
			return true
		}
	}
	if !p.fits(rangeFrame) {
		return false
	}
	p.items = append(p.items, wire.StreamGlobalPageItem{ConcreteRoute: p.route.Text(), Content: wire.StreamGlobalItemContent{
		Kind:         wire.StreamGlobalItemContentKindSkipped,
		Skipped:      wire.StreamGlobalItemContentSkipped{Offset: offset, Reason: wire.StreamSkipReasonServerFilter},
		SkippedRange: wire.StreamGlobalItemContentSkippedRange{First: offset, Last: offset, Reason: wire.StreamSkipReasonServerFilter},
	}})
	return true
}

func entry(at offsets, rec record) wire.StreamGlobalEntry {
	_, metadata, body := rec.parts()
	return wire.StreamGlobalEntry{
		ResourceOffset: at[inResource], AreaOffset: at[inArea], RealmOffset: at[inRealm], GlobalOffset: at[global],
		HasAreaOffset: true, HasRealmOffset: true, HasGlobalOffset: true,
		Body: body, Metadata: metadata, HasMetadata: len(metadata) > 0, CreatedAt: rec.createdMs(),
	}
}

func narrow(e wire.StreamGlobalEntry) wire.StreamEntry {
	return wire.StreamEntry{
		ResourceOffset: e.ResourceOffset, AreaOffset: e.AreaOffset, RealmOffset: e.RealmOffset, HasAreaOffset: true, HasRealmOffset: true,
		Body: e.Body, Metadata: e.Metadata, HasMetadata: e.HasMetadata, CreatedAt: e.CreatedAt,
	}
}

// reply adds the cursor (S-23, S-24, S-30).
func (p *page) reply() domain.Message {
	has := func(a axis) bool { return p.examined > 0 || a == p.axis && p.next > 0 }
	p.last[p.axis] = max(p.next, 1) - 1
	if p.axis == global {
		return &wire.StreamReadGlobalReply{Page: wire.StreamGlobalPage{
			Items: p.items, LastResource: p.last[inResource], LastArea: p.last[inArea], LastRealm: p.last[inRealm], LastGlobal: p.last[global],
			HasLastArea: has(inArea), HasLastRealm: has(inRealm), HasLastGlobal: has(global) && p.limit > 0, HasMore: p.next < p.frontier,
			Fingerprint: p.fingerprint(), HasFingerprint: true, Watermark: p.frontier, HasWatermark: true,
		}}
	}
	items := make([]wire.StreamPageItem, len(p.items))
	for i := range p.items {
		c := &p.items[i].Content
		items[i] = wire.StreamPageItem{ConcreteRoute: p.items[i].ConcreteRoute, Content: wire.StreamItemContent{
			Kind: wire.StreamItemContentKind(c.Kind), Stored: wire.StreamItemContentStored{Entry: narrow(c.Stored.Entry)},
			Skipped: wire.StreamItemContentSkipped(c.Skipped), SkippedRange: wire.StreamItemContentSkippedRange(c.SkippedRange),
		}}
	}
	return &wire.StreamReadReply{Page: wire.StreamPage{
		Items: items, LastResource: p.last[inResource], LastArea: p.last[inArea], LastRealm: p.last[inRealm],
		HasLastArea: has(inArea), HasLastRealm: has(inRealm), HasMore: p.next < p.frontier,
	}}
}
