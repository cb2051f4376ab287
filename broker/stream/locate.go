package stream

import (
	"math"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Locate replies with the end of a scope, or with the position of a time (S-78).
func (d *Domain) Locate(s peer.Session, call peer.Call, sel pattern.Selector, req wire.StreamLocateRequestView) {
	sel = sel.Clone()
	d.Execute(s, call, store.Reading, len(req.Selector), func(f *family, _ clock.Instant) {
		f.position(s, call, sel, req.Since, req.HasSince, func(call peer.Call, position uint64) {
			s.Reply(call, domain.Encode(&wire.StreamLocateReply{Position: position, DataID: d.Store.For(s.Family()).DataID()}))
		})
	})
}

// Position is Locate for a request that another part of the broker has accepted. It calls found without a lock, or
// rejects the request. The caller holds no lock.
func (d *Domain) Position(
	s peer.Session, call peer.Call, sel pattern.Selector, sinceMs uint64, hasSince bool, found func(peer.Call, uint64),
) {
	d.With(s.Family(), func(f *family) { f.position(s, call, sel, sinceMs, hasSince, found) })
}

func (f *family) position(
	s peer.Session, call peer.Call, sel pattern.Selector, sinceMs uint64, hasSince bool, found func(peer.Call, uint64),
) {
	a, name := scopeOf(sel)
	f.lookUp(s, call, a, name, func(known past) {
		p := &page{mask: sel.Masks()[0], axis: a, limit: 1, maxBytes: math.MaxUint64, fetch: &fetch{}}
		readable := p.locate(f, known)
		f.whenFlushed(s, call, p.end > readable, func(call peer.Call) {
			position := p.end
			if hasSince {
				position = p.firstSince(sinceMs)
			}
			if p.corrupt != nil {
				f.ReplyCorrupt(s, call, "a record of the stream")
				return
			}
			found(call, position)
		})
	})
}

// firstSince returns the position of the first record that is stamped at or after a time, or the end. It runs without the lock.
func (p *page) firstSince(sinceMs uint64) uint64 {
	_, future := p.family.domain.retentionTime()
	low, high := p.first, p.end
	for probe := low; low < high && p.corrupt == nil; probe = low + (high-low)/2 { // the first probe skips what retention has removed
		offset, rec := p.stampFrom(probe)
		if offset >= high || rec != nil && (horizon{future: future}).agesFrom(rec) >= sinceMs {
			high = probe
		} else {
			low = offset + 1
		}
	}
	if p.corrupt != nil {
		return 0
	}
	// Move on to a record that a reader gets, so that it is not told of removed ones which may be older.
	p.from, p.next = low, low
	defer p.release()
	if p.gather(); len(p.items) > 0 {
		p.corrupt = nil // of a later record
		return p.last[p.axis]
	}
	return p.next
}

// stampFrom finds the first stored record from an offset on. It returns the header of a record with that time, and the last offset that
// is known to share the time. The header is nil if retention has just removed the record, and the offset is the end if there is none.
func (p *page) stampFrom(from uint64) (offset uint64, header record) {
	f := p.family
	if p.axis == inResource {
		path := p.route.Path()
		for key, rec := range f.records(store.StreamRecords.At(f.Number, path, from), store.StreamRecords.At(f.Number, path, p.end), &p.corrupt) {
			return rec.offsets(key)[inResource], append(header, rec[:headerSize]...)
		}
		return p.end, nil
	}
	p.from = from
	for c := range p.references {
		header, _, p.corrupt = f.record(store.StreamRecords.At(f.Number, c.path, c.last[inResource]))
		return c.last[p.axis], header
	}
	return p.end, nil
}
