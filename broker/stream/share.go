package stream

import (
	"cmp"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Share is the appends of a commit across domains. It implements domain.Share.
type Share struct {
	mailbox  *domain.Mailbox[*family]
	family   *family
	parts    []sharePart
	sequence uint64    // of its last part among the family's commits
	kept     *appender // holds a stream from the commit's turn until the end of its next attempt
}

type sharePart struct {
	write
	index    int
	resource *resource // from Apply on
}

// NewShare returns a share without parts.
func (d *Domain) NewShare(family uint32) *Share {
	b := d.Mailbox(family)
	return &Share{mailbox: b, family: b.Family}
}

// Add adds a part whose route is authorized, unless its record is invalid or too large. Several parts may name one stream.
func (s *Share) Add(part int, r pattern.Route, record wire.CommitPartAppend, files store.Files) *domain.Rejection {
	w := write{route: r.Clone(), expected: record.ExpectedOffset, hasExpected: record.HasExpectedOffset}
	headers := make([]wire.StreamHeader, len(record.Headers))
	for i, h := range record.Headers {
		headers[i] = wire.StreamHeader(h)
	}
	w.add(newRecord([]byte(record.Discriminator), record.Metadata, record.Body, files, headers...))
	if no := cmp.Or(checkHeaders(headers), w.checkSize(s.family.Limits)); no != nil {
		no.Part = part
		return no
	}
	s.parts = append(s.parts, sharePart{write: w, index: part})
	return nil
}

// Lock is part of domain.Share.
func (s *Share) Lock() domain.Lock { return s.mailbox }

// Prepare is part of domain.Share. It finds the offsets of the streams that are not in memory.
func (s *Share) Prepare() *domain.Rejection {
	f := s.family
	var unread []*sharePart
	f.Do(func() {
		for i := range s.parts {
			var read bool
			p := &s.parts[i]
			if p.past, read = f.beginLookup(inResource, p.route.Path()); read {
				unread = append(unread, p)
			}
		}
	})
	for _, p := range unread {
		if f.readPast(&p.past) != nil {
			return &domain.Rejection{Part: p.index, Code: wire.CodeStorageCorrupt, Text: domain.TextCorrupt("the offsets of a removed stream")}
		}
	}
	return nil
}

// Check is part of domain.Share.
func (s *Share) Check() *domain.Rejection {
	var slots usage
	earlier := map[string]uint64{}
	for i := range s.parts {
		p := &s.parts[i]
		if no := s.checkPart(p, earlier[p.route.Path()], &slots); no != nil {
			no.Part = p.index
			return no
		}
		earlier[p.route.Path()]++
	}
	return nil
}

func (s *Share) checkPart(p *sharePart, earlier uint64, slots *usage) *domain.Rejection {
	f, path := s.family, p.route.Path()
	r, _ := f.resources.Get(path)
	switch {
	case f.taken(r) && (s.kept == nil || r.session != s.kept):
		return &domain.Rejection{Code: wire.CodeStreamSessionAlreadyActive, Text: textOccupied, Occupied: path}
	case !f.finishLookup(&p.past):
		return &domain.Rejection{Code: wire.CodeStreamBusy, Text: textLookupLate}
	}
	return f.checkWrite(&p.write, r, earlier, slots)
}

// WaitFor parks the commit until a stream is free. The caller has held the lock since Check named the stream as occupied.
// At its turn an empty append session keeps later writers behind it. That expires if the commit's session has ended.
func (s *Share) WaitFor(path string, w *domain.Writer) {
	f, retry := s.family, w.Start
	w.Start = func() {
		r, _ := f.resources.Get(path)
		s.kept = &appender{session: w.Session, resource: r, idleAt: f.Clock.Now().Add(domain.Handover)}
		r.session = s.kept
		f.idle.Add(s.kept)
		retry()
	}
	f.WaitFor(path, w)
}

// EndAttempt is part of domain.Share. It passes on the stream that was kept for the commit.
func (s *Share) EndAttempt() {
	if kept := s.kept; kept != nil {
		s.kept = nil
		s.family.end(kept)
	}
}

// Apply is part of domain.Share. The result of a part is its record's offset.
func (s *Share) Apply(batch *store.Batch, results []uint64) {
	f := s.family
	for i := range s.parts {
		p := &s.parts[i]
		r, _ := f.resources.Get(p.route.Path())
		results[p.index] = f.put(&p.write, r, batch)
		p.resource = f.applyWrite(&p.write, r, batch)
	}
	s.sequence = f.accepted
	f.evictVacant()
}

// Publish is part of domain.Share.
func (s *Share) Publish() {
	s.family.publishUpTo(s.sequence)
	for i := range s.parts {
		r := s.parts[i].resource
		r.writing--
		s.family.review(r)
	}
}
