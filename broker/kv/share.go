package kv

import (
	"bytes"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Share is the KV parts of a commit. It implements domain.Share.
type Share struct {
	mailbox *domain.Mailbox[*family]
	parts   []part
	pinned  bool
	kept    *keyspace // that was paused when the commit's turn came
}

type part struct {
	*write
	index int
}

// NewShare returns a share without parts.
func (d *Domain) NewShare(family uint32) *Share { return &Share{mailbox: d.Mailbox(family)} }

// Add validates and copies a part. routeBytes is the length of its route as it was sent.
func (s *Share) Add(index int, r pattern.Route, routeBytes int, m Mutation) *domain.Rejection {
	f := s.mailbox.Family
	w, problem := f.domain.newWrite(f.Number, r, routeBytes, m)
	if problem == "" && slices.ContainsFunc(s.parts, func(p part) bool { return bytes.Equal(p.key, w.key) }) {
		problem = "an earlier part has the same key"
	}
	if problem != "" {
		return &domain.Rejection{Part: index, Code: wire.CodeKVInvalidRoute, Text: problem}
	}
	if problem := m.checkFiles(routeBytes); problem != "" {
		return &domain.Rejection{Part: index, Code: wire.CodeAttachmentBadRequest, Text: problem}
	}
	s.parts = append(s.parts, part{w, index})
	return nil
}

// Lock is part of domain.Share.
func (s *Share) Lock() domain.Lock { return s.mailbox }

// Prepare pins and loads the cells. EndAttempt must follow.
func (s *Share) Prepare() (rejection *domain.Rejection) {
	f := s.mailbox.Family
	var unread []part
	f.Do(func() {
		s.pinned = true
		for _, p := range s.parts {
			if p.cell = f.pin(p.route.Path(), p.key); p.reads() && !p.cell.loaded {
				unread = append(unread, p)
			}
		}
	})
	for _, p := range unread {
		stored, err := f.rows.get(p.key)
		if err == nil {
			f.Do(func() { p.cell.load(stored) })
		} else if p.hasCondition() {
			return &domain.Rejection{Part: p.index, Code: wire.CodeStorageCorrupt, Text: domain.TextCorrupt("the key")}
		}
	}
	return nil
}

// Check is part of domain.Share.
func (s *Share) Check() *domain.Rejection {
	for _, p := range s.parts {
		if k := p.cell.keyspace; k.occupied() && k.pausedFor != s {
			return &domain.Rejection{Part: p.index, Occupied: k.path}
		}
	}
	for _, p := range s.parts {
		if code, text := s.mailbox.Family.check(p.write); code != 0 {
			return &domain.Rejection{Part: p.index, Code: code, Text: text}
		}
	}
	return nil
}

// Apply is part of domain.Share.
func (s *Share) Apply(batch *store.Batch, results []uint64) {
	for _, p := range s.parts {
		results[p.index] = s.mailbox.Family.apply(batch, p.write)
	}
}

// EndAttempt is part of domain.Share. It unpins the cells, and passes on the keyspace that was kept for the commit.
func (s *Share) EndAttempt() {
	f := s.mailbox.Family
	if s.pinned {
		for _, p := range s.parts {
			f.serveClaims(p.cell.keyspace)
			f.warnClaims(p.cell)
			f.unpin(p.cell)
		}
	}
	if k := s.kept; k != nil && k.pausedFor == s {
		f.unpause(k)
		f.serveLine(k)
	}
	s.pinned, s.kept = false, nil
}

// WaitFor puts the commit into the line of an occupied keyspace. When its turn comes, the keyspace is kept for its next attempt.
func (s *Share) WaitFor(path string, w *domain.Writer) {
	f, retry := s.mailbox.Family, w.Start
	w.Start = func() {
		s.kept = f.keyspace(path)
		f.pause(s.kept, domain.Handover, s)
		retry()
	}
	f.WaitFor(path, w)
}

// Publish is part of domain.Share. Each keyspace gets one notification.
func (s *Share) Publish() {
	f, counts := s.mailbox.Family, map[string]uint64{}
	for _, p := range s.parts {
		if p.Verb != Check {
			counts[p.route.Path()]++
			f.publish(p.write)
		}
	}
	for _, p := range s.parts {
		if n := counts[p.route.Path()]; n > 0 {
			f.notify(p.route, n)
			delete(counts, p.route.Path())
		}
	}
}
