package stream

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// whenFlushed answers a read without the lock, after a flush if it has seen records that are not flushed (S-33).
func (f *family) whenFlushed(s peer.Session, call peer.Call, unflushed bool, answer func() domain.Message) {
	read := func(call peer.Call) { s.Reply(call, domain.Encode(answer())) }
	if unflushed {
		f.AfterFlush(s, call, read)
	} else {
		f.Then(func() { read(call) })
	}
}

// Read is S-20 to S-33.
func (d *Domain) Read(s peer.Session, call peer.Call, sel pattern.Selector, req wire.StreamReadRequestView) {
	p := &page{mask: sel.Clone().Masks()[0], from: req.FromOffset, next: req.FromOffset, limit: req.Limit, maxBytes: req.MaxBytes}
	p.axis = min(axis(bits.TrailingZeros8(p.mask.Wild)), inResource)
	if !req.HasMaxBytes {
		p.maxBytes = ^uint64(0)
	}
	if req.HasFilter {
		if code, text := p.filter.decode(req.Filter); text != "" {
			d.Refuse(s, call, "", code, text)
			return
		}
	}
	d.Execute(s, call, store.Reading, len(req.Selector)+len(req.Filter), func(f *family, _ clock.Instant) {
		readable := p.locate(f)
		if p.axis == global && (req.HasFingerprint || req.HasWatermark) {
			p.frontier = req.Watermark
			if !req.HasFingerprint || !req.HasWatermark || p.frontier > readable || req.Fingerprint != p.fingerprint() {
				f.Decline(s, call, wire.CodeStreamInvalidReadBound, "the continuation is not that of this family, selector, filter and offset")
				return
			}
		}
		f.whenFlushed(s, call, p.frontier > readable, p.read)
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
	sum := sha256.Sum256(slices.Concat(text, []byte(p.mask.String()), domain.Encode(&p.filter.StreamConditions)))
	return binary.BigEndian.Uint64(sum[:])
}

type filter struct{ wire.StreamConditions }

// filterMarker is what every filter begins with.
var filterMarker = domain.Encode(&wire.StreamConditions{})[:2]

// decode is S-31.
func (f *filter) decode(value []byte) (wire.Code, string) {
	if len(value) >= len(filterMarker) && !bytes.HasPrefix(value, filterMarker) {
		return wire.CodeStreamFilterUnsupportedVersion, "the filter has an unknown marker"
	}
	if err := f.DecodeValue(value); err != nil {
		return wire.CodeStreamFilterInvalidPayload, "filter: " + codec.AsError(err).Text()
	}
	return 0, ""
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
// reply without the lock.
func (d *Domain) inspect(s peer.Session, call peer.Call, sel pattern.Selector, answer func(*family, *resource) func() domain.Message) {
	if sel.Masks()[0].Wild&1 != 0 {
		d.Refuse(s, call, "", wire.CodeStreamInvalidSelector, pattern.WildcardNotAllowed.String()+": the realm must be named")
		return
	}
	d.Execute(s, call, store.Reading, len(sel.Text()), func(f *family, _ clock.Instant) {
		if r, known := f.resources.Get(sel.Path()); known {
			f.whenFlushed(s, call, r.next[inResource] > r.readable, answer(f, r))
		} else {
			s.Reply(call, domain.Success)
		}
	})
}

// Last is S-40 and S-41.
func (d *Domain) Last(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.StreamLastRequestView) {
	d.inspect(s, call, sel, func(f *family, r *resource) func() domain.Message {
		key, kept := r.key(f, r.next[inResource]-1), r.first < r.next[inResource]
		return func() domain.Message {
			value, found := f.Store.Get(key)
			rec := record(value)
			if !kept || !found || rec.createdMs() < d.rules.of(r.route).horizon(d.Clock.Wall()) {
				return &wire.StreamLastReply{}
			}
			return &wire.StreamLastReply{HasEntry: true, Entry: narrow(entry(rec.offsets(key), rec))}
		}
	})
}

// GetMetadata is S-40 to S-42.
func (d *Domain) GetMetadata(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.StreamGetMetadataRequestView) {
	d.inspect(s, call, sel, func(f *family, r *resource) func() domain.Message {
		next, age := r.next[inResource], d.rules.of(r.route).Age
		reply := &wire.StreamGetMetadataReply{HasMetadata: true, Metadata: wire.StreamMetadata{
			First: r.first, HasFirst: r.first < next, Last: next - 1, HasLast: true, RecordCount: next - r.first,
			MaxBatchEvents: uint64(d.Limits.StreamBatchEventsMax), MaxBatchBytes: uint64(d.Limits.StreamBatchBytesMax),
			TTLSeconds: uint64(age / time.Second), HasTTLSeconds: age > 0,
			AreaWatermark: max(r.scopes[inArea].readable, r.next[inArea]), RealmWatermark: max(r.scopes[inRealm].readable, r.next[inRealm]),
		}}
		return func() domain.Message { return reply }
	})
}
