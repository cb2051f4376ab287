package stream

import (
	"fmt"
	"sync"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/poison"
)

// page is one READ or FETCH. It is gathered in the form of the global scope, which has every field.
type page struct {
	family          *family
	reader          peer.Session // nil if the page is not sent
	mask            pattern.Mask
	axis            axis
	scope           *scope // nil on the axis of a resource
	filterBytes     []byte // nil without clauses; a page that waits does not keep the larger decoded form
	from, frontier  uint64
	first, end      uint64 // no record is before first; end is that of a commit, at or after the frontier
	fetch           *fetch // nil for a READ
	limit, maxBytes uint64
	typed           bool // its records count with their types and headers

	take func(offsets, record) bool // gets the records of a Feed, in place of the items

	filter  filter
	route   pattern.Route // of the records at hand
	horizon horizon       // of that route
	endsAt  clock.Instant

	*buffers
	last        offsets // of the last examined record
	next        uint64  // on the axis
	bytes       uint64  // that the items take at most
	examined    int64
	removed     uint64 // offsets before next; only a FETCH counts them
	corrupt     error  // that has ended the page
	unfetchable bool   // a large body that the reader cannot fetch has ended it

	passesGaps bool   // Gaps do not count as removed, pending a proof that they belong to other routes.
	hasGap     bool   // The page has met a gap before any removed record of a matching route.
	firstGap   uint64 // That gap begins here.

	records, recordBytes uint64 // that are returned
}

// buffers are the memory of one page after another.
type buffers struct {
	items         []wire.StreamGlobalPageItem
	narrowed      []wire.StreamPageItem
	stored        []record // of the items, if the page is typed
	fetched       []wire.StreamFetchedRecord
	headers       []wire.StreamHeader // of fetched
	files         []wire.StreamFile
	copies, value []byte // the records of the items, and the reply
}

var spare = sync.Pool{New: func() any { return new(buffers) }}

// Bytes in a reply: of a page without items, and of an item beside its route, body and metadata. Outside the global scope they are fewer.
var (
	pageFrame = len(domain.Encode(&wire.StreamReadGlobalReply{Page: wire.StreamGlobalPage{
		HasLastArea: true, HasLastRealm: true, HasLastGlobal: true, HasFingerprint: true, HasWatermark: true}}))
	recordFrame = len(domain.Encode(&wire.StreamGlobalPageItem{Content: wire.StreamGlobalItemContent{
		Stored: wire.StreamGlobalItemContentStored{Entry: entry(offsets{}, newRecord(nil, []byte{0}, nil, store.Files{}))}}})) - 1
	rangeFrame = len(domain.Encode(&wire.StreamGlobalPageItem{Content: wire.StreamGlobalItemContent{Kind: wire.StreamGlobalItemContentKindSkippedRange}}))
)

// answer replies to a READ, without the lock.
func (p *page) answer(s peer.Session, call peer.Call) {
	defer p.release()
	if p.fill(s, call) {
		p.value = domain.Append(p.value[:0], p.reply())
		s.Reply(call, p.value)
	}
}

// gather reads the page into buffers, which release gives back.
func (p *page) gather() {
	p.buffers = spare.Get().(*buffers)
	p.items, p.narrowed, p.copies, p.files = p.items[:0], p.narrowed[:0], p.copies[:0], p.files[:0]
	p.stored = p.stored[:0]
	if p.limit > 0 && p.from < p.frontier {
		p.read()
	}
}

func (p *page) release() {
	poison.Overwrite(p.copies)
	spare.Put(p.buffers)
}

// fill gathers a page for a client. A page ends in front of corruption or a large body that the client cannot fetch, and fails only if it
// begins there (ST-13, T-23): fill then rejects the request and returns false.
func (p *page) fill(s peer.Session, call peer.Call) bool {
	p.reader = s
	if p.fetch != nil && p.fetch.failOnRemoved && p.hasRouteFilter() {
		p.gatherPassingGaps()
	} else {
		p.gather()
	}
	if p.unfetchable && p.next == p.from {
		p.family.ReplyError(s, call, wire.CodeAttachmentUnsupported, domain.TextUnfetchable)
		return false
	}
	if p.corrupt != nil && p.next == p.from {
		p.family.ReplyCorrupt(s, call, fmt.Sprint("the first record from offset ", p.from, " on"))
		return false
	}
	m := p.family.domain.metrics
	m.ExaminedTotal.Add(float64(p.examined))
	m.RecordsOutTotal.Add(float64(p.records))
	m.BytesOutTotal.Add(float64(p.recordBytes))
	return true
}

