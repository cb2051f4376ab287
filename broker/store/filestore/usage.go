package filestore

import "github.com/fitzwire/fitz/generated/go/bounds"

// A file that has lost its last owner stays for a while (T-12), but counts for no quota or limit of
// its family. The store counts the owners for that purpose, and to know which entries it can drop
// from memory. A removal never depends on that count alone.

// Usage is what a family, or all of them, has.
type Usage struct {
	Complete   int64
	Missing    int64
	Bytes      int64 // of complete and unfinished files
	SpareBytes int64 // of those that only spare data names, which count for no quota or limit

	names          int64 // pipes, and files in any state except complete ones of medium size
	spareNames     int64
	releasedNames  int64
	releasedBytes  int64
	heldSpareBytes int64 // of the files that only spare data names, but a request holds
}

// CountedNames returns what counts for attachments_per_family_max.
func (u Usage) CountedNames() int64 {
	return u.names - u.spareNames - min(u.releasedNames, bounds.AttachmentsReleasedMax)
}

// CountedBytes returns what counts for the quota and for attachment_family_bytes_max.
func (u Usage) CountedBytes() int64 { return u.Bytes - u.SpareBytes - u.releasedBytes }

// DisplacingBytes returns what leaves spare data less room. That is CountedBytes without the files of spare data, which
// count while a request holds them.
func (u Usage) DisplacingBytes() int64 { return u.CountedBytes() - u.heldSpareBytes }

// spare reports whether the file has owners, and all of them are spare data.
func (f *file) spare() bool { return f.owners > 0 && f.spareOwners >= f.owners }

// add counts a file, or with a sign of -1 takes it out.
func (u *Usage) add(f *file, sign int64) {
	if f.state == absent {
		return
	}
	names, bytes := sign, sign*int64(f.size)
	switch f.state {
	case missing:
		u.Missing += sign
		bytes = 0
	case complete:
		u.Complete += sign
	}
	if f.state != writing && isMedium(f.size) {
		names = 0
	}
	u.names, u.Bytes = u.names+names, u.Bytes+bytes
	if f.released && f.holds == 0 && !f.lingers {
		u.releasedNames, u.releasedBytes = u.releasedNames+names, u.releasedBytes+bytes
	} else if f.spare() && f.holds == 0 {
		u.spareNames, u.SpareBytes = u.spareNames+names, u.SpareBytes+bytes
	} else if f.spare() {
		u.heldSpareBytes += bytes
	}
}

// Usage returns what a family has.
func (s *Store) Usage(family uint32) Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.usage[family]
}

// Total returns what all families have.
func (s *Store) Total() Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.total
}

// ResetOwners sets every count of owners to 0. AddOwners for each row follows.
func (s *Store) ResetOwners() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.files {
		if f.state == complete || f.state == missing {
			s.setOwners(f, 0, 0)
		}
	}
	for r := range s.records.each {
		if r.owners > 0 {
			s.setOwners(s.find(r.name), 0, 0)
		}
	}
}

// AddOwners counts a row that begins to name a file, or with -1 one that ceases to.
func (s *Store) AddOwners(name Name, count int) { s.addOwners(name, count, 0) }

// AddSpareOwners is AddOwners for a row that is kept only while nothing else needs its space.
func (s *Store) AddSpareOwners(name Name, count int) { s.addOwners(name, count, count) }

// Disown treats a complete file without an owner as one that has just lost its last.
func (s *Store) Disown(name Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.find(name); f != nil && f.state == complete && f.owners == 0 {
		s.setOwners(f, 0, 0)
	}
}

func (s *Store) addOwners(name Name, count, spare int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.find(name); f != nil && f.state != pipe {
		s.setOwners(f, uint32(max(int(f.owners)+count, 0)), uint32(max(int(f.spareOwners)+spare, 0)))
	}
}

func (s *Store) setOwners(f *file, owners, spare uint32) {
	s.update(f, func() {
		f.owners, f.spareOwners = owners, min(spare, owners)
		f.released, f.lingers, f.brief, f.lost = owners == 0, false, false, s.clock.Now()
	})
	if f.spareOwners > 0 {
		s.spareOwners[f.name] = f.spareOwners
	} else {
		delete(s.spareOwners, f.name)
	}
}

// noteRead restarts the idle time of a file. One that is kept by reads alone counts again, or a
// family could store without a limit.
func (s *Store) noteRead(f *file) {
	if f.used = s.clock.Now(); f.released && f.used > f.lost.Add(s.idleTime()) {
		s.update(f, func() { f.lingers = true })
	}
}
