package filestore

import (
	"cmp"
	"errors"
	"io/fs"
	"sync"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// pack is a file that medium payloads share. Its state is writing while it is Store.current.
type pack struct {
	file    // for its handle; finished means sealed
	number  uint32
	length  int64  // of the records, removed ones included
	limit   int64  // of length, at which it takes no more records
	live    int64  // of the records that are in the index
	headers []byte // for the footer, until it is sealed
}

// packing is the state of a store's packs.
type packing struct {
	packDir  Packs // nil in a directory without packs
	packs    map[uint32]*pack
	records  records
	current  *pack // gets the next records; nil until there are some
	lastPack uint32
	spared   bool  // see spareLostPacks
	buffered int64 // bytes that writers hold for a pack

	waiting    []*addition
	adding     bool      // a goroutine writes or seals the current pack, and it alone uses scratch
	added      sync.Cond // adding has ended
	scratch    []byte
	compacting bool
}

// addition is a payload on its way into the current pack.
type addition struct {
	record
	// fill provides the blocks, and publish gets the record once it is synced. The lock is held,
	// and fill may release it.
	fill    func(blocks []byte) error
	publish func(record)

	done bool
	err  error
}

func (s *Store) mayPack() bool { return s.packDir != nil && s.packDir.Writable() }

// takesRecord reports whether a payload of that size may become a record now.
func (s *Store) takesRecord(size uint64) bool {
	if !isMedium(size) || !s.mayPack() {
		return false
	}
	older, limited := s.packDir.(OlderPacks)
	return !limited || size > olderPackedBytesMin || older.TakesSmallRecords()
}

// space is Packs.Space. The lock is held, and released meanwhile.
func (s *Store) space() (free, reserve uint64) {
	s.mu.Unlock()
	defer s.mu.Lock()
	return s.packDir.Space()
}

// packsPerReserve makes the packs of a small disk so small that the reserve can take the copy of
// one.
const packsPerReserve = 8

func packLimit(reserve uint64) int64 {
	if reserve == 0 {
		return bounds.AttachmentPackBytes
	}
	return int64(min(max(reserve/packsPerReserve, 1), bounds.AttachmentPackBytes))
}

// lostPacksMax is how many of the newest packs may be lost, and still keep their numbers.
const lostPacksMax = 1 << 16

// spareLostPacks keeps new packs from the numbers of missing ones, which an operator may put back.
// The lock is held.
func (s *Store) spareLostPacks() {
	if !s.spared {
		s.spared, s.lastPack = true, s.lastPack+lostPacksMax
	}
}

func (s *Store) newPack(number uint32) *pack {
	p := &pack{number: number, file: file{state: complete}}
	p.pack, s.packs[number], s.lastPack = p, p, number
	return p
}

// openPacks reads which records the packs have, and seals those that a crash has left open. The
// lock is held.
//
// Removals are not stored, so a removed payload comes back without an owner until its pack is
// compacted. Of two records of one name the earlier counts: the later is a compaction's copy, whose
// sync may have failed.
func (s *Store) openPacks() error {
	listed, err := s.packDir.List()
	if err != nil {
		return err
	}
	for _, info := range listed {
		p := s.newPack(info.Number)
		p.created, p.finished, p.length = true, info.Sealed, wholePages(info.Length)
		found, err := s.readPack(p, info)
		if err != nil {
			return err
		}
		for _, r := range found {
			if s.find(r.name) == nil {
				s.index(r)
				s.move(&file{name: r.name, packed: true, claims: claims{owned: true}}, complete, uint64(r.size))
			}
		}
		s.noteChange()
	}
	return nil
}

func (s *Store) readPack(p *pack, info PackInfo) (found []record, err error) {
	unsealed := !info.Sealed && s.mayPack()
	if unsealed {
		p.state = writing
	}
	err = s.use(&p.file, func(open File) (err error) {
		if info.Sealed {
			found, err = readFooter(open, info)
		}
		if found == nil && err == nil {
			found, err = scanRecords(open, info)
		}
		if unsealed && err == nil { // a row may name its records from now on
			err = open.SyncData()
		}
		return err
	})
	if unsealed && err == nil {
		for _, r := range found {
			p.headers = r.appendHeader(p.headers)
		}
		s.seal(p)
	}
	return found, err
}

// index adds the record of a name that has none.
func (s *Store) index(r record) {
	s.records.add(r)
	s.packs[r.pack].live += r.length()
}

// unindex removes the record of a name, and leaves its space to a compaction.
func (s *Store) unindex(name Name) {
	r := s.records.find(name)
	s.packs[r.pack].live -= r.length()
	s.records.remove(name)
}

// add returns when each addition is synced and published, or has failed. The lock is held, and
// released meanwhile.
//
// The first goroutine writes all that wait, so they share one sync.
func (s *Store) add(additions ...*addition) {
	s.waiting = append(s.waiting, additions...)
	for !additions[len(additions)-1].done {
		if s.adding {
			s.added.Wait()
		} else {
			s.whileAdding(s.writeGroup)
		}
	}
}

func (s *Store) whileAdding(work func()) {
	s.adding = true
	work()
	s.adding = false
	s.added.Broadcast()
}

// writeGroup writes and syncs the waiting additions that fit the current pack. A failure ends that
// pack, because its content is unknown.
func (s *Store) writeGroup() {
	if s.current != nil && s.current.length >= s.current.limit {
		s.sealCurrent()
	}
	if s.current == nil {
		_, reserve := s.space()
		s.current = s.newPack(s.lastPack + 1)
		s.current.state, s.current.limit = writing, packLimit(reserve)
	}
	p, before := s.current, s.current.length
	var group []*addition
	var err error
	for len(s.waiting) > 0 && p.length < p.limit && err == nil {
		a := s.waiting[0]
		s.waiting[0], s.waiting, group = nil, s.waiting[1:], append(group, a)
		err = s.writeRecord(p, a)
	}
	if err == nil && p.length > before {
		err = s.use(&p.file, File.SyncData)
		p.unsynced = false
	}
	if err = cmp.Or(err, p.failure); err != nil {
		s.current, p.state, p.headers = nil, complete, nil
		s.schedule()
	}
	for _, a := range group {
		if a.done, a.err = true, cmp.Or(a.err, err); a.err == nil {
			p.headers = a.appendHeader(p.headers)
			a.publish(a.record)
		}
	}
}

// writeRecord returns the error of the pack. That of the payload's source fails only its addition.
func (s *Store) writeRecord(p *pack, a *addition) error {
	a.pack, a.offset = p.number, uint32(p.length)
	if int64(cap(s.scratch)) < a.length() {
		s.scratch = make([]byte, a.length())
	}
	bytes, end := a.appendHeader(s.scratch[:0])[:a.length()], headerBytes+storedLength(uint64(a.size))
	if a.err = a.fill(bytes[headerBytes:end]); a.err != nil {
		return nil
	}
	clear(bytes[end:])
	p.length += a.length()
	err := s.use(&p.file, func(open File) error {
		_, err := open.WriteAt(bytes, int64(a.offset))
		return err
	})
	p.unsynced = err == nil
	return err
}

func (s *Store) sealCurrent() {
	if p := s.current; p != nil {
		s.current = nil
		s.seal(p)
	}
}

// seal ends a pack whose records are synced. If that fails nothing is lost: the next start reads
// the records, and seals it.
func (s *Store) seal(p *pack) {
	footer, offset := encodeFooter(p.headers), p.length
	err := s.use(&p.file, func(open File) error {
		_, err := open.WriteAt(footer, offset)
		return err
	})
	p.unsynced, p.headers = err == nil, nil
	sealed := false
	s.closeThen(&p.file, func(failure error) {
		sealed = err == nil && failure == nil && s.packDir.Seal(p.number) == nil
	})
	p.state, p.finished = complete, sealed
}

// readRecord reads a part of a packed payload's blocks, and returns the pack that it has tried. The
// lock is held, and released meanwhile.
func (s *Store) readRecord(name Name, read func(open File, blocksAt int64) error) (from *pack, err error) {
	for {
		r := s.records.find(name)
		if r == nil {
			return nil, ErrUnknown
		}
		from, blocksAt := s.packs[r.pack], r.blocksAt()
		err := s.use(&from.file, func(open File) error { return read(open, blocksAt) })
		if !errors.Is(err, ErrUnknown) {
			return from, err
		}
		// A compaction has moved the record and removed the pack.
	}
}

// repairRecord overwrites a block of a packed payload. The lock is held, and released meanwhile.
func (s *Store) repairRecord(r record, number uint32, block Block) (err error) {
	p := s.packs[r.pack]
	s.closeThen(&p.file, func(error) {
		var open File
		if open, err = s.packDir.Open(p.number, p.finished, true); err == nil {
			_, err = open.WriteAt(block, r.blocksAt()+int64(number)*BlockBytes)
			err = errors.Join(err, open.SyncData(), open.Close())
		}
	})
	now := s.records.find(r.name)
	if now != nil && now.pack != r.pack && (err == nil || errors.Is(err, fs.ErrNotExist)) {
		return s.repairRecord(*now, number, block) // a compaction has copied it meanwhile
	}
	return err
}
