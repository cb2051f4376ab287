package stream

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// whenFlushed runs a read without the lock, after a flush if it has seen records that are not flushed (S-33).
func (f *family) whenFlushed(s peer.Session, call peer.Call, unflushed bool, read func(call peer.Call)) {
	if unflushed {
		f.AfterFlush(s, call, read)
	} else {
		f.Then(func() { read(call) })
	}
}

// Read is S-20 to S-33.
func (d *Domain) Read(s peer.Session, call peer.Call, sel pattern.Selector, req wire.StreamReadRequestView) {
	p := &page{mask: sel.Clone().Masks()[0], from: req.FromOffset, next: req.FromOffset, maxBytes: req.MaxBytes}
	p.limit = min(req.Limit, bounds.StreamReadItemsMax)
	p.axis = axisFor(sel)
	if !req.HasMaxBytes {
		p.maxBytes = ^uint64(0)
	}
	if req.HasFilter {
		clauses, code, text := checkFilter(req.Filter)
		if code != 0 {
			d.Refuse(s, call, "", code, text)
			return
		}
		if clauses > 0 {
			p.filterBytes = slices.Clone(req.Filter)
		}
	}
	d.Execute(s, call, store.Reading, len(req.Selector)+len(req.Filter), func(f *family, _ clock.Instant) {
		readable := p.locate(f)
		if p.axis == global && (req.HasFingerprint || req.HasWatermark) {
			p.frontier = req.Watermark
			if !req.HasFingerprint || !req.HasWatermark || p.frontier > readable || req.Fingerprint != p.fingerprint() {
				f.Decline(s, call, wire.CodeStreamInvalidReadBound, "the continuation does not match this family, selector, filter and offset")
				return
			}
		}
		f.whenFlushed(s, call, p.frontier > readable, func(call peer.Call) { p.answer(s, call) })
	})
}

// locate notes the ends of the scope as they are accepted now, and returns the offset up to which it is flushed.
func (p *page) locate(f *family) (readable uint64) {
	p.family = f
	name := strings.Join(p.mask.Segments[:p.axis], "/")
	if p.axis != inResource {
		if p.scope = f.scopes[name]; p.scope != nil {
			p.frontier, readable = p.scope.next, p.scope.readable
		}
	} else if r, known := f.resources.Get(name); known {
		p.route, p.first, p.frontier, readable = r.route, r.first, r.next[inResource], r.readable
	}
	return readable
}

// fingerprint binds a continuation to its read (S-26). It holds no secret: a client can ask for every position anyway.
func (p *page) fingerprint() uint64 {
	text := store.AppendNumbers(nil, uint64(p.family.Number), p.next, p.frontier)
	sum := sha256.Sum256(slices.Concat(text, []byte(p.mask.String()), p.filterBytes))
	return binary.BigEndian.Uint64(sum[:])
}

type filter struct{ wire.StreamConditions }

// filterMarker is what every filter begins with.
var filterMarker = domain.Encode(&wire.StreamConditions{})[:2]

// checkFilter is S-31.
func checkFilter(value []byte) (clauses int, code wire.Code, text string) {
	if len(value) >= len(filterMarker) && !bytes.HasPrefix(value, filterMarker) {
		return 0, wire.CodeStreamFilterUnsupportedVersion, "the filter has an unknown marker"
	}
	var view wire.StreamConditionsView
	if err := view.DecodeValue(value); err != nil {
		return 0, wire.CodeStreamFilterInvalidPayload, "filter: " + codec.AsError(err).Text()
	}
	return view.Clauses.Len(), 0, ""
}

// holds is S-25.
func (f *filter) holds(discriminator string) bool {
	for i := range f.Clauses {
		var holds bool
		switch c := &f.Clauses[i]; c.Kind {
		case wire.StreamConditionKindSame:
			holds = discriminator == c.Same.Text
		case wire.StreamConditionKindDifferent:
			holds = discriminator != c.Different.Text
		case wire.StreamConditionKindStartsWith:
			holds = strings.HasPrefix(discriminator, c.StartsWith.Text)
		case wire.StreamConditionKindAnyOf:
			holds = slices.Contains(c.AnyOf.Choices, wire.StreamChoice{Text: discriminator})
		}
		if !holds {
			return false
		}
	}
	return true
}

// inspect answers LAST and GET_METADATA (S-40, S-41). answer looks at the resource in this turn, and returns what makes the
// reply without the lock, or finds corruption.
func (d *Domain) inspect(s peer.Session, call peer.Call, sel pattern.Selector, answer func(*family, *resource) func() (domain.Message, error)) {
	if sel.Masks()[0].Wild&1 != 0 {
		d.Refuse(s, call, "", wire.CodeStreamInvalidSelector, pattern.WildcardNotAllowed.String()+": the realm must not be a wildcard")
		return
	}
	d.Execute(s, call, store.Reading, len(sel.Text()), func(f *family, _ clock.Instant) {
		if r, known := f.resources.Get(sel.Path()); known {
			reply := answer(f, r)
			f.whenFlushed(s, call, r.next[inResource] > r.readable, func(call peer.Call) {
				if m, err := reply(); err != nil {
					f.DeclineCorrupt(s, call, "a record of the stream")
				} else {
					s.Reply(call, domain.Encode(m))
				}
			})
		} else {
			s.Reply(call, domain.Success)
		}
	})
}

// readable returns a record unless it is gone or expired (S-29). It runs without the lock.
func (f *family) readable(r *resource, offset uint64) (rec record, at offsets, ok bool, err error) {
	key := r.key(f, offset)
	rec, found, err := f.record(key)
	if !found || f.domain.horizon(r.route).hides(rec) {
		return nil, at, false, err
	}
	return rec, rec.offsets(key), true, nil
}

// Last is S-40 and S-41.
func (d *Domain) Last(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.StreamLastRequestView) {
	d.inspect(s, call, sel, func(f *family, r *resource) func() (domain.Message, error) {
		first, last := r.first, r.next[inResource]-1
		return func() (domain.Message, error) {
			rec, at, ok, err := f.readable(r, last)
			if !ok || last < first {
				return &wire.StreamLastReply{}, err
			}
			return &wire.StreamLastReply{HasEntry: true, Entry: narrow(entry(at, rec))}, nil
		}
	})
}

// GetMetadata is S-40 to S-42.
func (d *Domain) GetMetadata(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.StreamGetMetadataRequestView) {
	d.inspect(s, call, sel, func(f *family, r *resource) func() (domain.Message, error) {
		h, age := r.head, d.rules.of(r.route).Age
		area, realm := max(r.scopes[inArea].readable, h.next[inArea]), max(r.scopes[inRealm].readable, h.next[inRealm])
		return func() (_ domain.Message, corrupt error) {
			first, next := h.first, h.next[inResource]
			if h.oldestMs < d.horizon(r.route).expired { // retention has yet to remove what no READ returns any more
				first += uint64(sort.Search(int(next-first), func(i int) bool {
					_, _, ok, err := f.readable(r, h.first+uint64(i))
					corrupt = cmp.Or(corrupt, err)
					return ok
				}))
			}
			return &wire.StreamGetMetadataReply{HasMetadata: true, Metadata: wire.StreamMetadata{
				First: first, HasFirst: first < next, Last: next - 1, HasLast: true, RecordCount: next - first,
				MaxBatchEvents: uint64(d.Limits.StreamBatchEventsMax), MaxBatchBytes: uint64(d.Limits.StreamBatchBytesMax),
				TTLSeconds: uint64(age / time.Second), HasTTLSeconds: age > 0, AreaWatermark: area, RealmWatermark: realm,
			}}, corrupt
		}
	})
}
