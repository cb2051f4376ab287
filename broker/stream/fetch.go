package stream

import (
	"fmt"
	"math"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// fetch is one FETCH.
type fetch struct {
	session peer.Session
	call    peer.Call
	filed   subscription.Registration[*fetch] // has the selector
	axis    axis
	name    string // of the scope or resource

	position, until, limit uint64
	knownEnd               uint64
	filter                 []byte
	failOnRemoved          bool

	waits    bool // it has a wait
	deadline clock.Instant
	domain.WheelLinks[*fetch]
}

func (q *fetch) Due() clock.Instant { return q.deadline }

func (q *fetch) charge() int64 {
	return int64(len(q.filed.Selector.Text()) + len(q.filter) + domain.CommandOverhead)
}

// mayPark is false for a FETCH that was woken: it replies even if its filter rejects the new records, which limits its work.
func (q *fetch) mayPark() bool { return q.waits && !q.call.Parked }

// Fetch reads one page, and waits for a record if there is nothing to report (S-73 to S-75, S-79).
func (d *Domain) Fetch(s peer.Session, call peer.Call, sel pattern.Selector, req wire.StreamFetchRequestView) {
	q := &fetch{
		session: s, call: call, filed: subscription.Registration[*fetch]{Selector: sel.Clone()}, position: req.Position, until: math.MaxUint64,
		limit: uint64(req.Limit), knownEnd: req.KnownEnd, failOnRemoved: req.FailOnRemoved, waits: req.Wait > 0,
	}
	q.axis, q.name = scopeOf(q.filed.Selector)
	if req.HasUntil {
		q.until = req.Until
	}
	var valid bool
	if q.filter, valid = d.keepFilter(s, call, req.HasFilter, req.Filter); !valid {
		return
	}
	d.Execute(s, call, store.Reading, len(req.Selector)+len(req.Filter), func(f *family, now clock.Instant) {
		if req.HasDataID && req.DataID != f.Store.DataID() {
			f.ReplyError(s, call, wire.CodeStreamLogReplaced, fmt.Sprintf(
				"the data was restored or replaced: the position belongs to data %d, and the broker has data %d", req.DataID, f.Store.DataID()))
			return
		}
		q.deadline = now.Add(domain.Ms(int64(req.EffectiveWait())))
		f.fetch(q)
	})
}

func (f *family) fetch(q *fetch) {
	f.lookUp(q.session, q.call, q.axis, q.name, func(known past) {
		p := &page{mask: q.filed.Selector.Masks()[0], axis: q.axis, from: q.position, next: q.position, limit: q.limit, maxBytes: math.MaxUint64,
			filterBytes: q.filter, fetch: q, typed: q.session.Wants(wire.CapStreamControl)}
		readable := p.locate(f, known)
		if p.end < q.knownEnd {
			f.ReplyError(q.session, q.call, wire.CodeStreamLogReplaced, q.textBeyondEnd(p.end))
			return
		}
		unflushed := p.end > readable
		if q.waits { // a follower takes what is durable, and asks again for the rest
			if unflushed && !q.call.Parked && f.syncedFor < f.accepted { // once for each commit, however long the store stalls
				f.syncedFor = f.accepted
				f.Store.Submit(store.Change{}) // syncs buffered commits, as a READ would (S-33)
			}
			p.end, unflushed = readable, false
		}
		p.frontier = min(p.end, q.until)
		if q.mayPark() && p.end <= q.position && q.position < q.until {
			f.park(q)
			return
		}
		f.whenFlushed(q.session, q.call, unflushed, func(call peer.Call) { p.answerFetch(call) })
	})
}

// textBeyondEnd returns the message for a scope that ends before the end that the reader knows (S-79).
func (q *fetch) textBeyondEnd(end uint64) string {
	if q.position > end {
		return fmt.Sprintf("position %d is beyond the end, which is %d: it may belong to another selector, or predate a restore", q.position, end)
	}
	return fmt.Sprintf("the log has gone back, as after a restore: it ends at %d, and had reached %d", end, q.knownEnd)
}

// textRemoved returns the message for a FETCH that fails at removed records (S-75).
func (p *page) textRemoved() string {
	var doubt string
	if p.hasGap && p.hasRouteFilter() {
		doubt = ", though they may belong to streams that the selector does not match"
	}
	return fmt.Sprintf("%d records were removed before they were read%s: reading can continue at position %d, or with skip_removed", p.removed, doubt, p.next)
}

// answerFetch runs without the lock.
func (p *page) answerFetch(call peer.Call) {
	f, q := p.family, p.fetch
	defer p.release()
	switch filled := p.fill(q.session, call); {
	case !filled:
	case q.failOnRemoved && p.removed > 0:
		f.ReplyError(q.session, call, wire.CodeStreamRecordsRemoved, p.textRemoved())
	case len(p.items) == 0 && p.removed == 0 && p.parkAtEnd(call):
	default:
		reply, err := p.fetchReply()
		if err != nil {
			f.ReplyError(q.session, call, wire.CodeStreamBusy, err.Error())
			return
		}
		p.value = domain.Append(p.value[:0], reply)
		q.session.Reply(call, p.value)
	}
}

// parkAtEnd parks a FETCH whose page has reached the end without a match. False: it must reply, as when records have come meanwhile.
func (p *page) parkAtEnd(call peer.Call) (parked bool) {
	f, q := p.family, p.fetch
	if !q.mayPark() || call != q.call || p.next < p.end || p.next >= q.until {
		return false
	}
	f.Do(func() {
		if parked = f.readableEnd(q.axis, q.name) == p.end; parked {
			q.position = p.next
			f.park(q)
		}
	})
	return parked
}

// readableEnd returns the offset after the last flushed record of a resource or scope in memory, and otherwise 0.
func (f *family) readableEnd(a axis, name string) uint64 {
	if a == inResource {
		if r, found := f.resources.Get(name); found {
			return r.readable
		}
	} else if s := f.scopes[name]; s != nil {
		return s.readable
	}
	return 0
}

// passRemoved moves a FETCH over removed offsets, up to another. False: the page ends before them, because the reader asked to fail there.
func (p *page) passRemoved(to uint64) bool {
	if p.fetch == nil || to <= p.next {
		return true
	}
	if p.fetch.failOnRemoved && p.next > p.from+p.removed {
		return false
	}
	p.removed += to - p.next
	p.next = to
	return true
}

// reach moves a FETCH to an offset that is not removed. False: the page ends before it.
func (p *page) reach(offset uint64) bool {
	return p.passGap(offset) && (p.removed == 0 || !p.fetch.failOnRemoved)
}

func (p *page) fetchReply() (domain.Message, error) {
	p.fetched, p.headers = p.fetched[:0], p.headers[:0]
	for i := range p.items {
		e := &p.items[i].Content.Stored.Entry
		p.fetched = append(p.fetched, wire.StreamFetchedRecord{
			ConcreteRoute: p.items[i].ConcreteRoute, ResourceOffset: e.ResourceOffset, AreaOffset: e.AreaOffset, RealmOffset: e.RealmOffset,
			GlobalOffset: e.GlobalOffset, HasGlobalOffset: p.axis == global, CreatedAt: e.CreatedAt, Body: e.Body, Metadata: e.Metadata,
		})
	}
	for i, rec := range p.stored {
		discriminator, _, _ := rec.parts()
		r, first := &p.fetched[i], len(p.headers)
		p.headers = rec.appendHeaders(p.headers)
		r.Discriminator, r.HasDiscriminator = codec.Alias(discriminator), len(discriminator) > 0
		r.Headers, r.HasHeaders = p.headers[first:], rec.hasHeaders()
	}
	reply := &wire.StreamFetchReply{
		DataID: p.family.Store.DataID(), Next: p.next, End: p.end, Removed: p.removed, Records: p.fetched, Files: p.files, HasFiles: len(p.files) > 0,
	}
	if !p.typed || p.bytes <= uint64(bounds.ReplyValueMax-pageFrame) {
		return reply, nil
	}
	rec, r := p.stored[0], &p.fetched[0] // only a page's first record can exceed it
	files, _ := p.family.FilesFor(p.reader, rec.files())
	return p.family.fitReply(p.reader, show(p.reader, rec, files), func(x shown) domain.Message {
		r.Body, r.Discriminator = x.body, x.discriminator
		reply.Files, reply.HasFiles = domain.ListFiles(p.files[:0], 0, x.files), x.files.Any()
		return reply
	})
}
