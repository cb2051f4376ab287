package filestore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// A pack is rewritten when at least one part in wasteShare of it is removed. So packs take at most
// a third more than their payloads, and a removed byte costs at most three copied ones.
const wasteShare = 4

// copiesPerSync is how many records a compaction puts in front of an upload's.
const copiesPerSync = 16

// wasteful reports whether to rewrite the pack. On a full disk one removed record is enough; a
// footer is shorter than any.
func (p *pack) wasteful(full bool) bool {
	waste := p.length - p.live
	return waste*wasteShare >= p.length || full && waste > bounds.AttachmentPackedBytesMin
}

// errNoRoom is the error of a compaction whose copies would take the space that deletes need.
var errNoRoom = fmt.Errorf("%w to rewrite a pack; delete more, or free some on the file system", ErrFull)

// Reclaim makes the sweep free all the space that it can, because the disk is full.
func (s *Store) Reclaim() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.packs {
		if p.wasteful(true) {
			s.schedule()
			return
		}
	}
}

// Compact frees the space of removed payloads: it copies the others of a wasteful pack, and removes
// the pack. It waits for the disk, and ends early if stopped reports true. After an error the
// payloads are where they were.
func (s *Store) Compact(stopped func() bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.compact(stopped)
}

// compact is Compact with the lock, which it releases meanwhile.
func (s *Store) compact(stopped func() bool) (err error) {
	if s.compacting || len(s.packs) == 0 || !s.mayPack() {
		return nil
	}
	s.compacting = true
	defer func() { s.compacting = false }()
	free, reserve := s.space()
	full := free < reserve+reserve/4 // an upload is rejected just above the reserve
	// A pack that is being written or sealed is not judged.
	for s.adding {
		s.added.Wait()
	}
	if s.current != nil && s.current.wasteful(full) {
		s.whileAdding(s.sealCurrent)
	}
	packs, survivors := s.wastefulPacks(full)
	for _, p := range packs {
		if free, _ := s.space(); uint64(p.live) > free/2 {
			return errNoRoom
		}
		var failed error
		for some := range slices.Chunk(survivors[p.number], copiesPerSync) {
			if stopped() {
				return err
			}
			if failed = cmp.Or(s.copyRecords(some), failed); IsFull(failed) {
				return failed
			}
		}
		if p.live == 0 {
			failed = s.removePack(p)
		}
		err = cmp.Or(err, failed)
	}
	return err
}

// wastefulPacks returns the packs to rewrite with their records. The emptiest come first, because
// they free space for the others.
func (s *Store) wastefulPacks(full bool) (packs []*pack, survivors map[uint32][]record) {
	survivors = map[uint32][]record{}
	for _, p := range s.packs {
		if p.state == complete && p.wasteful(full) {
			packs, survivors[p.number] = append(packs, p), nil
		}
	}
	slices.SortFunc(packs, func(a, b *pack) int {
		return cmp.Or(cmp.Compare(a.live, b.live), cmp.Compare(a.number, b.number))
	})
	if len(packs) == 0 || packs[len(packs)-1].live == 0 {
		return packs, nil
	}
	for r := range s.records.each {
		if list, wasteful := survivors[r.pack]; wasteful {
			survivors[r.pack] = append(list, *r)
		}
	}
	for _, list := range survivors {
		slices.SortFunc(list, func(a, b record) int { return cmp.Compare(a.offset, b.offset) })
	}
	return packs, survivors
}

// copyRecords moves records to the current pack. It checks no block, so a corrupt one stays corrupt
// and can still be repaired.
func (s *Store) copyRecords(from []record) (err error) {
	var additions []*addition
	for _, old := range from {
		additions = append(additions, &addition{
			record: record{name: old.name, size: old.size},
			fill: func(blocks []byte) error {
				_, err := s.readRecord(old.name, func(open File, blocksAt int64) error {
					return readFull(open, blocks, blocksAt)
				})
				return err
			},
			publish: func(copied record) {
				if r := s.records.find(old.name); r != nil && r.pack == old.pack { // or it was removed meanwhile
					moved := *r
					moved.pack, moved.offset = copied.pack, copied.offset
					s.unindex(old.name)
					s.index(moved)
				}
			},
		})
	}
	s.add(additions...)
	for _, a := range additions {
		if a.err != ErrUnknown {
			err = cmp.Or(err, a.err)
		}
	}
	return err
}

func (s *Store) removePack(p *pack) (err error) {
	p.state = removing
	s.closeThen(&p.file, func(error) { err = s.packDir.Remove(p.number) })
	if err != nil {
		p.state = complete
		return err
	}
	delete(s.packs, p.number)
	return nil
}
