package stream

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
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

// whenFlushed runs a read without the lock, after a flush if it has seen records that are not flushed (S-33), or a
// deletion is on its way.
func (f *family) whenFlushed(s peer.Session, call peer.Call, unflushed bool, read func(call peer.Call)) {
	if unflushed || f.deleting > 0 {
		f.AfterFlush(s, call, read)
	} else {
		f.Then(func() { read(call) })
	}
}

// Read is S-20 to S-33.
func (d *Domain) Read(s peer.Session, call peer.Call, sel pattern.Selector, req wire.StreamReadRequestView) {
	sel = sel.Clone()
	a, name := scopeOf(sel)
	p := &page{mask: sel.Masks()[0], axis: a, from: req.FromOffset, next: req.FromOffset, maxBytes: req.MaxBytes}
	p.limit = min(req.Limit, bounds.StreamReadItemsMax)
	if !req.HasMaxBytes {
		p.maxBytes = ^uint64(0)
	}
	var valid bool
	if p.filterBytes, valid = d.keepFilter(s, call, req.HasFilter, req.Filter); !valid {
		return
	}
	d.Execute(s, call, store.Reading, len(req.Selector)+len(req.Filter), func(f *family, _ clock.Instant) {
		f.lookUp(s, call, a, name, func(known past) {
			readable := p.locate(f, known)
			if p.axis == global && (req.HasFingerprint || req.HasWatermark) {
				p.frontier, p.end = req.Watermark, req.Watermark
				if !req.HasFingerprint || !req.HasWatermark || p.frontier > readable || req.Fingerprint != p.fingerprint() {
					f.ReplyError(s, call, wire.CodeStreamInvalidReadBound, "the continuation does not match this tenant, selector, filter and offset")
					return
				}
			}
			f.whenFlushed(s, call, p.frontier > readable, func(call peer.Call) { p.answer(s, call) })
		})
	})
}

// keepFilter returns a copy of a request's filter, or nil if it has no clauses. False: the request is rejected (S-31).
func (d *Domain) keepFilter(s peer.Session, call peer.Call, present bool, value []byte) (kept []byte, valid bool) {
	if !present {
		return nil, true
	}
	var view wire.StreamConditionsView
	switch err := view.DecodeValue(value); {
	case len(value) >= len(filterMarker) && !bytes.HasPrefix(value, filterMarker):
		d.ReplyDispatchError(s, call, wire.CodeStreamFilterUnsupportedVersion, "the filter has an unknown marker")
	case err != nil:
		d.ReplyDispatchError(s, call, wire.CodeStreamFilterInvalidPayload, "filter: "+codec.AsError(err).Text())
	case view.Clauses.Len() == 0:
		return nil, true
	default:
		return slices.Clone(value), true
	}
	return nil, false
}

// locate notes the ends of the scope as they are accepted now, and returns the offset up to which it is flushed.
func (p *page) locate(f *family, known past) (readable uint64) {
	p.family = f
	p.first, p.end, readable = known.end(), known.end(), known.end() // what is not in memory has no records
	if p.axis != inResource {
		if p.scope = f.scopes[known.name]; p.scope != nil {
			p.first, p.end, readable = 0, p.scope.next, p.scope.readable
		}
	} else if r, found := f.resources.Get(known.name); found {
		p.route, p.first, p.end, readable = r.route, r.start(), r.next[inResource], r.readable
	}
	p.frontier = p.end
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
		d.ReplyDispatchError(s, call, wire.CodeStreamInvalidSelector, pattern.WildcardNotAllowed.String()+": the realm must not be a wildcard")
		return
	}
	sel = sel.Clone()
	d.Execute(s, call, store.Reading, len(sel.Text()), func(f *family, _ clock.Instant) {
		if sel.Wildcard() {
			s.Reply(call, domain.Success)
			return
		}
		f.lookUp(s, call, inResource, sel.Path(), func(known past) {
			r, found := f.resources.Get(sel.Path())
			if !found {
				r = f.evicted(sel, known)
			}
			reply := func() (domain.Message, error) { return &wire.StreamLastReply{}, nil } // only the status byte
			if r.exists() {
				reply = answer(f, r)
			}
			f.whenFlushed(s, call, r.next[inResource] > r.readable, func(call peer.Call) {
				switch m, err := reply(); {
				case errors.Is(err, domain.ErrUnfetchable):
					f.ReplyError(s, call, wire.CodeAttachmentUnsupported, err.Error())
				case errors.Is(err, errNoLoan):
					f.ReplyError(s, call, wire.CodeStreamBusy, err.Error())
				case err != nil:
					f.ReplyCorrupt(s, call, "a record of the stream")
				default:
					s.Reply(call, domain.Encode(m))
				}
			})
		})
	})
}

// evicted describes a resource that is not in memory. An empty one that has yielded its slot still exists for its clients (S-77).
func (f *family) evicted(sel pattern.Selector, known past) *resource {
	r := &resource{head: known.head, readable: known.end()}
	r.route, _ = sel.Point()
	for a := range inResource {
		r.scopes[a] = cmp.Or(f.scopes[a.name(known.name)], &scope{readable: known.scopes[a]})
	}
	return r
}

// readable returns a record unless it is gone or expired (S-29). It runs without the lock.
func (f *family) readable(r *resource, offset uint64) (rec record, at offsets, ok bool, err error) {
	key := r.key(f, offset)
	rec, found, err := f.record(key)
	if !found || f.horizon(r.route).hides(rec) {
		return nil, at, false, err
	}
	return rec, rec.offsets(key), true, nil
}

// Last is S-40 and S-41.
func (d *Domain) Last(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.StreamLastRequestView) {
	d.inspect(s, call, sel, func(f *family, r *resource) func() (domain.Message, error) {
		first, last := r.start(), r.next[inResource]-1
		return func() (domain.Message, error) {
			rec, at, ok, err := f.readable(r, last)
			if !ok || last < first {
				return &wire.StreamLastReply{}, err
			}
			files, fetchable := f.FilesFor(s, rec.files())
			if !fetchable {
				return nil, domain.ErrUnfetchable
			}
			return f.fitReply(s, show(s, rec, files), func(x shown) domain.Message {
				e := narrow(entry(at, rec))
				e.Body = x.body
				return &wire.StreamLastReply{
					HasEntry: true, Entry: e, Files: domain.ListFiles[wire.StreamFile](nil, 0, x.files), HasFiles: x.files.Any(),
					Discriminator: x.discriminator, HasDiscriminator: x.discriminator != "",
					Headers: x.headers, HasHeaders: len(x.headers) > 0,
				}
			})
		}
	})
}

// GetMetadata is S-40 to S-42.
func (d *Domain) GetMetadata(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.StreamGetMetadataRequestView) {
	d.inspect(s, call, sel, func(f *family, r *resource) func() (domain.Message, error) {
		h, age := r.head, f.rule(r.route).Age
		area, realm := max(r.scopes[inArea].readable, h.next[inArea]), max(r.scopes[inRealm].readable, h.next[inRealm])
		return func() (_ domain.Message, corrupt error) {
			first, next := h.start(), h.next[inResource]
			if h.oldestMs < f.horizon(r.route).expired { // retention has yet to remove what no READ returns any more
				first += uint64(sort.Search(int(next-first), func(i int) bool {
					_, _, ok, err := f.readable(r, h.start()+uint64(i))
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