// read is S-21.
func (p *page) read() {
	p.endsAt = p.family.Clock.Now().Add(domain.Ms(p.family.Limits.StreamReadSliceMs))
	if p.filterBytes != nil {
		_ = p.filter.DecodeValue(p.filterBytes) // keepFilter has accepted it
	}
	var room bool
	switch {
	case p.first >= p.frontier:
		room = true
	case p.axis == inResource:
		room = p.readRecords(max(p.from, p.first), p.frontier)
	default:
		room = p.readCommits()
	}
	if room && p.corrupt == nil && p.passGap(p.frontier) {
		p.next = p.frontier // what lies between is gone
	}
}

// runMax is the number of records from which no further commit joins a run.
const runMax = 256

// readCommits follows the references of a wider axis. False: the page is full.
func (p *page) readCommits() bool {
	var run reference // commits of one resource in a row, which one scan reads
	for c := range p.references {
		c.count = min(c.count, c.last[p.axis]+1-p.from)
		if end := c.last[p.axis] + 1; end-c.count >= p.frontier {
			break
		} else if end > p.frontier {
			c.last, c.count = c.last.plus(p.frontier-end), c.count-(end-p.frontier)
		}
		if run.count > 0 && run.count < min(runMax, p.limit) && c.path == run.path && c.follows(run) {
			run.last, run.count = c.last, run.count+c.count
			continue
		}
		if !p.readRun(run) {
			return false
		}
		if c.path != p.route.Path() {
			var valid bool
			if p.route, valid = domain.RouteOf(&route.Stream, c.path); !valid {
				p.corrupt = p.family.Store.Corrupt(store.StreamHeads.Key(p.family.Number, c.path, nil))
				return false
			}
		}
		if run = c; !p.mask.Matches(p.route) {
			if run.count = 0; !p.examine() || !p.reach(c.last[p.axis]+1-c.count) {
				return false
			}
			p.pass(c.last)
		}
	}
	return p.readRun(run)
}

// references yields the commits of the scope between from and the end. The engine steps over removed ones one by one, so it notes
// for later readers where the first is.
func (p *page) references(yield func(reference) bool) {
	f, name, floor := p.family, p.axis.name(p.mask.String()), p.scope.floor.Load()
	front := p.from <= floor && floor < p.end
	var c reference
	for key, value := range f.Store.Scan(store.StreamCommits.At(f.Number, name, max(p.from, floor)), store.StreamCommits.At(f.Number, name, p.end), false, &p.corrupt) {
		if !c.decode(value) {
			p.corrupt = f.Store.Corrupt(key)
			return
		}
		if front {
			p.scope.floor.Store(c.last[p.axis])
			front = false
		}
		if !yield(c) {
			return
		}
	}
	if front && p.corrupt == nil {
		p.scope.floor.Store(p.end)
	}
}

func (p *page) readRun(run reference) bool {
	if run.count == 0 {
		return true
	}
	end := run.last[inResource] + 1
	if low := max(end-run.count, p.family.hiddenBefore(run.path)); low < end {
		return p.readRecords(low, end)
	}
	if !p.examine() || !p.passRemoved(run.last[p.axis]+1) { // all are deleted
		return false
	}
	p.pass(run.last)
	return true
}

// readRecords reads the records of the route at hand with low <= offset < high. False: the page is full, or has met corruption.
func (p *page) readRecords(low, high uint64) bool {
	f, path := p.family, p.route.Path()
	p.horizon = f.horizon(p.route)
	lowKey := store.StreamRecords.At(f.Number, path, low)
	if low+1 == high {
		rec, found, err := f.record(lowKey)
		if err != nil {
			p.corrupt = err
			return false
		}
		return !found || p.add(lowKey, rec)
	}
	for key, rec := range f.records(lowKey, store.StreamRecords.At(f.Number, path, high), &p.corrupt) {
		if !p.add(key, rec) {
			return false
		}
	}
	return p.corrupt == nil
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
	var passed bool
	switch discriminator, _, _ := rec.parts(); {
	case p.horizon.hides(rec): // S-29
		passed = p.passRemoved(at[p.axis] + 1)
	case !p.reach(at[p.axis]):
	case !p.filter.holds(codec.Alias(discriminator)):
		passed = p.fetch != nil || p.skip(at[p.axis])
	case p.take != nil:
		passed = p.take(at, rec)
	case rec.hasFiles() && p.reader != nil:
		passed = p.addWithFiles(at, rec)
	case p.fits(p.itemBytes(rec)):
		p.addStored(at, rec)
		passed = true
	}
	if passed {
		p.pass(at)
	}
	return passed
}

// itemBytes returns the most that a record takes in the reply, beside its route and files.
func (p *page) itemBytes(rec record) int {
	_, metadata, body := rec.parts()
	if p.typed {
		return recordFrame + len(metadata) + len(body) + rec.typedBytes()
	}
	return recordFrame + len(metadata) + len(body)
}

// addStored adds the item of a record that fits.
func (p *page) addStored(at offsets, rec record) {
	p.records, p.recordBytes, p.copies = p.records+1, p.recordBytes+rec.sizeWithFiles(), append(p.copies, rec...)
	rec = p.copies[len(p.copies)-len(rec):]
	p.items = append(p.items, wire.StreamGlobalPageItem{ConcreteRoute: p.route.Text(), Content: wire.StreamGlobalItemContent{
		Stored: wire.StreamGlobalItemContentStored{Entry: entry(at, rec)}}})
	if p.typed {
		p.stored = append(p.stored, rec)
	}
}

// addWithFiles adds a record and names its files. False: the page ends before it.
func (p *page) addWithFiles(at offsets, rec record) bool {
	files, fetchable := p.family.FilesFor(p.reader, rec.files())
	p.unfetchable = !fetchable
	if !fetchable || !p.fits(p.itemBytes(rec)+domain.ListedBytes) {
		return false
	}
	p.files = domain.ListFiles(p.files, len(p.items), files)
	p.addStored(at, rec)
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
	more := p.limit > 0 && p.next < p.frontier
	p.last[p.axis] = max(p.next, 1) - 1
	if p.axis == global {
		return &wire.StreamReadGlobalReply{Files: p.files, HasFiles: len(p.files) > 0, Page: wire.StreamGlobalPage{
			Items: p.items, LastResource: p.last[inResource], LastArea: p.last[inArea], LastRealm: p.last[inRealm], LastGlobal: p.last[global],
			HasLastArea: has(inArea), HasLastRealm: has(inRealm), HasLastGlobal: has(global) && p.limit > 0, HasMore: more,
			Fingerprint: p.fingerprint(), HasFingerprint: true, Watermark: p.frontier, HasWatermark: true,
		}}
	}
	for i := range p.items {
		c := &p.items[i].Content
		p.narrowed = append(p.narrowed, wire.StreamPageItem{ConcreteRoute: p.items[i].ConcreteRoute, Content: wire.StreamItemContent{
			Kind: wire.StreamItemContentKind(c.Kind), Stored: wire.StreamItemContentStored{Entry: narrow(c.Stored.Entry)},
			Skipped: wire.StreamItemContentSkipped(c.Skipped), SkippedRange: wire.StreamItemContentSkippedRange(c.SkippedRange),
		}})
	}
	return &wire.StreamReadReply{Files: p.files, HasFiles: len(p.files) > 0, Page: wire.StreamPage{
		Items: p.narrowed, LastResource: p.last[inResource], LastArea: p.last[inArea], LastRealm: p.last[inRealm],
		HasLastArea: has(inArea), HasLastRealm: has(inRealm), HasMore: more,
	}}
}
